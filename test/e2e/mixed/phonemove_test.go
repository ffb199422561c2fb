package mixed

// LiveKit's MoveParticipant, judged by what the phones hear.

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/services/telephony"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

// inEachPhoneMode has the rooms "old" on the first node and "new" on the second, with a phone in each.
func inEachPhoneMode(t *testing.T, test func(l *phoneLab, inOld, inNew *tonePhone)) {
	t.Helper()
	for mode, nodes := range map[string]int{standalone: 1, "transparent": 3, "spanning": 3} {
		t.Run(mode, func(t *testing.T) {
			withPhones(t, nodes, mode, nil, func(l *phoneLab) {
				l.addRoom("old", 0, "")
				l.addRoom("new", 1, "")
				test(l, l.dialIn(0, "10", "old"), l.dialIn(1, "11", "new"))
			})
		})
	}
}

func (l *phoneLab) callOf(p *tonePhone) telephony.Call {
	l.t.Helper()
	var calls []telephony.Call
	l.node(0).Request(http.MethodGet, "/telephony/call", "", &calls)
	at := slices.IndexFunc(calls, func(c telephony.Call) bool { return c.Identity == p.identity && string(c.Room) == p.room })
	if at < 0 {
		l.t.Fatalf("%s in %s is not among the calls %+v", p.identity, p.room, calls)
	}
	return calls[at]
}

func TestMovedPhoneBelongsToItsNewRoom(t *testing.T) {
	inEachPhoneMode(t, func(l *phoneLab, inOld, inNew *tonePhone) {
		incoming, outgoing := l.dialIn(0, "12", "old"), l.dialOut(2, "colleague", "old")
		l.expectAudio()
		l.about(0, incoming, "UpdateParticipant", `,"name":"Ana","metadata":"vip","attributes":{"topic":"bill"}`, 200)
		id := l.callOf(incoming).ID

		for node, p := range []*tonePhone{outgoing, incoming} { // neither request arrives at the node of its call
			began := time.Now()
			l.move(node, p, "new", 200)
			l.about(node, p, "GetParticipant", "", 200, `"SIP"`, `"active"`, "MICROPHONE")
			l.about(node, &tonePhone{identity: p.identity, room: "old"}, "GetParticipant", "", 404)
			if took := l.expectAudio().Sub(began); took > time.Second {
				l.t.Errorf("%s has the audio of its new room after %s", p.identity, took)
			}
			l.expectOneStream(p)
			l.expectHooks(p, "old", "participant_joined", "track_published", "track_unpublished", "participant_left MIGRATION")
			l.expectHooks(p, "new", "participant_joined", "track_published")
		}
		l.about(2, incoming, "GetParticipant", "", 200, `"Ana"`, `"vip"`, `"bill"`, id)

		l.expect(l.backend(1, "", ""), liveKitRequest("RoomService/DeleteRoom", `{"room":"old"}`), 200)
		inOld.caller.AwaitBye()
		inOld.room = ""
		l.expectAudio()

		incoming.caller.Press("7#")
		testkit.Within(l.t, time.Second, "the new room's phone gets the digits", func() bool { return inNew.Digits() == "7#" })
		inNew.caller.Press("5")
		testkit.Within(l.t, time.Second, "the moved phone gets a digit", func() bool { return incoming.Digits() == "5" })

		incoming.caller.Request("BYE", "")
		l.expectHooks(incoming, "new", "participant_joined", "track_published", "track_unpublished", "participant_left CLIENT_INITIATED")
		if got := len(l.provider.Received("INVITE")) + len(l.provider.Received("BYE")); got != 1 {
			l.t.Errorf("the provider has got %d of INVITE and BYE", got)
		}
		l.expect(l.backend(0, "", ""), liveKitRequest("RoomService/DeleteRoom", `{"room":"new"}`), 200)
		l.provider.Expect("BYE")
	})
}

