package timeline

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

const (
	ms     = time.Millisecond
	second = time.Second
)

// call is a simulated publisher: a packet of audio every 20 ms and a frame every 40 ms, in order.
// Its functions take the true time of sampling.
type call struct {
	length        time.Duration
	delay         func(time.Duration) time.Duration // nil: 30 ms
	videoDelay    time.Duration                     // more than that of audio
	jitter        time.Duration
	ppm, audioPPM float64 // errors of the sender's clock, and further of its sound card
	noReports     bool
	sendsAudio    func(time.Duration) bool          // nil: always
	audioStep     func(time.Duration) time.Duration // error of the audio timestamps; nil: none
	switchAt      time.Duration                     // of the video to other timestamps; 0: never
}

// result is how an output plays the call, from settled on.
type result struct {
	skew             time.Duration // the largest between audio and video
	late, early      time.Duration // the most that audio arrives after or before its place
	skipped, inserts int           // packets of audio, and gaps between consecutive ones
}

type heldPacket struct {
	timestamp uint32
	sampled   time.Duration
	arrival   int64
}

func (c call) play(t *testing.T, mode Mode, settled time.Duration) (r result) {
	t.Helper()
	const zero = int64(1000 * time.Hour)
	random, source := rand.New(rand.NewPCG(1, 2)), NewSource(mode)
	audio, video := source.NewTrack(true, 48000), source.NewTrack(false, 90000)
	var placed Audio
	var held []heldPacket
	var arrival, lastFrame int64
	var audioShift, previous time.Duration // how much later than it was sampled audio plays
	heardAt := -time.Hour
	for n := 0; ; n++ {
		now := time.Duration(float64(n) * float64(20*ms) / (1 + (c.ppm+c.audioPPM)/1e6))
		if now > c.length {
			return r
		}
		delay, sender := 30*ms, time.Duration(float64(now)*(1+c.ppm/1e6))
		if c.delay != nil {
			delay = c.delay(now)
		}
		arrival = max(arrival, zero+int64(now+delay)+random.Int64N(int64(c.jitter)+1))
		reported := !c.noReports && now > 2500*ms
		if c.sendsAudio == nil || c.sendsAudio(now) {
			timestamp := uint32(4_294_000_000 + n*960)
			if c.audioStep != nil {
				timestamp += uint32(c.audioStep(now).Milliseconds() * 48)
			}
			held = append(held, heldPacket{timestamp, now, arrival})
			if audio.Observe(Packet{timestamp, arrival, int64(sender), reported}) || mode == Live {
				for _, p := range held {
					at := audio.Time(p.timestamp)
					if placed.End == 0 {
						placed.End = at
					}
					gap, keep := placed.Place(at, 20*ms, false)
					if keep {
						audioShift, heardAt = time.Duration(placed.End-zero)-20*ms-p.sampled, p.sampled
					}
					if p.sampled >= settled {
						r.late, r.early = max(r.late, time.Duration(p.arrival-at)), max(r.early, time.Duration(at-p.arrival))
						r.skipped += count(!keep)
						r.inserts += count(gap > 0 && p.sampled-previous < 30*ms)
					}
					previous = p.sampled
				}
				held = held[:0]
			}
		}
		if n%2 == 1 {
			continue
		}
		timestamp := uint32(sender.Microseconds() * 9 / 100)
		if c.switchAt > 0 && now >= c.switchAt {
			if timestamp += 1 << 30; now < c.switchAt+40*ms {
				video.Restart()
			}
			reported = reported && now > c.switchAt+second
		}
		sure := video.Observe(Packet{timestamp, arrival + int64(c.videoDelay), int64(sender), reported})
		if !sure && mode != Live {
			continue
		}
		at := video.Time(timestamp)
		if at <= lastFrame {
			t.Fatalf("the frame of %v does not follow the one before", now)
		}
		lastFrame = at
		if skew := time.Duration(at-zero) - now - audioShift; now >= settled && now-heardAt < 500*ms {
			r.skew = max(r.skew, skew.Abs())
		}
	}
}

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}

