package httpapi

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
)

func TestOnlyCloudSDKsGetTheirResponses(t *testing.T) {
	for client, cloud := range map[string]bool{"": false, "python-server/0.29.0": true} {
		r := &http.Request{Header: http.Header{"X-Fishjam-Api-Client": {client}}}
		text, err := json.Marshal([]any{
			toJSON(room.Room{Peers: []room.Peer{{}}}, room.WebhookDefaults{}).forClient(r),
			addedPeerJSON{Peer: peerJSON{Type: room.PeerAgent}, PeerWebsocketURL: "host"}.forClient(r),
		})
		for part, want := range map[string]bool{
			`"subscribeMode":"auto","subscriptions":{"peers":[],"tracks":[]}`: cloud,
			`"videoCodec":null`:           !cloud,
			`"peer_websocket_url":"host"`: !cloud,
		} {
			if strings.Contains(string(text), part) != want {
				t.Errorf("client %q: %s in %s is not %t (%v)", client, part, text, want, err)
			}
		}
	}
}

func TestPeerTypesInNotifications(t *testing.T) {
	agentReport := room.PeerReport{Connection: room.Connection{Participant: room.Participant{PeerType: room.PeerAgent}}}
	for _, c := range []struct {
		event room.Event
		want  string
	}{
		{room.PeerConnected{}, "webrtc"},
		{room.PeerReport{}, "webrtc"},
		{room.RoomDeleted{}, ""},
		{agentReport, "agent"},
	} {
		record, _ := notification.RecordOf(c.event)
		text, _ := notification.JSON(record)
		var body struct{ Data struct{ PeerType string } }
		err := json.Unmarshal(text, &body)
		if err != nil || body.Data.PeerType != c.want {
			t.Errorf("%s, want type %q (%v)", text, c.want, err)
		}
	}
}
