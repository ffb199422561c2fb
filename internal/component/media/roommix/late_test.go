package roommix

import (
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sounds"
)

// stalls is a network that holds its packets back every five seconds, and then delivers them all.
func stalls(length time.Duration) func(int) time.Duration {
	return func(n int) time.Duration {
		if since := time.Duration(n)*Paced%(5*time.Second) - time.Second; since >= 0 {
			return max(0, length-since)
		}
		return 0
	}
}

// checkComplete fails unless a recorder has each packet once, at its place.
func (l *lab) checkComplete(name string, r *recorder, packets int) {
	l.Helper()
	notes := r.notes()
	if len(notes) != packets {
		l.Fatalf("%s has %d of %d packets", name, len(notes), packets)
	}
	for _, n := range notes {
		if shift := time.Duration(n.Sample-notes[0].Sample)*time.Second/time.Duration(r.rate) - time.Duration(n.Packet)*Paced; shift.Abs() > Paced {
			l.Fatalf("%s: packet %d is %v off its place", name, n.Packet, shift)
		}
	}
}

func TestLateSpeechKeepsItsPlace(t *testing.T) {
	packets := scale(t, 9*time.Second)
	retransmitted := func(n int) time.Duration { return time.Duration(n%70/69) * 400 * ms }
	for name, c := range map[string]struct {
		output  Output
		network func(int) time.Duration
	}{
		"a file after stalls":          {File(), stalls(2 * time.Second)},
		"a file after retransmissions": {File(), retransmitted},
		"a file on a slow link": {File(), func(n int) time.Duration { // it catches up at three times the pace
			if n < 50 {
				return 0
			}
			return max(0, 1500*ms-time.Duration(n-50)*Paced*2/3)
		}},
		"RTMP": {Broadcast(Paced), stalls(time.Second)},
		"HLS":  {Broadcast(Deferred), stalls(time.Second)},
	} {
		simulate(t, func(l *lab) {
			r := l.listen("output", c.output)
			l.speak("ana", packets, c.network)
			time.Sleep(12 * time.Second)
			l.checkComplete(name, r, len(packets))
		})
	}
}

func TestOutputsWaitOnlyForLateTracks(t *testing.T) {
	packets := scale(t, 5*time.Second)
	simulate(t, func(l *lab) {
		limits := map[*recorder]time.Duration{
			l.listen("file", File()): FileDelay, l.listen("broadcast", Broadcast(Paced)): BroadcastDelay, l.listen("stream", Stream(Paced)): Delay,
		}
		l.speak("ben", sounds.Clip(make([]float32, sounds.Rate)).Opus(t), clean) // and then nothing
		s := l.speak("ana", packets, clean)
		time.Sleep(8 * time.Second)
		for r, limit := range limits {
			notes := r.notes()
			if start := r.delay(s, notes, 0, 100*ms); start > 300*ms { // the time of a new track settles
				l.Errorf("an output with a limit of %v waits %v for a new track", limit, start)
			}
			if before, after := r.delay(s, notes, 100*ms, 900*ms), r.delay(s, notes, time.Second, time.Hour); before > Delay+2*Paced || after < limit || after > limit+2*Paced {
				l.Errorf("an output with a limit of %v waits %v, and %v for a late track", limit, before, after)
			}
		}
	})
}

func TestBroadcastDoesNotWaitForDTX(t *testing.T) {
	packets := scale(t, 5*time.Second)
	simulate(t, func(l *lab) {
		r, silence := l.listen("broadcast", Broadcast(Paced)), sounds.Clip(make([]float32, sounds.Rate)).Opus(t)
		l.speak("ben", append(silence, silence[0][:1]), clean)
		s := l.speak("ana", packets, clean)
		time.Sleep(8 * time.Second)
		if delay := r.delay(s, r.notes(), time.Second, 4*time.Second); delay > Delay+2*Paced {
			l.Errorf("the broadcast waits %v", delay)
		}
	})
}

func TestFileGetsWhatWaitsAtItsEnd(t *testing.T) {
	packets := scale(t, 3*time.Second)
	simulate(t, func(l *lab) {
		r := l.listen("file", File())
		l.speak("ana", packets, clean)
		time.Sleep(3*time.Second + Paced)
		l.checkComplete("the file", r, len(packets))
	})
}

