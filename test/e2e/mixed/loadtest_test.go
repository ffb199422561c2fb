//go:build e2e

package mixed

// fjord loadtest while the server moves its clients, or cuts them off.

import (
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// loadRow matches a row of either table, with the loss as its group.
var loadRow = regexp.MustCompile(`(?m)^ +3 +\d+ +(?:\d+\.\d +)?(\d+\.\d\d) `)

func TestLoadtestFollowsMovesAndCountsWhatNeverArrives(t *testing.T) {
	for _, mode := range []string{"--video=300", "--large-meeting"} {
		for _, cutsOff := range []bool{false, true} {
			t.Run(mode+map[bool]string{false: " drained", true: " cut off"}[cutsOff], func(t *testing.T) {
				c := spanlab.StartN(t, 2, map[string]string{"FJ_PEER_HOST": "", "FJ_DIST_NODES": "n1@10.77.0.1 n2@10.77.0.2"})
				command := testkit.Start(t, testkit.Command{
					Path: testkit.Binary(t), Args: []string{"loadtest", mode, "--people=3", "--time=20", "http://" + c.Nodes[0].Address},
					Env: []string{"FJ_SERVER_API_TOKEN=" + testkit.Token}, Host: c.Clients,
				})

				busy := awaitLoad(t, c)
				if cutsOff {
					c.Clients.Drop(testkit.Packets{UDP: true})
				} else {
					busy.BeginMoves()
				}
				status, out := command.WaitExit(t, 2*time.Minute), command.Log()
				t.Log(out)

				row := loadRow.FindStringSubmatch(out)
				if row == nil {
					t.Fatal("the table has no row")
				}
				lost, _ := strconv.ParseFloat(row[1], 64) // it has matched
				if cutsOff && (lost < 30 || status == 0 || !strings.Contains(out, "3 of 3 participants were cut off")) {
					t.Errorf("status %d with %v %% lost", status, lost)
				}
				if !cutsOff && (lost > 15 || strings.Contains(out, "cut off") || busy.Metric(`fjord_moves_total{result="moved"}`) == 0) {
					t.Errorf("%v %% are lost after %v moves", lost, busy.Metric(`fjord_moves_total{result="moved"}`))
				}
			})
		}
	}
}

// awaitLoad returns the node of a viewer, at a time when the command is measuring.
func awaitLoad(t *testing.T, c *spanlab.Cluster) (busy *spanlab.Node) {
	t.Helper()
	testkit.Within(t, time.Minute, "the clients have joined", func() bool {
		var rooms []struct {
			Peers []struct{ Status, Node string }
		}
		c.Nodes[0].Request(http.MethodGet, "/room", "", &rooms)
		if len(rooms) == 0 || len(rooms[0].Peers) < 3 {
			return false
		}

		for _, n := range c.Nodes {
			if last := rooms[0].Peers[2]; last.Status == "connected" && last.Node == n.Name {
				busy = n
			}
		}
		return busy != nil
	})

	time.Sleep(7 * time.Second) // it prints nothing when its ramp-up ends
	return busy
}
