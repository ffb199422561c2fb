package webhook

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

const (
	hookURL = "http://backend.test/sesame"
	rtt     = 150 * time.Millisecond
)

type posted struct {
	ID, Type, Event string
	Data            struct {
		RoomID, PeerID string
		Metadata       any
	}
	url string
	at  time.Time
	err error
}

func (p posted) name() string {
	if p.Data.Metadata != nil {
		return fmt.Sprint(p.Data.Metadata)
	}
	return cmp.Or(p.Data.PeerID, p.Type)
}

// setup is a way to use a Sender.
type setup struct{ perRoom, spanning, liveKit bool }

// simulated is a Sender and its receiver on simulated time.
type simulated struct {
	*Sender
	setup
	lines strings.Builder // read after Close only

	mu       sync.Mutex
	respond  func(posted) error
	latency  time.Duration
	requests []posted
	changed  time.Time // when respond was last set
}

func simulate(t *testing.T, o eventlog.Options, test func(*testing.T, *simulated)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &simulated{latency: rtt}
		s.responds(nil)
		log, _ := eventlog.Open(o)
		s.start(Options{Log: log})
		defer log.Close(context.Background())
		defer func() { _ = s.Close(context.Background(), 0) }()
		test(t, s)
	})
}

// inEachSetup runs a test in Fjord's format, and with liveKit also in LiveKit's.
func inEachSetup(t *testing.T, liveKit bool, test func(*testing.T, *simulated)) {
	t.Helper()
	setups := []setup{{}, {perRoom: true}, {spanning: true}, {perRoom: true, spanning: true}}
	if liveKit {
		setups = append(setups, setup{liveKit: true}, setup{liveKit: true, spanning: true})
	}
	for _, setup := range setups {
		t.Run(fmt.Sprintf("%+v", setup), func(t *testing.T) {
			simulate(t, eventlog.Options{}, func(t *testing.T, s *simulated) {
				s.setup = setup
				test(t, s)
			})
		})
	}
}

func (s *simulated) start(o Options) {
	o.JSON, o.Logger = new(true), slog.New(slog.NewTextHandler(&s.lines, nil))
	s.Sender = New(context.Background(), o)
	s.dispatcher.post = s.post
}

// stop returns what the next process finds pending.
func (s *simulated) stop() []eventlog.Record {
	_ = s.Close(context.Background(), 0)
	return slices.Collect(s.Log.Read(eventlog.Query{Pending: true}))
}

func (s *simulated) restart(o Options) {
	pending := s.stop()
	o.Log = s.Log
	s.start(o)
	for _, r := range pending {
		s.Adopt(r)
	}
}

func (s *simulated) post(ctx context.Context, hook room.Webhook) error {
	p := posted{url: hook.URL, at: time.Now()}
	_ = json.Unmarshal(hook.Body, &p)
	s.mu.Lock()
	p.err = s.respond(p)
	s.requests = append(s.requests, p)
	takes := s.latency
	s.mu.Unlock()
	if errors.Is(p.err, context.DeadlineExceeded) {
		takes = usualTimeout
	}
	select {
	case <-time.After(takes):
	case <-ctx.Done():
	}
	return p.err
}

func (s *simulated) responds(err error) { s.decides(func(posted) error { return err }) }

func (s *simulated) decides(respond func(posted) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.respond, s.changed = respond, time.Now()
}

// refuses fails the events whose names begin with "bad".
func (s *simulated) refuses(err error) {
	s.decides(func(p posted) error {
		if strings.HasPrefix(p.name(), "bad") {
			return err
		}
		return nil
	})
}

func status(code int) error { return &statusError{code: code} }

func (s *simulated) seen(which func(posted) bool) []posted {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.requests), func(p posted) bool { return !which(p) })
}

func (s *simulated) attempts(name string) []posted {
	return s.seen(func(p posted) bool { return p.name() == name })
}

// got lists the accepted events of a room by their metadata, peer or type.
func (s *simulated) got(id string) (list []string) {
	for _, p := range s.seen(func(p posted) bool { return p.err == nil && p.Data.RoomID == id }) {
		list = append(list, p.name())
	}
	return list
}

func (s *simulated) send(e room.Event) {
	url := hookURL
	if s.perRoom {
		url += "/" + string(e.Room())
	}
	r, _ := s.recordOf(url, e)
	if s.liveKit {
		hook, _ := s.webhookOf(r)
		event := map[string]string{"room_created": "room_started", "room_deleted": "room_finished"}
		var p posted
		_ = json.Unmarshal(hook.Body, &p)
		r.Message = fmt.Appendf(nil, `{"event":%q,%s`, event[p.Type], strings.Replace(string(hook.Body[1:]), `"type"`, `"kind"`, 1))
	}
	if !s.spanning {
		s.Append(r)
		return
	}
	hook, _ := s.prepared(s.Log.Append(r))
	s.followUntilDone(context.Background(), hook, func() {})
}

func (s *simulated) leaves(id string, peers ...string) {
	for _, peer := range peers {
		s.send(room.PeerDisconnected{ID: room.ID(id), Peer: peer})
	}
}

func (s *simulated) expect(t *testing.T, id string, want ...string) {
	t.Helper()
	if got := s.got(id); !slices.Equal(got, want) {
		t.Fatalf("room %s: got %.200q, want %q", id, got, want)
	}
}

// expectOrder is expect, but allows one early event if a request was in flight as the receiver returned.
func (s *simulated) expectOrder(t *testing.T, id string, want ...string) {
	t.Helper()
	inFlight := s.seen(func(p posted) bool {
		takes := rtt
		if errors.Is(p.err, context.DeadlineExceeded) {
			takes = usualTimeout
		}
		return p.Data.RoomID == id && p.err != nil && !p.at.Add(takes).Before(s.changed)
	})
	if got := s.got(id); len(inFlight) > 0 && len(got) > 0 {
		if i := slices.Index(want, got[0]); i > 0 {
			want = slices.Concat(got[:1], want[:i], want[i+1:])
		}
	}
	s.expect(t, id, want...)
}

func (s *simulated) expectNoRequest(t *testing.T, within time.Duration) {
	t.Helper()
	began := time.Now()
	time.Sleep(within)
	if late := s.seen(func(p posted) bool { return p.at.After(began) }); len(late) > 0 {
		t.Fatalf("%d requests, first %+v", len(late), late[0])
	}
}

var errNoConnection = connectError{http.ErrServerClosed}

func assertEmpty(t *testing.T, w *Sender) {
	t.Helper()
	d := w.dispatcher
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.queues.urls)+len(d.queues.hosts)+len(d.queues.lives)+d.queues.waiting+len(d.tracked)+d.trackedBytes != 0 {
		t.Errorf("left: %+v, and %d tracked", d.queues, len(d.tracked))
	}
}
