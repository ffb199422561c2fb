package subscription

import (
	"cmp"
	"maps"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/internal/random"
)

// PoolSize is how many m-lines a pool has. It crosses between nodes as JSON.
type PoolSize struct {
	Audio int `json:"audio"`
	Video int `json:"video"`
}

// Ref names a track. Its id alone is unique only within its endpoint.
type Ref struct {
	EndpointID string `json:"endpointId"`
	TrackID    string `json:"trackId"`
}

func refOf(t *forward.Track) Ref { return Ref{EndpointID: t.Owner(), TrackID: t.ID()} }

// Shown is a video that the client shows, with its target, or an audio track that it always wants to hear.
// It crosses between nodes as JSON.
type Shown struct {
	Ref
	Variant string `json:"variant"`
	Height  uint16 `json:"height"`
}

func (s Shown) target() forward.Target {
	if !forward.StandardRIDs([]string{s.Variant}) {
		return forward.Target{Height: int(s.Height)}
	}
	return forward.Target{RID: s.Variant, Height: int(s.Height)}
}

// Catalog is the tracks of a room. All its pools share it.
type Catalog interface {
	// Track is nil if there is none. That of an absent endpoint is closed.
	Track(Ref) *forward.Track
	Ranking() *forward.Ranking
}

// pool maps tracks onto a fixed set of m-lines: the speakers, and the videos that the client
// shows.
//
// Its audio slots come first. Each slot keeps its SSRCs for the life of the connection, so every
// stream continues the one before it. Audio slot i and video slot i share an msid, within which
// browsers synchronize playback.
type pool struct {
	table
	size    PoolSize
	catalog Catalog // nil before the client has joined
	formats poolFormats
	shown   []Shown
	ready   bool  // the client has applied an answer
	waking  bool  // a timer will call assign
	since   int64 // audio from before this time is not sent: the client may not have been allowed to hear it

	changes     SlotsChanged // not sent to the client yet
	undecodable map[Ref]bool
}

// poolFormats are the codecs that the slots were answered with. A slot changes between them by the
// payload type alone.
type poolFormats map[forward.Kind]poolFormat

type poolFormat struct {
	Codecs                    []jsep.Codec
	TransportID, DescriptorID uint8
	PlayoutID                 uint8 `json:",omitzero"`
}

func newPool(t table, size PoolSize) *pool {
	p := &pool{table: t, size: size, formats: poolFormats{}, undecodable: map[Ref]bool{}}
	for i := range size.Audio + size.Video {
		l := &slot{kind: forward.Audio, msid: random.Name(4), ssrc: p.freshSSRC()}
		if i >= size.Audio {
			l.kind, l.rtx = forward.Video, p.freshSSRC()
		}
		p.slots = append(p.slots, l)
	}
	for i := range min(size.Audio, size.Video) {
		p.video()[i].msid = p.audio()[i].msid
	}
	return p
}

func (p *pool) audio() []*slot { return p.slots[:p.size.Audio] }
func (p *pool) video() []*slot { return p.slots[p.size.Audio:] }

// Admit has nothing to do, because a pool takes its tracks from the catalog.
func (p *pool) Admit([]*forward.Track) []*forward.Track { return nil }

func (p *pool) Apply(c Change) {
	switch c := c.(type) {
	case Entered:
		p.catalog, p.since = c.Catalog, p.Sender.Now()
		return
	case CatalogChanged:
		maps.DeleteFunc(p.undecodable, func(ref Ref, _ bool) bool { return p.catalog.Track(ref) == nil })
	case RulesChanged:
		p.since = p.Sender.Now()
	case GraceEnded:
		for _, l := range p.slots {
			if l.phase == awaiting {
				l.phase = carrying // follow empties it now
			}
		}
	case Show:
		p.shown = c.Tracks
	case Applied:
		if !p.ready {
			p.ready, p.since = true, p.Sender.Now()
		}
	default:
		p.apply(c)
		return
	}
	p.assign()
}