func TestFileCatchesUp(t *testing.T) {
	packets := scale(t, 9*time.Second)
	simulate(t, func(l *lab) {
		r := l.listen("file", File())
		l.speak("ana", packets, clean)
		time.Sleep(time.Second)
		r.stall <- 7 * time.Second
		time.Sleep(9 * time.Second)
		l.checkComplete("the file", r, len(packets))
	})
}

// What an output could not wait for is left out. It would otherwise be heard seconds after it was said.
func TestStaleSpeechIsNotMixed(t *testing.T) {
	packets := scale(t, 5*time.Second)
	for name, output := range map[string]Output{"file": File(), "broadcast": Broadcast(Paced), "stream": Stream(Paced)} {
		simulate(t, func(l *lab) {
			r := l.listen("output", output)
			l.speak("ana", packets[:75], func(n int) time.Duration {
				if n < 50 {
					return 0
				}
				return 6*time.Second - time.Duration(n)*Paced
			})
			time.Sleep(9 * time.Second)
			l.checkComplete(name, r, 50)
		})
	}
}

// A publisher's first packets wait for its connection, and then arrive at once.
func TestFirstBurstKeepsItsPlace(t *testing.T) {
	const held = 700 * ms
	packets := scale(t, 3*time.Second)
	for name, output := range map[string]Output{"file": File(), "broadcast": Broadcast(Paced)} {
		simulate(t, func(l *lab) {
			began, r := time.Now(), l.listen("output", output)
			time.Sleep(time.Second)
			s := l.speak("ana", packets, func(n int) time.Duration { return max(0, held-time.Duration(n)*Paced) })
			time.Sleep(6 * time.Second)

			l.checkComplete(name, r, len(packets))
			heard := began.Add(time.Duration(r.notes()[0].Sample) * time.Second / time.Duration(r.rate))
			if late := heard.Sub(s.began); late.Abs() > 2*Paced {
				l.Errorf("%s: speech is %v late", name, late)
			}
		})
	}
}

// stallWithLoss delivers the first kept packets at the end of a stall, and loses the others before resumed.
func stallWithLoss(stall time.Duration, kept, resumed int) func(n int) time.Duration {
	return func(n int) time.Duration {
		switch {
		case n < kept:
			return stall - time.Duration(n)*Paced
		case n < resumed:
			return lost
		}
		return 0
	}
}

// A track begins with a few packets that a stall has kept. The rest of the stall is lost, and the output ends
// while the speech after it waits for that.
func TestSpeechBehindTheGapOfAStallIsMixed(t *testing.T) {
	const kept, resumed, stall = 4, 252, 5 * time.Second // the scale restarts at resumed
	packets := scale(t, stall+500*ms)
	for name, output := range map[string]Output{"file": File(), "broadcast": Broadcast(Deferred)} {
		simulate(t, func(l *lab) {
			r := l.listen("output", output)
			l.speak("ana", packets, stallWithLoss(stall, kept, resumed))
			time.Sleep(stall + 600*ms)
			l.checkComplete(name, r, len(packets)-resumed)
		})
	}
}

// The packets that the stall has kept are mixed long before the speech, so the track's clock is seconds late at the gap.
func TestLastDrainReadsPastAGap(t *testing.T) {
	const kept, resumed, stall = 4, 252, 2500 * ms // the scale restarts at resumed
	packets := scale(t, resumed*Paced+400*ms)
	for name, output := range map[string]Output{"file": File(), "broadcast": Broadcast(Deferred)} {
		simulate(t, func(l *lab) {
			r := l.listen("output", output)
			l.speak("ana", packets, stallWithLoss(stall, kept, resumed))
			time.Sleep(resumed*Paced + 600*ms)

			isKept := func(n sounds.Note) bool { return n.Sample < 4*r.rate }
			if notes := slices.DeleteFunc(r.notes(), isKept); len(notes) != len(packets)-resumed {
				l.Errorf("%s has %d of %d packets", name, len(notes), len(packets)-resumed)
			}
		})
	}
}
