package mixed

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// restartLimit is for how long a restart may interrupt a call.
const restartLimit = 5 * time.Second

// restartLab is a single server with the drain timeout of the systemd unit.
type restartLab struct {
	*spanlab.Cluster
	t *testing.T
	n *spanlab.Node
}

var singleServerModes = map[string]map[string]string{
	"standalone": {"FJ_DIST_ENABLED": "false", "FJ_ROOM_ROUTING": "off"},
	"spanning":   {},
}

func startRestartLab(t *testing.T, folder, mode string, env map[string]string) restartLab {
	all := map[string]string{
		"FJORD_DEFAULT_DRAIN_TIMEOUT": "10m", "FJ_DIST_NODES": "", "FJ_PEER_HOST": "",
		"FJ_JOIN_KEY": testkit.JoinKey, "FJ_LIVEKIT_KEYS": "key: " + grantsSecret, "FJ_COMPONENTS_USED": "file",
	}
	maps.Copy(all, singleServerModes[mode])
	maps.Copy(all, env)
	c := nodesWithDisks(t, 1, all, func(_ int, n *spanlab.Node) { n.Env["FJ_RESOURCES_BASE_PATH"] = folder })
	return restartLab{c, t, c.Nodes[0]}
}

func inRestartLabs(t *testing.T, env map[string]string, test func(restartLab)) {
	t.Helper()
	for mode := range singleServerModes {
		t.Run(mode, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) { test(startRestartLab(t, resourcesWithNoise(t), mode, env)) })
		})
	}
}

func (l restartLab) terminate() {
	l.t.Helper()
	l.n.Signal(l.t, syscall.SIGTERM)
	if status := l.n.WaitExit(l.t, 2*time.Second); status != 0 {
		l.t.Errorf("the exit status is %d", status)
	}
}

func (l restartLab) start() {
	l.t.Helper()
	l.n.Start()
	testkit.Within(l.t, time.Minute, "the node is ready", l.n.Ready)
}

// call connects a speaker and a listener, and returns the listener.
func (l restartLab) call(account func(user string) spanlab.Account) *spanlab.ResumingPeer {
	l.t.Helper()
	l.ConnectResuming(l.Addresses(l.n), account("ana"), nil, spanlab.Audio("a"))
	listener := l.ConnectResuming(l.Addresses(l.n), account("ben"), nil)
	listener.Sees("a")
	return listener
}

func (l restartLab) expectEnds(deleted int) {
	l.t.Helper()
	events := respondsWith(l.t, l.n, http.MethodGet, "/events", "", http.StatusOK, "")
	if strings.Count(events, "room_deleted") != deleted || strings.Contains(events, "room_crashed") {
		l.t.Errorf("want %d room_deleted and no room_crashed: %s", deleted, events)
	}
}

func (l restartLab) awaitEnd(room string, limit time.Duration) {
	l.t.Helper()
	for end := time.Now().Add(limit); l.n.Status(http.MethodGet, "/room/"+room, "") != http.StatusNotFound; time.Sleep(5 * time.Second) {
		if time.Now().After(end) {
			l.t.Fatalf("room %s has not ended within %s", room, limit)
		}
	}
}

// closesWithoutLeave expects the end after which LiveKit's SDKs resume. The close code does not matter to them.
func (s rtcSocket) closesWithoutLeave() {
	s.t.Helper()
	for {
		_, data, err := s.ws.Read(s.t.Context())
		if websocket.CloseStatus(err) != -1 {
			return
		}
		r := &lkpb.SignalResponse{}
		err = errors.Join(err, proto.Unmarshal(data, r))
		if err != nil || r.GetLeave() != nil {
			s.t.Fatalf("LiveKit's client gets %v, %v", r, err)
		}
	}
}

func createsRoom(user string) spanlab.Account { return signed("created", user, claims{"create": true}) }

