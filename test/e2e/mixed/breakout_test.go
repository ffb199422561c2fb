package mixed

// MoveParticipant with LiveKit's clients.

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/seed"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestMovedClientKeepsWhatItIs(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		ana := l.attend(1, "ana", "r", `,"name":"Ana","metadata":"first","attributes":{"class":"5b","gone":"x"}`)
		l.attend(0, "ben", "r", "")
		l.attend(0, "cy", "Gruppe 1/2", "")
		l.call("UpdateParticipant", `,"metadata":"second","attributes":{"gone":"","role":"chair"},"permission":{"canSubscribe":true,"canPublishData":true,"canUpdateMetadata":true}`)
		ana.say(l.t, `update_metadata {name: "Anna" attributes {key: "hand" value: "up"}}`)
		time.Sleep(100 * time.Millisecond)

		for i, to := range []string{"Gruppe 1/2", "new", "r", "Gruppe 1/2"} {
			got := l.move(i/2, ana, to)
			same := got.Name == "Anna" && got.Metadata == "second" && maps.Equal(got.Attributes, map[string]string{"class": "5b", "role": "chair", "hand": "up"})
			if may := got.Permission; !same || may.CanPublish || !may.CanPublishData || !may.CanUpdateMetadata {
				l.t.Errorf("in %s, it is %v", to, got)
			}

			l.expectGroups()
			if joined := fieldOf(ana, &ana.joined); joined.Room.Name != to || joined.Participant.Sid != got.Sid {
				l.t.Errorf("%s lists %s, and the client has %v", to, got.Sid, joined)
			}
		}
	})
}

func TestMovedClientIsALeaveAndAJoinInWebhooks(t *testing.T) {
	inBackendLabs(t, func(t *testing.T, backend *backendLab) {
		l := &breakoutLab{grantsLab: backend.grantsLab}
		ana := l.attend(1, "ana", "r", "")
		backend.receives("participant_joined ana ACTIVE")
		l.move(0, ana, "group")
		time.Sleep(3 * time.Second)

		var got []string
		for len(backend.events) > 0 {
			e := <-backend.events
			got = append(got, fmt.Sprint(e.Room.Name, " ", e.Event, " ", e.Participant.DisconnectReason))
		}
		slices.Sort(got) // rooms do not order their webhooks among each other
		if want := []string{"group participant_joined UNKNOWN_REASON", "r participant_left MIGRATION"}; !slices.Equal(got, want) {
			t.Errorf("the webhooks are %q, want %q", got, want)
		}
		expectMovedOut(t, l.node(0), "r", "ana")
	})
}

func expectMovedOut(t *testing.T, n *spanlab.Node, from, identity string) {
	t.Helper()
	connections := participantsOf(t, n, from)[identity].Connections
	if len(connections) != 1 || connections[0].Reason == nil || *connections[0].Reason != "moved_out" {
		t.Errorf("the report has %+v", connections)
	}
}

func TestMovedClientObeysTheRulesOfItsNewRoom(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		ana := l.attend(1, "ana", "r", "")
		l.attend(0, "ben", "r", "")
		l.host(http.MethodPost, "", `{"roomId":"full","maxPeers":1}`)
		l.attend(0, "cy", "full", "")
		l.attend(0, "ana", "taken", "")
		l.attend(1, "dan", "group", "")

		l.refused(ana, "full", 429, "takes no more peers")
		l.refused(ana, "taken", 412, "has this identity")
		l.refused(l.attend(1, "bot", "r", `,"kind":"agent"`), "group", 501, "kind AGENT")
		if status, text := l.service(0, "MoveParticipant", "ana", "r", "other", `,"destinationRoom":"group"`); status != http.StatusUnauthorized {
			l.t.Errorf("without the grant: %d %s", status, text)
		}

		l.host(http.MethodPatch, "/group/meeting", `{"locked":true}`)
		l.refused(ana, "group", 403, "room is locked")
		l.host(http.MethodPatch, "/group/meeting", `{"locked":false,"waitingRoom":true}`)
		l.refused(ana, "group", 403, "waiting for the host")
		l.host(http.MethodPost, "/group/waiting/ana/deny", "")
		l.refused(ana, "group", 403, "entry denied")
		l.host(http.MethodPost, "/group/waiting/ana/admit", "")
		l.move(0, ana, "group")
		l.expectGroups()

		large := strings.Repeat("x", 40<<10)
		l.service(0, "UpdateParticipant", "ana", "group", "", fmt.Sprintf(`,"metadata":%q`, large))
		for i := range l.Nodes {
			if status, text := l.tryMove(i, ana, "group", "r"); status != http.StatusPreconditionFailed || !strings.Contains(text, "do not fit") {
				l.t.Errorf("with large metadata: %d %s", status, text)
			}
		}
	})
}

