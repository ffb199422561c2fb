package mixed

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
)

// Release 0.5.0 has left the sample after an egress of 5 s. An ended egress is kept for a day, so
// the test runs on that date. See docs/develop/formats.md.
func TestStoredEgressIsListed(t *testing.T) {
	file, err := os.ReadFile(filepath.Join(testkit.Root(t), "testdata/formats/egress-1/state.db"))
	if err != nil {
		t.Fatal(err)
	}
	simlab.SimulateFrom(t, time.Unix(1798790400, 0), func(t *testing.T) {
		l, n := newSampleLab(t, file)
		l.start(standalone, n)
		grants := fmt.Sprintf(`{"iss":"key","exp":%d,"video":{"roomRecord":true}}`, time.Now().Unix()+600)
		status, body, err := n.As(testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`, grants)).Do(http.MethodPost, "/twirp/livekit.Egress/ListEgress", "{}")
		for _, want := range []string{
			`"egress_id":"EG_VMMCJRR4SOI2"`, `"room_id":"RM_V4V5XYNKTN"`, `"status":"EGRESS_COMPLETE"`, `"audio_only":true`, `"filepath":"sample.mp4"`,
			`"started_at":"1798790356892946261"`, `"ended_at":"1798790361901077402"`, `"size":"96884"`, `"duration":"5013333333"`, `/meeting_files/sample.mp4"`,
		} {
			if err != nil || status != http.StatusOK || !strings.Contains(body, want) {
				t.Fatalf("%d %s %v, want %s", status, body, err, want)
			}
		}
	})
}
