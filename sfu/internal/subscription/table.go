package subscription

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/internal/random"
)

// maxUsedSSRCs bounds what a client can make the server remember by subscribing repeatedly.
const maxUsedSSRCs = 1 << 18

var errTooManySSRCs = errors.New("the connection has received too many tracks in its life")

// table is the slots of a client, and what all policies do with them alike.
type table struct {
	Config
	slots   []*slot
	used    map[uint32]bool // SSRCs, for the life of the connection
	cost    offerCost       // of the newest offer
	applied bool            // the client can receive what the newest answer describes
}

func newTable(c Config) table { return table{Config: c, used: map[uint32]bool{}, cost: usualCost()} }

func (b *table) find(match func(*slot) bool) *slot {
	if at := slices.IndexFunc(b.slots, match); at >= 0 {
		return b.slots[at]
	}
	return nil
}

func (b *table) slotOf(t *forward.Track) *slot {
	return b.find(func(l *slot) bool { return l.track == t })
}

func (b *table) slotOfID(id string) *slot {
	return b.find(func(l *slot) bool { return l.track != nil && l.track.ID() == id })
}

func (b *table) Streams(trackID string) bool {
	l := b.slotOfID(trackID)
	return l != nil && l.stream != nil
}

func (b *table) Has(t *forward.Track) bool {
	l := b.slotOf(t)
	return l != nil && l.phase != awaiting
}

func (b *table) Awaited() (endpoints []string) {
	for _, l := range b.slots {
		if l.phase == awaiting {
			endpoints = append(endpoints, l.owner())
		}
	}
	return endpoints
}

func (b *table) Lines() (lines Lines) {
	for _, l := range b.slots {
		if l.kind == forward.Audio {
			lines.Audio++
		} else {
			lines.Video++
		}
	}
	return lines
}

func (b *table) Close() {
	for _, l := range b.slots {
		l.stop()
	}
}

// freshSSRC picks a number that no slot has had: reuse under one key would repeat nonces.
func (b *table) freshSSRC() uint32 {
	for {
		if n := random.Uint32(); n != 0 && !b.used[n] {
			b.used[n] = true
			return n
		}
	}
}

func (b *table) addSlot(kind forward.Kind) *slot {
	l := &slot{kind: kind}
	b.slots = append(b.slots, l)
	return l
}

// place gives an idle slot to a track, with new SSRCs.
//
// Each track has an msid of its own, as with Fishjam, although browsers synchronize audio and video
// only within one. Applications on Fishjam's SDKs play each track's stream in an element of its own.
// With a shared stream they would show the video twice, and play the audio from both elements.
func (b *table) place(l *slot, t *forward.Track) {
	*l = slot{
		kind: l.kind, mid: l.mid, counted: l.counted, phase: carrying, track: t,
		msid: random.Name(16), ssrc: b.freshSSRC(), rtx: b.freshSSRC(),
	}
}

// apply handles the changes that mean the same in every policy.
func (b *table) apply(c Change) {
	switch c := c.(type) {
	case Requested:
		for _, l := range b.slots {
			l.counted = true
		}
	case Confirmed:
		for _, l := range b.slots {
			if l.phase == unconfirmed {
				l.phase = idle
			}
		}
	case Accepted:
		for _, line := range c.Answer.Lines {
			b.accepted(c.Answer, line)
		}
	case SetTarget:
		if l := b.slotOfID(c.TrackID); l != nil {
			l.setTarget(c.Target)
		}
	case Pause:
		if l := b.slotOfID(c.TrackID); l != nil {
			l.paused = c.Paused
			if l.stream != nil {
				l.stream.SetPaused(c.Paused)
			}
		}
	}
}

// accepted reduces the format of a slot to what the client's answer has.
func (b *table) accepted(answer jsep.Offer, line jsep.Line) {
	l := b.find(func(l *slot) bool { return l.mid == line.Mid && l.sending && l.track != nil })
	if l == nil {
		return
	}
	c, ok := l.match(line)
	if l.sending = ok && !line.Rejected; l.sending {
		l.format = formatOf(c)
		l.format.TransportID, l.format.DescriptorID, l.format.PlayoutID = transportID(line), answer.Dependency(line, c), answer.PlayoutDelay(line)
		return
	}
	if l.declined = true; !l.unsupported {
		l.unsupported = true
		b.reportUnsupported(l.track)
	}
	b.Notify(NegotiationNeeded{}) // the client has a track without media until an offer withdraws it
}

func (l *slot) setTarget(target forward.Target) {
	l.target = target
	if l.stream != nil {
		l.stream.SetTarget(target)
	}
}

