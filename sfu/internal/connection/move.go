package connection

import (
	"encoding/json"

	"github.com/fjord-media/fjord/sfu/internal/datachannel"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/turn"
	"github.com/fjord-media/fjord/sfu/transport"
)

// A connection moves in two steps. The Snapshot lets the other node receive while this one still
// sends. The Report follows when this node has stopped, and lets the other one send. Both cross as
// JSON: fields may be added, but not renamed.

// Snapshot is what another node needs to receive the client's packets, except for the keys.
type Snapshot struct {
	Simulcast, HasStandbys bool
	TakesNewKeys           bool
	Version                int
	Remote                 *transport.Remote `json:",omitzero"` // nil: there is no transport, or this is a checkpoint
	Inherited              transport.Inherited
	Offerer                *offererState `json:",omitzero"`
	forward.Reception
}

// HasTransport reports whether keys belong to the snapshot.
func (s Snapshot) HasTransport() bool { return s.Remote != nil || s.Offerer != nil }

// Report is the last state of a connection.
type Report struct {
	Number         uint64
	Version        int
	Published      []publishedState
	ControlIndexes map[uint32]uint32
	OffererIndexes map[uint32]uint32   `json:",omitzero"` // the same for its transport
	Data           []datachannel.State `json:",omitzero"`
	forward.Sending
}

// publishedState is what may have changed since the snapshot.
type publishedState struct {
	ID                  string
	Metadata            json.RawMessage
	Weight              int
	MutedByPeer, Exempt bool
	Disabled            []string
	Renumbered          bool // its packets have got another epoch

	Audience *forward.Audience `json:",omitzero"`
}

// KeptCredentials are those that the client will use at its standbys too. They are zero if it has none.
func (c *Connection) KeptCredentials() turn.Credentials {
	if !c.hasStandbys {
		return turn.Credentials{}
	}
	return c.config.Credentials
}

// Recoverable reports whether the client would follow a standby node with a new DTLS handshake.
func (c *Connection) Recoverable() bool { return c.hasStandbys && c.takesNewKeys }

// ReachesStandbys reports whether the client's current kind of path exists at the standbys too, which
// it knows without TLS.
func (c *Connection) ReachesStandbys() bool {
	if !c.ready {
		return false
	}
	route := c.transport.Route()
	return route != nil && route.Protocol() != "tls"
}

// Hold puts a negotiation in force without answering it, because another node will. Its tracks are published.
func (c *Connection) Hold(n *Negotiation) {
	c.link.Receive(n.sent.inputs)
	c.Publish(n)
}

// AnswerHeld answers with the ICE credentials of the other node, or with nil with new ones of this node.
func (c *Connection) AnswerHeld(n *Negotiation, local *transport.Local) (Answer, error) {
	if local != nil {
		return c.describe(n, *local), nil
	}
	own, err := c.localFor(remoteOf(n.offer))
	if err != nil {
		return Answer{}, err
	}
	return c.describe(n, own), nil
}

// Snapshot calls done on any goroutine. held is the negotiation of Hold, or nil.
func (c *Connection) Snapshot(held *Negotiation, done func(state Snapshot, keys []byte)) {
	state := Snapshot{Simulcast: c.config.Simulcast, HasStandbys: c.hasStandbys, TakesNewKeys: c.takesNewKeys, Version: c.version}
	if held != nil {
		state.Remote = new(remoteOf(held.offer))
	}
	t := c.transport
	if t == nil {
		state.Reception = c.link.SaveReception()
		done(state, nil)
		return
	}
	if c.offerer != nil {
		done = c.offerer.snapshot(done)
	}
	used := !c.onlyOfferer()
	export := func() {
		var keys []byte
		if used {
			keys, state.Inherited = t.Export()
		}
		state.Reception = c.link.SaveReception()
		done(state, keys)
	}
	pauseData(c.usedHandlers(), func() { t.OnMedia(export) })
}

// Report describes the connection, and leaves it running.
func (c *Connection) Report(saved Snapshot) Report {
	r := Report{Number: c.number, Version: c.version}
	r.Played = c.link.SaveSending().Played
	for id, renumbered := range c.link.Renumbered(saved.Reception) {
		u := c.publisher.tracks[id]
		if u == nil { // see Publisher.Remove
			continue
		}
		state := publishedState{
			ID: id, Metadata: forward.RawJSON(u.metadata), Weight: c.publisher.weights[id], MutedByPeer: u.mutedByPeer, Exempt: u.exempt, Renumbered: renumbered,
			Audience: u.audience,
		}
		if t := u.Track(); t != nil {
			state.Disabled = t.Disabled()
		}
		r.Published = append(r.Published, state)
	}
	return r
}

// Stop is Report that ends RTCP for good, and adds the last numbers. All streams must have ended.
func (c *Connection) Stop(saved Snapshot) Report {
	r := c.Report(saved)
	if c.transport == nil {
		return r
	}
	if !c.onlyOfferer() {
		r.ControlIndexes = c.transport.StopControl()
	}
	r.Sending, r.Data = c.link.SaveSending(), stopData(c.usedHandlers())
	if c.offerer != nil {
		r.OffererIndexes = c.offerer.transport.StopControl()
	}
	return r
}