func TestClientIsMovedBackIntoItsLockedRoom(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		ana, ben := l.attend(1, "ana", "r", ""), l.attend(0, "ben", "r", "")
		l.attend(0, "teacher", "r", "")
		old := fieldOf(ana, &ana.token)
		l.move(0, ana, "group")
		l.move(0, ben, "group")
		l.move(0, ana, "second")
		time.Sleep(peerGone)

		l.host(http.MethodPatch, "/r/meeting", `{"locked":true}`)
		l.expectJoin(old, http.StatusOK) // her pass has not lapsed
		time.Sleep(admit.ReturnTime)
		l.expectJoin(old, http.StatusForbidden)
		l.move(1, ana, "r")
		l.move(1, ben, "r")
		l.expectGroups()

		l.move(0, ana, "group")
		l.fetch(l.backend, "/twirp/livekit.RoomService/DeleteRoom", l.token("backend", `,"roomCreate":true`), `{"room":"r"}`)
		l.pupils = []*pupil{ana}
		time.Sleep(2 * time.Second)
		l.attend(0, "stranger", "r", "")
		l.host(http.MethodPatch, "/r/meeting", `{"locked":true}`)
		l.refused(ana, "r", 403, "room is locked")
	})
}

func TestTokenOfAMoveIsNoWayAroundALockOrARemoval(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		ana, ben := l.attend(1, "ana", "r", ""), l.attend(1, "ben", "r", "")
		l.attend(0, "teacher", "r", "")
		l.attend(0, "cy", "group", "")

		// Neither follows, but the old room no longer hears them.
		for _, p := range []*pupil{ana, ben} {
			p.set(&p.delay, -1)
			l.fails(p, "group", 503, "has not joined")
			p.room = ""
			l.expectGroups()
		}

		l.connect(ben, 0)
		ben.room = "group"
		used := fieldOf(ben, &ben.token)
		l.expectGroups()
		l.service(0, "RemoveParticipant", "ben", "group", "", "")
		time.Sleep(time.Second)
		l.expectJoin(used, http.StatusUnauthorized)

		time.Sleep(peerGone)
		l.host(http.MethodPatch, "/group/meeting", `{"locked":true}`)
		l.expectJoin(fieldOf(ana, &ana.token), http.StatusForbidden)
	})
}

func TestMovedClientReturnsIfItsDestinationRefusesItLater(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		ana := l.attend(1, "ana", "r", "")
		l.attend(0, "ben", "r", "")
		l.host(http.MethodPost, "", `{"roomId":"group"}`)
		l.host(http.MethodPatch, "/r/meeting", `{"locked":true}`)

		ana.set(&ana.delay, 3*time.Second)
		time.AfterFunc(time.Second, func() { l.host(http.MethodDelete, "/group", "") })
		l.fails(ana, "group", 503, "and is back in")
		l.expectGroups()
	})
}

// Go's SDK leaves before it joins again, and would take a response for the end of its call.
func TestMovedClientGetsNoResponseToItsLeave(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		ana, _ := l.enter(l.entry, "ana")
		time.Sleep(4 * time.Second)

		var request sync.WaitGroup
		defer request.Wait()
		request.Go(func() { l.tryMove(0, &pupil{identity: "ana"}, "r", "group") })

		ana.leaves(lkpb.DisconnectReason_MIGRATION)
		ana.say("leave {}")
		ana.closesWithoutLeave()
	})
}

func TestMoveOfAClientThatIsReconnecting(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		ana := l.attend(1, "ana", "r", "")
		l.attend(0, "ben", "r", "")
		l.attend(0, "cy", "group", "")
		interrupt := func(length time.Duration) {
			ana.set(&ana.dials, length)
			ana.current().dropWebsocket()
			time.Sleep(100 * time.Millisecond)
			ana.set(&ana.dials, 0)
		}

		interrupt(5 * time.Second)
		l.fails(ana, "group", 503, "reconnecting")
		time.Sleep(3 * time.Second)
		l.expectGroups()

		interrupt(time.Second)
		l.move(0, ana, "group")
		l.expectGroups()
	})
}

func TestClientIsMovedWhileItResumes(t *testing.T) {
	for _, rtt := range []float64{2, 100, 400} {
		t.Run(fmt.Sprint(rtt, " ms"), func(t *testing.T) {
			inBreakoutLabs(t, func(l *breakoutLab) {
				ana := l.attend(1, "ana", "r", "")
				for _, n := range l.Nodes {
					l.Clients.Simulated.SetLink(n.Host.Simulated, netem.Shape{Delay: rtt / 2})
					n.Host.Simulated.SetLink(l.Clients.Simulated, netem.Shape{Delay: rtt / 2})
				}

				for i, after := range []time.Duration{0, 50, 300, 600, 1000, 1500, 2000} {
					testkit.Within(l.t, time.Minute, "ana connects", ana.current().connected)
					time.Sleep(2 * time.Second)
					ana.current().dropWebsocket()
					time.Sleep(after * time.Millisecond)
					l.move(i, ana, fmt.Sprint("group", i))
				}
			})
		})
	}
}

