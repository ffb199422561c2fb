package forward

import (
	"time"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/internal/trunk"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// wishLinger is how long a variant still crosses when nobody gets it: subscribers come and go in bursts.
const wishLinger = int64(2 * time.Second)

// Import writes the packets that arrive on a trunk into the local copy of a remote track. Deliver
// runs on the trunk's goroutine. The relay calls the other methods one at a time.
type Import struct {
	label  uint32
	track  *Track
	frames frameParser

	// of Deliver
	backlog backlog
	skips   [MaxVariants]skip
	kept    []*rtp.Packet

	demanded    uint32
	rank        int
	contested   bool
	fec         bool
	needed      bool
	wantedUntil [MaxVariants]int64
}

// Request is a reason to update a Demand at once.
type Request struct {
	keyFrames uint32 // variants
	joining   bool
	missing   map[int][]uint64
}

// NewImport also returns the configuration to publish, whose track goes to Attach. Any goroutine
// may call request, which must not block.
func (n *Node) NewImport(d Description, request func(Request)) (*Import, TrackConfig) {
	c := n.Config(d)
	c.KeyFrame = func(variant int) { request(Request{keyFrames: variantBit(variant)}) }
	c.joinKeyFrame = func(variant int) { request(Request{keyFrames: variantBit(variant), joining: true}) }
	c.fetch = func(variant int, numbers []uint64) { request(Request{missing: map[int][]uint64{variant: numbers}}) }
	c.demand = func() { request(Request{}) }
	return &Import{label: d.Label, frames: frameParser{payload: codec.For(d.Codec)}}, c
}

// Attach comes before all other methods.
func (s *Import) Attach(t *Track) { s.track = t }

// Label names the track on the trunk.
func (s *Import) Label() uint32 { return s.label }

// Track is the local copy.
func (s *Import) Track() *Track { return s.track }

// Demands reports whether the last Demand has asked for anything.
func (s *Import) Demands() bool { return s.demanded != 0 || s.needed }

// Standing repeats the lasting part of the last Demand.
func (s *Import) Standing() *Demand {
	return &Demand{Label: s.label, Variants: s.demanded, Highest: ridOf(s.rank), Cache: s.track.caches(), Contested: s.contested, FEC: s.fec, Needed: s.needed}
}

// Deliver takes packets of one stream of the trunk. No packets mean that the trunk has dropped some.
func (s *Import) Deliver(stream trunk.Stream, packets []*rtp.Packet) {
	variant := int(stream.Variant &^ cacheFlag)
	if variant >= min(len(s.track.variants), MaxVariants) {
		return
	}
	for _, p := range packets {
		s.frames.parse(p, variant, trunk.DescriptorID) // the publisher's node has dropped malformed packets
		if s.frames.lacksTable(p, variant) {
			s.track.variants[variant].RequestKeyFrame(p.Arrival)
		}
	}
	switch {
	case stream.Variant&cacheFlag != 0:
		s.takeCache(variant, packets)
	case s.track.Kind() == Audio:
		s.track.Write(variant, packets)
	case len(packets) == 0:
		s.skips[variant].active = true
	default:
		s.writeVideo(variant, packets)
	}
}

func (s *Import) writeVideo(variant int, packets []*rtp.Packet) {
	t, now := s.track, packets[0].Arrival
	if t.socket != nil {
		now = t.socket.Now()
	}
	t.releaseLowest(now)
	overloaded := t.overload.affects(&s.backlog, packets[0].Arrival, now)
	for _, p := range packets {
		if !s.skips[variant].drops(t.variants[variant], p, overloaded) {
			s.kept = append(s.kept, p)
		}
	}
	t.Write(variant, s.kept)
	clear(s.kept)
	s.kept = s.kept[:0]
}

// Demand is what to ask of the publisher's node now, or nil if that has not changed.
func (s *Import) Demand(now int64, r Request) *Demand {
	var wanted, demanded uint32
	for _, sink := range *s.track.subs.Load() {
		if some, ok := sink.(selective); ok {
			wanted |= some.wants()
		} else {
			wanted = ^uint32(0)
		}
	}
	var from [MaxVariants]uint64
	for i, v := range s.track.variants {
		if wanted&variantBit(i) != 0 {
			from[i] = v.needed.Swap(0)
			s.wantedUntil[i] = now + wishLinger
		}
		if now < s.wantedUntil[i] {
			demanded |= variantBit(i)
		}
	}
	rank, contested, fec := s.track.highestRank(), s.track.loudness.needsDecoding(), s.track.wantsFEC(now)
	needed := s.track.config.isBackup && s.track.wantedRank() != none
	if demanded == s.demanded && rank == s.rank && contested == s.contested && fec == s.fec && needed == s.needed &&
		r.keyFrames == 0 && r.missing == nil && from == [MaxVariants]uint64{} {
		return nil
	}
	s.demanded, s.rank, s.contested, s.fec, s.needed = demanded, rank, contested, fec, needed
	d := s.Standing()
	d.KeyFrames, d.Joining, d.From, d.Missing = r.keyFrames, r.joining, from, r.missing
	return d
}

// TakeFacts applies the result of Export.Facts. offset converts the other node's clock to this one's.
func (s *Import) TakeFacts(facts Facts, offset, now int64) {
	if len(facts.Variants) != len(s.track.variants) {
		return
	}
	if facts.Speech != speechUnknown {
		s.track.SetSpeech(facts.Speech == speechOn)
	}
	s.track.trunkPaused.Store(facts.Paused)
	s.track.takeFacts(facts.Variants)
	s.track.loudness.takeFacts(facts.Loudness, now)
	for i, f := range facts.Variants {
		v := s.track.variants[i]
		v.heard.Store(f.Heard) // only compared with each other
		if f.Clock != nil {
			v.SetClock(Clock{Timestamp: f.Clock.Timestamp, At: f.Clock.At + offset, Epoch: f.Clock.Epoch})
		}
	}
}

// A sink that misses one of these interfaces still compiles, but loses batching or dynacast.
var (
	_, _    batcher   = (*downTrack)(nil), (*Export)(nil)
	_, _, _ modest    = (*downTrack)(nil), (*Export)(nil), (*Tap)(nil)
	_, _, _ selective = (*downTrack)(nil), (*Export)(nil), (*Tap)(nil)
	_       batcher   = (*overlap)(nil)
	_       modest    = (*overlap)(nil)
	_       selective = (*overlap)(nil)
	_       listener  = (*downTrack)(nil)
	_       failing   = (*downTrack)(nil)
)

// selective is a Sink that takes some variants only: those that it gets, or waits for.
type selective interface{ wants() uint32 }

func (d *downTrack) wants() uint32 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return variantBit(d.choice.current) | variantBit(d.choice.pending)
}

func (e *Export) wants() uint32 { return e.wanted.Load() }
