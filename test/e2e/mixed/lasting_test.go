package mixed

// Only a deletion, or a timeout that the user has set, ends a member, a restriction or a link.

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const withoutAudio = `"publishAudio":false`

// startLasting starts nodes that keep their disks, and that list each other and no further machine.
func startLasting(t *testing.T, nodes int, routing string, env ...string) *spanlab.Cluster {
	t.Helper()
	var names []string
	for i := 1; i <= nodes; i++ {
		names = append(names, fmt.Sprintf("n%d@10.77.0.%d", i, i))
	}
	return startSigningWith(t, nodes, routing, func(n *spanlab.Node) {
		n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_DIST_NODES"] = t.TempDir(), strings.Join(names, " ")
		delete(n.Env, "FJ_PEER_HOST")
		for pair := range slices.Chunk(env, 2) {
			n.Env[pair[0]] = pair[1]
		}
	})
}

// attend has a user join and leave.
func (l admissionLab) attend(token string) {
	l.t.Helper()
	_ = l.enters(l.entry, token, "").Close(websocket.StatusNormalClosure, "")
	l.shows(statusConnected, 0)
}

func (l admissionLab) weeklyToken(user string) string {
	return l.sign(user, validForADay(time.Now().Add(-5*time.Second)))
}

func TestMembersOutlastTheRetentionOfEvents(t *testing.T) {
	for _, mode := range []string{"off", "transparent", "spanning"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			l := newAdmissionLab(t, startLasting(t, 2, mode, "FJ_EVENT_RETENTION", "30s"), `{"roomId":"weekly","persistent":true}`)
			ana, ben := l.weeklyToken("ana"), l.weeklyToken("ben")
			l.attend(ben)
			bensPeer := l.firstPeer()
			l.attend(ana)
			var r struct{ Peers []struct{ ID string } }
			l.owner.Request(http.MethodGet, "/room/weekly", "", &r)
			l.owner.Request(http.MethodPatch, "/room/weekly/peer/"+r.Peers[1].ID, `{"permissions":{`+withoutAudio+`}}`, nil)
			time.Sleep(150 * time.Second)

			l.shows(`"identity"`, 2)
			for _, token := range []string{ana, l.sign("ana", claims{})} {
				l.attend(token)
				l.shows(withoutAudio, 1)
			}
			l.owner.Request(http.MethodDelete, bensPeer, "", nil)
			l.refuses(ben, "", "peer not found")
		})
	}
}

func TestRestrictionOutlastsAPlaceInAFullRoom(t *testing.T) {
	for _, mode := range []string{"off", "spanning"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			c := startLasting(t, 2, mode)
			l := newAdmissionLab(t, c, `{"roomId":"weekly","persistent":true,"maxPeers":1}`)
			link := l.weeklyToken("ana")
			l.attend(link)
			l.owner.Request(http.MethodPatch, l.firstPeer(), `{"permissions":{`+withoutAudio+`}}`, nil)
			returns := func(token func() string, restricted int) {
				t.Helper()
				l.attend(l.sign("ben", claims{}))
				l.shows(`"identity":"ana"`, 0)
				time.Sleep(70 * time.Second) // until other tombstones are dropped
				l.attend(token())
				l.shows(`"identity":"ana"`, 1)
				l.shows(withoutAudio, restricted)
			}
			returns(func() string { return link }, 1)
			returns(func() string {
				stopAll(t, c)
				for _, n := range c.Nodes {
					n.Start()
				}
				awaitSigning(t, c, mode)
				return l.sign("ana", claims{})
			}, 1)
			returns(func() string { return l.sign("ana", claims{"permissions": claims{"publishAudio": true}}) }, 0)
			l.owner.Request(http.MethodDelete, l.firstPeer(), "", nil)
			l.refuses(link, "", "peer not found")
		})
	}
}

// roomLinks are an invitation and a stream key, which name the node that has issued them.
type roomLinks struct {
	admissionLab
	invitation, streamKey, keyedPeer string
}

func (l admissionLab) issueLinks() roomLinks {
	l.t.Helper()
	var made struct{ StreamKey string }
	peer := "/room/" + l.room + "/peer/" + l.owner.AddPeer(l.room).Peer.ID
	l.owner.Request(http.MethodPost, peer+"/stream_key", "", &made)
	return roomLinks{l, l.invite(), made.StreamKey, peer}
}

// work checks the links at their node, which may redirect the encoder.
func (l roomLinks) work() {
	l.t.Helper()
	testkit.Within(l.t, spanlab.Limit, "the invitation works", func() bool {
		return l.owner.Status(http.MethodPost, "/call/info", l.invitation) == http.StatusOK
	})
	var guest spanlab.Account
	l.owner.Request(http.MethodPost, "/call/join", l.invitation, &guest)
	address, _, _ := strings.Cut(guest.URL, "/")
	if _, err := l.dial(address, guest.Token, ""); err != nil {
		l.t.Errorf("the guest: %v", err)
	}
	// As an encoder does, and unlike Go's client, it sends its key to the other node too.
	for _, n := range l.Nodes {
		if n.Address == address {
			n = l.redirected(n)
			l.offers(n, l.streamKey, http.StatusCreated)
		}
	}
}