func bothModes(t *testing.T, test func(*testing.T, Mode)) {
	t.Helper()
	for name, mode := range map[string]Mode{"live": Live, "recorded": Recorded} {
		t.Run(name, func(t *testing.T) { test(t, mode) })
	}
}

func step(at, before, after time.Duration) func(time.Duration) time.Duration {
	return func(now time.Duration) time.Duration {
		if now < at {
			return before
		}
		return after
	}
}

func TestTenHoursOfDrift(t *testing.T) {
	bothModes(t, func(t *testing.T, mode Mode) {
		for _, c := range []call{{ppm: 100}, {ppm: -100, noReports: true}, {ppm: 100, audioPPM: -200}, {ppm: -100, audioPPM: 200}} {
			c.length, c.jitter, c.videoDelay = 10*time.Hour, 40*ms, 25*ms
			r := c.play(t, mode, 0)
			// 100 ppm of ten hours are 180 packets, and nothing else may change the audio.
			if r.skew > 100*ms || r.late > 100*ms || r.early > 100*ms || r.skipped+r.inserts < 170 || r.skipped+r.inserts > 190 {
				t.Errorf("%v and %v ppm: %+v", c.ppm, c.audioPPM, r)
			}
		}
	})
}

func TestExactSourceIsNotChanged(t *testing.T) {
	bothModes(t, func(t *testing.T, mode Mode) {
		if r := (call{length: time.Minute}).play(t, mode, 0); r != (result{}) {
			t.Errorf("%+v", r)
		}
	})
}

func TestLatencyChanges(t *testing.T) {
	for _, change := range [][2]time.Duration{{0, 300 * ms}, {0, 900 * ms}, {0, 4 * second}, {600 * ms, 0}, {1800 * ms, 0}} {
		for _, noReports := range []bool{false, true} {
			t.Run(fmt.Sprint(change, noReports), func(t *testing.T) {
				c := call{length: 2 * time.Minute, delay: step(6*second, change[0], change[1]), jitter: 10 * ms, noReports: noReports}
				if r := c.play(t, Live, 10*second); r.skew > 100*ms || r.late > 70*ms {
					t.Errorf("live: %+v", r)
				}
				if r := c.play(t, Live, 100*second); r.early > 30*ms {
					t.Errorf("live, in the end: %+v", r)
				}
				if r := c.play(t, Recorded, 10*second); r.skew > 100*ms || r.skipped+r.inserts > 12 {
					t.Errorf("recorded: %+v", r)
				}
			})
		}
	}
}

// Files of several participants stay aligned: the reports prove that only the network is late.
func TestDelaySpikeDoesNotShiftARecording(t *testing.T) {
	c := call{length: time.Minute, delay: func(now time.Duration) time.Duration { return step(6*second, 0, step(9*second, 1500*ms, 0)(now))(now) }}
	if r := c.play(t, Recorded, 12*second); r.early > 20*ms || r.skew > 20*ms {
		t.Errorf("%+v", r)
	}
}

func TestLiveVideoFollowsARiseOfLatency(t *testing.T) {
	c := call{length: 20 * second, delay: step(6*second, 0, 400*ms)}
	if r := c.play(t, Live, 6400*ms); r.late > 20*ms || r.skew > 20*ms {
		t.Errorf("%+v", r)
	}
}

// A mobile link delivers in bursts. The fastest packet alone would leave most audio too late.
func TestLiveAudioFollowsRecurringJitter(t *testing.T) {
	c := call{length: time.Minute, delay: func(now time.Duration) time.Duration { return 500*ms - now%(500*ms) }}
	if r := c.play(t, Live, 5*second); r.late > 200*ms || r.skew > 100*ms || r.skipped > 5 {
		t.Errorf("%+v", r)
	}
}

