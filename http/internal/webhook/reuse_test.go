package webhook

import (
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

func TestNewRoomLeavesTheRetriesOfWhatHasFinished(t *testing.T) {
	finished := []string{"recording_finished", "hls_uploaded"}
	for _, restart := range []bool{false, true} {
		for _, refusedFor := range []time.Duration{0, time.Minute} { // before the new room
			inEachSetup(t, false, func(t *testing.T, s *simulated) {
				s.decides(func(p posted) error {
					if p.Type == "room_created" {
						return nil
					}
					return status(500)
				})
				s.send(room.RecordingFinished{ID: "r", Component: "c"})
				s.send(room.HLSUploaded{ID: "r"})
				s.send(room.RoomDeleted{ID: "r"})
				if time.Sleep(refusedFor); restart {
					s.restart(Options{})
				}

				s.send(room.RoomCreated{ID: "r"})
				time.Sleep(time.Minute)
				s.responds(nil)
				time.Sleep(10 * time.Minute)

				got := s.got("r")
				if len(got) != 3 || got[0] != "room_created" || !slices.Contains(got, finished[0]) || !slices.Contains(got, finished[1]) {
					t.Errorf("got %q, want the new room and %q", got, finished)
				}
				assertEmpty(t, s.Sender)
			})
		}
	}
}
