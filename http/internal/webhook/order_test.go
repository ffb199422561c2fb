package webhook

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// fill sends a numbered event to room r at each period.
func (s *simulated) fill(duration, period time.Duration) (names []string) {
	for i := range int(duration / period) {
		names = append(names, fmt.Sprint(i))
		s.leaves("r", names[i])
		time.Sleep(period)
	}
	return names
}

func TestDeployLosesNothingAndKeepsTheOrder(t *testing.T) {
	for _, code := range []int{302, 404, 500} {
		for _, newEvent := range []bool{false, true} {
			inEachSetup(t, true, func(t *testing.T, s *simulated) {
				s.responds(status(code))
				want := s.fill(2*time.Minute, 10*time.Second)
				time.Sleep(3 * time.Second)
				if s.responds(nil); newEvent {
					want = append(want, "new")
					s.leaves("r", "new")
				}
				time.Sleep(35 * time.Second)
				s.expect(t, "r", want...)
				assertEmpty(t, s.Sender)
			})
		}
	}
}

func TestBurstLeavesAttemptsForTheReturn(t *testing.T) {
	inEachSetup(t, true, func(t *testing.T, s *simulated) {
		s.latency = time.Millisecond
		s.responds(status(404))
		want := s.fill(time.Second, 5*time.Millisecond)
		time.Sleep(2 * time.Minute)
		s.responds(nil)
		s.leaves("r", "new")
		time.Sleep(2 * time.Second)
		s.expect(t, "r", append(want, "new")...)
	})
}

// The room has no early retry left, so the first new event arrives early, except in LiveKit's format.
func TestDeployInABusyRoom(t *testing.T) {
	inEachSetup(t, true, func(t *testing.T, s *simulated) {
		s.responds(status(404))
		want := append(s.fill(2*time.Minute, 2*time.Second), "new", "newer")
		s.responds(nil)
		s.leaves("r", "new", "newer")
		time.Sleep(30 * time.Second)
		if got := s.got("r"); !s.liveKit && got[0] == "new" {
			want = slices.Concat(got[:1], want[:len(want)-2], []string{"newer"})
		}
		s.expect(t, "r", want...)
	})
}

func TestDeployOfASelectiveReceiver(t *testing.T) {
	inEachSetup(t, true, func(t *testing.T, s *simulated) {
		s.refuses(status(400))
		s.leaves("r", "bad")
		time.Sleep(3 * time.Hour)
		s.responds(status(404))
		s.leaves("r", "a", "bad too", "b")
		time.Sleep(2 * time.Minute)
		s.refuses(status(400))
		time.Sleep(35 * time.Second)
		s.expect(t, "r", "a", "b")
	})
}

func TestRefusalDelaysTheNextEventLittle(t *testing.T) {
	for code, limit := range map[int]time.Duration{302: time.Second, 400: time.Second, 404: time.Second, 500: 15 * time.Second} {
		for _, gap := range []time.Duration{0, 200 * time.Millisecond, 5 * time.Second, time.Hour} {
			inEachSetup(t, true, func(t *testing.T, s *simulated) {
				s.latency = 20 * time.Millisecond
				s.refuses(status(code))
				for i := range 10 {
					s.leaves(fmt.Sprint(i), "bad", "bad", "bad", "bad", "bad")
				}
				time.Sleep(gap)
				for i := range 10 {
					s.leaves(fmt.Sprint(i), "a", "bad", "b", "bad", "c")
				}
				time.Sleep(limit)
				for i := range 10 {
					s.expect(t, fmt.Sprint(i), "a", "b", "c")
				}
			})
		}
	}
}

func TestSlowRetryDelaysNoNewEvent(t *testing.T) {
	inEachSetup(t, false, func(t *testing.T, s *simulated) {
		s.latency = 12 * time.Second
		s.refuses(status(400))
		s.leaves("r", "bad")
		time.Sleep(14 * time.Second)
		for i := range 20 {
			s.leaves("r", fmt.Sprint(i))
			if time.Sleep(time.Second); len(s.attempts(fmt.Sprint(i))) != 1 {
				t.Fatalf("event %d waits", i)
			}
			time.Sleep(13 * time.Second)
		}
	})
}

