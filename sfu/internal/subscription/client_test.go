package subscription

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/tally"
)

// client plays the session, the link, the room's catalog and the clock of a policy.
type client struct {
	Policy
	t    *testing.T
	node *forward.Node

	now    int64
	timers map[int64][]func()

	catalog     map[Ref]*forward.Track
	ranking     forward.Ranking
	forbidden   []string // track ids
	negotiating bool
	kinds       []forward.Kind // of its m-lines
	replies     map[string]jsep.Reply
	events      []string
	streams     []*stream
}

// stream has sent packets up to the number last.
type stream struct {
	forward.Subscription
	last  uint64
	ended bool

	undelayed bool
}

func (s *stream) SetTarget(target forward.Target) { s.Target = target }
func (s *stream) SetPaused(paused bool)           { s.Paused = paused }
func (s *stream) AllowPlayoutDelay(allowed bool)  { s.undelayed = !allowed }
func (s *stream) End()                            { s.ended = true }

func (s *stream) Supersede(now int64) forward.Inheritance {
	return forward.Inheritance{Last: s.last, Lineage: forward.Describe(s.Track).Lineage, At: now}
}

func newClient(t *testing.T, choice Choice) *client {
	tasks := run.NewGroup(context.Background(), "test", nil)
	t.Cleanup(tasks.Stop)
	c := &client{
		t: t, node: forward.NewNode(nil, &tally.Set{}, tasks, slog.New(slog.DiscardHandler), true), now: int64(time.Hour),
		timers: map[int64][]func(){}, catalog: map[Ref]*forward.Track{},
	}
	c.Policy = New(choice, c.config())
	return c
}

func (c *client) config() Config {
	return Config{
		Peer: "self", Log: slog.New(slog.DiscardHandler), Sender: c, Notify: c.notify,
		Receives:    func(t *forward.Track) bool { return !slices.Contains(c.forbidden, t.ID()) },
		Negotiating: func() bool { return c.negotiating },
		After:       func(d time.Duration, fn func()) { c.timers[c.now+int64(d)] = append(c.timers[c.now+int64(d)], fn) },
	}
}

func (c *client) Now() int64                   { return c.now }
func (c *client) CNAME() string                { return "cname" }
func (c *client) CanSend() bool                { return true }
func (c *client) Track(ref Ref) *forward.Track { return c.catalog[ref] }
func (c *client) Ranking() *forward.Ranking    { return &c.ranking }

func (c *client) Subscribe(s forward.Subscription) (forward.Stream, bool) {
	c.streams = append(c.streams, &stream{Subscription: s, last: uint64(1000 + len(c.streams))})
	return c.streams[len(c.streams)-1], true
}

func (c *client) notify(e Event) {
	text := strings.TrimPrefix(fmt.Sprintf("%T", e), "subscription.")
	switch e := e.(type) {
	case Speech:
		return
	case Added:
		for _, t := range e.Tracks {
			text += " " + t.ID()
		}
	case Removed:
		text += " " + strings.Join(e.TrackIDs, " ")
	case SlotsChanged:
		for _, mid := range slices.Sorted(maps.Keys(e)) {
			text += " " + mid + ":"
			if e[mid] != nil {
				text += e[mid].TrackID
			}
		}
	}
	c.events = append(c.events, text)
}

// pass advances the clock, and runs the timers that become due.
func (c *client) pass(d time.Duration) {
	end := c.now + int64(d)
	for len(c.timers) > 0 && slices.Min(slices.Collect(maps.Keys(c.timers))) <= end {
		c.now = slices.Min(slices.Collect(maps.Keys(c.timers)))
		due := c.timers[c.now]
		delete(c.timers, c.now)
		for _, fn := range due {
			fn()
		}
	}
	c.now = end
}

// track makes a track in "opus" or a video codec, and puts it into the catalog.
func (c *client) track(owner, id, codec string, rids ...string) *forward.Track {
	config := forward.TrackConfig{ID: id, Kind: forward.Video, Codec: codec, ClockRate: 90000, RIDs: rids}
	if codec == "opus" {
		config.Kind = forward.Audio
		config.ClockRate = 48000
	}
	t := c.node.NewTrack(owner, config, false, func(int) {})
	c.catalog[refOf(t)] = t
	return t
}