// redirected checks that the node of the links sends an encoder to another that has the room, and returns the latter.
func (l roomLinks) redirected(to *spanlab.Node) *spanlab.Node {
	l.t.Helper()
	if to == l.owner || to.Env["FJ_ROOM_ROUTING"] == "spanning" {
		return to
	}
	request, _ := http.NewRequestWithContext(l.t.Context(), http.MethodPost, l.owner.API+"/whip/"+l.room, strings.NewReader(whipOffer))
	request.Header.Set("Authorization", "Bearer "+l.streamKey)
	request.Header.Set("Content-Type", "application/sdp")
	client := *l.owner.Client()
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	response, err := client.Do(request)
	if err != nil {
		l.t.Fatal(err)
	}
	defer response.Body.Close()
	if !strings.Contains(response.Header.Get("Location"), to.Address) {
		l.t.Errorf("the encoder gets %s, and is not sent to %s", response.Status, to.Name)
	}
	return to
}

// merged waits until one node has the room, and returns that node and the room's JSON.
func (l admissionLab) merged() (owner *spanlab.Node, body string) {
	l.t.Helper()
	testkit.Within(l.t, 4*spanlab.Limit, "one node has the room", func() bool {
		_, all, _ := l.entry.Do(http.MethodGet, "/cluster/room", "")
		i := slices.IndexFunc(l.Nodes, func(n *spanlab.Node) bool { return n.Metric("fishjam_rooms ") == 1 })
		if i < 0 || strings.Count(all, `"rooms":[`) != len(l.Nodes) || strings.Count(all, `"id":"`+l.room+`"`) != 1 {
			return false
		}
		owner = l.Nodes[i]
		_, body, _ = owner.Do(http.MethodGet, "/room/"+l.room, "")
		return true
	})
	return owner, body
}

func TestLinksOutlastACreationDuringARestart(t *testing.T) {
	const stored = `{"roomId":"weekly","persistent":true,"maxPeers":7}`
	join := func(l roomLinks) lightClient {
		var client lightClient
		testkit.Within(l.t, spanlab.Limit, "a token creates the room", func() bool {
			var err error
			client, err = l.dial(l.entry.Address, l.sign("ana", claims{"create": true}), "")
			return err == nil
		})
		return client
	}
	create := func(l roomLinks, options string) {
		responds(l.t, l.entry.Fjord, http.StatusCreated, http.MethodPost, "/room", `{"roomId":"weekly",`+options+`}`)
	}
	for _, mode := range []string{"off", "transparent"} {
		for name, c := range map[string]struct {
			meanwhile func(roomLinks)
			maxPeers  int
		}{
			"token":   {func(l roomLinks) { join(l) }, 7},
			"backend": {func(l roomLinks) { create(l, `"maxPeers":5`) }, 5},
			"token whose room has ended": {func(l roomLinks) {
				_ = join(l).Close(websocket.StatusNormalClosure, "")
				testkit.Within(l.t, 10*time.Minute, "the room times out", func() bool { time.Sleep(time.Second); return l.entry.Metric("fishjam_rooms ") == 0 })
			}, 7},
			"backend whose node restarts too": {func(l roomLinks) {
				create(l, `"maxPeers":5,"persistent":true`)
				l.entry.Terminate()
				l.owner.Start()
				l.entry.Start()
			}, 5},
		} {
			simlab.Subtest(t, mode+" "+name, func(t *testing.T) {
				l := newAdmissionLab(t, startLasting(t, 2, mode), stored).issueLinks()
				l.owner.Request(http.MethodPatch, "/room/weekly/peer/"+l.owner.AddPeer("weekly").Peer.ID, `{"permissions":{`+withoutAudio+`}}`, nil)
				l.owner.Terminate()
				c.meanwhile(l)
				if l.owner.Exited() {
					l.owner.Start()
				}
				for range 2 {
					_, body := l.merged()
					for _, want := range []string{fmt.Sprint(`"maxPeers":`, c.maxPeers), `"persistent":true`, `"peerlessPurgeTimeout":null`, withoutAudio} {
						if !strings.Contains(body, want) {
							t.Errorf("the room lacks %s: %s", want, body)
						}
					}
					l.work()
					stopAll(t, l.Cluster)
					l.entry.Start()
					l.owner.Start()
				}
			})
		}
	}
}

