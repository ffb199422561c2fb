package fishjam

import (
	"errors"
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

// TestFileCauseCrossesNodes: the cause of a refused file arrives, and Fishjam's reason stays a
// bare atom if there is none.
func TestFileCauseCrossesNodes(t *testing.T) {
	for _, known := range []error{room.ErrFileType, room.ErrFramerate, room.ErrTranscoderLimit} {
		for _, cause := range []string{"", `the audio is Vorbis. Convert it with: ffmpeg -i './é "a".ogg'`} {
			sent := known
			if cause != "" {
				sent = reason.Errorf(known, "%s", cause)
			}
			term, _ := failureTerm(fmt.Errorf("add file to room r: %w", sent), "file")
			if _, bare := term.(etf.Tuple)[1].(etf.Atom); bare != (cause == "") {
				t.Errorf("sent %s", etf.String(term))
			}
			if _, err := parseAnswer(term); !errors.Is(err, known) || err.Error() != sent.Error() || reason.For(err, known) != cause {
				t.Errorf("received %v", err)
			}
		}
	}
}
