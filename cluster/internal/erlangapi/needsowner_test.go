package erlangapi

import (
	"testing"

	"github.com/fjord-media/fjord/internal/wire/operations"
)

func TestFilesNeedNoRoom(t *testing.T) {
	for path, want := range map[string]bool{
		"/hls/{room_id}/url": true, "/local-recording/{room_id}/{part}": false, "/stored-stream/{room_id}/{stream_id}": false,
	} {
		if got := needsOwner(operations.Operation{Path: path, Arguments: []string{"room_id"}}); got != want {
			t.Errorf("%s needs its room's node: %t", path, got)
		}
	}
}
