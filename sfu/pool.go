package sfu

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/sfu/jsep"
	"github.com/fjord-media/fjord/sfu/signal"
)

// slotRest is how long a video slot stays empty between two tracks. The client shows the slot in
// another element as soon as it is notified, and must have played the previous track's frames by then.
const slotRest = int64(250 * time.Millisecond)

// maxShown leaves room for entries whose tracks have just ended.
const maxShown = 2 * signal.MaxPoolVideo

// pool maps tracks onto a fixed set of m-lines: the loudest speakers, and the videos that the client
// shows. It runs on the mailbox.
//
// Its slots are session.slots, audio first. Each keeps its SSRCs for the life of the connection, so
// every subscription continues the one before it (succession.go). Audio slot i and video slot i share
// a stream, within which browsers synchronize playback.
type pool struct {
	session *session
	size    signal.Pool
	entered *directory // guarded by Room.mu

	directory *directory // nil before the session has joined
	rules     Rules      // by which the client's roster was made
	formats   poolFormats
	shown     []signal.ShownTrack
	ready     bool  // the client has applied an answer
	arriving  bool  // its slots keep the tracks that this node does not have yet
	waking    bool  // a timer runs for a slot that rests
	since     int64 // audio from before this time is not sent: the client may not have been allowed to hear it

	changes     signal.PoolSlots // not sent to the client yet
	undecodable map[signal.TrackRef]bool
}

// poolFormats are the codecs that the slots were answered with. A slot changes between them by the
// payload type alone.
type poolFormats map[Kind]poolFormat

type poolFormat struct {
	Codecs                    []jsep.Codec
	TransportID, DescriptorID uint8
}

// newPool gives the session its slots. It is nil without a size.
func newPool(s *session, size *signal.Pool) *pool {
	if size == nil || s.peer.options.OneOffer != nil {
		return nil
	}
	p := &pool{session: s, size: *size, formats: poolFormats{}}
	for i := range p.size.Audio + p.size.Video {
		l := &slot{kind: Audio, stream: randomName(4), ssrc: s.freshSSRC()}
		if i >= p.size.Audio {
			l.kind, l.rtx = Video, s.freshSSRC()
		}
		s.slots = append(s.slots, l)
	}
	for i := range min(p.size.Audio, p.size.Video) {
		p.video()[i].stream = p.audio()[i].stream
	}
	return p
}

func (p *pool) audio() []*slot { return p.session.slots[:p.size.Audio] }

func (p *pool) video() []*slot { return p.session.slots[p.size.Audio:] }

func refOf(t *Track) signal.TrackRef { return signal.TrackRef{EndpointID: t.owner, TrackID: t.id} }

// reply answers the m-line of a slot, with or without a track.
func (p *pool) reply(o jsep.Offer, line jsep.Line, l *slot) jsep.Reply {
	f, known := p.formats[l.kind]
	if !known { // bundled m-lines agree on payload types and extensions
		f.Codecs = jsep.Forwardable(line)
		if id := line.Extensions[jsep.ExtTransport]; id <= 14 { // only one-byte headers are written
			f.TransportID = id
		}
		for _, c := range f.Codecs {
			f.DescriptorID = cmp.Or(f.DescriptorID, o.Dependency(line, c))
		}
		p.formats[l.kind] = f
	}
	if l.sending = len(f.Codecs) > 0; !l.sending {
		return jsep.Reply{Direction: jsep.Inactive}
	}
	r := jsep.Reply{
		Direction: jsep.SendOnly, Codec: f.Codecs[0], Others: f.Codecs[1:],
		Stream: l.stream, Track: l.stream + string(l.kind[0]), SSRC: l.ssrc, CNAME: p.session.down.cname,
	}
	if r.Codec.RTX != 0 {
		r.RTX = l.rtx
	}
	return r
}

// codecFor reports false if the client cannot decode the track.
func (p *pool) codecFor(t *Track) (outCodec, bool) {
	f := p.formats[t.Kind()]
	c, ok := jsep.Match(jsep.Line{Codecs: f.Codecs}, jsep.Codec{Name: t.config.Codec, ClockRate: t.config.ClockRate, FMTP: t.config.FMTP})
	if !ok {
		return outCodec{}, false
	}
	out := outCodec{
		name: c.Name, payloadType: c.PayloadType, clockRate: c.ClockRate, transportID: f.TransportID,
		red: c.RED, nack: slices.Contains(c.Feedback, "nack"),
	}
	if f.Codecs[0].RTX != 0 { // otherwise the answer has no SSRC for it
		out.rtx = c.RTX
	}
	if c.UsesDependency() {
		out.descriptorID = f.DescriptorID
	}
	return out, true
}

// takes reports whether a track may be put into a slot.
func (p *pool) takes(t *Track) bool {
	s := p.session
	if t.owner == s.peer.id || !s.peer.rules.Receives(t) {
		return false
	}
	_, ok := p.codecFor(t)
	if !ok && !p.undecodable[refOf(t)] {
		if p.undecodable == nil {
			p.undecodable = map[signal.TrackRef]bool{}
		}
		p.undecodable[refOf(t)] = true
		s.reportUnsupported(t)
	}
	return ok
}

// start is called whenever the client has applied an answer. p may be nil.
func (p *pool) start() {
	if p == nil {
		return
	}
	if !p.ready {
		p.ready, p.since = true, p.session.transport.Now()
	}
	p.assign()
}

// show takes the videos that the client wants. p may be nil.
func (p *pool) show(e signal.ShowTracks) {
	if p != nil {
		p.shown = slices.Clone(e.Tracks[:min(len(e.Tracks), maxShown)])
		p.assign()
	}
}

