package transport

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/fjord-media/fjord/sfu/internal/srtp"
)

// handedOver is a connection whose two directions have different keys.
type handedOver struct {
	t              *testing.T
	socket         *Socket
	keys           []byte
	client, server srtp.Keys
}

func newHandedOver(t *testing.T) *handedOver {
	material := make([]byte, srtp.AEADAES128.MaterialSize())
	for i := range material {
		material[i] = byte(i)
	}
	h := &handedOver{t: t, socket: listen(t, Options{}), keys: append(binary.BigEndian.AppendUint16(nil, uint16(srtp.AEADAES128)), material...)}
	var err error
	h.client, h.server, err = srtp.AEADAES128.Split(material)
	h.check(err)
	return h
}

func (h *handedOver) check(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *handedOver) arrive(keys []byte, state Inherited) *Session {
	session, err := h.socket.NewSession("peer", silent{})
	h.check(err)
	h.check(session.Import(keys, state))
	return session
}

const plainRTPHeader = 12

func sealedRTP(sealer *srtp.Sealer, sequence byte) []byte {
	return sealer.Stream().Seal([]byte{0x80, 96, 0, sequence, 0, 0, 0, 0, 0, 0, 0, 7, 'x'}, 0, plainRTPHeader)
}

func TestOneNodeAtATimeProtectsRTCP(t *testing.T) {
	h := newHandedOver(t)
	client, err := srtp.NewControl(h.server, nil)
	h.check(err)
	sends := func(when string, s *Session, want error) {
		t.Helper()
		sealed, err := s.control.seal(nil, []byte{0x81, 206, 0, 2, 0, 0, 0, 1, 0, 0, 0, 7})
		if err == nil {
			_, err = client.Open(sealed)
		}
		if !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", when, err, want)
		}
	}
	old := h.arrive(h.keys, Inherited{})
	h.check(old.StartSending(nil))
	for range 2 {
		next := h.arrive(old.Export())
		sends("the old node during the move", old, nil)
		sends("the new node during the move", next, ErrNotReady)
		h.check(next.StartSending(old.StopControl()))
		sends("the old node after the move", old, ErrNotReady)
		sends("the new node after the move", next, nil)
		old = next
	}
}

func TestMoveKeepsTheKeysAndTheReplayWindowOfRTP(t *testing.T) {
	h := newHandedOver(t)
	clientOut, errOut := srtp.NewSealer(h.client)
	clientIn, errIn := srtp.NewOpener(h.server)
	h.check(errors.Join(errOut, errIn))
	old, first := h.arrive(h.keys, Inherited{}), sealedRTP(clientOut, 1)
	_, err := old.opener.Open(bytes.Clone(first), plainRTPHeader)
	h.check(err)

	next := h.arrive(old.Export())
	if _, err = next.opener.Open(first, plainRTPHeader); !errors.Is(err, srtp.ErrReplayed) || next.Sealer() != nil {
		t.Errorf("a replay: %v; it can send while the old node does: %t", err, next.Sealer() != nil)
	}
	_, err = next.opener.Open(sealedRTP(clientOut, 2), plainRTPHeader)
	h.check(errors.Join(err, next.StartSending(old.StopControl())))
	_, err = clientIn.Open(sealedRTP(next.Sealer(), 1), plainRTPHeader)
	h.check(err)
}