func TestQuickRestartKeepsEveryCall(t *testing.T) {
	inRestartLabs(t, nil, func(l restartLab) {
		t, n := l.t, l.n
		for _, id := range []string{"signed", "rest", "invited", "idle"} {
			n.MustPostRoom(t, `{"roomId":"`+id+`"}`)
		}
		invitation := admissionLab{room: "invited", owner: n}.invite()
		listeners := map[string]*spanlab.ResumingPeer{
			"join token with create": l.call(createsRoom),
			"join token":             l.call(func(user string) spanlab.Account { return signed("signed", user, nil) }),
			"peer token":             l.call(func(string) spanlab.Account { return n.AddPeer("rest") }),
			"invitation": l.call(func(string) spanlab.Account {
				var joined struct{ Data spanlab.Account }
				err := json.Unmarshal([]byte(respondsWith(t, n, http.MethodPost, "/call/join", invitation, http.StatusCreated, "")), &joined)
				if err != nil {
					t.Fatal(err)
				}
				return joined.Data
			}),
		}
		var file struct{ ID string }
		n.Request(http.MethodPost, "/room/idle/component", `{"type":"file","options":{"filePath":"noise.ogg"}}`, &file)
		cannotResume := l.Join(n, "rest")
		liveKit := dialRTC(t, n, (&grantsLab{room: "livekit"}).token("cy", ""))
		before := liveKit.await("join").GetJoin()
		refresh := liveKit.await("refresh_token").GetRefreshToken()

		began := time.Now()
		l.terminate()
		liveKit.closesWithoutLeave()
		l.start()
		for token, p := range listeners {
			testkit.Within(t, restartLimit, "the client returns with its "+token, func() bool { return p.History().Joins == 2 })
			if p.Sees("a"); p.Client().ID() != p.Peer.ID {
				t.Errorf("the client with a %s is another peer", token)
			}
		}
		resume := dialRTC(t, n, refresh+"&reconnect=1&sid="+before.GetParticipant().GetSid())
		if leave := resume.await("leave").GetLeave(); leave.GetAction() != lkpb.LeaveRequest_RECONNECT {
			t.Errorf("LiveKit's client does not join again after %v", leave)
		}
		after := dialRTC(t, n, refresh).await("join").GetJoin()
		if took := time.Since(began); took > restartLimit {
			t.Errorf("the calls were interrupted for %s", took)
		}
		if after.GetRoom().GetSid() != before.GetRoom().GetSid() {
			t.Errorf("LiveKit's client was in %v, and is in %v", before.GetRoom(), after.GetRoom())
		}
		l.Rejoin(n, cannotResume.Account).Sees("a")
		respondsWith(t, n, http.MethodGet, "/room/idle", "", http.StatusOK, file.ID)
		l.expectEnds(0)
	})
}

// The crash that a quick restart is measured against. Only a token that creates its room returns from it.
func TestQuickRestartsTwinWithACrash(t *testing.T) {
	inRestartLabs(t, nil, func(l restartLab) {
		listener := l.call(createsRoom)
		began := time.Now()
		l.n.Kill(l.t)
		l.start()
		testkit.Within(l.t, restartLimit, "the client returns", func() bool { return listener.History().Joins == 2 })
		if listener.Sees("a"); time.Since(began) > restartLimit {
			l.t.Errorf("the call was interrupted for %s", time.Since(began))
		}
	})
}

func TestQuickRestartLeavesNoRoomBehind(t *testing.T) {
	inRestartLabs(t, nil, func(l restartLab) {
		t, n := l.t, l.n
		n.MustPostRoom(t, `{"roomId":"timed","peerlessPurgeTimeout":20}`)
		n.MustPostRoom(t, `{"roomId":"plain"}`)
		gone := l.JoinResuming(n, "timed")
		l.terminate()
		gone.Close()
		l.start()
		l.expectEnds(0)
		l.awaitEnd("timed", 30*time.Second)
		l.expectEnds(1)

		time.Sleep(15 * time.Minute) // the other room continues, but no longer on disk
		respondsWith(t, n, http.MethodGet, "/room/plain", "", http.StatusOK, "")
		l.expectEnds(1)
		n.Kill(t)
		l.start()
		l.awaitEnd("plain", 0)
	})
}

