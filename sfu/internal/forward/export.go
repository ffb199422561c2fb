package forward

import (
	"sync/atomic"

	"github.com/fjord-media/fjord/sfu/internal/svc"
	"github.com/fjord-media/fjord/sfu/internal/trunk"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// MaxVariants is how many a relayed track may have.
const MaxVariants = 3

// variantBit stands for a variant in a set of them; for none it is 0.
func variantBit(variant int) uint32 {
	if variant == none {
		return 0
	}
	return 1 << variant
}

// Demand is what a node wants of a track, as sets of variants.
type Demand struct {
	Label     uint32
	Variants  uint32
	KeyFrames uint32 `json:",omitzero"`
	// Joining says that KeyFrames are for joining subscribers.
	Joining bool `json:",omitzero"`
	// Highest is the highest layer that a subscriber targets, for dynacast.
	Highest string `json:",omitzero"`
	// Cache asks for the keyframe cache of each variant that starts.
	Cache bool `json:",omitzero"`
	// From is, for each variant, the oldest packet that a subscriber is missing; 0: none.
	From [MaxVariants]uint64 `json:",omitzero"`
	// Missing has single packets of each variant, see backfill.go.
	Missing map[int][]uint64 `json:",omitzero"`
	// Contested says that the track competes for audio slots, so its level must be measured.
	Contested bool `json:",omitzero"`
	// FEC says that subscribers lose audio that only the publisher can protect.
	FEC bool `json:",omitzero"`
	// Needed says that a backup has subscribers. They choose no variant before its publisher sends one.
	Needed bool `json:",omitzero"`
}

// Facts are what another node cannot learn from the packets that it gets.
type Facts struct {
	Label    uint32
	Speech   int32
	Loudness *loudnessFacts `json:",omitzero"`
	Variants []variantFacts
	Paused   bool `json:",omitzero"` // see Export.Paused
}

type variantFacts struct {
	Active                    bool
	Declared, Measured, Heard int64
	Clock                     *Clock     `json:",omitzero"`
	Layers                    *svc.Rates `json:",omitzero"`
	Height                    int32      `json:",omitzero"`
}

// Export is the Sink that sends a track over a trunk. It is subscribed while anything is wanted.
type Export struct {
	label  uint32
	track  *Track
	trunk  *trunk.Trunk
	wanted atomic.Uint32 // variants
	rank   atomic.Int32
	fresh  atomic.Uint32              // those of which nothing was sent yet
	cache  atomic.Bool                // see Demand.Cache
	from   [MaxVariants]atomic.Uint64 // see Demand.From

	contested atomic.Bool // see Demand.Contested
	fec       atomic.Bool // see Demand.FEC

	withheld    atomic.Uint32 // variants for which the budget has no room
	interrupted atomic.Uint32 // those that resume at a keyframe

	// guarded by Relay.mu
	granted bool // it is subscribed
	share   exportShare
	told    uint32 // active variants, pause and speech
	toldAt  int64
	audible int64 // loudness.until
}

// NewExport returns an export of which nothing is wanted yet.
func NewExport(label uint32, t *Track, over *trunk.Trunk) *Export {
	return &Export{label: label, track: t, trunk: over}
}

// Label names the track on the trunk.
func (e *Export) Label() uint32 { return e.label }

// Grant sends what the other node wants from now on. The zero Demand ends the subscription.
func (e *Export) Grant(w Demand) {
	e.backfill(&w)
	before := e.wanted.Load()
	e.cache.Store(w.Cache)
	e.fec.Store(w.FEC)
	if was := e.contested.Swap(w.Contested); w.Contested && !was {
		e.track.loudness.contestedRemotely.Add(1)
	} else if was && !w.Contested {
		e.track.loudness.contestedRemotely.Add(-1)
	}
	for i, from := range w.From {
		if from != 0 {
			e.from[i].Store(from)
			e.fresh.Or(variantBit(i))
		}
	}
	e.fresh.Or(w.Variants &^ before)
	e.wanted.Store(w.Variants)
	e.rank.Store(int32(rankOf(w.Highest)))
	was := e.granted
	if e.granted = w.Variants != 0 || w.Needed; !e.granted {
		e.track.Unsubscribe(e)
	} else if !was {
		e.track.Subscribe(e)
	}
	for i, v := range e.track.variants {
		switch asked := w.KeyFrames&variantBit(i) != 0; {
		case e.withheld.Load()&variantBit(i) != 0:
		case asked && !w.Joining:
			v.RequestKeyFrame(e.trunk.Now())
		case asked || w.Variants&^before&variantBit(i) != 0 && w.From[i] == 0:
			v.requestForJoin(e.trunk.Now())
		}
	}
}

// Forward implements Sink.
func (e *Export) Forward(variant int, batch []*rtp.Packet) {
	out := transport.NewBatch(e.track.Kind() == Video)
	defer out.Release()
	e.forward(variant, batch, out)
}

// forward implements batcher.
func (e *Export) forward(variant int, batch []*rtp.Packet, out *transport.Batch) {
	bit := variantBit(variant)
	if batch = e.admit(bit, batch); len(batch) == 0 {
		return
	}
	stream, history := trunk.Stream{Label: e.label, Variant: uint8(variant)}, e.track.variants[variant].history
	if e.fresh.Load()&bit != 0 {
		e.fresh.And(^bit)
		e.replay(stream, batch[0], out)
	}
	if e.trunk.Send(stream, history, batch, out); out.Full() {
		out.Flush()
	}
}

// replay begins a variant where a subscriber has left off, with a key frame that is too recent for
// another to be asked for, or else with the cache.
func (e *Export) replay(stream trunk.Stream, next *rtp.Packet, out *transport.Batch) {
	v := e.track.variants[stream.Variant]
	key, ok := v.freshKeyFrame(next.Arrival)
	if from := e.from[v.index].Swap(0); from != 0 {
		key, ok = max(from, next.Extended-min(next.Extended, maxReplay)), true
	}
	if !ok && e.cache.Load() && e.track.caches() {
		e.sendCache(v.index, key, key, next.Extended)
	}
	for n := key; ok && n < next.Extended; n++ {
		if p := v.history.Get(n); p != nil {
			e.trunk.Send(stream, v.history, []*rtp.Packet{p}, out)
			p.Release()
		}
	}
}

// Ended implements Sink. The description of its endpoint does the rest.
func (e *Export) Ended() {}

func factsOf(t *Track) (list []variantFacts) {
	for _, v := range t.variants {
		list = append(list, variantFacts{v.Active(), v.declared.Load(), v.measured.Load(), v.heard.Load(), v.Clock(), v.layers.Load(), v.height.Load()})
	}
	return list
}

// takeFacts takes those that hold on any node's clock.
func (t *Track) takeFacts(list []variantFacts) {
	for i, f := range list[:min(len(list), len(t.variants))] {
		v := t.variants[i]
		v.active.Store(f.Active)
		v.SetBitrate(int(f.Declared))
		v.measured.Store(f.Measured)
		v.layers.Store(f.Layers)
		v.height.Store(f.Height)
	}
	announceAvailability(t)
}

// Facts returns the track's facts if they are due: every second, and at once when speech, loudness
// or activity change.
func (e *Export) Facts(now int64) (facts Facts, due bool) {
	speech := e.track.speech.Load()
	state := uint32(speech) << (MaxVariants + 1)
	if e.Paused() {
		state |= 1 << MaxVariants
	}
	for i, v := range e.track.variants {
		if v.Active() {
			state |= variantBit(i) &^ e.share.hidden
		}
	}
	if state == e.told && e.toldAt != 0 && now-e.toldAt < reportPeriod && !e.track.loudness.outdates(e.audible, now) {
		return Facts{}, false
	}
	e.told, e.toldAt, e.audible = state, now, e.track.loudness.until.Load()
	variants := factsOf(e.track)
	for i := range variants {
		if e.share.hidden&variantBit(i) != 0 {
			variants[i].Active, variants[i].Heard = false, 0
		}
	}
	return Facts{Label: e.label, Speech: speech, Loudness: e.track.loudness.facts(now), Variants: variants, Paused: e.Paused()}, true
}

// CountSending adds the streams that are sent now: "audio", and video by variant.
func (e *Export) CountSending(counts map[string]int) {
	for i, v := range e.track.variants {
		switch {
		case e.sending()&variantBit(i) == 0:
		case e.track.Kind() == Audio:
			counts[string(Audio)]++
		default:
			counts[v.rid]++
		}
	}
}