func TestStalledConnectionChangesNothing(t *testing.T) {
	bothModes(t, func(t *testing.T, mode Mode) {
		c := call{length: time.Minute, delay: func(now time.Duration) time.Duration {
			if now > 10*second && now < 14*second {
				return 14*second - now
			}
			return 0
		}}
		if r := c.play(t, mode, 0); r.skipped+r.inserts > 0 || r.skew > 20*ms {
			t.Errorf("%+v", r)
		}
	})
}

func TestGapsAreFilled(t *testing.T) {
	muted := func(now time.Duration) bool { return now < 5*second || now >= 11*second }
	for name, c := range map[string]call{
		"loss": {sendsAudio: func(now time.Duration) bool { return now/(20*ms)%7 != 3 }},
		"DTX":  {sendsAudio: func(now time.Duration) bool { return now%(2*second) < 200*ms || now%(400*ms) == 0 }},
		"mute": {sendsAudio: muted},
		"mute during which the timestamps stand still": {sendsAudio: muted, audioStep: step(11*second, 0, -6*second), noReports: true},
		"the same for two seconds, with reports": {
			sendsAudio: func(now time.Duration) bool { return now < 5*second || now >= 7*second }, audioStep: step(7*second, 0, -2*second),
		},
		"timestamps jump ahead": {audioStep: step(11*second, 0, time.Hour)},
		"layer switch":          {switchAt: 8 * second, videoDelay: 60 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			c.length, c.jitter = 30*second, 10*ms
			if r := c.play(t, Recorded, 0); r.skew > 100*ms || r.skipped > 0 {
				t.Errorf("recorded: %+v", r)
			}
			if r := c.play(t, Live, 12*second); r.skew > 100*ms || r.skipped > 0 || r.late > 50*ms {
				t.Errorf("live: %+v", r)
			}
		})
	}
}

// Video that waits in the sender's queue is placed by the sender reports, not by its arrival.
func TestReportsPlaceDelayedVideo(t *testing.T) {
	bothModes(t, func(t *testing.T, mode Mode) {
		if r := (call{length: 30 * second, videoDelay: 700 * ms}).play(t, mode, 6*second); r.skew > 20*ms {
			t.Errorf("%+v", r)
		}
	})
}

func TestQuietPacketsAreSkippedFirst(t *testing.T) {
	a := Audio{End: int64(30 * ms)}
	if _, keep := a.Place(0, 20*ms, false); !keep {
		t.Error("speech is skipped for 30 ms")
	}
	if _, keep := a.Place(int64(20*ms), 20*ms, true); keep {
		t.Error("silence is kept for 30 ms")
	}
}

// Another node sends the frames since the last keyframe at once, before or after the first audio.
func TestCachedFramesDoNotDelayVideo(t *testing.T) {
	const zero, cached = int64(time.Hour), 20
	for _, mode := range []Mode{Live, Recorded} {
		for _, audioFirst := range []bool{true, false} {
			source := NewSource(mode)
			audio, video := source.NewTrack(true, 48000), source.NewTrack(false, 90000)
			if audioFirst {
				audio.Observe(Packet{Arrival: zero})
			}
			for n := range cached + 1 {
				video.Observe(Packet{Timestamp: uint32(n * 3600), Arrival: zero})
				video.Time(uint32(n * 3600))
			}
			// A recording keeps frames that precede all audio at their own pace, and then catches up.
			from := 1 + cached*count(mode == Recorded && !audioFirst)
			for n := 1; n < 50; n++ {
				now := zero + int64(n)*int64(40*ms)
				audio.Observe(Packet{Timestamp: uint32(n * 1920), Arrival: now})
				video.Observe(Packet{Timestamp: uint32((cached + n) * 3600), Arrival: now})
				skew := time.Duration(video.Time(uint32((cached+n)*3600)) - audio.Time(uint32(n*1920)))
				if n >= from && skew.Abs() > videoStep {
					t.Fatalf("live %v, audio first %v: frame %d is %v late", mode == Live, audioFirst, n, skew)
				}
			}
		}
	}
}

