package livekit

import (
	"encoding/json"
	"strings"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/signal"
)

// IsAgent reports whether a participant's token makes it an agent, which may speak in the name of others.
func IsAgent(info *lkpb.ParticipantInfo) bool {
	return info.GetKind() == lkpb.ParticipantInfo_AGENT || info.GetPermission().GetAgent()
}

// FjordIdentity is for Fjord's clients. It adds what the backend says in LiveKit's terms: that
// the endpoint is an agent, and its name as the attribute "name".
func (e Endpoint) FjordIdentity() signal.Identity {
	id := e.Identity
	if !strings.Contains(string(id.Attributes), KindAttribute) { // spares decoding them
		return id
	}

	e.Decoded = e.decoded()
	profile, _ := e.Profile()
	info := e.Describe(profile)
	id.Agent = id.Agent || (IsAgent(info) && e.Dependent())

	// A caller chooses the number that names a phone.
	name, attributes := profile.BackendName(), id.Attributes.Map()
	if name != "" && attributes["name"] == nil && info.Kind != lkpb.ParticipantInfo_SIP {
		attributes["name"] = name
		id.Attributes = signal.Attributes(compactJSON(attributes))
	}
	return id
}

// ImitatesProfile reports whether metadata would count as the Profile of a peer, once that has had a LiveKit token.
// A Profile has the backend's name, so no client may write one.
func ImitatesProfile(peer string, metadata any) bool {
	raw, _ := metadata.(json.RawMessage)
	var p struct {
		SID string `json:"sid"`
	}
	return json.Unmarshal(raw, &p) == nil && IsSIDOf(peer, p.SID)
}
