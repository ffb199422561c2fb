package forward

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/random"
	"github.com/fjord-media/fjord/sfu/internal/svc"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/tally"
	"github.com/fjord-media/fjord/sfu/transport"
)

// keyFrameSpacing is the least time between two requests for a key frame of
// one variant.
const keyFrameSpacing = 500 * time.Millisecond

// historySize is how many packets of a variant are kept for retransmission.
const (
	historySize      = 512
	historySizeAudio = 64
	// cacheSize replaces historySize for a track with CacheKeyFrame. It is 6 MB of packet buffers.
	cacheSize = 4096
)

// TrackConfig describes a track to publish.
type TrackConfig struct {
	TrackInfo
	ClockRate int    // Hz: 90000 for video, 48000 for Opus
	FMTP      string // format parameters as offered by the publisher
	// RIDs names the variants of a simulcast track in the order they were
	// offered, "l", "m", "h"; nil: no simulcast.
	RIDs []string
	// Bitrates says how much the publisher means to send per variant in bit/s;
	// missing: the defaults.
	Bitrates map[string]int
	// KeyFrame asks the publisher for a key frame of a variant. It is called at
	// most twice a second per variant, on any goroutine, and must not block.
	KeyFrame func(variant int)
	// CacheKeyFrame keeps the frames since the last keyframe for late subscribers, because the
	// publisher may ignore KeyFrame. It is implied when that is nil.
	CacheKeyFrame bool

	lineage uint64 // 0: a new one
	demand  func() // of a remote track: asks its node for what subscribers want, without delay

	joinKeyFrame func(variant int)                   // of a remote track: KeyFrame for joining subscribers
	fetch        func(variant int, numbers []uint64) // see Variant.fetch; nil: the publisher does not retransmit

	backup   *TrackConfig // see WithBackup; nil in Track.Config
	isBackup bool
}

// Track is a published track: what subscribers see of it, and what its
// publisher writes media into.
type Track struct {
	id          string
	owner       string
	shadow      bool // its own node says which variants are active
	config      TrackConfig
	lineage     uint64 // the same on all nodes for tracks whose packets have the same extended numbers
	created     time.Time
	variants    []*Variant
	backup      *Track // see backup.go; nil: none
	metadata    atomic.Pointer[any]
	mutedBy     atomic.Pointer[MutedBy]
	audience    atomic.Pointer[Audience]
	memo        atomic.Pointer[any]
	forwarded   func(int)
	tally       *tally.Shard           // of its taps
	subs        atomic.Pointer[[]Sink] // copied when changed
	speech      atomic.Int32
	loudness    loudness
	spokeAt     atomic.Int64  // when speech last ended, by speechClock; 0: never
	screen      atomic.Bool   // it is of a screen share
	trunkPaused atomic.Bool   // of a remote track, see Export.Paused
	lowestUntil atomic.Int64  // until when subscribers get the smallest variant: the machine is overloaded
	available   atomic.Uint32 // see announceAvailability
	joins       joinRequests
	workers     fanOutWorkers // nil: there is one core
	levels      levelQueue
	overload    *overload
	socket      *transport.Socket // nil in tests

	mu       sync.Mutex
	closed   bool
	disabled []string // variants the publisher paused
	awaited  func()   // see AwaitSubscriber
}

// Sink takes the media of a subscribed track.
type Sink interface {
	// Forward takes packets of one variant in arrival order. It is called on
	// the publisher's media goroutine: it must neither block nor change the
	// packets; it retains those it wants to keep.
	Forward(variant int, batch []*rtp.Packet)
	// Ended says that the track is over; nothing follows.
	Ended()
}

func newTrack(owner string, c TrackConfig, forwarded func(int)) *Track {
	t := &Track{id: c.ID, owner: owner, config: c, forwarded: forwarded, created: time.Now(), lineage: cmp.Or(c.lineage, random.ID())}
	t.metadata.Store(&c.Metadata)
	t.mutedBy.Store(&c.MutedBy)
	t.audience.Store(c.Audience)
	t.subs.Store(new([]Sink))
	names := c.RIDs
	if len(names) == 0 {
		names = []string{"h"}
	}
	for i, rid := range names {
		t.variants = append(t.variants, newVariant(t, i, rid))
	}
	t.classify()
	if c.backup != nil {
		t.backup, t.config.backup = newBackup(t, *c.backup), nil
	}
	return t
}

func (t *Track) demand() {
	if t.config.demand != nil {
		t.config.demand()
	}
}

// classify notes whether the track is of a screen share, which its metadata may say.
func (t *Track) classify() {
	screen := IsScreen(t.info())
	t.screen.Store(screen)
	for _, v := range t.variants {
		if screen && t.Kind() == Video {
			v.history.KeepFor(screenHistory)
			v.history.Grow(screenHistorySize)
		}
	}
}

// ID is the name its publisher gave it. Two endpoints may use the same one.
func (t *Track) ID() string { return t.id }

// Owner is the id of the publishing endpoint.
func (t *Track) Owner() string { return t.owner }

// Lineage identifies the publisher's connection. It is the same on all nodes, and outlasts a move of the publisher.
func (t *Track) Lineage() uint64 { return t.lineage }

// Created is when this node has learned of the track.
func (t *Track) Created() time.Time { return t.created }

// Kind says whether it is sound or picture.
func (t *Track) Kind() Kind { return t.config.Kind }

// Config is what the track was published with.
func (t *Track) Config() TrackConfig { return t.config }

// Metadata is the newest metadata.
func (t *Track) Metadata() any { return *t.metadata.Load() }

// Variants are the encodings of the track: one without simulcast.
func (t *Track) Variants() []*Variant { return t.variants }

