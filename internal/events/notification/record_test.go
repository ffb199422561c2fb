package notification

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

func TestStoredEventsKeepTheirBytes(t *testing.T) {
	ana := room.Identity{Subject: "ana", Attributes: `{"seat":9007199254740993}`}
	for _, e := range []room.Event{
		room.RoomCreated{ID: "r"}, room.RoomCrashed{ID: "r"}, room.PeerConnected{ID: "r", Peer: "p", Identity: room.Identity{Agent: true}},
		room.PeerDisconnected{ID: "r", Peer: "p", Identity: ana}, room.PeerDeleted{ID: "r", Peer: "p", Reason: room.RoomEnded},
		room.PeerCrashed{ID: "r", Peer: "p", Reason: "panic"}, room.PeerMetadataUpdated{ID: "r", Metadata: json.RawMessage(`{ "a": 1.0 }`)},
		room.TrackAdded{ID: "r", Endpoint: room.Endpoint{Component: "c"}}, room.TrackRemoved{ID: "r"}, room.PeerReport{ID: "r"},
	} {
		r, _ := RecordOf(e)
		if want, _ := Encode(e); !bytes.Equal(Protobuf(r), want) {
			t.Errorf("%T: %q, want %q", e, Protobuf(r), want)
		}
	}
}

func TestInvalidUTF8IsReplaced(t *testing.T) {
	r, _ := RecordOf(room.TrackAdded{ID: "r", Track: room.Track{Metadata: json.RawMessage("\"a\xff\"")}})
	if body, ok := JSON(r); !ok || !strings.Contains(string(body), "\"metadata\":\"a\uFFFD\"") {
		t.Errorf("%s", body)
	}
}

func TestTypeOfALaterRelease(t *testing.T) {
	r := eventlog.Record{Room: "r", Message: []byte{0xfa, 0x7f, 0}}
	if body, ok := JSON(r); ok || !strings.Contains(string(body), `"type":"unknown"`) || !bytes.Equal(Protobuf(r), r.Message) {
		t.Errorf("%s", body)
	}
}

func TestOnlyOpenConnectionsAreClosed(t *testing.T) {
	open := Unfinished{}
	for _, e := range []room.Event{
		room.RoomCreated{ID: "ended"}, room.PeerConnected{ID: "ended", Peer: "a"}, room.RoomDeleted{ID: "ended"},
		room.PeerConnected{ID: "r", Peer: "left"}, room.PeerDisconnected{ID: "r", Peer: "left"},
		room.PeerConnected{ID: "r", Peer: "crashed"}, room.PeerCrashed{ID: "r", Peer: "crashed"},
		room.PeerConnected{ID: "r", Peer: "stays", Identity: room.Identity{Subject: "ana", Hidden: true}},
	} {
		r, _ := RecordOf(e)
		open.Add(r)
	}
	closing := open["r"].Disconnects(time.Now())
	body, _ := JSON(closing[0])
	if len(open) != 1 || len(closing) != 1 || !strings.Contains(string(body), `"hidden":true,"identity":"ana","peerId":"stays","peerType":"webrtc","reason":"node_lost"`) {
		t.Errorf("%d rooms, %d events: %s", len(open), len(closing), body)
	}
}