// Reply answers each slot with all codecs, whether or not it has a track.
func (p *pool) Reply(o jsep.Offer, sdp string) (map[string]jsep.Reply, map[string]string, error) {
	return p.reply(o, sdp, func(line jsep.Line, l *slot) jsep.Reply {
		f, known := p.formats[l.kind]
		if !known { // bundled m-lines agree on payload types and extensions
			f = poolFormat{Codecs: jsep.Forwardable(line), TransportID: transportID(line), PlayoutID: o.PlayoutDelay(line)}
			for _, c := range f.Codecs {
				f.DescriptorID = cmp.Or(f.DescriptorID, o.Dependency(line, c))
			}
			p.formats[l.kind] = f
		}
		l.sending = len(f.Codecs) > 0
		if !l.sending {
			return jsep.Reply{Direction: jsep.Inactive}
		}
		reply := p.sendOnly(l, f.Codecs[0], l.msid+string(l.kind[0]))
		reply.Others = f.Codecs[1:]
		return reply
	})
}

// formatFor reports false if the client cannot decode the track.
func (p *pool) formatFor(t *forward.Track) (forward.Format, bool) {
	f := p.formats[t.Kind()]
	c, ok := matchTrack(jsep.Line{Codecs: f.Codecs}, t)
	if !ok {
		return forward.Format{}, false
	}
	format := formatOf(c)
	format.TransportID, format.PlayoutID = f.TransportID, f.PlayoutID
	if f.Codecs[0].RTX == 0 { // the answer has no SSRC for it
		format.RTX = 0
	}
	if c.UsesDependency() {
		format.DescriptorID = f.DescriptorID
	}
	return format, true
}

// takes reports whether a track may be put into a slot.
func (p *pool) takes(t *forward.Track) bool {
	if t.Owner() == p.Peer || !p.Receives(t) {
		return false
	}
	_, ok := p.formatFor(t)
	if !ok && !p.undecodable[refOf(t)] {
		p.undecodable[refOf(t)] = true
		p.reportUnsupported(t)
	}
	return ok
}

// assign brings the slots up to date. Its cost does not depend on the size of the room, unless an audio
// slot stays empty.
func (p *pool) assign() {
	if !p.ready || p.catalog == nil {
		return
	}
	now := p.Sender.Now()
	for _, l := range p.slots {
		p.follow(l, now)
	}
	p.assignAudio(now)
	p.assignVideo(now)
	if p.changes != nil { // before any event about the new tracks
		p.Notify(p.changes)
		p.changes = nil
	}
	for _, l := range p.slots {
		if !p.start(l, forward.Subscription{Since: p.since, Urgent: true}) || l.kind != forward.Audio {
			continue
		}
		if _, known := l.track.Speech(); !known { // the client may still have the status of the track's predecessor
			p.Notify(Speech{Track: l.track})
		}
	}
	p.limitPlayoutDelays()
}

// follow empties a slot whose track is gone or forbidden, and continues one whose track has returned.
func (p *pool) follow(l *slot, now int64) {
	if l.track == nil {
		return
	}
	switch t := p.catalog.Track(refOf(l.track)); {
	case t == nil && l.phase == awaiting: // after a move, until GraceEnded
	case t == nil || t.Kind() != l.kind || !p.Receives(t) || t != l.track && !p.takes(t):
		p.put(l, nil, now)
	case t != l.track:
		p.put(l, t, now)
	}
}

// put changes the track of a slot; nil empties it. assign starts the stream.
func (p *pool) put(l *slot, t *forward.Track, now int64) {
	old := l.track
	l.carry(t)
	l.target, l.paused = forward.Target{}, false
	var next *Occupant
	if t == nil {
		l.phase, l.emptiedAt = idle, now
	} else {
		l.format, _ = p.formatFor(t)
		if old != nil && refOf(old) == refOf(t) {
			return
		}
		next = &Occupant{Ref: refOf(t), After: l.lastFrame(now)}
	}
	if p.changes == nil {
		p.changes = SlotsChanged{}
	}
	p.changes[l.mid], l.switched = next, true
}
