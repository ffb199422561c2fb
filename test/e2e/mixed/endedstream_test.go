package mixed

import (
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// A live stream belongs to its meeting, and the backend's recording to the room.
func TestEndStopsALiveStream(t *testing.T) {
	for mode, nodes := range map[string]int{standalone: 1, "spanning": 2} {
		t.Run(mode, func(t *testing.T) {
			env := map[string]string{"FJ_COMPONENTS_USED": "hls recording", "FJ_MIN_FREE_DISK": "1"}
			withServices(t, nodes, mode, env, func(t *testing.T, services *serviceLab) {
				l := newAdmissionLab(t, services.Cluster, `{"videoCodec":"h264"}`)
				path := "/room/" + l.room
				l.owner.Request(http.MethodPost, path+"/component", `{"type":"hls"}`, nil)
				l.owner.Request(http.MethodPost, path+"/component", `{"type":"recording","options":{"format":"mp4"}}`, nil)
				l.shows(`"type":"hls"`, 1)

				l.entry.Request(http.MethodPost, "/call/end", l.linkWith(`{"host":true}`), nil)
				for _, n := range l.Nodes {
					testkit.Within(t, spanlab.Limit, n.Name+" has the recording, but no stream", func() bool {
						_, body, _ := n.Do(http.MethodGet, path, "")
						return strings.Contains(body, `"type":"recording"`) && !strings.Contains(body, `"type":"hls"`)
					})
				}
			})
		})
	}
}
