//go:build e2e

package browser

import (
	"encoding/json"
	"net/http"
)

// firstLiveKitSeed keeps the steps of the seeds below it.
const firstLiveKitSeed = 7

const liveKitIdentity = "livekit"

// liveKitKind is the first participant's client in odd seeds, with one connection and with two in turn.
func liveKitKind(seed uint64) (kind clientKind, takesPart bool) {
	return clientKind{
		name: lkBrowserSDK, sdk: lkBrowserSDK, app: "livekitApp", resumes: true, subscribes: true,
		options: map[string]any{"singlePeerConnection": seed%4 == 3},
	}, seed >= firstLiveKitSeed && seed%2 == 1
}

// account adds a participant's peer. LiveKit's token finds it by its identity, so it has one id for all visits.
func (m *randomMeeting) account(kind clientKind) invitation {
	if kind.sdk != lkBrowserSDK {
		return m.invite()
	}
	var added struct{ Data struct{ Peer listedPeer } }
	if err := json.Unmarshal([]byte(m.change(http.MethodPost, "peer", `{"type":"webrtc","options":{"identity":"`+liveKitIdentity+`"}}`)), &added); err != nil {
		m.t.Fatal(err)
	}
	return invitation{Peer: added.Data.Peer.ID}
}

// token is for the next visit. LiveKit's has the current permissions, because it replaces those of the peer.
func (m *randomMeeting) token(p *participant) string {
	if p.kind.sdk != lkBrowserSDK {
		return p.account.Token
	}
	var sources []string
	for permission, source := range map[string]string{"publishAudio": "microphone", "publishVideo": "camera", "publishScreen": "screen_share"} {
		if !p.denied[permission] {
			sources = append(sources, source)
		}
	}
	return lkToken(m.room, liveKitIdentity, map[string]any{"video": map[string]any{
		"roomJoin": true, "room": m.room, "canSubscribe": !p.denied["subscribe"], "canPublish": sources != nil, "canPublishSources": sources,
	}})
}
