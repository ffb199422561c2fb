package testkit

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// Capture holds the TCP and UDP payloads that some hosts have received from each other.
type Capture struct {
	mu       sync.Mutex
	flows    map[string][]byte // in the order of arrival
	tcp, udp int
}

// CaptureBetween records until the test ends.
func CaptureBetween(t testing.TB, hosts ...*Host) *Capture {
	t.Helper()
	c := &Capture{flows: map[string][]byte{}}
	var readers sync.WaitGroup
	t.Cleanup(readers.Wait)
	for _, h := range hosts {
		var others []netip.Addr
		for _, other := range hosts {
			if other != h {
				others = append(others, other.Addresses...)
			}
		}
		socket := packetSocket(t, h)
		readers.Go(func() {
			for packet := make([]byte, 1<<17); ; {
				n, err := socket.Read(packet)
				if err != nil {
					return
				}
				c.add(packet[:n], others)
			}
		})
	}
	return c
}

func (c *Capture) add(packet []byte, senders []netip.Addr) {
	var protocol byte
	var addresses, segment []byte
	switch {
	case len(packet) >= 28 && packet[0] == 0x45:
		protocol, addresses, segment = packet[9], packet[12:20], packet[20:]
	case len(packet) >= 48 && packet[0]>>4 == 6:
		protocol, addresses, segment = packet[6], packet[8:40], packet[40:]
	}
	from, _ := netip.AddrFromSlice(addresses[:len(addresses)/2])
	if !slices.Contains(senders, from) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var payload []byte
	switch protocol {
	case unix.IPPROTO_TCP:
		payload = segment[segment[12]>>4*4:]
		c.tcp += len(payload)
	case unix.IPPROTO_UDP:
		payload = segment[8:]
		c.udp += len(payload)
	}
	to, _ := netip.AddrFromSlice(addresses[len(addresses)/2:])
	flow := fmt.Sprintf("protocol %d from %s to %s", protocol,
		netip.AddrPortFrom(from, binary.BigEndian.Uint16(segment)), netip.AddrPortFrom(to, binary.BigEndian.Uint16(segment[2:])))
	c.flows[flow] = append(c.flows[flow], payload...)
}

// Bytes counts the payloads so far.
func (c *Capture) Bytes() (tcp, udp int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tcp, c.udp
}

// Find names the flows that contain a text.
func (c *Capture) Find(text string) (flows []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for flow, payload := range c.flows {
		if bytes.Contains(payload, []byte(text)) {
			flows = append(flows, flow)
		}
	}
	return flows
}
