package webhook

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

func TestOutagesLoseNothing(t *testing.T) {
	for _, failure := range []error{&statusError{code: 429}, &statusError{code: 502}, connectError{errors.New("refused")}, context.DeadlineExceeded} {
		for _, outage := range []time.Duration{3 * time.Second, 30 * time.Second, 10 * time.Minute, time.Hour} {
			simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
				s.responds(failure)
				for i := range 20 {
					s.leaves(fmt.Sprint(i), "a", "b", "c")
					time.Sleep(outage / 20)
				}
				if b := s.Backlogs(); len(b) != 1 || b[0].Waiting.Len() != 60 || b[0].Origin != "http://backend.test" || outage > 2*usualTimeout && b[0].LastError != failure.Error() {
					t.Errorf("%+v", b)
				}
				s.responds(nil)
				time.Sleep(30 * time.Second)
				if errors.Is(failure, context.DeadlineExceeded) { // requests that began before the return run into the timeout
					time.Sleep(usualTimeout)
				}
				for i := range 20 {
					s.expectOrder(t, fmt.Sprint(i), "a", "b", "c")
				}
				assertEmpty(t, s.Sender)
			})
		}
	}
}

func TestRetriesEndAfterADay(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		s.responds(&statusError{code: 502})
		s.leaves("r", "old", "old too")
		time.Sleep(time.Hour)
		s.leaves("r", "new")
		time.Sleep(23*time.Hour + time.Minute)
		s.responds(nil)
		s.Retry("http://backend.test")
		time.Sleep(time.Second)
		s.Retry("") // the first may have met a request in flight
		time.Sleep(time.Second)
		s.expect(t, "r", "new")
		_ = s.Close(t.Context(), 0)
		if n := strings.Count(s.lines.String(), `giving up" url=http://backend.test room_id=r webhook_id=msg_`); n != 2 || s.counts.Failed.Load() != 2 {
			t.Error(s.lines.String())
		}
	})
}

func TestRetriesToAHostThatIsDownAreLimited(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		const rooms, seconds = 1000, 60
		s.responds(&statusError{code: 502})
		for i := range rooms {
			s.Deliver(fmt.Sprint(hookURL, i), room.RoomCreated{ID: room.ID(fmt.Sprint(i))})
		}
		time.Sleep(seconds * time.Second)
		if n := s.counts.Retried.Load(); n > rooms+seconds*outageRetries {
			t.Errorf("%d requests", n)
		}
		s.responds(nil)
		time.Sleep(30 * time.Second)
		assertEmpty(t, s.Sender)
	})
}

func TestRefusedEventsAreSetAside(t *testing.T) {
	for _, otherRoom := range []bool{false, true} {
		simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
			s.decides(func(p posted) error {
				if strings.HasPrefix(p.Data.PeerID, "bad") {
					return &statusError{code: 500}
				}
				return nil
			})
			s.leaves("r", "a", "bad", "bad", "b", "c", "bad", "d")
			for range 180 {
				if time.Sleep(time.Second); otherRoom {
					s.leaves("other", "x")
				}
			}
			s.expect(t, "r", "a", "b", "c", "d")
			s.leaves("r", "e")
			time.Sleep(time.Second)
			s.expect(t, "r", "a", "b", "c", "d", "e")
			if n := s.setAside(); n != 3 {
				t.Errorf("%v are set aside", n)
			}
			s.responds(nil)
			time.Sleep(deployTime + time.Minute)
			s.expect(t, "r", "a", "b", "c", "d", "e", "bad", "bad", "bad")
			assertEmpty(t, s.Sender)
		})
	}
}

// A late retry would overwrite the backend's newer value.
func TestUpdateThatWasSetAsideYieldsToALaterOne(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		s.decides(func(p posted) error {
			if p.Data.Metadata == "old" {
				return &statusError{code: 422}
			}
			return nil
		})
		s.Deliver(hookURL, room.PeerMetadataUpdated{ID: "r", Peer: "p", Metadata: "old"})
		s.leaves("r", "a")
		time.Sleep(2 * time.Minute)
		s.Deliver(hookURL, room.PeerMetadataUpdated{ID: "r", Peer: "p", Metadata: "new"})
		time.Sleep(time.Second)
		s.responds(nil)
		time.Sleep(time.Minute)
		s.expect(t, "r", "a", "new")
		assertEmpty(t, s.Sender)
	})
}