func (t *Track) caches() bool {
	return t.Kind() == Video && (t.config.CacheKeyFrame || t.config.KeyFrame == nil)
}

// Screen reports whether the track is part of a screen share, by its source or its metadata.
func (t *Track) Screen() bool { return t.screen.Load() }

// Simulcast reports whether the track has variants to choose from.
func (t *Track) Simulcast() bool { return len(t.config.RIDs) > 0 }

func (t *Track) info() TrackInfo {
	info := t.config.TrackInfo
	info.Metadata, info.MutedBy, info.Audience = t.Metadata(), t.MutedBy(), t.audience.Load()
	return info
}

// Disabled lists the variants that the publisher paused.
func (t *Track) Disabled() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.disabled)
}

func (t *Track) toggle(rid string, disabled bool) bool {
	if !slices.Contains(t.config.RIDs, rid) {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if slices.Contains(t.disabled, rid) == disabled {
		return false
	}
	if disabled {
		t.disabled = append(t.disabled, rid)
	} else {
		t.disabled = slices.DeleteFunc(t.disabled, func(o string) bool { return o == rid })
	}
	return true
}

// Subscribe adds a sink. It reports false when the track is over.
func (t *Track) Subscribe(s Sink) bool {
	switch s.(type) {
	case batcher, *Tap:
	default: // if a program's own sink blocks after all, it must stop only its publisher
		if t.socket != nil {
			t.socket.ForbidInline()
		}
	}
	if !t.addSink(s) {
		return false
	}
	t.forwarded(1)
	return true
}

func (t *Track) addSink(s Sink) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false
	}
	list := append(slices.Clone(*t.subs.Load()), s)
	t.subs.Store(&list)
	t.endWait()
	return true
}

func (t *Track) ended() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.closed
}

// Subscribers is the number of sinks that get the track's packets.
func (t *Track) Subscribers() int { return len(*t.subs.Load()) }

// Unsubscribe removes a sink; one that is not there is ignored. A Forward that
// runs at the moment may still finish.
func (t *Track) Unsubscribe(s Sink) {
	if t.removeSink(s) {
		t.forwarded(-1)
	}
}

func (t *Track) removeSink(s Sink) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := *t.subs.Load()
	at := slices.Index(list, s)
	if at < 0 {
		return false
	}
	list = slices.Delete(slices.Clone(list), at, at+1)
	t.subs.Store(&list)
	return true
}

// Write hands packets of one variant, parsed and with their extended sequence
// numbers, to all subscribers. Only the publisher calls it, from one goroutine
// per track. The slice stays unchanged.
func (t *Track) Write(variant int, batch []*rtp.Packet) { t.write(variant, batch, nil) }

// write is Write for a caller that sends out afterwards; nil: the packets leave at once.
func (t *Track) write(variant int, batch []*rtp.Packet, out *transport.Batch) {
	if variant < 0 || variant >= len(t.variants) || len(batch) == 0 {
		return
	}
	svc.NoteNextLayers(batch)
	batch = t.variants[variant].take(batch)
	if t.Kind() == Audio && !t.shadow && !t.loudness.reported.Load() {
		t.levels.measure(t, batch)
	}
	subscribers := *t.subs.Load()
	if len(batch) == 0 || len(subscribers) == 0 {
		return
	}
	if len(subscribers) >= 2*subscribersPerCore && t.workers != nil {
		if out != nil {
			out.Flush() // it may hold earlier packets of this track
		}
		t.shareFanOut(variant, batch, subscribers)
		return
	}
	if out == nil {
		out = transport.NewBatch(false)
		defer out.Release()
	}
	t.prepareBatch(out, batch)
	for chunk := range slices.Chunk(subscribers, fanOutChunk) {
		prefetchSubscribers(chunk)
		for _, s := range chunk {
			t.forward(s, variant, batch, out)
		}
	}
}

// largest is the size of the largest payload.
func largest(batch []*rtp.Packet) (size int) {
	for _, p := range batch {
		size = max(size, len(p.Payload()))
	}
	return size
}

// batcher is a Sink whose packets leave together with those of other sinks. It sends
// the batch when that is full; the track sends what is left. Different batchers of one track
// may be called at the same time.
type batcher interface {
	forward(variant int, batch []*rtp.Packet, out *transport.Batch)
}

// failing is a Sink that wants to know that it panicked.
type failing interface{ Failed(err error) }

// forward keeps a subscriber's panic from the publisher and from the other
// subscribers.
func (t *Track) forward(s Sink, variant int, batch []*rtp.Packet, out *transport.Batch) {
	defer func() {
		if v := recover(); v != nil {
			err := run.Caught("forward "+t.id, v)
			t.Unsubscribe(s)
			s.Ended()
			if f, ok := s.(failing); ok {
				f.Failed(err)
			} else {
				run.Log(nil, err)
			}
		}
	}()
	if b, ok := s.(batcher); ok {
		b.forward(variant, batch, out)
		return
	}
	s.Forward(variant, batch)
}

func (t *Track) close() {
	list, ok := t.markClosed()
	if !ok {
		return
	}
	if len(list) > 0 {
		t.forwarded(-len(list))
	}
	for _, s := range list {
		s.Ended()
	}
	for _, v := range t.variants {
		v.history.Clear()
	}
	if t.backup != nil {
		t.backup.close()
	}
}

// markClosed removes and returns the sinks. It reports false if the track was already closed.
func (t *Track) markClosed() ([]Sink, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, false
	}
	t.closed = true
	list := *t.subs.Load()
	t.subs.Store(new([]Sink))
	t.endWait()
	return list, true
}