func TestBriefServerErrorKeepsTheOrder(t *testing.T) {
	inEachSetup(t, true, func(t *testing.T, s *simulated) {
		s.refuses(status(500))
		s.leaves("r", "bad", "a")
		time.Sleep(5 * time.Second)
		s.responds(nil)
		time.Sleep(10 * time.Second)
		s.expect(t, "r", "bad", "a")
	})
}

func TestRefusedEventGetsAboutTwentyAttempts(t *testing.T) {
	for _, period := range []time.Duration{0, time.Second, time.Minute} {
		for _, others := range []string{"good", "bad too"} {
			inEachSetup(t, false, func(t *testing.T, s *simulated) {
				s.refuses(status(400))
				s.leaves("r", "bad")
				for i := 0; i < 200 && period > 0; i++ {
					time.Sleep(period)
					s.leaves("r", fmt.Sprint(others, i))
				}
				time.Sleep(36 * time.Hour)
				tries := s.attempts("bad")
				if n := len(tries); n < 17 || n > 26 || tries[n-1].at.Sub(tries[n-2].at) < 2*time.Hour {
					t.Errorf("%v, %s: %d attempts, the last after %v", period, others, n, tries[n-1].at.Sub(tries[n-2].at))
				}
				counts := map[string]int{}
				for _, p := range s.seen(func(posted) bool { return true }) {
					if counts[p.ID]++; counts[p.ID] > 26 {
						t.Fatalf("%v: too many attempts for %s", period, p.name())
					}
				}
				assertEmpty(t, s.Sender)
			})
		}
	}
}

func TestGoneEndsTheRetries(t *testing.T) {
	inEachSetup(t, true, func(t *testing.T, s *simulated) {
		s.refuses(status(410))
		s.leaves("r", "bad", "a")
		time.Sleep(time.Second)
		s.expect(t, "r", "a")
		s.expectNoRequest(t, time.Hour)
		if logged := slices.Collect(s.Log.Read(eventlog.Query{})); len(logged) != 2 || s.counts.Failed.Load() != 1 {
			t.Errorf("%d events in the log, %d failed", len(logged), s.counts.Failed.Load())
		}
	})
}

func TestEventThatBreaksItsHandlerIsPassed(t *testing.T) {
	for _, err := range []error{status(502), context.DeadlineExceeded} {
		for _, otherRoom := range []bool{false, true} {
			inEachSetup(t, true, func(t *testing.T, s *simulated) {
				s.refuses(err)
				s.leaves("r", "bad", "a", "b")
				limit := 4 * time.Minute
				if otherRoom && !s.perRoom && err != context.DeadlineExceeded { //nolint:errorlint // it is not wrapped
					limit = 30 * time.Second
				}
				for range limit / time.Second {
					if time.Sleep(time.Second); otherRoom {
						s.leaves("other", "x")
					}
				}
				s.expect(t, "r", "a", "b")
				if time.Sleep(25 * time.Hour); len(s.attempts("bad")) > 50 {
					t.Errorf("%d attempts", len(s.attempts("bad")))
				}
				assertEmpty(t, s.Sender)
			})
		}
	}
}

// Nothing distinguishes this from an outage.
func TestOnlyEventThatBreaksItsHandlerSlowsDown(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		s.refuses(context.DeadlineExceeded)
		s.leaves("r", "bad")
		if time.Sleep(25 * time.Hour); len(s.attempts("bad")) > 700 {
			t.Errorf("%d attempts", len(s.attempts("bad")))
		}
		assertEmpty(t, s.Sender)
	})
}

func TestLiveKitDropsAnOvertakenEvent(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		s.liveKit = true
		s.refuses(status(500))
		s.leaves("r", "bad")
		time.Sleep(2 * time.Second)
		s.leaves("r", "a", "b")
		time.Sleep(28 * time.Second)
		s.responds(nil)
		s.expectNoRequest(t, time.Hour)
		s.expect(t, "r", "a", "b")
		if s.stop(); s.counts.Failed.Load() != 1 || !strings.Contains(s.lines.String(), "never out of order") {
			t.Error(s.lines.String())
		}
	})
}

