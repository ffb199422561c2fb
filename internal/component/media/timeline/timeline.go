// Package timeline maps the RTP time of each source to the room's clock, for every output: the
// audio mix, streams, recordings and phone calls. It does no I/O and reads no clock. All times are
// the node's monotonic nanoseconds.
//
// Audio is placed by its arrival, so it follows drift and changing latency in both directions.
// Video is placed relative to its source's audio, because a video frame can be retimed without
// harm and audio cannot.
package timeline

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"
)

// Mode says how closely an output follows the latency of its sources.
type Mode struct {
	// slack is how much later than its place media may steadily arrive before it is moved.
	slack time.Duration
	// reportedSlack replaces it while sender reports say that the timestamps have not jumped.
	reportedSlack time.Duration
	// jitter is the delay variation that the output absorbs; 0: any.
	jitter time.Duration
	// maxLead is how far ahead of its arrival media may be placed.
	maxLead time.Duration
	// slew is the largest change of the offset, in parts per million of the elapsed time.
	slew int64
	// spike is how much delay of a single audio packet moves the track at once; 0: only recurring delay does.
	spike time.Duration
}

var (
	// Live is for outputs that play in real time with a fixed delay of at least 200 ms.
	Live = Mode{slack: 50 * time.Millisecond, reportedSlack: 50 * time.Millisecond, jitter: 150 * time.Millisecond, maxLead: 2 * time.Second, slew: 20_000}
	// Conversation is for audio outputs with a fixed delay of only 15 ms. Each track is delayed further
	// by its own recent jitter, so a bad network of one source does not delay the others.
	Conversation = Mode{jitter: 5 * time.Millisecond, maxLead: 500 * time.Millisecond, slew: 50_000, spike: 200 * time.Millisecond}
	// Recorded is for files. They can wait, so only drift changes their audio, and not latency.
	// The files of a room stay in sync unless media arrive later than the slack. That file then catches up slowly.
	Recorded = Mode{slack: jump, reportedSlack: 4 * time.Second, maxLead: 30 * time.Second, slew: 2_000}
)

const (
	// jump is the sudden change of delay that is taken for a jump of the source's timestamps.
	jump = time.Second
	// For doubtTime after a large rise of delay, a packet that is earlier than its place by disproof takes the rise back.
	doubtTime, disproof = 3 * time.Second, 50 * time.Millisecond
	// longestPacket is that of Opus. Timestamps that advance by more enclose silence.
	longestPacket = 120 * time.Millisecond
	// longestFrame is the same for video.
	longestFrame = time.Second
	// deadBand is the error that is left uncorrected, so that exact timestamps stay exact.
	deadBand = 10 * time.Millisecond
	// videoSlew is the rate at which video converges on its audio, in parts per million.
	videoSlew = 250_000
	// videoStep is how far video may be from its audio before a frame is held, or some are skipped.
	videoStep = 80 * time.Millisecond
	// audioTimeout is how long video follows an audio track that sends nothing.
	audioTimeout = 3 * time.Second
	// Sender reports are ignored if they say that video arrives more than maxVideoDelay after the
	// audio that was sampled with it, or more than maxAudioDelay before.
	maxVideoDelay = 3 * time.Second
	maxAudioDelay = 1500 * time.Millisecond
)

// Source is the clock of one peer or component. Each of its tracks may be used by another goroutine.
type Source struct {
	mode Mode

	mu    sync.Mutex
	audio []*Track
}

// NewSource makes one without tracks.
func NewSource(mode Mode) *Source { return &Source{mode: mode} }

// Packet is what the timeline needs to know of an RTP packet.
type Packet struct {
	Timestamp uint32
	Arrival   int64
	// Sampled is the packet's time by the sender reports, if Reported. It relates the tracks of a source,
	// and places no track by itself.
	Sampled  int64
	Reported bool
}

// Track maps the timestamps of one track.
type Track struct {
	source *Source
	audio  bool
	rate   int64

	// guarded by source.mu
	jitter    time.Duration // see Mode
	waits     bool          // see Absorb
	opened    int64         // the first arrival, which a restart keeps
	begun     bool
	timestamp uint32 // of the newest packet
	ticks     int64  // the same since the first packet, without wrap-around
	arrival   int64
	delay     delay
	slowest   recentMax
	offset    int64 // the room's time minus the track's
	lead      int64 // offset minus its goal, which a restart keeps
	reported  bool
	sender    int64 // the sender's time minus the track's
	last      int64 // the newest result of Time

	doubtedUntil, offsetBefore int64 // see doubt
	heldUntil                  int64 // see catchUp
}

