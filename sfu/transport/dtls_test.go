package transport

import (
	"errors"
	"net"
	"testing"
	"time"
)

// failing reports why a session failed.
type failing struct {
	silent
	failed chan error
}

func (f failing) Failed(err error) { f.failed <- err }

// TestAlertInHandshake: close_notify is the client closing, whereas another alert is a failure.
func TestAlertInHandshake(t *testing.T) {
	for alert, closes := range map[string]bool{"\x01\x00": true, "\x02\x28": false} {
		s, h := listen(t, Options{}), failing{silent{make(chan int, 10)}, make(chan error, 1)}
		c, err := s.NewSession("x", h)
		if err != nil {
			t.Fatal(err)
		}
		local, err := c.Answer(offered)
		if err != nil {
			t.Fatal(err)
		}
		w, server := newWire(t, loopbackUDP(t)), net.UDPAddrFromAddrPort(s.Candidate())
		nominate(t, w, server, local)
		for _, record := range [][]byte{clientHello(t), []byte("\x15\xfe\xfd\x00\x00\x00\x00\x00\x00\x00\x09\x00\x02" + alert)} {
			if _, err := w.WriteTo(record, server); err != nil {
				t.Fatal(err)
			}
		}
		select {
		case err := <-h.failed:
			if errors.Is(err, ErrClosed) != closes || !errors.Is(err, ErrHandshake) {
				t.Errorf("alert %x: %v", alert, err)
			}
		case <-time.After(wireLimit):
			t.Errorf("alert %x: the handshake continues", alert)
		}
	}
}