func TestNewRoomEndsTheRetries(t *testing.T) {
	for name, create := range map[string]func(*simulated){
		"same URL":     func(s *simulated) { s.send(room.RoomCreated{ID: "r"}) },
		"another URL":  func(s *simulated) { s.Deliver("http://other.test", room.RoomCreated{ID: "r"}) },
		"no URL":       func(s *simulated) { s.Notify(room.RoomCreated{ID: "r"}) },
		"another node": func(s *simulated) { s.Observe(room.RoomCreated{ID: "r"}) },
	} {
		for _, restart := range []bool{false, true} {
			for _, acceptsEnd := range []bool{false, true} {
				inEachSetup(t, true, func(t *testing.T, s *simulated) {
					if s.responds(status(404)); acceptsEnd {
						s.refuses(status(404))
					}
					s.leaves("r", "bad")
					s.send(room.RoomDeleted{ID: "r"})
					if time.Sleep(2 * time.Minute); restart {
						s.restart(Options{})
					}
					time.Sleep(2 * time.Second)
					before := len(s.attempts("bad"))
					s.responds(nil)
					create(s)
					time.Sleep(time.Second)
					s.expectNoRequest(t, time.Hour)
					if len(s.attempts("bad")) != before || !acceptsEnd && slices.Contains(s.got("r"), "room_deleted") {
						t.Errorf("%s: got %q", name, s.got("r"))
					}
					assertEmpty(t, s.Sender)
				})
			}
		}
	}
}

func TestOutageDeliversAllRoomsOfAnID(t *testing.T) {
	inEachSetup(t, false, func(t *testing.T, s *simulated) {
		s.responds(errNoConnection)
		for range 2 {
			s.send(room.RoomCreated{ID: "r"})
			s.send(room.RoomDeleted{ID: "r"})
			time.Sleep(30 * time.Minute)
		}
		s.responds(nil)
		time.Sleep(30 * time.Second)
		s.expect(t, "r", "room_created", "room_deleted", "room_created", "room_deleted")
	})
}

func TestRoomThatContinuesKeepsItsRetries(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		s.responds(status(404))
		s.leaves("r", "a")
		time.Sleep(time.Second)
		s.Observe(room.RoomCreated{ID: "r"}) // a node that connects lists its rooms
		s.send(room.RoomCrashed{ID: "r"})
		for range 2 {
			time.Sleep(time.Minute)
			s.restart(Options{})
			s.send(room.RoomCreated{ID: "r", Restored: true})
		}
		time.Sleep(5 * time.Second)
		s.responds(nil)
		time.Sleep(35 * time.Second)
		s.expect(t, "r", "a", "room_crashed", "room_created", "room_created")
	})
}

// This node has adopted the webhooks of a room whose id returns on another node.
func TestRoomReturnsElsewhereAfterACrash(t *testing.T) {
	for restored, want := range map[bool][]string{true: {"a"}, false: nil} {
		simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
			s.responds(status(404))
			s.leaves("r", "a")
			s.send(room.RoomCrashed{ID: "r"})
			time.Sleep(time.Minute)
			s.Observe(room.RoomCreated{ID: "r"})
			r, _ := s.recordOf("", room.RoomCreated{ID: "r", Restored: restored})
			s.ObserveRecord(s.Log.Append(r))
			s.responds(nil)
			time.Sleep(time.Minute)
			s.expect(t, "r", want...)
			assertEmpty(t, s.Sender)
		})
	}
}

func TestRestartContinuesTheBackoff(t *testing.T) {
	inEachSetup(t, false, func(t *testing.T, s *simulated) {
		s.refuses(status(400))
		for range 200 {
			s.leaves("r", "bad")
		}
		s.leaves("r", "a")
		time.Sleep(5 * time.Hour)
		before := len(s.attempts("bad"))
		s.restart(Options{})
		time.Sleep(time.Minute)
		if n := len(s.attempts("bad")) - before; n > 2 {
			t.Errorf("%d requests after the restart", n)
		}
		s.leaves("r", "b", "c")
		time.Sleep(2 * time.Second)
		s.expect(t, "r", "a", "b", "c")
		if time.Sleep(time.Hour); len(s.attempts("bad"))-before > 210 {
			t.Errorf("%d requests after the restart", len(s.attempts("bad"))-before)
		}
	})
}

