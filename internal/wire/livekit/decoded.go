package livekit

import (
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// Decoded keeps what was read from the JSON of one version of an endpoint. Each part is decoded at its
// first use, so a room costs nothing until a request describes it. The zero value is ready for concurrent use.
type Decoded struct {
	token   atomic.Pointer[token]
	profile atomic.Pointer[anyProfile]
	info    atomic.Pointer[*lkpb.ParticipantInfo]
}

// token is what an endpoint's verified attributes say.
type token struct {
	hasSDK bool
	kind   lkpb.ParticipantInfo_Kind
}

type anyProfile struct {
	Profile
	own bool // else it is derived
}

// kept may decode twice for two simultaneous readers, with equal results.
func kept[T any](slot *atomic.Pointer[T], decode func() T) *T {
	value := slot.Load()
	if value == nil {
		value = new(decode())
		slot.Store(value)
	}
	return value
}

// decoded keeps nothing beyond one call for an endpoint without Decoded.
func (e Endpoint) decoded() *Decoded {
	if e.Decoded == nil {
		return new(Decoded)
	}
	return e.Decoded
}

func (e Endpoint) token() *token { return kept(&e.decoded().token, e.decodeToken) }

func (e Endpoint) anyProfile() *anyProfile { return kept(&e.decoded().profile, e.decodeProfile) }

// SharedParticipant is Participant for a caller that only reads it.
func (e Endpoint) SharedParticipant() *lkpb.ParticipantInfo {
	return *kept(&e.decoded().info, e.Participant)
}
