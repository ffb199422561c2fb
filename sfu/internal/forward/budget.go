package forward

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/internal/allocator"
	"github.com/fjord-media/fjord/sfu/internal/bwe"
	"github.com/fjord-media/fjord/sfu/internal/pacer"
	"github.com/fjord-media/fjord/sfu/internal/red"
	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/rtp"
)

const (
	firstEstimate  = 300_000 // bit/s
	sharePeriod    = int64(200 * time.Millisecond)
	estimatePeriod = int64(5 * time.Second)
	probeTick      = 10 * time.Millisecond
	settledTick    = 500 * time.Millisecond
	packetOverhead = 28 + 4 + srtp.Overhead // bytes of IP, UDP, a TURN channel and the tag

	// usable is the capacity as a multiple of the estimate, which stays about 15 % below it.
	// Retransmissions and bursts may use most of that margin.
	usable = 1.1

	// Without congestion, retransmissions may take repairShare times the media's bitrate, and at
	// least leastRepairRate.
	repairShare     = 1.5
	leastRepairRate = 1_000_000
	repairWindow    = 400 * time.Millisecond

	// drainReserve is the percentage of the video budget that repairs the losses of an overload.
	drainReserve = 25

	// distanceHold keeps the RED distance, and with it the video budget, from following every
	// change of the measured loss.
	distanceHold = int64(3 * time.Second)
)

// wireSize is how many bytes of a subscriber's link a forwarded packet takes.
func wireSize(p *rtp.Packet) int { return rtp.MaxHeader + len(p.Payload()) + packetOverhead }

// bandwidth is the send budget of one subscriber. Audio, RED, video and retransmissions share the
// estimate, in this order; probes only fill the rate up. Until the estimator finds congestion,
// every track gets its target.
//
// It runs on the client's media goroutine, but for Estimator.Sent, limited and spareRate.
type bandwidth struct {
	estimator *bwe.Estimator // nil: everybody gets everything
	limited   atomic.Bool
	spareRate atomic.Int64 // bit/s that the pacer has beyond the granted video, while limited
	seen      bool         // feedback has come
	state     bwe.State
	estimate  int // at the last allocation
	shareAt   int64
	tellAt    int64
	wanted    int // bit/s worth probing for, 0: none

	repairs    pacer.Bucket
	repairRate int          // bit/s while limited
	copies     int          // of each video retransmission
	spares     pacer.Bucket // for the copies after the first
	behindAt   int64        // when a screen last waited in the pacer, or a retransmission for its budget; 0: never

	distance   int   // of RED
	distanceAt int64 // when the loss last called for it
	queued     bool  // state.Queued at the last allocation

	speaker string // endpoint ID
	ladders []ladder
	tracks  []allocator.Track // by the index of ladders
}

// sent notes a packet of size bytes without its tag.
func (d *downlink) sent(h rtp.Header, size int) {
	if e := d.bandwidth.estimator; e != nil && h.TransportID != 0 {
		e.Sent(h.TransportSequence, size+packetOverhead, d.transport.Load().Now())
	}
}

// congestion takes the client's feedback about when packets arrived.
func (d *downlink) congestion(p *rtcp.TransportLayerCC, now int64) {
	b := &d.bandwidth
	if b.estimator == nil || d.skipsFeedback(p) {
		return
	}
	if !b.seen {
		b.seen, b.tellAt = true, now+estimatePeriod
	}
	b.estimator.Feedback(p, now)
	before := b.state
	b.state = b.estimator.State()
	changed := b.state.Limited && (!before.Limited || b.estimator.Estimate() < b.estimate) ||
		red.Distance(b.state.Loss) > red.Distance(before.Loss) || b.state.Queued && !b.queued
	if changed {
		b.shareAt = now
	}
	if changed || b.state.Probing != before.Probing {
		d.tick(now)
	}
}

// share divides the estimate and sends the padding of probes.
func (d *downlink) share(now int64) {
	b := &d.bandwidth
	if b.estimator == nil || !b.seen {
		return
	}
	if now >= b.shareAt {
		b.shareAt = now + sharePeriod
		d.allocate(now)
	}
	if now >= b.tellAt {
		b.tellAt = now + estimatePeriod
		d.link.emit(Estimated{Bitrate: b.estimator.Estimate()})
	}
	d.probe(now)
}

// allocate sets the redundancy, the video layers, the retransmission rate and the pacing rate.
func (d *downlink) allocate(now int64) {
	b := &d.bandwidth
	b.estimate, b.wanted, b.copies = b.estimator.Estimate(), 0, copiesFor(b.state)
	b.limited.Store(b.state.Limited)
	audio, preventive := d.allocateAudio(now)
	if !b.state.Limited {
		d.pacing.rate.Store(int64(b.state.Pace * float64(d.videoRate())))
		return
	}
	d.skipScreens(now)
	retransmitted := b.state.RandomLoss / (1 - b.state.RandomLoss)
	video, wanted := d.allocateVideo(int(float64(b.estimate-audio)/(1+retransmitted)), now)
	if wanted > 0 {
		b.wanted = audio + int(float64(wanted)*(1+retransmitted))
	}
	if b.state.Competing {
		preventive = 0 // the link is wider than the estimate, and video needs the margin for repairs
	}
	room := max(int(usable*float64(b.estimate))-audio-preventive, bwe.Least)
	b.repairRate = max(room-video, b.estimate/20)
	b.copies = min(b.copies, int(float64(b.repairRate)/(1.2*retransmitted*float64(video)+1)))
	pace := b.paceRate(audio+preventive, video, room)
	if b.hasScreen() { // its queued frames cannot be decoded before the lost packets have arrived
		b.repairRate = max(b.repairRate, pace)
	}
	d.pacing.rate.Store(int64(pace))
	b.spareRate.Store(int64(pace - video))
}