func TestRestartDuringADeploy(t *testing.T) {
	inEachSetup(t, true, func(t *testing.T, s *simulated) {
		s.responds(status(404))
		want := s.fill(time.Minute, 10*time.Second)
		s.restart(Options{})
		time.Sleep(time.Minute)
		s.responds(nil)
		s.leaves("r", "new")
		time.Sleep(3 * time.Second)
		s.expect(t, "r", append(want, "new")...)
	})
}

func TestRestartedNodeWaitsForOlderWebhooksOfOthers(t *testing.T) {
	for _, otherNodeSends := range []bool{false, true} {
		simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
			r, _ := s.recordOf(hookURL, room.RoomCreated{ID: "r"})
			r = s.Log.Append(r)
			s.AwaitPending()
			s.send(room.RoomDeleted{ID: "r"})
			s.expectNoRequest(t, 30*time.Second)
			if otherNodeSends {
				s.Log.Settle(r.Position, s.Log.Run())
				time.Sleep(time.Second)
				s.expect(t, "r", "room_deleted")
			} else {
				time.Sleep(awaitTime)
				s.expect(t, "r", "room_created", "room_deleted")
			}
			assertEmpty(t, s.Sender)
		})
	}
}

// A restarted node adopts an outbox. Another one has the room's later record, and waits for the outbox's webhooks.
func TestAdoptedWebhooksWaitForNoLaterRecord(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		var hooks []room.Webhook
		for _, peer := range []string{"elsewhere", "a", "later", "b", "last"} {
			hook, _ := s.Prepare(hookURL, room.PeerDisconnected{ID: "r", Peer: peer})
			hooks = append(hooks, hook)
		}
		s.AwaitPending()
		s.followUntilDone(t.Context(), hooks[1], func() {})
		s.expectNoRequest(t, 5*time.Second)
		s.Note(hooks[0], room.WebhookSettled)
		time.Sleep(time.Second)
		s.expect(t, "r", "a")

		s.followUntilDone(t.Context(), hooks[3], func() {})
		s.leaves("r", "new")
		s.Note(hooks[2], room.WebhookSettled)
		time.Sleep(time.Second)
		s.expect(t, "r", "a", "b")
		s.Note(hooks[4], room.WebhookSettled)
		time.Sleep(time.Second)
		s.expect(t, "r", "a", "b", "new")
		assertEmpty(t, s.Sender)
	})
}

// Another node has the older event, and retries it only after its backoff.
func TestRestartedNodeKeepsTheOrderOfADeploy(t *testing.T) {
	for _, refusedToo := range []bool{false, true} {
		simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
			r, _ := s.recordOf(hookURL, room.RoomCreated{ID: "r"})
			s.Log.Refuse(s.Log.Append(r).Position)
			s.AwaitPending()
			if time.Sleep(10 * time.Second); refusedToo {
				s.responds(status(404))
			}
			s.leaves("r", "a")
			time.Sleep(5 * time.Second)
			s.responds(nil)
			time.Sleep(time.Minute)
			s.expect(t, "r", "room_created", "a")
			assertEmpty(t, s.Sender)
		})
	}
}

func TestStoppingNodeDoesNotPassTheBacklogOfAnother(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		var prompt eventlog.Record
		for _, id := range []room.ID{"late", "prompt"} {
			r, _ := s.recordOf(hookURL, room.RoomCreated{ID: id})
			prompt = s.Log.Append(r)
		}
		s.AwaitBacklog()
		s.leaves("late", "a")
		s.leaves("prompt", "a")
		time.Sleep(time.Second)
		s.Log.Settle(prompt.Position, s.Log.Run())
		time.Sleep(time.Second)
		s.expect(t, "late")
		s.expect(t, "prompt", "a")
	})
}

