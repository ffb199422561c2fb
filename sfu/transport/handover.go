package transport

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/srtp"
)

// A connection can continue on another node, because DTLS ends after the handshake. The order is
// Export here, Import and Answer there, StopControl here, and StartSending there.
// Records has Stop and Continue for the last two steps.

// Inherited is what another node needs to receive on a connection, beside the keys.
type Inherited struct {
	Fingerprint string            // by which the client knows the server
	Indexes     map[uint32]uint64 // the highest that has arrived, by SSRC
	// ControlIndexes is the same for SRTCP.
	ControlIndexes map[uint32]uint32 `json:",omitempty"`
	// GCM says that the client has negotiated AES-GCM. Unlike the keys, it is part of a checkpoint.
	GCM bool `json:",omitzero"`
}

// OnMedia runs a function on the media goroutine, unless the session closes first.
func (c *Session) OnMedia(fn func()) { c.call(fn, nil) }

// call is OnMedia for a reader, which may run the function itself after its present batch. f is as in enqueue.
func (c *Session) call(fn func(), f *frames) {
	c.mu.Lock()
	c.calls = append(c.calls, fn)
	c.mu.Unlock()
	if f != nil {
		f.ready = append(f.ready, c)
	} else {
		c.wakeMedia()
	}
}

// Export runs on the media goroutine, after Handler.Ready. The keys must never be sent unencrypted.
func (c *Session) Export() (keys []byte, state Inherited) {
	c.mu.Lock()
	defer c.mu.Unlock()
	ours, theirs := c.keys[0], c.keys[1]
	keys = slices.Concat(binary.BigEndian.AppendUint16(nil, uint16(ours.Profile)), theirs.Key, ours.Key, theirs.Salt, ours.Salt)
	return keys, Inherited{
		Fingerprint: c.fingerprint, Indexes: c.opener.Indexes(), ControlIndexes: c.control.in.Indexes(),
		GCM: ours.Profile == srtp.AEADAES128,
	}
}

// Import comes before Answer. The session receives from then on, but has no Sealer and sends no RTCP
// before StartSending. Errors wrap srtp.ErrProfile.
func (c *Session) Import(keys []byte, state Inherited) error {
	if len(keys) < 2 {
		return fmt.Errorf("%w: no keys", srtp.ErrProfile)
	}
	theirs, ours, err := srtp.Profile(binary.BigEndian.Uint16(keys)).Split(keys[2:])
	if err != nil {
		return err
	}
	c.dtls.over.Store(true)
	c.mu.Lock()
	c.started, c.fingerprint = true, state.Fingerprint
	c.mu.Unlock()
	return c.startReceiving(ours, theirs, state)
}

// StopControl ends the sending of RTCP for good, and returns the last SRTCP index of each SSRC.
func (c *Session) StopControl() map[uint32]uint32 {
	c.mu.Lock()
	k := c.control
	c.mu.Unlock()
	k.mu.Lock()
	defer k.mu.Unlock()
	indexes := map[uint32]uint32{}
	if k.out != nil {
		indexes, k.out = k.out.Indexes(), nil
	}
	return indexes
}

// StartSending continues above the SRTCP indexes of StopControl. The caller continues above those of RTP.
func (c *Session) StartSending(indexes map[uint32]uint32) error {
	c.mu.Lock()
	ours, k := c.keys[0], c.control
	c.mu.Unlock()
	sealer, err := srtp.NewSealer(ours)
	if err != nil {
		return err
	}
	out, err := srtp.NewControl(ours, indexes)
	if err != nil {
		return err
	}
	k.mu.Lock()
	k.out = out
	k.mu.Unlock()
	c.sealer.Store(sealer)
	return nil
}

func (c *Session) startReceiving(ours, theirs srtp.Keys, state Inherited) error {
	opener, err := srtp.NewOpener(theirs)
	if err != nil {
		return err
	}
	opener.Continue(state.Indexes)
	in, err := srtp.NewControl(theirs, state.ControlIndexes)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, k := range []srtp.Keys{ours, theirs} {
		c.keys[i] = srtp.Keys{Profile: k.Profile, Key: slices.Clone(k.Key), Salt: slices.Clone(k.Salt)}
	}
	c.opener, c.control = opener, &control{in: in}
	return nil
}