// NewTrack adds a track with an RTP clock rate in Hz. Close removes it.
func (s *Source) NewTrack(audio bool, rate int) *Track {
	t := &Track{source: s, audio: audio, rate: int64(max(rate, 1)), jitter: s.mode.jitter}
	s.mu.Lock()
	defer s.mu.Unlock()
	if audio {
		s.audio = append(s.audio, t)
	}
	return t
}

// Close removes the track from its source.
func (t *Track) Close() {
	s := t.source
	s.mu.Lock()
	defer s.mu.Unlock()
	s.audio = slices.DeleteFunc(s.audio, func(o *Track) bool { return o == t })
}

// Absorb raises the jitter of a Live audio track, for an output that waits longer. The track and its
// video then keep their place through stalls and retransmissions of that length. The output must wait until Observe
// reports that packets have settled.
func (t *Track) Absorb(jitter time.Duration) {
	t.source.mu.Lock()
	defer t.source.mu.Unlock()
	t.jitter, t.waits = max(t.jitter, jitter), true
}

// Restart says that the next packet has unrelated timestamps, as after a simulcast layer switch.
func (t *Track) Restart() {
	t.source.mu.Lock()
	defer t.source.mu.Unlock()
	t.begun, t.ticks, t.reported, t.doubtedUntil = false, 0, false, 0
}

func (t *Track) nanos(ticks int64) int64 {
	return ticks/t.rate*int64(time.Second) + ticks%t.rate*int64(time.Second)/t.rate
}

// Observe takes a packet, in sequence order. It reports false while it is open whether the packets
// were held up or their timestamps have jumped back. An output that can wait then asks for their
// Time only after a later call has reported true.
func (t *Track) Observe(p Packet) (settled bool) {
	t.source.mu.Lock()
	defer t.source.mu.Unlock()
	first, elapsed := !t.begun, max(0, p.Arrival-t.arrival)
	var advance int64
	if !first {
		advance = int64(int32(p.Timestamp - t.timestamp))
	}
	t.ticks += advance
	t.begun, t.timestamp, t.arrival = true, p.Timestamp, max(t.arrival, p.Arrival)
	t.opened = cmp.Or(t.opened, p.Arrival)
	position := t.nanos(t.ticks)
	sample := p.Arrival - position
	if paused := p.Sampled - position - t.sender; t.reported && p.Reported && paused > int64(jump/2) {
		t.doubt()
		t.offset += max(0, min(paused, sample-t.offset)) // the timestamps stood still
	}
	if t.reported = p.Reported; p.Reported {
		t.sender = p.Sampled - position
	}
	if first && t.audio && p.Reported && p.Arrival-p.Sampled > int64(riseWindow) { // the track may begin with the end of a stall
		t.doubtedUntil, t.offsetBefore = p.Arrival+int64(riseWindow), p.Sampled-position
	}
	playsAtOnce := t.audio && t.source.mode.jitter > 0 && !t.waits
	mayBeOld := p.Arrival == t.opened || t.isNew() && p.Reported && p.Arrival-p.Sampled > int64(jump/2)
	if mayBeOld && !playsAtOnce {
		t.heldUntil = p.Arrival + int64(riseWindow) // what a stall has kept may arrive in several bursts
	}
	if first {
		t.delay, t.slowest = newDelay(sample, p.Arrival), newRecentMax(sample, p.Arrival)
	} else if fall := t.delay.floor - sample; fall > int64(2*jump) {
		t.offset -= fall // the timestamps jumped ahead
		t.delay, t.slowest = newDelay(sample, p.Arrival), newRecentMax(sample, p.Arrival)
	} else {
		isHeld := t.arrival-elapsed < t.heldUntil
		if isHeld && fall > 0 { // the delay of the packets before was that of a stall, and is no jitter
			t.delay = newDelay(sample, p.Arrival)
		}

		t.delay.add(sample, p.Arrival, t.largeRise())
		t.slowest.add(sample, p.Arrival)
		if t.delay.risen == p.Arrival {
			t.doubt()
		}
		t.takeBack(sample)
		t.catchUp(t.nanos(advance), isHeld)
	}
	t.steer(first, elapsed)
	return sample-t.delay.floor <= int64(jump) && t.arrival >= t.heldUntil
}

// isNew reports whether the place that the first packets have given the track is still in doubt.
func (t *Track) isNew() bool { return t.arrival-t.opened < int64(doubtTime) }

// doubt precedes a large rise of the offset. Its cause may have been a stall, which also holds back sender reports.
func (t *Track) doubt() {
	if t.arrival >= t.doubtedUntil {
		t.offsetBefore = t.offset
	}
	t.doubtedUntil = t.arrival + int64(doubtTime)
}

