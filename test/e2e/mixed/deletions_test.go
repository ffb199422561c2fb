package mixed

// What the backend has deleted does not return when two rooms with one id merge.

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const weeklyRoom = `{"roomId":"weekly","persistent":true}`

// haveEnded checks, once the nodes have settled, that none accepts the stream key, and what the invitation gets.
func (l roomLinks) haveEnded(invitation int) {
	l.t.Helper()
	testkit.Within(l.t, 4*spanlab.Limit, "the nodes are connected", func() bool { return l.owner.NodesInCluster() == len(l.Nodes) })
	time.Sleep(3 * time.Second) // a merge that must not happen has no event to wait for
	for _, n := range l.Nodes {
		if status := l.offerAt(n); status != http.StatusNotFound && status != http.StatusTemporaryRedirect {
			l.t.Errorf("the stream key gets %d at %s", status, n.Name)
		}
		if status := n.Status(http.MethodPost, "/call/info", l.invitation); status != invitation && (n == l.owner || status == http.StatusOK) {
			l.t.Errorf("the invitation gets %d at %s", status, n.Name)
		}
	}
}

// offerAt follows no redirect.
func (l roomLinks) offerAt(n *spanlab.Node) int {
	l.t.Helper()
	request, _ := http.NewRequestWithContext(l.t.Context(), http.MethodPost, n.API+"/whip/"+l.room, strings.NewReader(whipOffer))
	request.Header.Set("Authorization", "Bearer "+l.streamKey)
	request.Header.Set("Content-Type", "application/sdp")
	client := *n.Client()
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	response, err := client.Do(request)
	if err != nil {
		l.t.Fatal(err)
	}
	defer response.Body.Close()
	return response.StatusCode
}

// backend sends requests to the node that has not issued the links.
func (l roomLinks) backend(requests string) {
	l.t.Helper()
	for request := range strings.FieldsSeq(requests) {
		if request == "create" {
			responds(l.t, l.entry.Fjord, http.StatusCreated, http.MethodPost, "/room", weeklyRoom)
			continue
		}
		path := map[string]string{"delete": "/room/" + l.room, "revoke": l.keyedPeer}[request]
		testkit.Within(l.t, spanlab.Limit, "DELETE "+path, func() bool {
			status := l.entry.Status(http.MethodDelete, path, "")
			return status == http.StatusNotFound || status == http.StatusNoContent
		})
	}
}

// eachDeletion runs a test with the requests that follow the creation of a second room, and the status that the old invitation must get.
func eachDeletion(t *testing.T, test func(l roomLinks, requests string, invitation int)) {
	t.Helper()
	for _, mode := range []string{"off", "transparent"} {
		for requests, invitation := range map[string]int{"delete": http.StatusNotFound, "delete create": http.StatusNotFound, "revoke": http.StatusOK} {
			t.Run(mode+" "+requests, func(t *testing.T) {
				simlab.Simulate(t, func(t *testing.T) {
					test(newAdmissionLab(t, startLasting(t, 2, mode), weeklyRoom).issueLinks(), requests, invitation)
				})
			})
		}
	}
}

// The requests arrive when the node has connected, at several times before and during the handover.
func TestDeletionWhileANodeReturns(t *testing.T) {
	for _, delay := range []time.Duration{0, 100 * time.Millisecond, 200 * time.Millisecond, 300 * time.Millisecond} {
		t.Run(fmt.Sprint(delay), func(t *testing.T) {
			eachDeletion(t, func(l roomLinks, requests string, invitation int) {
				l.owner.Terminate()
				l.backend("create")
				l.owner.Host.Simulated.SetLink(l.entry.Host.Simulated, netem.Shape{Delay: 40})
				l.owner.Launch()
				testkit.Within(l.t, spanlab.Limit, "the node connects", func() bool { return l.entry.NodesInCluster() == 2 })
				time.Sleep(delay)
				l.backend(requests)
				testkit.Within(l.t, spanlab.Limit, "the node is ready", l.owner.Ready)
				l.haveEnded(invitation)
			})
		})
	}
}

func TestDeletionBesideADrainedNode(t *testing.T) {
	eachDeletion(t, func(l roomLinks, requests string, invitation int) {
		responds(l.t, l.owner.Fjord, http.StatusAccepted, http.MethodPost, "/drain", `{"stay":true,"timeout":1}`)
		time.Sleep(3 * time.Second)
		l.owner.Host.Simulated.SetLink(l.entry.Host.Simulated, netem.Shape{Delay: 40})
		l.backend("create " + requests)
		responds(l.t, l.owner.Fjord, http.StatusNoContent, http.MethodDelete, "/drain", "")
		l.haveEnded(invitation)
	})
}

func TestDeletionAtANodeThatKnowsOfNoAbsence(t *testing.T) {
	alone := func(l roomLinks) {
		l.entry.Start()
		time.Sleep(40 * time.Second)
	}
	empty := func(l roomLinks) {
		l.entry.Env["FJ_RESOURCES_BASE_PATH"] = l.t.TempDir()
		l.entry.Start()
	}
	for name, c := range map[string]struct {
		before, after string
		restart       func(roomLinks)
	}{
		"alone":                {"", "delete create", alone},
		"alone, second room":   {"", "create delete create", alone},
		"alone, no new room":   {"", "delete", alone},
		"empty folder":         {"", "delete create", empty},
		"empty folder, no new": {"", "delete", empty},
		"lost tombstone":       {"delete", "create", empty},
	} {
		for _, mode := range []string{"off", "transparent", "spanning"} {
			if mode == "spanning" && c.before != "" { // spanning rooms always merge
				continue
			}
			simlab.Subtest(t, mode+" "+name, func(t *testing.T) {
				nodes := startLasting(t, 2, mode)
				if mode == "spanning" { // so that it has no copy of the room
					nodes.Nodes[1].Terminate()
				}
				l := newAdmissionLab(t, nodes, weeklyRoom).issueLinks()
				l.owner.Terminate()
				l.backend(c.before)
				if !l.entry.Exited() {
					l.entry.Terminate()
				}
				l.owner.Host.Cut(l.entry.Host)
				c.restart(l)
				l.backend(c.after)
				l.owner.Host.Mend()
				l.owner.Start()
				l.haveEnded(http.StatusNotFound)
			})
		}
	}
}

