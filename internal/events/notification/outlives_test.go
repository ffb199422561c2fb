package notification

import (
	"testing"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

func TestBodyTellsWhetherItsEventOutlivesTheRoom(t *testing.T) {
	for _, e := range []room.Event{
		room.HLSUploaded{ID: "r"}, room.HLSUploadCrashed{ID: "r"}, room.RecordingFinished{ID: "r"}, room.RecordingFailed{ID: "r"},
		room.CallStateChanged{ID: "r"}, room.PeerReport{ID: "r"},
		room.RoomDeleted{ID: "r"}, room.HLSPlayable{ID: "r"}, room.ComponentCrashed{ID: "r"}, room.PeerDeleted{ID: "r"},
	} {
		message, _ := Encode(e)
		text, _ := JSON(eventlog.Record{Message: message})
		if want := room.OutlivesRoom(e); OutlivesRoom(message) != want || OutlivesRoom(text) != want {
			t.Errorf("%T in protobuf: %t, in JSON: %t", e, OutlivesRoom(message), OutlivesRoom(text))
		}
	}

	if OutlivesRoom([]byte("\xff")) {
		t.Error("a damaged body has a type")
	}
}
