package mixed

// Upgrades from the state folders that nodes of release 0.4.0 have left. Simulated time begins when
// a sample was written, so its tokens never grow old.

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// upgradeDowntime lies between the writing of a sample and the start of today's nodes.
const upgradeDowntime = 10 * time.Second

// linkSample is what the users of a sample's room have kept.
type linkSample struct {
	Written                     time.Time
	Room, Invitation, StreamKey string
	ClusterSecret               string
	Owner                       int // the index of the node that has made the links
}

// readUpgradeSample decodes a file of a sample, and returns the sample's folder.
func readUpgradeSample(t *testing.T, sample, file string, into any) string {
	t.Helper()
	folder := filepath.Join(testkit.Root(t), "testdata", "formats", "state-1", sample)
	text, err := os.ReadFile(filepath.Join(folder, file))
	if err != nil {
		t.Fatal(err)
	}

	if err := json.Unmarshal(text, into); err != nil {
		t.Fatal(err)
	}
	return folder
}

// giveDisks copies to each node the state folder that its namesake has left in a sample.
func giveDisks(t *testing.T, sample string, nodes ...*spanlab.Node) {
	t.Helper()
	for _, n := range nodes {
		name, _, _ := strings.Cut(n.Name, "@")
		if err := os.CopyFS(filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "state"), os.DirFS(filepath.Join(sample, name))); err != nil {
			t.Fatal(err)
		}
	}
}

// Unlike the backups of TestStateSamplesOpenWhole, these are the files of a server that was killed.
func TestUpgradeOfOneServer(t *testing.T) {
	for mode, metadata := range map[string]string{standalone: "client", "spanning": "backend"} {
		t.Run(mode, func(t *testing.T) {
			var s stateSample
			sample := readUpgradeSample(t, "killed-"+mode, "responses.json", &s)

			simlab.SimulateFrom(t, s.Written.Add(upgradeDowntime), func(t *testing.T) {
				l, n := newSampleLab(t, nil)
				giveDisks(t, sample, n)
				l.start(mode, n)
				s.check(l, n, metadata)

				n.MustPostRoom(t, `{"roomId":"later","persistent":true}`)
				n.Terminate()
				l.start(mode, n)
				l.nodeOf("full")
				l.nodeOf("later")
			})
		})
	}
}

// The release has not stored its derived key, so the nodes have to store it before the operator sets another.
func TestUpgradeThatSetsTheKeyAndTheCookie(t *testing.T) {
	var s linkSample
	sample := readUpgradeSample(t, "derived-key", "links.json", &s)

	simlab.SimulateFrom(t, s.Written.Add(upgradeDowntime), func(t *testing.T) {
		l := newKeyLab(t, 2, s.ClusterSecret)
		l.kept = []linkedRoom{{s.Room, s.Invitation, s.StreamKey}}
		giveDisks(t, sample, l.Nodes...)
		l.start("spanning", l.Nodes...)
		l.WaitTrunks(spanlab.Limit)
		l.linksWork()

		l.roll(map[string]string{"FJ_SECRET_KEY_BASE": rand.Text(), "FJ_DIST_COOKIE": rand.Text()}, l.linksWork)
		l.check("with the operator's key")
	})
}

// While the owner was away, the other node has deleted its room and created one with the same id.
// The release has recorded no deletion, yet the new room must not get the older links.
func TestUpgradeRevivesNoLinkOfAReusedID(t *testing.T) {
	var s linkSample
	sample := readUpgradeSample(t, "reused-id", "links.json", &s)

	simlab.SimulateFrom(t, s.Written.Add(upgradeDowntime), func(t *testing.T) {
		l := newModeLab(t, 2)
		owner, other := l.Nodes[s.Owner], l.Nodes[1-s.Owner]
		giveDisks(t, sample, l.Nodes...)
		l.start("off", l.Nodes...)
		owner.WaitLog(t, spanlab.Limit, "the links of a room end")

		links := roomLinks{
			admissionLab: admissionLab{l.Cluster, t, s.Room, owner, other},
			invitation:   fmt.Sprintf(`{"invitation":%q}`, s.Invitation), streamKey: s.StreamKey,
		}
		links.haveEnded(http.StatusNotFound)

		l.restart(other, "off")
		links.haveEnded(http.StatusNotFound)
		other.Request(http.MethodGet, "/room/"+s.Room, "", nil)
	})
}
