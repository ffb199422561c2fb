package transport

import (
	"bytes"
	"fmt"
	"sync"

	"github.com/fjord-media/fjord/sfu/internal/srtp"
)

// rtcpOverhead is the SRTCP index and the largest tag.
const rtcpOverhead = 4 + srtp.Overhead

// control protects a session's RTCP.
type control struct {
	in  *srtp.Control // of the media goroutine
	mu  sync.Mutex
	out *srtp.Control // nil while another node may send
}

func (k *control) seal(buffer, packet []byte) ([]byte, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.out == nil {
		return nil, ErrNotReady
	}
	sealed, err := k.out.Seal(buffer, packet)
	if err != nil {
		return nil, fmt.Errorf("protect RTCP: %w", err)
	}
	return sealed, nil
}

// SendRTCP implements Transport.
func (c *Session) SendRTCP(packet []byte) error { return c.AddRTCP(nil, packet) }

// AddRTCP is SendRTCP for a packet that may leave with a batch; nil: at once.
func (c *Session) AddRTCP(out *Batch, packet []byte) error {
	c.mu.Lock()
	k := c.control
	c.mu.Unlock()
	r := c.route.Load()
	if k == nil || r == nil {
		return ErrNotReady
	}
	if out == nil || r.stream != nil || !r.proven() {
		sealed, err := k.seal(make([]byte, 0, len(packet)+rtcpOverhead), packet)
		if err == nil {
			r.sendControl(sealed)
		}
		return err
	}
	out.Aim(r)
	buffer, _ := out.Open(len(packet) + rtcpOverhead)
	buffer, err := k.seal(buffer, packet)
	if err == nil {
		out.Add(buffer)
	}
	return err
}

func (c *Session) takeRTCP(a arrival, k *control) {
	plain, err := k.in.Open(a.packet.Bytes())
	if err != nil {
		return
	}
	c.dtls.finish()
	c.markHeard(a.route, a.packet.Arrival)
	c.socket.establish(a.route)
	c.handler.RTCP(bytes.Clone(plain), a.packet.Arrival) // the handler may keep it
}
