package fishjam

import (
	"errors"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

func TestUnconfirmedDeletionIsNotReportedAsNotFound(t *testing.T) {
	for _, cause := range []error{room.ErrUnconfirmed, room.ErrCatchingUp, room.ErrUnreachable} {
		if _, err := parseAnswer(deletedTerm(cause)); !errors.Is(err, errAnswer) {
			t.Errorf("%v arrives as %v", cause, err)
		}
	}
	if _, err := parseAnswer(deletedTerm(room.ErrNotFound)); !errors.Is(err, room.ErrNotFound) {
		t.Errorf("not found arrives as %v", err)
	}
}
