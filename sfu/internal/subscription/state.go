package subscription

import (
	"errors"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// State is a policy as a move carries it. It crosses as JSON: fields may be added, but not renamed.
type State struct {
	Cost      [4]int
	Slots     []slotState
	Pool      *poolState `json:",omitzero"`
	UsedSSRCs []uint32
}

type poolState struct {
	Size    PoolSize
	Formats poolFormats
	Shown   []Shown
	Ready   bool
}

type slotState struct {
	Kind                                                         forward.Kind
	Mid, Stream                                                  string
	Mapped, Leaving, Idle, Counted, Paused, Sending, Unsupported bool
	Spare, Declined                                              bool `json:",omitzero"`
	SSRC, RTX                                                    uint32

	Codec                                                    string
	ClockRate                                                int
	PayloadType, RTXType, REDType, TransportID, DescriptorID uint8
	NACK                                                     bool
	PlayoutID                                                uint8 `json:",omitzero"`

	Owner  string
	Track  *forward.Description `json:",omitzero"`
	RID    string               // of the target
	Height int
	Sent   *forward.Sent `json:",omitzero"`
}

// Choice is that of the saved policy. A fixed policy is never saved, because its client cannot move.
func (s State) Choice() Choice {
	if s.Pool == nil {
		return Choice{}
	}
	return Choice{Pool: &s.Pool.Size}
}

func (b *table) Save() State {
	c := b.cost
	state := State{Cost: [4]int{c.audio, c.video, c.own, c.ownLines}, UsedSSRCs: slices.Collect(maps.Keys(b.used))}
	for _, l := range b.slots {
		state.Slots = append(state.Slots, l.save())
	}
	return state
}

func (b *table) Stop() State { return b.stop(b.Save()) }

func (p *pool) Save() State {
	state := p.table.Save()
	state.Pool = &poolState{p.size, p.formats, p.shown, p.ready}
	for i, l := range p.slots { // a pool's slot may take a track as soon as it has an m-line
		state.Slots[i].Idle = l.mid != ""
	}
	return state
}

func (p *pool) Stop() State { return p.stop(p.Save()) }

// stop adds the last numbers of each slot, also those of an earlier node that this one has not used.
func (b *table) stop(state State) State {
	now := b.Sender.Now()
	for i, l := range b.slots {
		l.stop()
		old := l.takeInheritance(now)
		if old == nil {
			continue
		}
		old.Age += now - old.At
		state.Slots[i].Sent = &old.Sent
		if track := state.Slots[i].Track; track != nil {
			track.Lineage = old.Lineage
		}
	}
	return state
}

func (l *slot) save() slotState {
	f := l.format
	state := slotState{
		Kind: l.kind, Mid: l.mid, Stream: l.msid, Mapped: l.mapped, Leaving: l.phase == leaving, Idle: l.phase == idle, Counted: l.counted,
		Paused: l.paused, Sending: l.sending, Unsupported: l.unsupported, Spare: l.spare, Declined: l.declined, SSRC: l.ssrc, RTX: l.rtx,
		Codec: f.Name, ClockRate: f.ClockRate, PayloadType: f.PayloadType, RTXType: f.RTX, REDType: f.RED,
		TransportID: f.TransportID, DescriptorID: f.DescriptorID, PlayoutID: f.PlayoutID, NACK: f.NACK, RID: l.target.RID, Height: l.target.Height,
	}
	if l.track != nil {
		state.Owner, state.Track = l.track.Owner(), new(l.describe())
	}
	return state
}

// Restoration is what Restore needs besides the state.
type Restoration struct {
	// Placeholder makes a track that stands for one which the client knows.
	Placeholder func(owner string, d forward.Description) *forward.Track
	// Offered says that the client has made an offer before.
	Offered bool
	// Connected says that the media connection continues with its keys. Otherwise the streams get new
	// SSRCs with the next answer, so that the client's decoders start afresh.
	Connected bool
}

// Restore continues a saved policy. Each slot awaits its track at first.
func Restore(state State, r Restoration, c Config) (Policy, error) {
	t := newTable(c)
	t.applied = r.Connected
	t.cost = offerCost{known: r.Offered, audio: state.Cost[0], video: state.Cost[1], own: state.Cost[2], ownLines: state.Cost[3]}
	for _, ssrc := range state.UsedSSRCs {
		t.used[ssrc] = true
	}
	for _, saved := range state.Slots {
		l := saved.restore(r, c.Sender.Now())
		if r.Offered && !r.Connected {
			l.sending, l.ssrc, l.rtx = false, t.freshSSRC(), t.freshSSRC()
		}
		t.slots = append(t.slots, l)
	}
	p := state.Pool
	if p == nil {
		return &perTrack{table: t}, nil
	}
	if p.Size.Audio < 1 || p.Size.Video < 0 || p.Size.Audio+p.Size.Video != len(t.slots) || p.Formats == nil {
		return nil, errors.New("the pool does not match its slots")
	}
	return &pool{table: t, size: p.Size, formats: p.Formats, shown: p.Shown, ready: p.Ready && r.Connected, undecodable: map[Ref]bool{}}, nil
}

func (s slotState) restore(r Restoration, now int64) *slot {
	l := &slot{
		kind: s.Kind, mid: s.Mid, msid: s.Stream, mapped: s.Mapped && s.Track != nil, counted: s.Counted, paused: s.Paused, sending: s.Sending,
		unsupported: s.Unsupported, spare: s.Spare, declined: s.Declined, ssrc: s.SSRC, rtx: s.RTX, target: forward.Target{RID: s.RID, Height: s.Height},
		format: forward.Format{
			Name: s.Codec, ClockRate: s.ClockRate, PayloadType: s.PayloadType, RTX: s.RTXType, RED: s.REDType,
			TransportID: s.TransportID, DescriptorID: s.DescriptorID, PlayoutID: s.PlayoutID, NACK: s.NACK,
		},
	}
	if s.Sent != nil {
		l.inherited = &forward.Inheritance{Sent: *s.Sent, At: now}
	}
	if s.Track == nil {
		if !s.Idle {
			l.phase = released
		}
		return l
	}
	l.track, l.phase = r.Placeholder(s.Owner, *s.Track), awaiting
	if s.Leaving {
		l.phase = leaving
	}
	if l.inherited != nil {
		l.inherited.Lineage = s.Track.Lineage
	}
	return l
}
