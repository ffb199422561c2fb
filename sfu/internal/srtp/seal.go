package srtp

import (
	"encoding/binary"

	"github.com/fjord-media/fjord/sfu/internal/prefetch"
)

// Sealer protects what is sent over one connection.
type Sealer struct{ session *session }

// NewSealer derives the session keys. Errors wrap ErrProfile.
func NewSealer(k Keys) (*Sealer, error) {
	s, err := newSession(k)
	if err != nil {
		return nil, err
	}
	return &Sealer{session: s}, nil
}

// Stream protects the packets of one SSRC. Its owner serialises the calls.
type Stream struct {
	session *session
	keys    [2]prefetch.Range
	work    scratch
	begun   bool
	highest uint16
	roc     uint32
}

// Stream makes the stream of one SSRC. There must never be two of one SSRC
// under one Sealer: they would use a nonce twice.
func (s *Sealer) Stream() *Stream {
	return &Stream{session: s.session, keys: [2]prefetch.Range{prefetch.Of(s.session), prefetch.Of(s.session.aead)}, work: s.session.scratch()}
}

// Seal protects the packet that begins at offset from in buffer, whose header
// is headerLen bytes long, in place, and returns the buffer with the packet's
// tag appended. A sequence number must not be sealed twice. Spare capacity of
// Overhead bytes avoids an allocation.
func (t *Stream) Seal(buffer []byte, from, headerLen int) []byte {
	return t.SealCycle(buffer, from, headerLen, t.rollover(binary.BigEndian.Uint16(buffer[from+sequence:])))
}

// SealCycle is Seal for a caller that counts the wraps of the sequence number itself, so that
// no gap between sealed packets can repeat a nonce. A stream uses only one of the two.
func (t *Stream) SealCycle(buffer []byte, from, headerLen int, roc uint32) []byte {
	packet := buffer[from:]
	header, payload := packet[:headerLen:headerLen], packet[headerLen:]
	if s := t.session; s.aead != nil {
		sealed := s.aead.Seal(payload[:0], s.nonce(&t.work, header, roc), payload, header)
		if cap(buffer)-len(buffer) >= s.aead.Overhead() {
			return buffer[:from+headerLen+len(sealed)]
		}
		return append(buffer[:from+headerLen], sealed...)
	}
	t.session.mask(&t.work, header, payload, roc)
	return append(buffer, t.work.tag(packet, roc)...)
}

// rollover counts the wraps of the sequence number (RFC 3711 §3.3.1).
func (t *Stream) rollover(seq uint16) uint32 {
	if !t.begun {
		t.begun, t.highest = true, seq
		return t.roc
	}
	diff := int16(seq - t.highest)
	switch {
	case diff > 0:
		if seq < t.highest {
			t.roc++
		}
		t.highest = seq
		return t.roc
	case seq > t.highest: // late, from before the wrap
		return t.roc - 1
	}
	return t.roc
}

// Prefetch reads what Seal needs into the CPU's cache. Any goroutine may call it, also on nil, and
// the result means nothing.
func (t *Stream) Prefetch() uint64 {
	if t != nil {
		prefetch.Load(t.keys[:]...)
	}
	return 0
}