func TestMovedPhoneIsRemovedOrTransferred(t *testing.T) {
	inEachPhoneMode(t, func(l *phoneLab, removed, _ *tonePhone) {
		l.move(2, removed, "new", 200)
		l.about(1, removed, "RemoveParticipant", "", 200)
		removed.caller.AwaitBye()
		removed.room = ""

		// It moves while it rings.
		transferred := l.ring(0, "colleague", "old")
		l.move(0, transferred, "new", 200)
		transferred.invite = l.provider.Answer(transferred.Phone)
		l.expectAudio()
		l.about(1, transferred, "GetParticipant", "", 200, `"active"`, "sip.callIDFull")

		transfer := func(room string, want int) {
			body := fmt.Sprintf(`{"room_name":%q,"participant_identity":"colleague","transfer_to":"tel:+15550144"}`, room)
			l.expect(l.backend(1, room, ""), liveKitRequest("SIP/TransferSIPParticipant", body), want)
		}
		transfer("old", 404)
		done := make(chan struct{})
		go func() { defer close(done); transfer("new", 200) }()
		l.provider.Reply(l.provider.Expect("REFER"), "202 Accepted", "")
		l.provider.Request(transferred.invite, "NOTIFY", "SIP/2.0 200 OK\r\n", "Event: refer", "Content-Type: message/sipfrag")
		l.provider.Reply(l.provider.Expect("BYE"), "200 OK", "")
		<-done
	})
}

func TestMovedPhoneObeysTheRulesOfItsNewRoom(t *testing.T) {
	inEachPhoneMode(t, func(l *phoneLab, _, inNew *tonePhone) {
		p := l.dialOut(0, "colleague", "old") // exempt from the rules of that room only
		refused := func(to string, status int, cause string) {
			l.t.Helper()
			l.move(2, p, to, status, cause)
			if wrong := l.wrongAudio(); wrong != "" {
				l.t.Errorf("after %q, %s", cause, wrong)
			}
		}
		host := func(method, path, body string) {
			l.t.Helper()
			l.expect(l.node(1).Fjord, apiRequest{method, "/room/new/" + path, body}, 204)
			time.Sleep(100 * time.Millisecond) // for the other replicas
		}

		l.addRoom("full", 1, `,"maxPeers":1`)
		l.dialIn(1, "12", "full")
		l.addRoom("taken", 1, "")
		l.dialOut(1, "colleague", "taken")
		l.expectAudio()
		refused("full", 429, "takes no more peers")
		refused("taken", 412, "has this identity")

		host(http.MethodPatch, "meeting", `{"locked":true}`)
		refused("new", 403, "room is locked")
		host(http.MethodPatch, "meeting", `{"locked":false,"waitingRoom":true,"joinMuted":true}`)
		refused("new", 403, "waiting for the host")
		host(http.MethodPost, "waiting/colleague/deny", "")
		refused("new", 403, "entry denied")
		l.expectHooks(p, "old", "participant_joined", "track_published")
		l.expectHooks(p, "new")
		l.expectOneStream(p)

		host(http.MethodPost, "waiting/colleague/admit", "")
		l.move(2, p, "new", 200)
		l.expectAudio(p)
		time.Sleep(time.Second)
		if heard := slices.Max(inNew.Heard()); heard > 500 {
			l.t.Errorf("the new room has heard the muted phone, at the level %d", heard)
		}
	})
}