// takeBack undoes as much of an unconfirmed rise as a packet disproves. The slew would take minutes for that.
// A conversation keeps its delay after a spike on purpose.
func (t *Track) takeBack(sample int64) {
	proven := max(sample, t.offsetBefore)
	if t.arrival >= t.doubtedUntil || t.offset-proven < int64(disproof) || t.source.mode.spike > 0 {
		return
	}

	t.offset = proven
	if sample <= t.delay.floor {
		t.delay, t.slowest = newDelay(sample, t.arrival), newRecentMax(sample, t.arrival)
	}
}

// catchUp moves a track whose first packets were late, as from a cache or after a stall, back to its goal as far as
// no media is lost. That is all the way while the output holds the previous packet, or can retime a new video, and
// otherwise by the silence that precedes this packet. A conversation keeps its delay on purpose.
func (t *Track) catchUp(advance int64, isHeld bool) {
	spare := advance - int64(longestFrame)
	if isHeld || !t.audio && t.isNew() {
		spare = math.MaxInt64
	} else if t.audio {
		spare = advance - int64(longestPacket)
	}

	goal, _ := t.goal()
	if late := t.offset - goal; spare > 0 && late > int64(deadBand) && t.source.mode.spike == 0 {
		t.offset -= min(spare, late)
	}
}

// ObserveLate takes a packet that the output had stopped waiting for, so that it waits for the next such packet.
func (t *Track) ObserveLate(p Packet) {
	t.source.mu.Lock()
	defer t.source.mu.Unlock()
	t.slowest.add(p.Arrival-t.nanos(t.ticks+int64(int32(p.Timestamp-t.timestamp))), p.Arrival)
}

// largeRise is the increase of delay that counts after riseWindow. A longer path delays audio too.
// Video that is late alone is being retransmitted or paced, and keeps its place.
func (t *Track) largeRise() time.Duration {
	if audio := t.leader(); audio != nil && !audio.delay.hasRisen(t.arrival) {
		return jump
	}
	return cmp.Or(t.source.mode.spike, t.jitter, jump)
}

// leader is the audio track that a video track follows, or nil.
func (t *Track) leader() *Track {
	for _, audio := range t.source.audio {
		if !t.audio && audio.begun && t.arrival-audio.arrival <= int64(audioTimeout) {
			return audio
		}
	}
	return nil
}

// steer moves the offset towards its goal.
func (t *Track) steer(first bool, elapsed int64) {
	mode := t.source.mode
	if t.reported {
		mode.slack = mode.reportedSlack
	}
	goal, follows := t.goal()

	switch {
	case first && follows:
		t.offset = goal
	case first:
		t.offset = goal + t.lead
	case follows && time.Duration(goal-t.offset).Abs() > videoStep, !follows && goal-t.offset > int64(mode.slack):
		t.offset = goal
	case mode.spike > 0: // without a dead band, which would remain as delay
		t.offset = min(max(goal, t.offset-elapsed/1000*mode.slew/1000), goal+int64(mode.maxLead))
	case follows:
		t.offset = approach(t.offset, goal, elapsed/1000*videoSlew/1000)
	default:
		t.offset = min(approach(t.offset, goal, elapsed/1000*mode.slew/1000), goal+int64(mode.maxLead))
	}
	t.lead = max(0, t.offset-t.delay.floor)
}

// goal is the right offset. follows says that it comes from the source's audio.
func (t *Track) goal() (offset int64, follows bool) {
	if jitter := int64(t.jitter); t.audio && jitter > 0 {
		windows := jitterWindows
		if t.waits {
			windows = keptWindows
		}

		variation := max(t.delay.peak(windows)-t.delay.floor, min(t.slowest.value()-t.delay.floor, int64(t.source.mode.spike)))
		return t.delay.floor + min(max(0, variation-jitter), int64(jump)), false
	}
	if audio := t.leader(); audio != nil {
		byArrival, byReports := t.delay.floor+audio.offset-audio.delay.floor, audio.offset+t.sender-audio.sender
		if later := time.Duration(byArrival - byReports); t.reported && audio.reported && later < maxVideoDelay && -later < maxAudioDelay {
			return byReports, true
		}
		return byArrival, true
	}
	return t.delay.floor, false
}

// approach moves a value by at most step, until it is within the dead band of the goal.
func approach(value, goal, step int64) int64 {
	wanted := min(max(value, goal-int64(deadBand)), goal+int64(deadBand))
	return min(max(wanted, value-step), value+step)
}

// Time is the room's time of a timestamp near that of the newest packet. The results of a video
// track increase by at least a millisecond, the resolution of WebM.
func (t *Track) Time(timestamp uint32) int64 {
	t.source.mu.Lock()
	defer t.source.mu.Unlock()
	at := t.nanos(t.ticks+int64(int32(timestamp-t.timestamp))) + t.offset
	if !t.audio && t.last != 0 {
		at = max(at, t.last+int64(time.Millisecond))
	}
	t.last = at
	return at
}
