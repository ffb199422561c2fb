package testpeer

import (
	"cmp"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// Session implements dialect.Session and connection.Member, and records what they get.
type Session struct {
	Join   dialect.Join
	Client dialect.Client
	// InForce is the result of Rules. At first it permits everything.
	InForce connection.Rules
	// Published are the client's tracks that the room has, by id.
	Published map[string]*forward.Track
	// Applied are the changes that the dialect has passed to the policy.
	Applied []subscription.Change
	// Captions are those that the dialect has sent.
	Captions []dialect.Caption
	Ended    bool
	Err      error

	peer       *Peer
	connection *connection.Connection
	policy     subscription.Policy
	now        int64
	timers     []timer

	packetsMu sync.Mutex
	packets   []dialect.Packet
}

type timer struct {
	at int64
	fn func()
}

// Begin makes a session that has not joined the room. Without Join.Client, it ignores all events.
func (p *Peer) Begin(j dialect.Join) *Session {
	s := &Session{Join: j, Client: silent{}, Published: map[string]*forward.Track{}, peer: p}
	s.InForce.Permits = func(forward.TrackInfo) bool { return true }
	s.connection = p.Node.New(connection.Config{Profile: j.Profile, Peer: p.Given.ID, Log: p.Given.Log, Meter: &forward.Meter{}, Owner: owner{s}})
	if j.Client != nil {
		s.Client = j.Client(s)
	}
	s.policy = subscription.New(j.Policy, subscription.Config{
		Peer: p.Given.ID, Log: p.Given.Log, Sender: s.connection.Link(), Style: j.Policy.Style,
		Receives: s.Receives, Negotiating: s.Client.Negotiating, After: s.After, Notify: s.Client.Subscription,
	})
	p.Session = s
	return s
}

// Pass advances the clock, and runs the timers that become due.
func (s *Session) Pass(d time.Duration) {
	end := s.now + int64(d)
	for len(s.timers) > 0 && s.timers[0].at <= end && !s.Ended {
		next := s.timers[0]
		s.timers = s.timers[1:]
		s.now = next.at
		next.fn()
	}
	s.now = end
}

// Now implements dialect.Session.
func (s *Session) Now() int64 { return s.now }

// After implements dialect.Session.
func (s *Session) After(d time.Duration, fn func()) {
	s.timers = append(s.timers, timer{s.now + int64(d), fn})
	slices.SortStableFunc(s.timers, func(a, b timer) int { return cmp.Compare(a.at, b.at) })
}

// AfterAtMost implements dialect.Session.
func (s *Session) AfterAtMost(d time.Duration, fn func()) { s.After(d, fn) }

// Post runs a function with Peer.Run, unless the session has ended.
func (s *Session) Post(fn func()) {
	s.peer.post(func() {
		if !s.Ended {
			fn()
		}
	})
}

// Fail implements dialect.Session.
func (s *Session) Fail(err error) {
	s.Ended = true
	s.Err = err
	s.Client.Room(dialect.Ended{})
	s.connection.Close()
}

// Connection implements dialect.Session.
func (s *Session) Connection() *connection.Connection { return s.connection }

// Subscriptions implements dialect.Session.
func (s *Session) Subscriptions() subscription.Policy { return recorder{s.policy, s} }

// Receives implements dialect.Session.
func (s *Session) Receives(*forward.Track) bool { return true }

// SetMetadata implements dialect.Session.
func (s *Session) SetMetadata(any) error { return nil }

// ImposeMetadata implements dialect.Session.
func (s *Session) ImposeMetadata(any) {}

// WhenAnnounced implements dialect.Session.
func (s *Session) WhenAnnounced(fn func()) { fn() }

// MayAddTrack implements dialect.Session.
func (s *Session) MayAddTrack() bool { return true }

// Select implements dialect.Session.
func (s *Session) Select(dialect.Selection) {}

// Send implements dialect.Session.
func (s *Session) Send(_ string, _ json.RawMessage, result func(dialect.Sent)) {
	result(dialect.Sent{Refusal: dialect.NoReceiver})
}

// SendPacket implements dialect.Session.
func (s *Session) SendPacket(p dialect.Packet) error {
	s.packetsMu.Lock()
	defer s.packetsMu.Unlock()
	p.From = s.peer.Given.ID
	s.packets = append(s.packets, p)
	return nil
}

// SendCaption implements dialect.Session.
func (s *Session) SendCaption(c dialect.Caption) error {
	s.Captions = append(s.Captions, c)
	return nil
}

// Packets are those that SendPacket has got.
func (s *Session) Packets() []dialect.Packet {
	s.packetsMu.Lock()
	defer s.packetsMu.Unlock()
	return slices.Clone(s.packets)
}

// AbortMove implements dialect.Session.
func (s *Session) AbortMove(error) { s.Client.Mover().CancelMove() }

// Changing implements dialect.Session.
func (s *Session) Changing() {}

// Publish implements connection.Member.
func (s *Session) Publish(configs ...forward.TrackConfig) (tracks []*forward.Track, err error) {
	for _, c := range configs {
		tracks = append(tracks, s.NewTrack(c))
	}
	s.Announce(tracks)
	return tracks, nil
}

// NewTrack makes a track of the client that is not published yet.
func (s *Session) NewTrack(c forward.TrackConfig) *forward.Track {
	return s.peer.Node.Media.NewTrack(s.peer.Given.ID, c, false, func(int) {})
}

// Announce implements connection.Member.
func (s *Session) Announce(tracks []*forward.Track) {
	for _, t := range tracks {
		s.Published[t.ID()] = t
	}
}

// Unpublish implements connection.Member.
func (s *Session) Unpublish(ids ...string) {
	for _, id := range ids {
		delete(s.Published, id)
	}
}

// Withhold implements connection.Member.
func (s *Session) Withhold(id string) { s.Unpublish(id) }

// MuteTrack implements connection.Member.
func (s *Session) MuteTrack(id string, by forward.MutedBy) { forward.SetMuted(s.Published[id], by) }

// UpdateTrackMetadata implements connection.Member.
func (s *Session) UpdateTrackMetadata(id string, metadata any) {
	forward.SetMetadata(s.Published[id], metadata)
}

// ToggleEncoding implements connection.Member.
func (s *Session) ToggleEncoding(id, rid string, disabled bool) {
	forward.SetDisabled(s.Published[id], rid, disabled)
}

type recorder struct {
	subscription.Policy
	session *Session
}

func (r recorder) Apply(c subscription.Change) {
	r.session.Applied = append(r.session.Applied, c)
	r.Policy.Apply(c)
}

// owner implements connection.Owner, whose Connection and Fail differ from those of dialect.Session.
type owner struct{ s *Session }

func (o owner) Post(fn func())                      { o.s.Post(fn) }
func (o owner) Fail(err error)                      { o.s.Post(func() { o.s.Fail(err) }) }
func (o owner) Media(e forward.Event)               { o.s.Client.Media(e) }
func (o owner) Connection(e connection.Event)       { o.s.Client.Connection(e) }
func (o owner) Rules() connection.Rules             { return o.s.InForce }
func (o owner) TakeMetadata(given any) (any, error) { return given, nil }

func (o owner) ChangeMetadata(given any) (any, error) { return given, nil }

type silent struct{}

func (silent) Room(dialect.Update)             {}
func (silent) Subscription(subscription.Event) {}
func (silent) Connection(connection.Event)     {}
func (silent) Media(forward.Event)             {}
func (silent) Negotiating() bool               { return false }
func (silent) Mover() dialect.Mover            { return nil }

// SetAudience implements connection.Member.
func (s *Session) SetAudience(string, *forward.Audience) {}