func TestMoveRequestsThatAreRefused(t *testing.T) {
	withPhones(t, 1, standalone, map[string]string{"FJ_LIVEKIT_AUTO_CREATE": "false"}, func(l *phoneLab) {
		l.addRoom("old", 0, "")
		p := l.dialIn(0, "10", "old")
		client := l.Join(l.node(0), "old")

		l.expect(l.backend(0, "other", "new"), moveRequest(p, "new"), 401, "roomAdmin")
		l.expect(l.backend(0, "old", "other"), moveRequest(p, "new"), 401, "destinationRoom")
		l.expect(l.backend(0, "old", ""), moveRequest(p, "new"), 401, "destinationRoom")
		l.expect(l.backend(0, "old", "new"), liveKitRequest("RoomService/ForwardParticipant", "{}"), 501, "ForwardParticipant")

		l.move(0, p, "old", 400, "destination_room cannot be the same")
		l.move(0, p, "", 400, "destination_room must")
		l.move(0, p, strings.Repeat("x", 257), 400, "destination_room must")
		l.move(0, p, "new", 404, "destination_room")
		l.move(0, &tonePhone{room: "old"}, "new", 400, "identity is required")
		l.move(0, &tonePhone{identity: p.identity}, "new", 400, "room is required")
		l.move(0, &tonePhone{identity: "nobody", room: "old"}, "new", 404, "participant does not exist")
		l.move(0, &tonePhone{identity: p.identity, room: "missing"}, "new", 404, "room does not exist")
		l.move(0, &tonePhone{identity: client.Peer.ID, room: "old"}, "new", 501, client.Peer.ID, "kind STANDARD")
		l.expectHooks(p, "old", "participant_joined", "track_published")
	})
}

func TestMoveCreatesItsRoom(t *testing.T) {
	inEachPhoneMode(t, func(l *phoneLab, first, second *tonePhone) {
		l.move(2, first, "Zürich / support", 200)
		l.move(2, second, "Zürich / support", 200)
		l.expectAudio()
	})
}

// The phone rings for an agent that does not speak.
func TestMoveAnswersARingingCaller(t *testing.T) {
	inEachPhoneMode(t, func(l *phoneLab, _, _ *tonePhone) {
		rule := `{"dispatch_rule":{"numbers":["line"],"rule":{"dispatch_rule_individual":{"room_prefix":"line"}},"room_config":{"agents":[{"agent_name":"router"}]}}}`
		l.expect(l.backend(0, "", ""), liveKitRequest("SIP/CreateSIPDispatchRule", rule), 200)
		p := l.newPhone("sip_12", "")
		p.caller = l.newCaller("12", "line")
		p.caller.Send("INVITE", p.SDP())
		p.caller.Await(func(m telephone.Message) bool { return m.Status() == 180 })

		var calls []telephony.Call
		l.node(0).Request(http.MethodGet, "/telephony/call", "", &calls)
		p.room = string(calls[slices.IndexFunc(calls, func(c telephony.Call) bool { return !c.Answered })].Room)
		l.move(0, p, "new", 200)
		p.Talk(p.caller.Final("INVITE").Audio())
		l.expectAudio()
		l.about(0, p, "GetParticipant", "", 200, `"active"`)
	})
}

// The events arrive while the request waits for the new room, which is 100 ms away.
func TestCallChangesDuringItsMove(t *testing.T) {
	withPhones(t, 3, "transparent", nil, func(l *phoneLab) {
		l.addRoom("old", 0, "")
		l.addRoom("new", 1, "")
		l.SetLinks(netem.Shape{Delay: 50})
		during := func(p *tonePhone, want int, event func()) {
			done := make(chan struct{})
			go func() { defer close(done); l.move(0, p, "new", want) }()
			time.Sleep(150 * time.Millisecond)
			event()
			<-done
			time.Sleep(time.Second)
		}

		answers := l.ring(0, "colleague", "old")
		time.Sleep(time.Second)
		during(answers, 200, func() { l.provider.Answer(answers.Phone) })
		l.about(1, answers, "GetParticipant", "", 200, `"active"`)

		hangsUp := l.dialIn(0, "10", "old")
		during(hangsUp, 404, func() { hangsUp.caller.Request("BYE", "") })
		l.expect(l.backend(1, "new", ""), liveKitRequest("RoomService/ListParticipants", `{"room":"new"}`), 200, "!"+hangsUp.identity)
	})
}

// In its first 10 s in a spanning room, a phone takes a replacement for a simultaneous join, as a caller does.
func TestMovedPhoneIsReplacedByALaterCall(t *testing.T) {
	inEachPhoneMode(t, func(l *phoneLab, p, _ *tonePhone) {
		l.move(0, p, "new", 200)
		time.Sleep(11 * time.Second)
		l.dialOut(2, p.identity, "new")
		p.caller.AwaitBye()
	})
}