func TestDeletionOutlastsTheRestoreOfOneNode(t *testing.T) {
	for _, mode := range []string{"off", "transparent", "spanning"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			l := newAdmissionLab(t, startLasting(t, 2, mode), weeklyRoom).issueLinks()
			backup := backupOf(t, l.owner)
			l.owner.Request(http.MethodDelete, "/room/weekly", "", nil)
			time.Sleep(time.Second)
			l.owner.Terminate()
			l.backend("create")
			giveState(t, l.owner, backup)
			l.owner.Start()
			l.haveEnded(http.StatusNotFound)
		})
	}
}

func TestDeletionOfAnAbsentMemberRevokesItsToken(t *testing.T) {
	for _, mode := range []string{"off", "transparent"} {
		for _, requests := range []string{"revoke", "revoke create", "create revoke"} {
			simlab.Subtest(t, mode+" "+requests, func(t *testing.T) {
				l := roomLinks{admissionLab: newAdmissionLab(t, startLasting(t, 2, mode), weeklyRoom)}
				token := l.weeklyToken("ben")
				l.attend(token)
				l.keyedPeer = l.firstPeer()
				l.owner.Terminate()
				l.backend(requests)
				time.Sleep(2 * time.Second)
				fresh := l.sign("ben", claims{})
				time.Sleep(2 * time.Second)
				l.owner.Start()
				l.merged()
				l.refuses(token, "", "peer not found")
				l.enters(l.entry, fresh, "")
			})
		}
	}
}

// Only the node that has served the deletion knows of it, and that node is down when the rooms merge.
func TestDeletionThatIsLearntAfterAMerge(t *testing.T) {
	for _, mode := range []string{"off", "transparent"} {
		for requests, invitation := range map[string]int{"delete": http.StatusNotFound, "revoke": http.StatusOK} {
			for _, state := range []string{"running", "suspended"} {
				simlab.Subtest(t, mode+" "+requests+" "+state, func(t *testing.T) {
					l := newAdmissionLab(t, startLasting(t, 3, mode), weeklyRoom).issueLinks()
					third := l.Nodes[slices.IndexFunc(l.Nodes, func(n *spanlab.Node) bool { return n != l.owner && n != l.entry })]
					l.attend(l.weeklyToken("ana"))
					third.Terminate()
					l.owner.Terminate()
					l.backend(requests)
					l.entry.Terminate()
					third.Start()
					responds(t, third.Fjord, http.StatusCreated, http.MethodPost, "/room", weeklyRoom)
					newer := l.admissionLab
					newer.owner, newer.entry = third, third
					time.Sleep(2 * time.Second) // the deletion revokes the tokens of its second
					newer.attend(l.sign("ana", claims{}))
					ana := newer.firstPeer()
					third.Request(http.MethodPatch, ana, `{"permissions":{`+withoutAudio+`}}`, nil)
					l.owner.Start()
					l.owner.WaitLog(t, spanlab.Limit, "continues on another node")
					if state == "suspended" {
						third.Terminate()
					}
					l.entry.Start()
					if state == "suspended" {
						third.Start()
					}
					l.haveEnded(invitation)
					newer.shows(withoutAudio, 1)
					responds(t, third.Fjord, http.StatusNoContent, http.MethodDelete, ana, "")
				})
			}
		}
	}
}

// The backend removes a peer every 10 ms while the owner, which was taken for dead, connects again.
func TestRemovalsWhileAPartitionEnds(t *testing.T) {
	for _, mode := range []string{"transparent", "by id"} {
		t.Run(mode, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				config := map[bool]string{false: weeklyRoom, true: `{"persistent":true}`}[mode == "by id"]
				l := newAdmissionLab(t, startLasting(t, 3, mode), config)
				l.SetLinks(netem.Shape{Delay: 20})
				peers := make([]string, 500)
				for i := range peers {
					peers[i] = l.owner.AddPeer(l.room).Peer.ID
				}
				l.owner.Host.Reset(l.entry.Host)
				testkit.Within(t, time.Minute, "the room is gone", func() bool {
					return l.entry.Status(http.MethodGet, "/room/"+l.room, "") == http.StatusNotFound
				})
				l.owner.Host.Mend()
				statuses := make([]int, len(peers))
				var requests sync.WaitGroup
				for i, peer := range peers {
					requests.Go(func() { statuses[i] = l.entry.Status(http.MethodDelete, "/room/"+l.room+"/peer/"+peer, "") })
					time.Sleep(10 * time.Millisecond)
				}
				requests.Wait()
				if first, last := statuses[0], statuses[len(statuses)-1]; first != http.StatusNotFound || last != http.StatusNoContent {
					t.Fatalf("the requests do not span the return of the owner: %v", statuses)
				}
				time.Sleep(3 * time.Second)
				_, body, _ := l.owner.Do(http.MethodGet, "/room/"+l.room, "")
				for i, peer := range peers {
					if statuses[i] != http.StatusServiceUnavailable && strings.Contains(body, peer) {
						t.Errorf("peer %d is still in the room, after the response %d", i, statuses[i])
					}
				}
			})
		})
	}
}