// A publisher that has moved sends its video late for a moment, and has sent no report yet.
func TestVideoThatIsLateAloneKeepsItsPlace(t *testing.T) {
	const zero = int64(time.Hour)
	source := NewSource(Live)
	audio, video := source.NewTrack(true, 48000), source.NewTrack(false, 90000)
	var arrival int64
	for n := range 100 {
		now := zero + int64(n)*int64(40*ms)
		if arrival = max(arrival, now); n >= 30 && n < 45 {
			arrival = now + int64(250*ms)
		}
		audio.Observe(Packet{Timestamp: uint32(n * 1920), Arrival: now})
		video.Observe(Packet{Timestamp: uint32(n * 3600), Arrival: arrival})
		if skew := time.Duration(video.Time(uint32(n*3600)) - now); skew.Abs() > deadBand {
			t.Fatalf("frame %d is %v late", n, skew)
		}
	}
}

// Without audio to follow, only the later packets tell how old the first ones are.
func TestRecordingPlacesAFirstBurstInThePast(t *testing.T) {
	const zero, rate, burst = int64(time.Hour), 1000, 30
	for _, audio := range []bool{true, false} {
		track := NewSource(Recorded).NewTrack(audio, rate)
		for n := 0; !track.Observe(Packet{Timestamp: uint32(n * 100), Arrival: zero + int64(max(0, n-burst))*int64(100*ms)}); {
			n++
		}

		if age := time.Duration(zero - track.Time(0)); age != burst*100*ms {
			t.Errorf("audio %v: the first packet is %v old", audio, age)
		}
	}
}

// A stall from 2 s to 10 s looks like other timestamps if its sender report is late too, or if its packets arrive in two bursts.
func TestStallIsNotTakenForOtherTimestamps(t *testing.T) {
	const zero = int64(time.Hour)
	for name, stalled := range map[string]func(sent time.Duration) (arrival, sampled time.Duration){
		"late report": func(sent time.Duration) (_, _ time.Duration) { return 10 * second, sent + 7*second },
		"two bursts": func(sent time.Duration) (_, _ time.Duration) {
			return step(3*second, 9500*ms, 10*second)(sent), sent
		},
	} {
		for _, mode := range []Mode{Live, Recorded} {
			track := NewSource(mode).NewTrack(true, 1000)
			for sent := time.Duration(0); sent <= 11*second; sent += 20 * ms {
				arrival, sampled := sent, sent
				if sent > 2*second && sent < 10*second {
					arrival, sampled = stalled(sent)
				}
				track.Observe(Packet{uint32(sent.Milliseconds()), zero + int64(arrival), zero + int64(sampled), true})
			}

			if late := time.Duration(track.Time(11_000)-zero) - 11*second; late.Abs() > 100*ms {
				t.Errorf("%s, live %v: audio is %v late", name, mode == Live, late)
			}
		}
	}
}

func TestLiveAudioThatBeginsWithTheEndOfAStallIsNotLate(t *testing.T) {
	const zero = int64(time.Hour)
	track := NewSource(Live).NewTrack(true, 1000)
	for sent := time.Duration(0); sent <= 2*second; sent += 20 * ms {
		track.Observe(Packet{uint32(sent.Milliseconds()), zero + int64(max(sent, 1500*ms)), zero + int64(sent), true})
	}

	if late := time.Duration(track.Time(2000)-zero) - 2*second; late.Abs() > 100*ms {
		t.Errorf("audio is %v late", late)
	}
}

// The first packet of a speaker who has moved waits for the connection, and has no sender report yet.
func TestLiveAudioMakesUpForALateFirstPacketInItsPauses(t *testing.T) {
	const zero, held = int64(time.Hour), 140 * ms
	track := NewSource(Live).NewTrack(true, 1000)
	placed := Audio{End: zero}
	for _, sent := range []time.Duration{0, 420 * ms, 840 * ms, 900 * ms, 960 * ms} {
		timestamp := uint32(sent.Milliseconds())
		track.Observe(Packet{Timestamp: timestamp, Arrival: zero + int64(max(sent, held))})
		if _, keep := placed.Place(track.Time(timestamp), 60*ms, false); !keep {
			t.Errorf("the packet of %v is skipped", sent)
		}
	}

	if late := time.Duration(track.Time(960)-zero) - 960*ms; late.Abs() > deadBand {
		t.Errorf("audio is %v late", late)
	}
}