func TestDrainFollowsAMovedPhone(t *testing.T) {
	for _, mode := range []string{"transparent", "spanning"} {
		withPhones(t, 3, mode, map[string]string{"FJ_DRAIN_TIMEOUT": "10m"}, func(l *phoneLab) {
			l.addRoom("old", 1, "")
			l.addRoom("new", 2, "")
			p := l.dialIn(0, "10", "old")
			l.dialIn(2, "11", "new")

			l.node(0).Signal(l.t, syscall.SIGTERM)
			time.Sleep(time.Second)
			l.move(1, p, "new", 200)
			l.node(1).Request(http.MethodDelete, "/room/old", "", nil)
			l.node(1).Terminate()
			l.expectAudio()
			l.expect(l.node(0).Fjord, apiRequest{http.MethodGet, "/cluster", ""}, 200, "phone calls (1 in room new)")

			p.caller.Request("BYE", "")
			l.node(0).WaitExit(l.t, 3*spanlab.Limit)
		})
	}
}

func TestMovedPhoneOutlastsTheNodesOfBothRooms(t *testing.T) {
	withPhones(t, 3, "spanning", nil, func(l *phoneLab) {
		l.addRoom("old", 1, "")
		l.addRoom("new", 2, "")
		p := l.dialIn(0, "10", "old")
		l.dialIn(0, "11", "new")
		l.move(2, p, "new", 200)

		for _, n := range l.Nodes[1:] {
			l.restart(n, l.mode)
			l.expectAudio()
		}
		l.expectOneStream(p)
	})
}

func TestMoveWithSlowNodes(t *testing.T) {
	withPhones(t, 3, "transparent", nil, func(l *phoneLab) {
		l.addRoom("old", 0, "")
		l.addRoom("new", 1, "")
		l.addRoom("stalled", 2, "")
		p := l.dialIn(0, "10", "old")
		l.dialIn(0, "11", "old")
		l.dialIn(1, "12", "new")
		l.expectAudio()

		// The phone talks in its room while a move waits, and only one move runs at a time.
		l.Freeze(l.node(2), 6*time.Second)
		done := make(chan struct{})
		go func() { defer close(done); l.move(0, p, "stalled", 503) }()
		time.Sleep(100 * time.Millisecond)
		l.move(1, p, "new", 412, "another request")
		l.expectAudio()
		<-done
		time.Sleep(10 * time.Second)
		l.expectAudio()
		l.expect(l.backend(2, "stalled", ""), liveKitRequest("RoomService/ListParticipants", `{"room":"stalled"}`), 200, "!"+p.identity)

		// A node that has no part in a move does not delay it.
		l.Freeze(l.node(2), 6*time.Second)
		began := time.Now()
		l.move(1, p, "new", 200)
		if took := l.expectAudio().Sub(began); took > time.Second {
			l.t.Errorf("the move takes %s", took)
		}
	})
}

func TestMoveBetweenDistantNodes(t *testing.T) {
	inEachPhoneMode(t, func(l *phoneLab, p, _ *tonePhone) {
		l.SetLinks(netem.Shape{Delay: 125})
		time.Sleep(5 * time.Second)
		p.Forget()
		began := time.Now()
		done := make(chan struct{})
		go func() { defer close(done); l.expect(l.backend(0, "old", "new"), moveRequest(p, "new"), 200) }()
		testkit.Within(l.t, 2*time.Second, "the phone hears the new room", func() bool { return slices.Max(append(p.Heard(), 0)) > 500 })
		l.t.Logf("%s, with 250 ms of RTT: the phone hears the new room after %s", l.mode, time.Since(began))
		<-done
		p.room = "new"
		l.expectAudio()
	})
}