func (c *client) publish(tracks ...*forward.Track) {
	c.Apply(Published{Endpoint: tracks[0].Owner(), Tracks: tracks})
}

func (c *client) unpublish(tracks ...*forward.Track) {
	c.Apply(Unpublished{Endpoint: tracks[0].Owner(), Tracks: tracks})
}

// answer is a round up to the answer, with a client that decodes Opus and VP8. It returns the track ids by mid.
func (c *client) answer() map[string]string {
	c.t.Helper()
	c.Apply(Requested{})
	missing := map[forward.Kind]int{forward.Audio: c.Lines().Audio, forward.Video: c.Lines().Video}
	for _, kind := range c.kinds {
		missing[kind]--
	}
	for _, kind := range []forward.Kind{forward.Audio, forward.Video} {
		c.kinds = append(c.kinds, slices.Repeat([]forward.Kind{kind}, missing[kind])...)
	}
	offer, extensions := jsep.Offer{AcceptPlayoutDelay: true}, map[string]uint8{jsep.ExtPlayoutDelay: playoutID}
	for mid, kind := range c.kinds {
		codec := jsep.Codec{Name: "VP8", ClockRate: 90000, PayloadType: 96, RTX: 97}
		if kind == forward.Audio {
			codec = jsep.Codec{Name: "opus", ClockRate: 48000, PayloadType: 111}
		}
		offer.Lines = append(offer.Lines, jsep.Line{Mid: fmt.Sprint(mid), Kind: string(kind), Direction: jsep.RecvOnly, Codecs: []jsep.Codec{codec}, Extensions: extensions})
	}
	replies, tracks, err := c.Reply(offer, "")
	if err != nil {
		c.t.Fatal(err)
	}
	c.replies = replies
	c.Apply(Confirmed{})
	c.Apply(Answered{})
	return tracks
}

// negotiate is a whole round. It forgets the events so far.
func (c *client) negotiate() map[string]string {
	c.t.Helper()
	c.events = nil
	tracks := c.answer()
	c.Apply(Applied{})
	return tracks
}

// move continues the policy on another node, through JSON.
func (c *client) move(connected bool) *client {
	c.t.Helper()
	var state State
	err := json.Unmarshal(forward.RawJSON(c.Stop()), &state)
	if err != nil {
		c.t.Fatal(err)
	}
	next := newClient(c.t, Choice{})
	next.kinds = c.kinds
	next.Policy, err = Restore(state, Restoration{Placeholder: next.node.Placeholder, Offered: true, Connected: connected}, next.config())
	if err != nil {
		c.t.Fatal(err)
	}
	return next
}

// notified checks the events since the last check.
func (c *client) notified(want ...string) {
	c.t.Helper()
	if !slices.Equal(c.events, want) {
		c.t.Fatalf("got the events %q, want %q", c.events, want)
	}
	c.events = nil
}

// receives checks the ids of the tracks whose streams run.
func (c *client) receives(want ...string) {
	c.t.Helper()
	var got []string
	for _, s := range c.streams {
		if !s.ended {
			got = append(got, s.Track.ID())
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		c.t.Fatalf("the client receives %q, want %q", got, want)
	}
}

// streamOf is the newest stream of a track.
func (c *client) streamOf(t *forward.Track) *stream {
	c.t.Helper()
	for _, s := range slices.Backward(c.streams) {
		if s.Track == t {
			return s
		}
	}
	c.t.Fatalf("%s has no stream", t.ID())
	return nil
}

// continues checks that a stream has the SSRCs of an ended one, and knows which numbers that one has used.
func (c *client) continues(next, old *stream) {
	c.t.Helper()
	if !old.ended || next.SSRC != old.SSRC || next.RTX != old.RTX || next.Previous == nil || next.Previous.Last != old.last {
		c.t.Fatalf("%+v does not continue %+v", next, old)
	}
}