// One node has missed the room's creation, and then starts first.
func TestSpanningRoomKeepsItsOptionsBesideThatOfAToken(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startLasting(t, 2, "spanning")
		c.Nodes[1].Terminate()
		l := newAdmissionLab(t, c, `{"roomId":"weekly","persistent":true,"maxPeers":7}`).issueLinks()
		l.owner.Terminate()
		l.entry.Start()
		testkit.Within(t, spanlab.Limit, "the other node is ready", l.entry.Ready)
		l.enters(l.entry, l.sign("ana", claims{"create": true}), "")
		l.owner.Start()
		c.WaitTrunks(spanlab.Limit)
		for _, want := range []string{`"identity":"ana"`, `"maxPeers":7`, `"persistent":true`, `"peerlessPurgeTimeout":null`} {
			l.shows(want, 1)
		}
		l.work()
	})
}

func TestMergeBringsNothingBackThatWasDeleted(t *testing.T) {
	for _, mode := range []string{"off", "transparent"} {
		for name, c := range map[string]struct {
			requests   string
			invitation int
		}{
			"room, before":   {"delete create", http.StatusNotFound},
			"room, after":    {"create delete create", http.StatusNotFound},
			"peer, before":   {"revoke create", http.StatusOK},
			"peer, after":    {"create revoke", http.StatusOK},
			"room, by timer": {"expire create", http.StatusNotFound},
		} {
			simlab.Subtest(t, mode+" "+name, func(t *testing.T) {
				const config = `{"roomId":"0b9f7c1e-5d3a-4f6b-8a2c-7e1d9c4b6a35","persistent":true` // an id that looks generated
				l := newAdmissionLab(t, startLasting(t, 2, mode), config+"}").issueLinks()
				l.owner.Terminate()
				time.Sleep(6 * time.Second) // until it is declared dead
				for request := range strings.FieldsSeq(c.requests) {
					switch request {
					case "create":
						l.entry.MustPostRoom(t, config+"}")
					case "expire":
						l.entry.MustPostRoom(t, config+`,"peerlessPurgeTimeout":1}`)
						time.Sleep(2 * time.Second)
					default:
						path := map[string]string{"delete": "/room/" + l.room, "revoke": l.keyedPeer}[request]
						if status := l.entry.Status(http.MethodDelete, path, ""); status != http.StatusNotFound && status != http.StatusNoContent {
							t.Fatalf("DELETE %s: %d", path, status)
						}
					}
				}
				l.owner.Start()
				owner, _ := l.merged()
				l.offers(owner, l.streamKey, http.StatusNotFound)
				if status := l.owner.Status(http.MethodPost, "/call/info", l.invitation); status != c.invitation {
					t.Errorf("the invitation gets %d", status)
				}
			})
		}
	}
}

// The connection outlasts the partition, so only the pings notice it.
func TestRoomsOfAShortPartitionMerge(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startLasting(t, 2, "off")
		a, b := c.Nodes[0], c.Nodes[1]
		a.Host.Cut(b.Host)
		time.Sleep(survivorDelay)
		var all []roomLinks
		for _, n := range c.Nodes {
			n.MustPostRoom(t, `{"roomId":"weekly"}`)
			all = append(all, admissionLab{c, t, "weekly", n, n}.issueLinks())
			n.MustPostRoom(t, `{"roomId":"deleted"}`)
		}
		a.Request(http.MethodDelete, "/room/deleted", "", nil)
		a.Host.Mend()
		all[0].merged()
		all[0].work()
		all[1].work()
	})
}

func TestMemberOfBothRoomsHasOnePeer(t *testing.T) {
	for _, mode := range []string{"off", "transparent", "spanning"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			c := startLasting(t, 2, mode)
			c.Nodes[1].Terminate()
			l := newAdmissionLab(t, c, `{"roomId":"weekly","persistent":true}`)
			first, second := l.owner, l.entry
			l.entry = first
			link := l.weeklyToken("ana")
			l.attend(link)
			stored, links := l.firstPeer(), l.issueLinks()
			first.Request(http.MethodPatch, stored, `{"permissions":{`+withoutAudio+`}}`, nil)
			first.Terminate()
			second.Start()
			testkit.Within(t, 4*spanlab.Limit, "a token creates the room", func() bool {
				_, err := l.dial(second.Address, l.sign("ana", claims{"create": true}), "")
				return err == nil
			})
			first.Start()
			l.owner, l.entry = second, second
			l.shows(withoutAudio, 1)
			l.shows(`"identity":"ana"`, 1)
			l.shows(statusConnected, 1)
			second.Request(http.MethodPatch, stored, `{"permissions":{"publishVideo":false}}`, nil)
			l.shows(`"publishVideo":false`, 1)
			second.Request(http.MethodDelete, stored, "", nil)
			l.shows(`"identity":"ana"`, 0)
			l.refuses(link, "", "peer not found")
			links.work()
		})
	}
}
