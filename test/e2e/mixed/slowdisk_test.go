package mixed

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// No step from a track's announcement to its tap waits for the disk, or for another recording.
func TestTracksAreRecordedWholeOnASlowDisk(t *testing.T) {
	const tracks, length = 8, 6 * time.Second
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		l.twirp(n, "RoomService/CreateRoom", `{"name":"talk","egress":{"tracks":{"filepath":"{track_id}"}}}`, http.StatusOK)

		n.Host.Simulated.SetSyncLatency(200 * time.Millisecond)
		var joined []time.Time
		for range tracks {
			l.JoinResuming(n, "talk", spanlab.Audio("voice"))
			joined = append(joined, time.Now())
		}
		time.Sleep(length)
		ended := time.Now()
		l.twirp(n, "RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)

		var list []listedEgress
		testkit.Within(t, time.Minute, "all egresses are complete", func() bool {
			list = l.egresses(n)
			return len(list) == tracks && !slices.ContainsFunc(list, func(e listedEgress) bool { return e.Status != "EGRESS_COMPLETE" })
		})
		for i, e := range list {
			if lost := ended.Sub(joined[i]) - e.Files[0].Duration; lost > 100*time.Millisecond {
				t.Errorf("the file of track %d lacks %v", i, lost)
			}
		}
	})
}