// A node that resumes reads what its socket has kept, perhaps slowly, and perhaps pauses again.
func TestStallsDoNotMoveAnOutputThatWaits(t *testing.T) {
	const zero = int64(time.Hour)
	for name, arrival := range map[string]func(sent time.Duration) time.Duration{
		"read slowly": func(sent time.Duration) time.Duration { return max(sent, 8*second+(sent-2*second)/5) },
		"read in pieces": func(sent time.Duration) time.Duration {
			return max(sent, 6*second+min(sent-2*second, 60*ms)*20)
		},
		"three in a row": func(sent time.Duration) time.Duration {
			return step(6500*ms, 2*second+(sent-2*second).Truncate(1500*ms)+1500*ms, sent)(sent)
		},
	} {
		track := NewSource(Live).NewTrack(true, 1000)
		track.Absorb(second)
		for sent := time.Duration(0); sent <= 12*second; sent += 20 * ms {
			timestamp := uint32(sent.Milliseconds())
			track.Observe(Packet{Timestamp: timestamp, Arrival: zero + int64(step(2*second, sent, arrival(sent))(sent))})

			if late := time.Duration(track.Time(timestamp)-zero) - sent; late.Abs() > 50*ms {
				t.Fatalf("%s: the audio of %v is %v late", name, sent, late)
			}
		}
	}
}

func TestOutputThatWaitsFollowsLastingJitter(t *testing.T) {
	const zero, burst = int64(time.Hour), 1500 * ms
	track := NewSource(Live).NewTrack(true, 1000)
	track.Absorb(second)
	track.Observe(Packet{Arrival: zero})
	for sent := 20 * ms; sent <= 15*second; sent += 20 * ms {
		timestamp, arrival := uint32(sent.Milliseconds()), zero+int64(sent.Truncate(burst)+burst)
		track.Observe(Packet{Timestamp: timestamp, Arrival: arrival})

		if late := time.Duration(arrival - track.Time(timestamp)); sent > 10*second && late > second+2*deadBand {
			t.Fatalf("the audio of %v arrives %v after its place", sent, late)
		}
	}
}

func TestLiveAudioFollowsAnUnevenRise(t *testing.T) {
	c := call{length: 30 * second, delay: func(now time.Duration) time.Duration {
		return step(6*second, 0, 3*second+200*ms-now%(200*ms))(now)
	}}
	if r := c.play(t, Live, 9*second); r.late > 200*ms {
		t.Errorf("%+v", r)
	}
}

// After a move, a muted camera begins with a frame from the cache.
func TestMuteMakesUpForALateFirstFrame(t *testing.T) {
	const zero = int64(time.Hour)
	track := NewSource(Recorded).NewTrack(false, 1000)
	track.Observe(Packet{Arrival: zero + int64(1200*ms)})
	track.Observe(Packet{Timestamp: 10_000, Arrival: zero + int64(10*second)})

	if late := time.Duration(track.Time(10_000)-zero) - 10*second; late.Abs() > deadBand {
		t.Errorf("video is %v late", late)
	}
}

func TestSlowVideoMakesUpForALateFirstFrame(t *testing.T) {
	const zero = int64(time.Hour)
	track := NewSource(Recorded).NewTrack(false, 1000)
	track.Observe(Packet{Arrival: zero + int64(700*ms)})
	track.Observe(Packet{Timestamp: 1000, Arrival: zero + int64(second)})

	if late := time.Duration(track.Time(1000)-zero) - second; late.Abs() > deadBand {
		t.Errorf("video is %v late", late)
	}
}