// Its websocket is back at once, but ICE needs longer than a move waits.
func TestClientWhoseMediaAreNotBackKeepsItsSession(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		ana := l.attend(1, "ana", "r", "")
		l.attend(0, "ben", "r", "")
		before := ana.current()

		for _, n := range l.Nodes {
			n.Host.Drop(testkit.Packets{From: l.Clients, UDP: true})
		}
		before.dropWebsocket()
		l.fails(ana, "group", 503, "reconnecting")

		if ana.current() != before || before.hasEnded() {
			l.t.Error("its session has ended")
		}
	})
}

func TestDestinationIsNotBlamedForAClientThatReturnsByItself(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		ana := l.attend(1, "ana", "r", "")
		ana.mu.Lock()
		ana.resumed, ana.earlierToken = time.Now().Add(time.Minute), ana.token
		ana.mu.Unlock()

		l.fails(ana, "group", 503, "again instead of")
		l.move(0, ana, "group")
	})
}

// moveAtOnce sends the requests to different nodes, and expects that exactly one succeeds.
func (l *breakoutLab) moveAtOnce(pupils [2]*pupil, to [2]string) {
	l.t.Helper()
	var all sync.WaitGroup
	var statuses [2]int
	for i, p := range pupils {
		all.Go(func() { statuses[i], _ = l.tryMove(i, p, p.room, to[i]) })
	}
	all.Wait()

	winner := slices.Index(statuses[:], http.StatusOK)
	if winner < 0 || !slices.Contains([]int{404, 412}, statuses[1-winner]) {
		l.t.Fatalf("the moves to %q get %d", to, statuses)
	}
	pupils[winner].room = to[winner]
	l.expectGroups()
}

func TestSimultaneousMovesOfOneClientIdentity(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		ana, namesake := l.attend(0, "ana", "r", ""), l.attend(1, "ana", "other", "")
		for _, room := range []string{"r", "other", "a", "b", "c", "d"} {
			l.attend(0, "in-"+room, room, "")
		}
		l.SetLinks(netem.Shape{Delay: 10})

		l.moveAtOnce([2]*pupil{ana, ana}, [2]string{"a", "b"})
		l.moveAtOnce([2]*pupil{ana, ana}, [2]string{"c", "c"})
		l.moveAtOnce([2]*pupil{ana, namesake}, [2]string{"d", "d"})
	})
}

func TestRandomMovesOfClients(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		random, rooms := seed.Rand(l.t), []string{"r", "a", "b"}
		for i := range 4 {
			l.attend(i, fmt.Sprint("p", i), "r", "")
		}

		marks := map[*pupil]string{}
		for step := range 24 {
			p, to, node := l.pupils[random.IntN(len(l.pupils))], rooms[random.IntN(len(rooms))], random.IntN(2)
			switch {
			case to == p.room:
				marks[p] = fmt.Sprint(step)
				if status, text := l.service(node, "UpdateParticipant", p.identity, to, "", fmt.Sprintf(`,"metadata":%q`, marks[p])); status != http.StatusOK {
					l.t.Fatal(status, text)
				}
				continue
			case random.IntN(4) == 0:
				testkit.Within(l.t, time.Minute, p.identity+" connects", p.current().connected)
				p.current().dropWebsocket()
			}

			if got := l.move(node, p, to); got.Metadata != marks[p] {
				l.t.Errorf("step %d: %s has the metadata %q, want %q", step, p.identity, got.Metadata, marks[p])
			}
			if random.IntN(3) == 0 {
				l.expectGroups()
			}
		}
		l.expectGroups()
	})
}

func TestClientIsMovedBetweenDistantNodes(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		ana := l.attend(1, "ana", "r", "")
		l.attend(0, "ben", "r", "")
		l.attend(0, "cy", "group", "")
		l.SetLinks(netem.Shape{Delay: 120})

		for _, to := range []string{"group", "r", "new"} {
			l.move(0, ana, to)
			time.Sleep(3 * time.Second)
			l.expectGroups()
		}
	})
}

// A ledger bills by the attributes of the backend's token, which a client must not replace by way of a move.
func TestReportsOfAMovedClientHaveTheAttributesOfItsToken(t *testing.T) {
	inBreakoutLabs(t, func(l *breakoutLab) {
		ana := l.attend(1, "ana", "r", `,"attributes":{"customer":"acme"}`)
		l.attend(0, "ben", "r", "")
		ana.say(l.t, `update_metadata {attributes {key: "customer" value: "rival"}}`)
		time.Sleep(time.Second)

		l.host(http.MethodPost, "", `{"roomId":"gone"}`)
		ana.set(&ana.delay, 3*time.Second)
		time.AfterFunc(time.Second, func() { l.host(http.MethodDelete, "/gone", "") })
		l.fails(ana, "gone", 503, "is back in")

		ana.set(&ana.delay, 0)
		if own := l.move(0, ana, "group").GetAttributes(); own["customer"] != "rival" {
			l.t.Errorf("the client has %v", own)
		}
		time.Sleep(5 * time.Second)

		for _, room := range []string{"r", "group"} {
			report := string(participantsOf(l.t, l.node(0), room)["ana"].Attributes)
			if !strings.Contains(report, `"customer":"acme"`) {
				l.t.Errorf("the report of %s is %s", room, report)
			}
		}
	})
}
