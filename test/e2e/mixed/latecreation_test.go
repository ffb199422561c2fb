package mixed

// Requests that a node receives or completes after their client has got 503.

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// lateLab has an entry node that places rooms on a far one, and a third that reaches both.
type lateLab struct {
	*spanlab.Cluster
	t                 *testing.T
	entry, far, third *spanlab.Node
}

const lateLabRTT = 20 * time.Millisecond

func inLateLabs(t *testing.T, test func(*testing.T, lateLab)) {
	t.Helper()
	for _, mode := range []string{"transparent", "spanning"} {
		t.Run(mode, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				c := startSigningWith(t, 3, mode, func(n *spanlab.Node) {
					n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_REGION"] = t.TempDir(), n.Name
					delete(n.Env, "FJ_PEER_HOST")
				})
				c.SetLinks(netem.Shape{Delay: float64(lateLabRTT.Milliseconds() / 2)})
				test(t, lateLab{c, t, c.Nodes[0], c.Nodes[1], c.Nodes[2]})
			})
		})
	}
}

func roomInRegionOf(n *spanlab.Node, id string) string {
	return fmt.Sprintf(`{"roomId":%q,"persistent":true,"region":%q}`, id, n.Name)
}

// createDuring has creations in every stage when a fault begins, and returns the ids of those that got 503.
func (l lateLab) createDuring(fault func()) (failed []string) {
	l.t.Helper()
	statuses := make([]int, 12)
	var requests sync.WaitGroup
	for i := range statuses {
		requests.Go(func() {
			statuses[i] = l.entry.Status(http.MethodPost, "/room", roomInRegionOf(l.far, fmt.Sprint("room-", i)))
		})
		time.Sleep(lateLabRTT / 3)
	}
	fault()
	requests.Wait()

	for i, status := range statuses {
		if status == http.StatusServiceUnavailable {
			failed = append(failed, fmt.Sprint("room-", i))
		}
	}
	if len(failed) == 0 {
		l.t.Fatalf("no creation has timed out: %v", statuses)
	}
	return failed
}

// retry repeats a request while it gets 503.
func (l lateLab) retry(n *spanlab.Node, method, path, body string) (status int, text string) {
	l.t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(retryAfter) {
		if status, text, _ = n.Do(method, path, body); status != http.StatusServiceUnavailable {
			return status, text
		}
	}
	l.t.Fatalf("%s %s %s: %s", method, path, body, text)
	return 0, ""
}

func (l lateLab) awaitMesh() {
	l.t.Helper()
	testkit.WaitMesh(l.t, time.Minute, l.entry.Fjord, l.far.Fjord, l.third.Fjord)
	time.Sleep(spanlab.Limit) // a late request would have its effect by now
}

func TestRetriedRoomsOutlastTheReturnOfTheirFirstNode(t *testing.T) {
	inLateLabs(t, func(t *testing.T, l lateLab) {
		failed := l.createDuring(func() { l.Unplug(l.far) })
		l.far.Kill(t)
		l.far.Host.Mend()

		peers := map[string]string{}
		for _, id := range failed {
			status, text := l.retry(l.entry, http.MethodPost, "/room", roomInRegionOf(l.third, id))
			if status != http.StatusCreated && !strings.Contains(text, "already exists") {
				t.Fatalf("the retry of %s: %d %s", id, status, text)
			}
			if status, text = l.retry(l.entry, http.MethodPost, "/room/"+id+"/peer", newPeer); status != http.StatusCreated {
				t.Fatalf("a peer for %s: %d %s", id, status, text)
			}
			peers[id] = l.entry.AddPeer(id).Peer.ID
		}

		l.far.Start()
		l.awaitMesh()
		for id, peer := range peers {
			respondsWith(t, l.entry, http.MethodGet, "/room/"+id, "", http.StatusOK, peer)
		}
	})
}

func TestLateCreationBringsNoDeletedRoomBack(t *testing.T) {
	inLateLabs(t, func(t *testing.T, l lateLab) {
		const stall = 30 * time.Second
		failed := l.createDuring(func() { l.Freeze(l.far, stall) })
		began := time.Now()
		var deleted []string
		time.Sleep(2 * spanlab.Limit)
		for _, id := range failed {
			status := l.third.Status(http.MethodDelete, "/room/"+id, "")
			if status == http.StatusNotFound || status == http.StatusNoContent {
				deleted = append(deleted, id)
			}
		}
		if len(deleted) == 0 {
			t.Fatal("no deletion has had a result")
		}

		time.Sleep(time.Until(began.Add(stall)))
		l.awaitMesh()
		for _, id := range deleted {
			respondsWith(t, l.entry, http.MethodGet, "/room/"+id, "", http.StatusNotFound, "")
		}
	})
}

func TestLateDeletionSparesTheNextRoom(t *testing.T) {
	inLateLabs(t, func(t *testing.T, l lateLab) {
		l.far.MustPostRoom(t, roomInRegionOf(l.far, "weekly"))
		time.Sleep(time.Second)
		const stall = 20 * time.Second
		began := time.Now()
		l.entry.Host.Simulated.StallLink(l.far.Host.Simulated, stall)
		time.AfterFunc(time.Second, func() { l.entry.Host.Cut(l.far.Host) }) // the request arrives without its cancellation
		respondsWith(t, l.entry, http.MethodDelete, "/room/weekly", "", http.StatusServiceUnavailable, "")

		respondsWith(t, l.third, http.MethodDelete, "/room/weekly", "", http.StatusNoContent, "")
		if status, text := l.retry(l.far, http.MethodPost, "/room", roomInRegionOf(l.far, "weekly")); status != http.StatusCreated {
			t.Fatalf("the next room: %d %s", status, text)
		}
		peer := l.far.AddPeer("weekly").Peer.ID

		if time.Since(began) >= stall {
			t.Fatal("the first deletion has arrived before the next room")
		}
		time.Sleep(time.Until(began.Add(stall + time.Second)))
		l.entry.Host.Mend()
		l.retry(l.entry, http.MethodGet, "/room/weekly", "")
		respondsWith(t, l.far, http.MethodGet, "/room/weekly", "", http.StatusOK, peer)
	})
}