func TestFloodDelaysNoLeave(t *testing.T) {
	for _, spanning := range []bool{false, true} {
		simulate(t, eventlog.Options{Limit: 256 << 10}, func(t *testing.T, s *simulated) {
			const updates = 6000
			var done atomic.Int64
			send := func(e room.Event) {
				if !spanning {
					s.Deliver(hookURL, e)
					return
				}
				hook, _ := s.Prepare(hookURL, e)
				s.followUntilDone(t.Context(), hook, func() { done.Add(1) })
			}
			for i := range updates {
				send(room.PeerMetadataUpdated{ID: "flood", Peer: "p", Metadata: i})
				if time.Sleep(time.Millisecond); i%600 == 0 {
					s.leaves(fmt.Sprint(i), "a")
					synctest.Wait()
					s.expect(t, fmt.Sprint(i), "a")
				}
			}
			send(room.PeerDisconnected{ID: "flood", Peer: "p"})
			time.Sleep(3 * time.Second)
			if got := s.got("flood"); !slices.Equal(got[len(got)-2:], []string{fmt.Sprint(updates - 1), "p"}) || spanning && done.Load() != updates+1 {
				t.Errorf("%q; %d done", got, done.Load())
			}
			assertEmpty(t, s.Sender)
		})
	}
}

func TestFullLogDropsLeavesLast(t *testing.T) {
	simulate(t, eventlog.Options{Limit: 1 << 20}, func(t *testing.T, s *simulated) {
		s.responds(&statusError{code: 502})
		var want []string
		for i := range 100 {
			want = append(want, fmt.Sprint(i))
			s.leaves("r", want[i])
			s.Deliver(hookURL, room.TrackAdded{ID: "large", Track: room.Track{Metadata: strings.Repeat("x", 50<<10)}})
		}
		time.Sleep(time.Second)
		waiting, _ := s.Waiting()
		dropped := int(s.counts.Dropped.Load())
		s.responds(nil)
		time.Sleep(time.Minute)
		s.expect(t, "r", want...)
		if dropped < 80 || waiting != 200-dropped || len(s.got("large")) != 100-dropped {
			t.Errorf("%d dropped, %d waited, %d delivered", dropped, waiting, len(s.got("large")))
		}
		assertEmpty(t, s.Sender)
		_ = s.Close(t.Context(), 0)
		if text := s.lines.String(); !strings.Contains(text, fmt.Sprintf("count=%d\n", dropped)) || strings.Contains(text, "sesame") {
			t.Error(text)
		}
	})
}

func TestWebhooksBeyondTheOutboxAreSentFromTheLog(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		s.responds(&statusError{code: 502})
		var want []string
		refused := 0
		for i := range 20 {
			want = append(want, fmt.Sprint(i))
			hook, _ := s.Prepare(hookURL, room.PeerDisconnected{ID: "r", Peer: want[i]})
			hook.Body = append(hook.Body, strings.Repeat(" ", maxTracked/4)...)
			if !s.followUntilDone(t.Context(), hook, func() {}) {
				refused++
			}
		}
		s.responds(nil)
		time.Sleep(time.Minute)
		s.expect(t, "r", want...)
		if refused != 17 {
			t.Errorf("%d refused", refused)
		}
	})
}

func TestRefusedTypeDelaysItsRoomOnce(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		s.decides(func(p posted) error {
			if p.Type == "peer_added" {
				return &statusError{code: 400}
			}
			return nil
		})
		var want []string
		for i := range 30 {
			want = append(want, fmt.Sprint(i))
			s.Deliver(hookURL, room.PeerAdded{ID: "r", Peer: want[i]})
			s.leaves("r", want[i])
		}
		time.Sleep(20 * time.Second)
		s.expect(t, "r", want...)
	})
}

func TestRestartedNodeSkipsWhatAnotherHasDelivered(t *testing.T) {
	simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
		for _, peer := range []string{"delivered", "pending"} {
			r, _ := s.recordOf(hookURL, room.PeerDisconnected{ID: "r", Peer: peer})
			r = s.Log.Append(r)
			s.AdoptAfter(r, 5*time.Second)
			if time.Sleep(time.Second); peer == "delivered" {
				s.Log.Settle(r.Position, s.Log.Run())
			}
		}
		s.leaves("r", "new")
		time.Sleep(5 * time.Second)
		s.expect(t, "r", "pending", "new")
	})
}
