package sfu

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/internal/eventlog"
	"github.com/fjord-media/fjord/sfu/internal/svc"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/signal"
)

// report is the last state of a session that has moved: all that the client knows, and the highest
// numbers that were sent to it. It crosses as JSON: fields may be added, but not renamed.
type report struct {
	ResumeID     string
	Acknowledged uint64   // events that were dropped from the log
	Events       [][]byte // the rest
	Received     uint64
	Messages     []uint64

	Metadata    json.RawMessage
	Permissions Permissions
	Others      []remoteEndpoint
	Published   []publishedState
	Played      signal.PlaybackStats
	Selection   *signal.Selection `json:",omitzero"`

	Number        uint64
	Version       int
	Again, Wanted bool
	Cost          [4]int
	Slots         []slotState
	Pool          *poolState `json:",omitzero"`

	UsedSSRCs         []uint32
	ControlIndexes    map[uint32]uint32
	TransportSequence uint32
}

// publishedState is what may have changed since the snapshot.
type publishedState struct {
	ID                  string
	Metadata            json.RawMessage
	Weight              int
	MutedByPeer, Exempt bool
	Disabled            []string
	Renumbered          bool // its packets have got another epoch
}

type slotState struct {
	Kind                                                         Kind
	Mid, Stream                                                  string
	Mapped, Leaving, Idle, Counted, Paused, Sending, Unsupported bool
	Spare                                                        bool `json:",omitzero"`
	SSRC, RTX                                                    uint32

	Codec                                                    string
	ClockRate                                                int
	PayloadType, RTXType, REDType, TransportID, DescriptorID uint8
	NACK                                                     bool

	Owner  string
	Track  *remoteTrack `json:",omitzero"`
	RID    string       // of the target
	Height int
	Sent   *sentState `json:",omitzero"`
}

// sentState is where a downTrack has stopped.
type sentState struct {
	Any                     bool
	Seen, Last, Given       uint64
	LastRTP                 uint32
	Age                     int64 // of the last packet, in nanoseconds
	Picture                 codec.Shift
	Dropped                 bool
	DroppedRTP              uint32
	Repair, Packets, Octets uint32
	Lost                    int64
	Suspended               bool
	Unconfirmed             uint64 `json:",omitzero"` // see outage.go

	// The current segment, unless Variant is none.
	Variant    int
	First, Out uint64
	Timestamp  uint32
	Shift      codec.Shift
	Layer      svc.Layer
}

// stopAndReport ends all sending to the client, in both media and signaling.
func (s *session) stopAndReport(d *departure, others []EndpointState) *report {
	p, r := s.peer, s.describeState(d.snapshot, others)
	r.Messages = d.messages
	r.Acknowledged, r.Events = p.resumption.sent.All()
	p.resumption.end()
	p.send, p.resumption.next = nil, nil
	for i, l := range s.slots {
		s.stopSlot(l, &r.Slots[i])
	}
	if s.transport != nil {
		r.ControlIndexes, r.TransportSequence = s.transport.StopControl(), s.down.sequence.Load()
	}
	s.close() // before any other event could begin a subscription
	return r
}

// describeState is the part of a report that leaves the session running.
func (s *session) describeState(state *snapshot, others []EndpointState) *report {
	p, n, c := s.peer, &s.negotiation, s.cost
	r := &report{
		ResumeID: p.resumption.id, Received: p.resumption.handled, Metadata: rawJSON(s.member.metadata()),
		Permissions: p.rules.Permissions, Played: p.meter.sessionTotals(), Number: s.number, Version: n.version, Again: n.again, Wanted: n.wanted,
		Cost: [4]int{c.audio, c.video, c.own, c.ownLines}, UsedSSRCs: slices.Collect(maps.Keys(s.down.used)),
		Pool: s.pool.state(), Selection: p.rules.selection,
	}
	known := slices.Collect(maps.Values(s.absent))
	for _, o := range others {
		known = append(known, o.EndpointInfo)
	}
	for _, e := range known {
		if e.ID != p.id && s.pool == nil {
			r.Others = append(r.Others, remoteEndpoint{ID: e.ID, Type: e.Type, Metadata: rawJSON(e.Metadata), Identity: e.Identity})
		}
	}
	for _, l := range state.Lines {
		r.Published = append(r.Published, s.reportPublished(l))
	}
	for _, l := range s.slots {
		r.Slots = append(r.Slots, s.describeSlot(l))
	}
	return r
}

func (s *session) reportPublished(l lineState) publishedState {
	u := s.published[l.Offered]
	state := publishedState{ID: l.Offered, Metadata: rawJSON(u.metadata), Weight: s.weights[l.Offered], MutedByPeer: u.mutedByPeer, Exempt: u.exempt}
	if t := u.track.Load(); t != nil {
		state.Disabled = t.Disabled()
		for i, v := range t.variants {
			state.Renumbered = state.Renumbered || v.history.Newest() > 0 && rtp.Epoch(v.history.Newest()) >= l.Epochs[i]
		}
	}
	return state
}