// Adopt prepares a new connection to receive with the keys of another node, and returns its ICE
// credentials. newTrack makes the client's tracks, which fill their histories until Publisher.Arrive.
func (c *Connection) Adopt(state Snapshot, keys []byte, newTrack func(forward.TrackConfig) *forward.Track) (transport.Local, error) {
	inputs, err := c.restore(state, newTrack)
	if err != nil || !state.HasTransport() {
		return transport.Local{}, err
	}
	if err := c.Open(); err != nil {
		return transport.Local{}, err
	}
	c.link.Receive(inputs)
	if c.offerer != nil {
		if keys, err = c.offerer.adopt(state.Offerer, keys); err != nil {
			return transport.Local{}, err
		}
	}
	if c.onlyOfferer() {
		c.handler.noteUse()
		return c.offerer.Local(), nil
	}
	c.dtlsClient = state.Remote.Passive
	if err := c.transport.Import(keys, state.Inherited); err != nil {
		return transport.Local{}, err
	}
	return c.localFor(*state.Remote)
}

// OnFirstUse has fn called once, on any goroutine, when the client uses all its paths to this node.
func (c *Connection) OnFirstUse(fn func()) {
	used := afterAll(len(c.handlers()), fn)
	for _, h := range c.handlers() {
		h.firstUse.Store(&used)
	}
}

// Continue starts sending where the other node has stopped. It follows Adopt.
func (c *Connection) Continue(r Report) error {
	c.restoreReport(r)
	c.link.RestoreSending(r.Sending)
	if c.transport == nil {
		return nil
	}
	if o := c.offerer; o != nil {
		o.ready = true
		if err := o.transport.StartSending(r.OffererIndexes); err != nil {
			return err
		}
	}
	if c.ready = !c.onlyOfferer(); c.ready {
		if err := c.transport.StartSending(r.ControlIndexes); err != nil {
			return err
		}
	}
	return continueData(c.usedHandlers(), r.Data)
}

// Recover prepares a new connection from the last state of a lost node. The keys are lost with that
// node, so the client must restart ICE and DTLS.
func (c *Connection) Recover(state Snapshot, r Report, newTrack func(forward.TrackConfig) *forward.Track) error {
	state.Outdate()
	inputs, err := c.restore(state, newTrack)
	if err != nil {
		return err
	}
	c.restoreReport(r)
	c.link.Resynchronize()
	if err := c.Open(); err != nil {
		return err
	}
	c.link.Receive(inputs)
	c.dtlsClient = true // the browser would send its ClientHello on the dead path, and retransmit it with a backoff
	if state.Inherited.GCM {
		c.transport.RequireGCM()
	}
	// A client that has moved away from this node knows its fingerprint, and would keep the old keys.
	return c.transport.RenewCertificate()
}

func (c *Connection) restore(state Snapshot, newTrack func(forward.TrackConfig) *forward.Track) (*forward.Inputs, error) {
	c.config.Simulcast, c.hasStandbys, c.takesNewKeys, c.version = state.Simulcast, state.HasStandbys, state.TakesNewKeys, state.Version
	inputs, tracks, err := c.link.RestoreReception(state.Reception, newTrack)
	for _, u := range tracks {
		c.publisher.tracks[u.Offered()] = &publication{UpTrack: u, metadata: u.Config().Metadata, audience: u.Config().Audience}
	}
	return inputs, err
}

func (c *Connection) restoreReport(r Report) {
	c.number, c.version = r.Number, r.Version
	for _, state := range r.Published {
		u := c.publisher.tracks[state.ID]
		if u == nil {
			continue
		}
		u.metadata, u.mutedByPeer, u.exempt = c.node.Media.Metadata(state.Metadata), state.MutedByPeer, state.Exempt
		c.publisher.weights[state.ID], u.audience = state.Weight, state.Audience
		t := u.Track()
		if t == nil {
			continue
		}
		forward.SetMetadata(t, u.metadata)
		forward.SetAudience(t, u.audience)
		for _, rid := range state.Disabled {
			forward.SetDisabled(t, rid, true)
		}
		if state.Renumbered {
			forward.NewLineage(t)
		}
	}
}

// Arrive is Join for restored tracks. It publishes them under this node's rules, which may be newer.
func (p *Publisher) Arrive(m Member) {
	p.member = m
	rules := p.config.Owner.Rules()
	var tracks []*forward.Track
	for _, u := range p.tracks {
		t, info := u.Track(), p.info(u, rules)
		if t == nil || !rules.Permits(info) {
			u.SetTrack(nil)
			continue
		}
		if t.MutedBy() != info.MutedBy {
			forward.SetMuted(t, info.MutedBy)
			p.config.Owner.Connection(MuteChanged{Track: t})
		}
		tracks = append(tracks, t)
	}
	m.Announce(tracks)
	p.Enforce()
}
