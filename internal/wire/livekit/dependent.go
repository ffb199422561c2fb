package livekit

import (
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// Auxiliary is the roomattr.Auxiliary of LiveKit's rooms. Rooms that release 0.4.0 has stored have
// this value, and no roomattr.AuxiliaryMark.
const Auxiliary = KindAttribute + "=agent"

// VerifiedAttributes are those of a token's peer. They mark a participant that only serves the others,
// which livekit-server calls dependent.
func VerifiedAttributes(kind string, p *lkpb.ParticipantPermission) map[string]any {
	attributes := map[string]any{KindAttribute: kind}
	if kind == "agent" || kind == "egress" || p.GetAgent() || p.GetRecorder() {
		attributes[roomattr.AuxiliaryMark] = true
	}
	return attributes
}

// Dependent reports whether a participant is left out of its room's limit, timeouts and count.
func (e Endpoint) Dependent() bool { return roomattr.Matches(Auxiliary, e.Identity) }