// start begins the stream of a slot if it can have one, and reports whether it has begun. s has the
// fields that depend on the policy.
func (b *table) start(l *slot, s forward.Subscription) bool {
	if l.phase != carrying || !l.sending || l.stream != nil || forward.Closed(l.track) || !b.Sender.CanSend() {
		return false
	}
	s.Track, s.Format, s.SSRC, s.RTX, s.Paused = l.source(), l.format, l.ssrc, l.rtx, l.paused
	s.Target, s.Switched, s.Previous = cmp.Or(l.target, s.Target), l.switched, l.takeInheritance(b.Sender.Now())
	if s.Track != l.track && !l.track.Simulcast() { // the client knows of no layers to choose from
		s.Target.RID = cmp.Or(s.Target.RID, "h")
	}
	if s.Previous != nil && l.switched {
		s.Previous.Lineage = 0 // a track that returns to a slot must not catch up on what it has missed
	}
	stream, running := b.Sender.Subscribe(s)
	l.switched = false
	if s.Previous != nil {
		l.ended = stream // it holds the numbers now, even if the track has ended already
	}
	if !running {
		return false
	}
	l.stream = stream
	if on, known := l.track.Speech(); known {
		b.Notify(Speech{Track: l.track, On: on})
	}
	return true
}

// reply finds the slot of each receiving m-line, and has answer describe it.
func (b *table) reply(o jsep.Offer, sdp string, answer func(jsep.Line, *slot) jsep.Reply) (map[string]jsep.Reply, map[string]string, error) {
	if len(b.used) > maxUsedSSRCs {
		return nil, nil, errTooManySSRCs
	}
	b.cost.measure(o, sdp)
	replies, tracks := map[string]jsep.Reply{}, map[string]string{}
	for _, line := range o.Lines {
		if line.Rejected || line.Direction != jsep.RecvOnly {
			continue
		}
		l := b.find(func(l *slot) bool { return l.mid == line.Mid })
		if l == nil {
			l = b.find(func(l *slot) bool { return l.mid == "" && l.counted && string(l.kind) == line.Kind })
		}
		if l == nil || line.Kind != string(forward.Audio) && line.Kind != string(forward.Video) {
			continue
		}
		l.mid = line.Mid
		replies[line.Mid] = answer(line, l)
		if l.mapped {
			tracks[line.Mid] = l.track.ID()
		}
	}
	for _, l := range b.slots {
		if l.phase == released {
			l.phase = unconfirmed
		}
	}
	b.applied = false
	return replies, tracks, nil
}

// Reply is that of the policies whose m-lines each name one track and its codec.
func (b *table) Reply(o jsep.Offer, sdp string) (map[string]jsep.Reply, map[string]string, error) {
	return b.reply(o, sdp, func(line jsep.Line, l *slot) jsep.Reply {
		if l.track == nil {
			return jsep.Reply{Direction: jsep.Inactive}
		}
		c, ok := l.match(line)
		if !ok && l.phase != leaving && !l.unsupported {
			l.unsupported = true
			b.reportUnsupported(l.track)
		}
		if b.Style.MSID != nil && !l.mapped {
			l.msid = b.Style.MSID(l.track)
		}
		l.mapped, l.sending = true, ok && l.phase != leaving && !l.declined
		if !l.sending {
			return jsep.Reply{Direction: jsep.Inactive}
		}
		l.format = formatOf(c)
		l.format.TransportID, l.format.DescriptorID, l.format.PlayoutID = transportID(line), o.Dependency(line, c), o.PlayoutDelay(line)
		if b.Style.Stereo && strings.Contains(l.track.Config().FMTP, "stereo=1") {
			c.FMTP += ";sprop-stereo=1"
		}
		reply := b.sendOnly(l, c, l.msid)
		if stream, track, named := strings.Cut(l.msid, " "); named {
			reply.Stream, reply.Track = stream, track
		}
		return reply
	})
}

func (b *table) sendOnly(l *slot, c jsep.Codec, track string) jsep.Reply {
	reply := jsep.Reply{Direction: jsep.SendOnly, Codec: c, Stream: l.msid, Track: track, SSRC: l.ssrc, CNAME: b.Sender.CNAME()}
	if c.RTX != 0 {
		reply.RTX = l.rtx
	}
	return reply
}

func (b *table) reportUnsupported(t *forward.Track) {
	b.Log.Warn("track not forwarded: the subscriber does not support its codec", "track_id", t.ID(), "codec", t.Config().Codec)
	b.Notify(Unsupported{Track: t})
}

// announce notifies the client of admitted tracks, grouped by endpoint in the order of offered.
func (b *table) announce(offered, admitted []*forward.Track) {
	groups := ByOwner(admitted)
	for _, t := range offered {
		if list := groups[t.Owner()]; list != nil {
			delete(groups, t.Owner())
			b.Notify(Added{Endpoint: t.Owner(), Tracks: list})
		}
	}
}

// ByOwner groups tracks by their endpoint, and keeps their order.
func ByOwner(tracks []*forward.Track) map[string][]*forward.Track {
	groups := map[string][]*forward.Track{}
	for _, t := range tracks {
		groups[t.Owner()] = append(groups[t.Owner()], t)
	}
	return groups
}

func without(list, gone []*forward.Track) []*forward.Track {
	return slices.DeleteFunc(list, func(t *forward.Track) bool { return slices.Contains(gone, t) })
}