func TestQuickRestartADayLater(t *testing.T) {
	stopped := time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)
	for mode := range singleServerModes {
		folder := t.TempDir()
		run := func(name string, at time.Time, test func(restartLab)) {
			t.Run(mode+" "+name, func(t *testing.T) {
				simlab.SimulateFrom(t, at, func(t *testing.T) { test(startRestartLab(t, folder, mode, nil)) })
			})
		}
		run("before", stopped, func(l restartLab) {
			l.n.MustPostRoom(l.t, `{"roomId":"plain"}`)
			l.JoinResuming(l.n, "plain")
			l.terminate()
		})
		run("after", stopped.AddDate(0, 0, 1), func(l restartLab) {
			l.expectEnds(0)
			l.awaitEnd("plain", 11*time.Minute)
			l.expectEnds(1)
			l.terminate()
			l.start()
			l.expectEnds(1)
		})
	}
}

func TestQuickRestartOnAFullDiskWaits(t *testing.T) {
	inRestartLabs(t, map[string]string{"FJ_DRAIN_TIMEOUT": "5s"}, func(l restartLab) {
		listener := l.call(createsRoom)
		fillDisk(l.t, l.n)
		l.n.Signal(l.t, syscall.SIGTERM)
		l.n.WaitLog(l.t, time.Second, "Cannot store the rooms")
		testkit.During(l.t, 3*time.Second, "the server waits for the call", func() bool { return !l.n.Exited() })
		listener.Sees("a")
		l.n.WaitExit(l.t, 15*time.Second)
	})
}

func TestQuickRestartNeedsNoDrainTimeout(t *testing.T) {
	inRestartLabs(t, map[string]string{"FJ_DRAIN_TIMEOUT": "0"}, func(l restartLab) {
		l.n.MustPostRoom(l.t, `{"roomId":"plain"}`)
		l.terminate()
		l.start()
		respondsWith(l.t, l.n, http.MethodGet, "/room/plain", "", http.StatusOK, "")
	})
}

// Without spanning rooms, a node that stopped at once would end calls although the cluster keeps serving.
func TestQuickRestartIsOnlyForASingleServer(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startSigningWith(t, 2, "transparent", func(n *spanlab.Node) {
			n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJORD_DEFAULT_DRAIN_TIMEOUT"] = t.TempDir(), "5s"
		})
		created, owner := c.Nodes[0].MustPostRoom(t, ""), c.Nodes[0]
		if created.Address != owner.Address {
			owner = c.Nodes[1]
		}
		c.JoinResuming(owner, created.ID)
		owner.Signal(t, syscall.SIGTERM)
		testkit.During(t, 3*time.Second, "the node waits for the call", func() bool { return !owner.Exited() })
		owner.WaitExit(t, 15*time.Second)
	})
}

// The operator's timeout is for clients that cannot resume. The room returns however the wait ends.
func TestRoomsOutlastTheWaitForCalls(t *testing.T) {
	for how, end := range map[string]func(restartLab){
		"the timeout": func(l restartLab) { l.n.WaitExit(l.t, time.Minute) },
		"a kill":      func(l restartLab) { l.n.Kill(l.t) },
	} {
		t.Run(how, func(t *testing.T) {
			inRestartLabs(t, map[string]string{"FJ_DRAIN_TIMEOUT": "20s"}, func(l restartLab) {
				l.n.MustPostRoom(l.t, `{"roomId":"plain"}`)
				l.Join(l.n, "plain")
				l.n.Signal(l.t, syscall.SIGTERM)
				testkit.During(l.t, 10*time.Second, "the server waits for the call", func() bool { return !l.n.Exited() })
				end(l)

				l.start()
				respondsWith(l.t, l.n, http.MethodGet, "/room/plain", "", http.StatusOK, `"type":"webrtc"`)
			})
		})
	}
}

func TestAllNeverWaits(t *testing.T) {
	inRestartLabs(t, map[string]string{"FJ_RESTART_IN_PLACE": "all", "FJ_DRAIN_TIMEOUT": "10m"}, func(l restartLab) {
		l.Join(l.n, l.n.MustPostRoom(l.t, "").ID)
		l.terminate()
	})
}
