package epmd

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/machine"
)

// maxSockets bounds the addresses that a list may ask for.
const maxSockets = 16

// resolveHost bounds the resolution of this host's own name.
const resolveHost = 2 * time.Second

// family says where to listen of one IP version.
type family struct {
	network  string // of package net
	all      netip.Addr
	loopback netip.Addr
	given    []netip.Addr // by the list
}

func loopbacks() []netip.Addr {
	return []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}
}

// families says where to listen for a list of addresses as -address and
// ERL_EPMD_ADDRESS take it, separated by commas or spaces. An empty list means
// all addresses of the host.
func families(list string) ([]family, error) {
	all := []family{
		{network: "tcp4", all: netip.IPv4Unspecified(), loopback: loopbacks()[0]},
		{network: "tcp6", all: netip.IPv6Unspecified(), loopback: loopbacks()[1]}, // Go makes it an IPv6-only socket
	}
	fields := strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
	if len(fields) == 0 {
		fields = []string{all[0].all.String(), all[1].all.String()}
	}
	for _, field := range fields {
		addr, err := netip.ParseAddr(field)
		if err != nil {
			return nil, fmt.Errorf("cannot parse IP address %q", field)
		}
		addr = addr.Unmap()
		f := &all[0]
		if addr.Is6() {
			f = &all[1]
		}
		f.given = append(f.given, addr)
	}
	if len(all[0].single())+len(all[1].single()) > maxSockets {
		return nil, fmt.Errorf("cannot listen on more than %d IP addresses", maxSockets)
	}
	return all, nil
}

// single lists the addresses to listen on one by one. Loopback is always among
// them.
func (f family) single() []netip.Addr {
	if slices.Contains(f.given, f.all) {
		return []netip.Addr{f.all}
	}
	list := []netip.Addr{f.loopback}
	for _, addr := range f.given {
		if !slices.Contains(list, addr) {
			list = append(list, addr)
		}
	}
	return list
}

// local reports whether loopback alone is wanted.
func (f family) local() bool {
	return !slices.ContainsFunc(f.given, func(addr netip.Addr) bool { return !addr.IsLoopback() })
}

// hostLoopbacks are the loopback addresses that this host's name stands for,
// such as 127.0.1.1 on Debian: that is where Erlang programs of this host look
// for EPMD.
func hostLoopbacks(ctx context.Context) []netip.Addr {
	name, err := os.Hostname()
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, resolveHost)
	defer cancel()
	found, _ := machine.From(ctx).LookupNetIP(ctx, "ip", name) // a host may have no name that resolves
	var list []netip.Addr
	for _, addr := range found {
		if addr = addr.Unmap(); addr.IsLoopback() {
			list = append(list, addr)
		}
	}
	return list
}