func (b *bandwidth) hasScreen() bool {
	return slices.ContainsFunc(b.tracks, func(t allocator.Track) bool { return t.Priority == allocator.Screen })
}

// paceRate is the pacer's rate on a limited link. Keyframes then wait in the pacer, where audio can
// pass them, and not in the link's queue.
func (b *bandwidth) paceRate(audio, video, room int) int {
	if b.hasScreen() {
		return max(b.estimate-audio, bwe.Least) // a slide keeps the pacer busy for seconds, so the margin stays free
	}
	spread, fitted := int(b.state.Pace*float64(video)), max(room, video+video/20)
	if spread > 0 && spread < fitted {
		return spread
	}
	return fitted
}

// copiesFor is how often a video retransmission is sent. Under random loss a lost retransmission
// costs another RTT, which is what freezes video; a copy costs only bandwidth.
func copiesFor(s bwe.State) int {
	switch {
	case s.Pace > 0 || s.Competing || s.RandomLoss < 0.02:
		return 1
	case s.RandomLoss < 0.07:
		return 2
	}
	return 3
}

// allocateAudio sets the RED distance and returns the bitrate of the audio that counts against
// the estimate. Firefox sends no feedback on audio, so its estimate is of the video alone.
//
// preventive is the bitrate of the copies that only a queue calls for. Like retransmissions, they
// use the margin above the estimate, and so cost no video layer.
func (d *downlink) allocateAudio(now int64) (audio, preventive int) {
	b := &d.bandwidth
	plain, copied := 0, 0
	for _, t := range *d.list.Load() {
		if t.audio == nil || t.codec.TransportID == 0 {
			continue
		}
		if plain += t.rate(); t.codec.RED != 0 {
			copied += t.track.variants[0].Measured()
		}
	}
	if needed := red.Distance(b.state.Loss); needed >= b.distance || b.state.Loss == 0 || now-b.distanceAt > distanceHold {
		b.distance, b.distanceAt = needed, now
	}
	distance := b.distance
	// Audio alone cannot probe, so the estimate may be far too low. One copy is always allowed.
	for b.state.Limited && distance > 1 && plain+distance*copied > b.estimate {
		distance--
	}
	// Beside TCP the mean loss is low, but it comes in bursts that end before they are reported.
	more := 0
	if b.queued = b.state.Queued; b.queued {
		more = min(red.MaxDistance-distance, int((usable-1)*float64(b.estimate))/max(copied, 1))
	}
	for _, t := range *d.list.Load() {
		if t.audio != nil && t.codec.TransportID != 0 {
			t.audio.distance.Store(int32(distance + more))
		}
	}
	return plain + distance*copied, more * copied
}

// allocateVideo grants each video its layers. It returns their bitrate, and the budget that all
// targets need if one is not granted.
func (d *downlink) allocateVideo(budget int, now int64) (total, wanted int) {
	b, list := &d.bandwidth, *d.list.Load()
	b.speaker = dominantSpeaker(b.speaker, list, speechClock())
	for len(b.ladders) < len(list) {
		b.ladders = append(b.ladders, ladder{})
	}
	b.tracks = b.tracks[:0]
	for _, t := range list {
		if l := &b.ladders[len(b.tracks)]; t.audio == nil && l.build(t) {
			b.tracks = append(b.tracks, l.demand(b.speaker, now))
		}
	}
	if b.state.Draining {
		budget = allocator.Reserve(budget, drainReserve, b.tracks)
	}
	total = allocator.Allocate(budget, b.tracks)
	for i := range b.tracks {
		b.ladders[i].grant(&b.tracks[i], max(budget-total, 0), now)
	}
	return total, allocator.Wanted(b.tracks)
}

// videoRate is the bitrate of the video that is forwarded now.
func (d *downlink) videoRate() (total int) {
	for _, t := range *d.list.Load() {
		if t.audio == nil {
			total += t.rate()
		}
	}
	return total
}

// refillRepairs brings the budget for retransmissions up to date.
func (d *downlink) refillRepairs(now int64) {
	b := &d.bandwidth
	rate, share := b.repairRate, repairShare*float64(d.videoRate())
	if !b.limited.Load() {
		rate = max(int(share), leastRepairRate)
	}
	b.repairs.Refill(now, rate, repairWindow)
	// Reordering causes many more NACKs than there is loss, and those need no copies.
	b.spares.Refill(now, int(share*b.state.RandomLoss*float64(max(b.copies-1, 0))), time.Second)
}

// probe sends the padding that the estimator asks for.
// A client without RTX cannot be probed. It gets full video again after 2 s, and after up to 30 s
// while its link stays narrow.
func (d *downlink) probe(now int64) {
	b := &d.bandwidth
	list := *d.list.Load()
	if carrier := slices.IndexFunc(list, (*downTrack).canProbe); carrier < 0 {
		b.estimator.SkipProbes(now)
	} else if bytes := b.estimator.Probe(now, b.wanted); bytes > 0 {
		list[carrier].pad(bytes)
	}
	b.state = b.estimator.State()
}