// assign brings the slots up to date. Its cost does not depend on the size of the room, unless an audio
// slot stays empty.
func (p *pool) assign() {
	s := p.session
	if !p.ready || p.directory == nil {
		return
	}
	now := s.transport.Now()
	for _, l := range s.slots {
		p.follow(l, now)
	}
	p.assignAudio(now)
	p.assignVideo(now)
	if p.changes != nil { // before any event about the new tracks
		s.tell(p.changes)
		p.changes = nil
	}
	for _, l := range s.slots {
		s.link(l)
	}
}

// follow empties a slot whose track is gone or forbidden, and continues one whose track has returned.
func (p *pool) follow(l *slot, now int64) {
	if l.track == nil {
		return
	}
	switch t := p.directory.track(refOf(l.track)); {
	case t == nil && l.stale && p.arriving:
	case t == nil || t.Kind() != l.kind || !p.session.peer.rules.Receives(t) || t != l.track && !p.takes(t):
		p.put(l, nil, now)
	case t != l.track:
		p.put(l, t, now)
	}
}

// put changes the track of a slot; nil empties it. assign begins the forwarding.
func (p *pool) put(l *slot, t *Track, now int64) {
	old := l.track
	l.ended = cmp.Or(l.down, l.ended)
	l.unlink()
	delete(p.session.targets, old)
	l.track, l.stale, l.paused = t, false, false
	var ref *signal.TrackRef
	if t == nil {
		l.emptiedAt = now
	} else {
		l.codec, _ = p.codecFor(t)
		if ref = new(refOf(t)); old != nil && refOf(old) == *ref {
			return
		}
	}
	if p.changes == nil {
		p.changes = signal.PoolSlots{}
	}
	p.changes[l.mid], l.switched = ref, true
}

// assignAudio gives slots to the loudest tracks. Silent tracks fill the rest, so that in a small
// room nothing ever changes.
func (p *pool) assignAudio(now int64) {
	ranking := p.directory.speakers.ranking.Load()
	for _, next := range ranking.audible {
		if p.session.slotOf(next.track) != nil || !p.current(next.track) {
			continue
		}
		l, until := p.quietest(next.track, now)
		if l == nil || until > now && next.until < until+displaceMargin {
			break
		}
		p.put(l, next.track, now)
	}
	for _, t := range ranking.all {
		if !slices.ContainsFunc(p.audio(), (*slot).vacant) {
			break
		}
		if p.session.slotOf(t) == nil && p.current(t) {
			l, _ := p.quietest(t, now)
			p.put(l, t, now)
		}
	}
}

// current is takes for a track of the ranking, which may be older than the directory.
func (p *pool) current(t *Track) bool { return p.takes(t) && p.directory.track(refOf(t)) == t }

func (l *slot) vacant() bool { return l.track == nil && l.sending }

// quietest is the audio slot that a track should get, and until when its occupant is audible.
func (p *pool) quietest(t *Track, now int64) (best *slot, until int64) {
	for i, l := range p.audio() {
		u := int64(-1 - affinity(t, p.video(), i)) // an empty slot comes before all others
		if l.track != nil {
			u = l.track.audibleUntil(now)
		}
		if l.sending && (best == nil || u < until) {
			best, until = l, u
		}
	}
	return best, until
}

// affinity rates slot i for a track by the slot of the other kind that shares its stream.
func affinity(t *Track, partners []*slot, i int) int {
	switch {
	case i >= len(partners):
		return 1
	case partners[i].track == nil:
		return 2
	case partners[i].track.owner == t.owner && partners[i].track.Screen() == t.Screen():
		return 3
	}
	return 0
}

// assignVideo gives slots to the first videos that the client shows.
func (p *pool) assignVideo(now int64) {
	var wanted []*Track
	var targets []target
	for _, shown := range p.shown {
		if len(wanted) == p.size.Video {
			break
		}
		if t := p.directory.track(shown.TrackRef); t != nil && t.Kind() == Video && !slices.Contains(wanted, t) && p.takes(t) {
			wanted, targets = append(wanted, t), append(targets, targetOf(shown))
		}
	}
	for _, l := range p.video() {
		if l.track != nil && !slices.Contains(wanted, l.track) && !l.stale {
			p.put(l, nil, now)
		}
	}
	for i, t := range wanted {
		l := p.session.slotOf(t)
		if l == nil {
			if l = p.restedSlot(t, now); l == nil {
				continue
			}
			p.put(l, t, now)
		}
		if next := targets[i]; next != (target{}) && next != p.session.targets[t] {
			if p.session.targets[t] = next; l.down != nil {
				l.down.setTarget(next)
			}
		}
	}
}

func targetOf(shown signal.ShownTrack) target {
	if !slices.Contains([]string{"l", "m", "h"}, shown.Variant) {
		return target{height: int(shown.Height)}
	}
	return target{shown.Variant, int(shown.Height)}
}

// restedSlot is the empty video slot for a track. If all of them still rest, assign runs again.
func (p *pool) restedSlot(t *Track, now int64) (best *slot) {
	rating, resting := -1, false
	for i, l := range p.video() {
		switch a := affinity(t, p.audio(), i); {
		case !l.vacant():
		case l.emptiedAt != 0 && now-l.emptiedAt < slotRest:
			resting = true
		case a > rating:
			best, rating = l, a
		}
	}
	if best == nil && resting && !p.waking {
		p.waking = true
		run.Timer(time.Duration(slotRest), p.session.fail, func() {
			p.session.post(func() {
				p.waking = false
				p.assign()
			})
		})
	}
	return best
}