// Phones move through any node, without a pause. One room has two places.
func TestRandomMovesOfPhones(t *testing.T) {
	for seed := range simlab.Seeds(t, 2, 200) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			withPhones(t, 3, []string{"transparent", "spanning"}[seed%2], nil, func(l *phoneLab) {
				names := []string{"a", "b", "pair"}
				for node, fields := range []string{"", "", `,"maxPeers":2`} {
					l.addRoom(names[node], node, fields)
				}
				for node := range 2 {
					l.dialIn(node, fmt.Sprint(10+node), "a")
					l.dialOut(node+1, fmt.Sprint("called", node), "b")
				}
				l.SetLinks(netem.Shape{Delay: 20 * random.Float64()})
				l.expectAudio()

				for range 40 {
					p, to, want := l.phones[random.IntN(len(l.phones))], names[random.IntN(len(names))], http.StatusOK
					others := slices.DeleteFunc(slices.Clone(l.phones), func(o *tonePhone) bool { return o.room != to })
					if to == p.room {
						want = http.StatusBadRequest
					} else if to == "pair" && len(others) == 2 {
						want = http.StatusTooManyRequests
					}
					l.move(random.IntN(3), p, to, want)
					if random.IntN(3) == 0 {
						l.expectAudio()
					}
				}
				l.expectAudio()
				for _, p := range l.phones {
					l.expectOneStream(p)
					l.callOf(p)
				}
			})
		})
	}
}

// Every warm transfer of the agent frameworks uses the same identity.
func TestSimultaneousMovesOfOneIdentity(t *testing.T) {
	inEachPhoneMode(t, func(l *phoneLab, _, _ *tonePhone) {
		l.addRoom("other", 2, "")
		phones := []*tonePhone{l.dialOut(0, "colleague", "old"), l.dialOut(2, "colleague", "other")}
		l.expectAudio()
		l.SetLinks(netem.Shape{Delay: 10})

		statuses := make(chan int, len(phones))
		for i, p := range phones {
			go func() {
				r := moveRequest(p, "new")
				status, _, _ := l.backend(2*i, p.room, "new").Do(r.method, r.path, r.body)
				if status == http.StatusOK {
					p.room = "new"
				}
				statuses <- status
			}()
		}

		// A spanning node admits its own phone. It refuses the move only if it learns of the other phone before its end.
		a, b := <-statuses, <-statuses
		second, suffix := http.StatusPreconditionFailed, "!colleague_2"
		if l.mode == "spanning" && a == b {
			second, suffix = http.StatusOK, "colleague_2"
		}
		if min(a, b) != http.StatusOK || max(a, b) != second {
			l.t.Errorf("the moves get %d and %d", a, b)
		}
		time.Sleep(2 * time.Second)
		l.expectAudio()
		l.expect(l.backend(1, "new", ""), liveKitRequest("RoomService/ListParticipants", `{"room":"new"}`), 200, `"colleague"`, suffix)
	})
}

func TestEgressOfAMovedPhoneEndsAsAfterALeave(t *testing.T) {
	inEachPhoneMode(t, func(l *phoneLab, _, _ *tonePhone) {
		l.addRoom("talk", 0, "")
		p := l.dialIn(1, "12", "talk")
		l.expectAudio()

		info := decodeResponse[struct{ Tracks []struct{ SID string } }](l.t, l.about(0, p, "GetParticipant", "", 200))
		l.twirp(l.node(0), "Egress/StartTrackEgress", fmt.Sprintf(`{"roomName":"talk","trackId":%q,"file":{}}`, info.Tracks[0].SID), 200)
		l.expectStatuses(l.node(0), "ACTIVE")
		time.Sleep(6 * time.Second)

		l.move(0, p, "new", 200)
		moved := time.Now()
		l.expectStatuses(l.node(0), "COMPLETE")
		if took := time.Since(moved); took > 4*time.Second {
			l.t.Errorf("the egress has ended after %v", took)
		}
		expectMovedOut(l.t, l.node(0), "talk", p.identity)
	})
}
