package sfu

import (
	"encoding/json"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/rules/budget"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/packetbus"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// These types give each part the few things that it may do to its peer or session.

// dialectPeer implements dialect.Peer.
type dialectPeer struct{ p *Peer }

func (d dialectPeer) Options() dialect.Options {
	o := dialect.Options{ID: d.p.id, Room: d.p.room.id, Log: d.p.log, Standbys: d.p.options.Standbys}
	if once := d.p.options.OneOffer; once != nil { // a publisher may leave Takes out
		o.Takes, o.Lost = func(owner string) bool { return once.Takes != nil && once.Takes(owner) }, func() { once.Lost() }
	}
	return o
}

func (d dialectPeer) Join(j dialect.Join) error { return d.p.connect(j) }

func (d dialectPeer) Client() dialect.Client {
	if s := d.p.successor; s != nil && s.connection.Status().Answers == 0 {
		return s.client
	}
	if s := d.p.session; s != nil && !s.closed {
		return s.client
	}
	return nil
}

func (d dialectPeer) Leave() {
	d.p.end(nil)
	if d.p.successor != nil {
		d.p.succeed()
	}
}

func (d dialectPeer) SetLeaveReason(reason string) { d.p.SetLeaveReason(reason) }

func (d dialectPeer) Retire() {
	d.p.room.retireSession(d.p)
	d.p.end(nil)
}

func (d dialectPeer) CountFailure(cause, detail string) { d.p.countFailedNegotiation(cause, detail) }

// sessionCommands implements dialect.Session.
type sessionCommands struct{ s *session }

func (c sessionCommands) Connection() *connection.Connection { return c.s.connection }
func (c sessionCommands) Subscriptions() subscription.Policy { return c.s.subscriptions }
func (c sessionCommands) Receives(t *Track) bool             { return c.s.receives(t) }
func (c sessionCommands) Select(s dialect.Selection)         { c.s.changeSelection(s) }
func (c sessionCommands) Now() int64                         { return c.s.connection.Link().Now() }
func (c sessionCommands) After(d time.Duration, fn func())   { c.s.after(d, fn) }

func (c sessionCommands) AfterAtMost(d time.Duration, fn func()) { c.After(run.Coarse(d), fn) }

func (c sessionCommands) Post(fn func())        { c.s.post(fn) }
func (c sessionCommands) Fail(err error)        { c.s.fail(err) }
func (c sessionCommands) AbortMove(cause error) { c.s.moves.abort(cause) }

func (c sessionCommands) Send(to string, message json.RawMessage, result func(dialect.Sent)) {
	c.s.sendMessage(to, message, result)
}

func (c sessionCommands) SendPacket(p dialect.Packet) error {
	return c.s.packets.Send(packetbus.Packet(p))
}

func (c sessionCommands) SendCaption(caption Caption) error {
	if c.s.member == nil {
		return ErrClosed
	}
	return c.s.member.SendCaption(caption)
}

func (c sessionCommands) SetMetadata(given any) error { return c.setMetadata(given, byClient) }
func (c sessionCommands) ImposeMetadata(given any)    { _ = c.setMetadata(given, byServer) } // it has logged the cause

func (c sessionCommands) setMetadata(given any, by author) error {
	metadata, err := c.s.peer.changedMetadata(given)
	if err != nil {
		c.s.peer.complain(err)
		return err
	}
	if c.s.member == nil { // a successor, or a session that is arriving
		c.s.metadata = metadata
	} else {
		c.s.member.updateMetadata(metadata, by)
	}
	return nil
}

func (c sessionCommands) WhenAnnounced(fn func()) { c.s.whenAnnounced(fn) }
func (c sessionCommands) MayAddTrack() bool       { return c.s.peer.budget.Take(budget.Publications) }

func (c sessionCommands) Changing() {
	if c.s.peer.session == c.s {
		c.s.checkpoints.outdate()
	}
}

// connectionOwner implements connection.Owner.
type connectionOwner struct{ s *session }

func (o connectionOwner) Post(fn func())                      { o.s.post(fn) }
func (o connectionOwner) Fail(err error)                      { o.s.post(func() { o.s.fail(err) }) }
func (o connectionOwner) TakeMetadata(given any) (any, error) { return o.s.peer.metadataOf(given) }

func (o connectionOwner) ChangeMetadata(given any) (any, error) {
	return o.s.peer.changedMetadata(given)
}

func (o connectionOwner) Rules() connection.Rules {
	return connection.Rules{Permits: o.s.peer.rules.Permits, Muted: o.s.peer.rules.Muted}
}

func (o connectionOwner) Media(e forward.Event) {
	if _, ok := e.(forward.SourcesChanged); ok {
		o.s.checkpoints.outdate()
	}
	o.s.client.Media(e)
}

func (o connectionOwner) Connection(e connection.Event) {
	s := o.s
	switch e := e.(type) {
	case connection.Ready:
		if s == s.peer.successor {
			s.peer.succeed()
		}
		s.checkpoints.connected()
	case connection.Silent, connection.Closed:
		s.lose()
	case connection.DataFailed:
		s.packets.Failed(e)
	case connection.MetadataRefused:
		s.peer.complain(e.Err)
	}
	if !s.closed {
		s.client.Connection(e)
	}
}

// portOwner implements packethub.Session.
type portOwner struct{ s *session }

func (o portOwner) Post(fn func())                             { o.s.post(fn) }
func (o portOwner) After(d time.Duration, fn func())           { o.s.after(d, fn) }
func (o portOwner) PostPaced(longest time.Duration, fn func()) { o.s.peer.box.PostPaced(longest, fn) }
func (o portOwner) Closed() bool                               { return o.s.closed }
func (o portOwner) Client() dialect.Client                     { return o.s.client }
func (o portOwner) Connection() *connection.Connection         { return o.s.connection }
func (o portOwner) CountLoss(cause string)                     { o.s.peer.room.engine.failures.packets.add(cause) }

func (o portOwner) RoomSize() int {
	r := o.s.peer.room
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.size()
}

// publisher implements connection.Member.
type publisher struct{ *Member }

func (p publisher) Announce(tracks []*Track) { p.publishTracks(tracks) }
func (p publisher) Withhold(id string)       { p.unpublish(true, id) }

func (p publisher) SetAudience(id string, a *forward.Audience) { p.setAudience(id, a) }