func (s *session) describeSlot(l *slot) slotState {
	c := l.codec
	state := slotState{
		Kind: l.kind, Mid: l.mid, Stream: l.stream, Mapped: l.mapped, Leaving: l.leaving, Idle: l.idle, Counted: l.counted, Paused: l.paused,
		Sending: l.sending, Unsupported: l.unsupported, Spare: l.spare, SSRC: l.ssrc, RTX: l.rtx, Codec: c.name, ClockRate: c.clockRate,
		PayloadType: c.payloadType, RTXType: c.rtx, REDType: c.red, TransportID: c.transportID, DescriptorID: c.descriptorID, NACK: c.nack,
	}
	if l.track != nil {
		state.Owner, state.Track = l.track.Owner(), new(describeTrack(l.track))
		state.RID, state.Height = s.targets[l.track].rid, s.targets[l.track].height
	}
	return state
}

func (s *session) stopSlot(l *slot, state *slotState) {
	if l.track == nil && s.pool == nil {
		return // it gets new SSRCs with its next track
	}
	now := s.peer.room.engine.socket.Now()
	l.ended = cmp.Or(l.down, l.ended)
	if old := l.takeInheritance(now); old != nil { // also one of an earlier node that this one has not used
		old.Age += now - old.at
		if state.Sent = &old.sentState; state.Track != nil {
			state.Track.Lineage = old.lineage
		}
	}
}

// continueFrom takes the other node's place. To the session, all other endpoints are absent at first.
func (s *session) continueFrom(r *report) error {
	p, n, engine := s.peer, &s.negotiation, s.peer.room.engine
	_, early := p.resumption.sent.All()
	p.resumption.id, p.resumption.sent, p.resumption.handled = r.ResumeID, eventlog.After(r.Acknowledged), r.Received
	for _, event := range r.Events {
		p.resumption.sent.Add(event)
	}
	for _, event := range early {
		p.tellEncoded(event)
	}
	if r.Permissions != p.rules.Permissions {
		s.tellExtension(p.rules.Permissions)
	}
	s.metadata, s.number, s.delivered, s.arrived = engine.metadataOf(r.Metadata), r.Number, r.Messages, true
	s.cost = offerCost{known: r.Version > 0, audio: r.Cost[0], video: r.Cost[1], own: r.Cost[2], ownLines: r.Cost[3]}
	n.version, n.again, n.wanted = r.Version, r.Again, r.Wanted
	p.meter.continueSession(r.Played)
	s.setSelection(r.Selection)
	for _, ssrc := range r.UsedSSRCs {
		s.down.used[ssrc] = true
	}
	for _, e := range r.Others {
		s.markAbsent(EndpointInfo{ID: e.ID, Type: e.Type, Metadata: e.Metadata, Identity: e.Identity})
	}
	for _, state := range r.Published {
		s.continuePublished(state)
	}
	for _, state := range r.Slots {
		s.slots = append(s.slots, s.restoreSlot(state))
	}
	if err := s.continuePool(r.Pool); err != nil || s.transport == nil {
		return err
	}
	n.generation, s.confirmed, s.ready = n.local.Generation, n.local.Generation, true
	s.down.sequence.Store(r.TransportSequence)
	p.meter.mediaFlows(s.transport)
	if s.adaptive {
		s.tell(signal.AudioRedundancy{Enabled: true}) // as on any new connection
	}
	return s.transport.StartSending(r.ControlIndexes)
}

func (s *session) continuePublished(state publishedState) {
	u := s.published[state.ID]
	if u == nil {
		return
	}
	u.metadata, u.mutedByPeer, u.exempt = s.peer.room.engine.metadataOf(state.Metadata), state.MutedByPeer, state.Exempt
	s.weights[state.ID] = state.Weight
	t := u.track.Load()
	if t == nil {
		return
	}
	t.metadata.Store(new(u.metadata))
	t.classify()
	for _, rid := range state.Disabled {
		t.toggle(rid, true)
	}
	if state.Renumbered {
		t.lineage = randomID()
	}
}

func (s *session) restoreSlot(state slotState) *slot {
	l := &slot{
		kind: state.Kind, mid: state.Mid, stream: state.Stream, mapped: state.Mapped, leaving: state.Leaving, idle: state.Idle,
		counted: state.Counted, paused: state.Paused, sending: state.Sending, unsupported: state.Unsupported, spare: state.Spare, ssrc: state.SSRC, rtx: state.RTX,
		codec: outCodec{
			name: state.Codec, clockRate: state.ClockRate, payloadType: state.PayloadType, rtx: state.RTXType, red: state.REDType,
			transportID: state.TransportID, descriptorID: state.DescriptorID, nack: state.NACK,
		},
	}
	if state.Track == nil {
		if state.Sent != nil { // an empty slot of a pool
			l.inherited = &inheritance{sentState: *state.Sent, at: s.peer.room.engine.socket.Now()}
		}
		return l
	}
	// It only describes what the client knows, until continueTracks replaces it.
	room := s.peer.room
	l.track, l.stale = room.newTrack(state.Owner, room.engine.configOf(*state.Track), true), !state.Leaving
	for _, rid := range state.Track.Disabled {
		l.track.toggle(rid, true)
	}
	if state.RID != "" {
		s.targets[l.track] = target{state.RID, state.Height}
	}
	if state.Sent != nil {
		l.inherited = &inheritance{*state.Sent, l.track.lineage, room.engine.socket.Now()}
	}
	return l
}