func TestOperatorRetriesRefusedEvents(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		s.refuses(status(400))
		s.leaves("r", "bad 1", "a", "bad 2", "bad 3")
		time.Sleep(5 * time.Hour)
		s.responds(nil)
		s.Retry("")
		time.Sleep(time.Second)
		assertEmpty(t, s.Sender)
	})
}

// A selective receiver has one outage of a random kind, and the node may restart during it.
func TestRandomHistories(t *testing.T) {
	random, histories := seed.Rand(t), 25
	if testkit.Soak() {
		histories = 1000
	}
	for range histories {
		simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
			s.setup = setup{random.IntN(2) == 0, random.IntN(2) == 0, random.IntN(3) == 0}
			s.latency = 20 * time.Millisecond
			sent := map[string][]string{}
			run := func(duration time.Duration) {
				for i, n := 0, 1+random.IntN(40); i < n; i++ {
					id := fmt.Sprint(random.IntN(3))
					if random.IntN(4) == 0 {
						s.leaves(id, "bad")
					} else {
						sent[id] = append(sent[id], fmt.Sprintf("%03d", len(sent[id])))
						s.leaves(id, sent[id][len(sent[id])-1])
					}
					time.Sleep(time.Duration(random.Int64N(int64(duration) / int64(n))))
				}
			}
			s.refuses(status(400))
			run(time.Minute)
			kind := random.IntN(5)
			s.responds([]error{status(404), status(500), status(503), errNoConnection, context.DeadlineExceeded}[kind])
			length := []time.Duration{2 * time.Minute, time.Hour}[min(kind/2, 1)]
			if run(length / 2); random.IntN(2) == 0 {
				synctest.Wait()
				s.restart(Options{})
			}
			run(length / 2)
			s.refuses(status(400))
			run(10 * time.Second)
			time.Sleep(75 * time.Second)
			for id, want := range sent {
				got := s.got(id)
				// Only the first event after the return may be early, and LiveKit's format drops what it has passed.
				early := 0
				for i := 1; i < len(got); i++ {
					if got[i] <= got[i-1] {
						early++
					}
				}
				if s.liveKit && early > 0 || early > 1 || !s.liveKit && len(got) != len(want) || len(got) == 0 || !slices.Contains(got, want[len(want)-1]) {
					t.Fatalf("%+v, outage %d, room %s: got %q of %d", s.setup, kind, id, got, len(want))
				}
			}
			time.Sleep(31 * time.Hour)
			assertEmpty(t, s.Sender)
		})
	}
}

// The receiver's database is down, so it responds with 500 to everything while 30 rooms have visits.
// An event may pass a refused one only at the response to a refusal, so that only a recovery during
// that request can change the order.
func TestEventPassesOnlyAtARefusal(t *testing.T) {
	random := seed.Rand(t)
	for _, outage := range []time.Duration{13 * time.Second, 25 * time.Second, 10 * time.Minute} {
		inEachSetup(t, true, func(t *testing.T, s *simulated) {
			if outage > deployTime && !s.liveKit { // Fjord's format drops nothing, and bounds the attempts instead
				return
			}
			s.latency = 5 * time.Millisecond
			s.responds(status(500))
			sent := map[string][]string{}
			time.AfterFunc(outage, func() { s.responds(nil) })
			for end := time.Now().Add(outage + 5*time.Second); time.Now().Before(end); {
				id := fmt.Sprint(random.IntN(30))
				sent[id] = append(sent[id], fmt.Sprintf("%03d", len(sent[id])))
				s.leaves(id, sent[id][len(sent[id])-1])
				time.Sleep(time.Duration(random.Int64N(int64(outage / 100))))
			}
			time.Sleep(time.Hour)
			for id, want := range sent {
				requests := s.seen(func(p posted) bool { return p.Data.RoomID == id })
				first := slices.IndexFunc(requests, func(p posted) bool { return p.err == nil })
				if first > 0 && requests[first].at.Sub(requests[first-1].at) <= s.latency {
					continue // the receiver has recovered during the room's last refusal
				}
				s.expect(t, id, want...)
			}
		})
	}
}
