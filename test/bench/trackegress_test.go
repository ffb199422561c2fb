//go:build bench && linux

package bench

import (
	"fmt"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/wire/livekit"
)

// TestBenchTrackEgress measures what the egress of one 720p camera adds to a node's CPU time.
func TestBenchTrackEgress(t *testing.T) {
	const (
		secret, target   = "the-secret-of-at-least-32-characters", 0.02
		egresses, window = 4, 20 * time.Second
	)
	dir := t.TempDir()
	node := recorder{testkit.StartFjord(t, testkit.FjordOptions{Env: map[string]string{
		"FJ_COMPONENTS_USED": "recording", "FJ_RESOURCES_BASE_PATH": dir, "FJ_LOG_LEVEL": "error", "FJ_MIN_FREE_DISK": "0", "GOGC": "", "FJ_LIVEKIT_KEYS": "key: " + secret,
	}}).WaitUp(t), dir}
	cores := func() float64 {
		time.Sleep(2 * time.Second)
		before, _ := treeTime(node.Pid)
		time.Sleep(window)
		after, _ := treeTime(node.Pid)
		return (after - before).Seconds() / window.Seconds()
	}

	m := node.meet(t, newMeetingMedia(t), egresses)
	without := cores()

	backend := node.As(testkit.SignJWT(secret, `{"alg":"HS256"}`, `{"iss":"key","exp":4e9,"video":{"roomRecord":true}}`))
	for _, peer := range m.request(t, http.MethodGet, "", "").Peers {
		request := fmt.Sprintf(`{"roomName":%q,"trackId":%q,"file":{}}`, m.room, livekit.TrackSID(peer.ID, "camera"))
		if status, text, err := backend.Do(http.MethodPost, "/twirp/livekit.Egress/StartTrackEgress", request); status != http.StatusOK {
			t.Fatal(status, text, err)
		}
	}
	each := (cores() - without) / egresses

	parts, _ := filepath.Glob(filepath.Join(dir, "kept_recordings", m.room, "*", "composed.mp4"))
	for _, part := range parts {
		if rate := frameRate(t, part, 2*time.Second, window/2); rate < 25 {
			t.Errorf("the figure is not valid: a file has %.1f fps", rate)
		}
	}
	row("egress of one camera", fmt.Sprintf("%.4f cores", each), fmt.Sprint("≤ ", target))
	if each > target || len(parts) != egresses {
		t.Errorf("each of %d egresses takes %.4f cores", len(parts), each)
	}
}
