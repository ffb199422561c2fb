package roommix

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

func scale(t *testing.T, d time.Duration) [][]byte {
	t.Helper()
	return sounds.Scale(int(d / Paced)).Opus(t)
}

func TestDelayOnACleanNetwork(t *testing.T) {
	packets := scale(t, 2*time.Second)
	for phase := ms; phase < Paced; phase += 6 * ms {
		simulate(t, func(l *lab) {
			phone, stream := l.phone("phone"), l.listen("stream", Stream(Paced))
			time.Sleep(phase)
			s := l.speak("ana", packets, clean)
			time.Sleep(3 * time.Second)
			for r, want := range map[*recorder]time.Duration{phone: phoneWait, stream: Delay} {
				notes := r.notes()
				if delay := r.delay(s, notes, 0, time.Hour); len(notes) != len(packets) || delay < want || delay > want+2*Paced {
					l.Errorf("phase %v, %d Hz: %d of %d packets, after %v", phase, r.rate, len(notes), len(packets), delay)
				}
			}
		})
	}
}

// The audio has no pause in which the mix could catch up.
func TestPhoneAdaptsToJitterAndReturns(t *testing.T) {
	const begin, end = 2 * time.Second, 10 * time.Second
	packets, random := scale(t, 24*time.Second), rand.New(rand.NewPCG(1, 2))
	var previous time.Duration
	for name, c := range map[string]struct {
		jitter  func(sent time.Duration) time.Duration
		longest time.Duration
		missing float64
	}{
		"in order": {func(time.Duration) time.Duration {
			previous = max(previous-Paced, time.Duration(random.Int64N(int64(100*ms))))
			return previous
		}, 100 * ms, 0},
		"reordered": {func(time.Duration) time.Duration { return time.Duration(random.Int64N(int64(100 * ms))) }, 100 * ms, 0.01},
		"slight":    {func(time.Duration) time.Duration { return time.Duration(random.Int64N(int64(15 * ms))) }, 15 * ms, 0},
		"bursts":    {func(sent time.Duration) time.Duration { return max(0, 180*ms-sent%time.Second) }, 180 * ms, 0},
	} {
		simulate(t, func(l *lab) {
			phone := l.phone("phone")
			time.Sleep(7 * ms)
			s := l.speak("ana", packets, func(n int) time.Duration {
				if sent := time.Duration(n) * Paced; sent >= begin && sent < end {
					return c.jitter(sent)
				}
				return 0
			})
			time.Sleep(25 * time.Second)
			notes := phone.notes()
			missing := sounds.Missing(slices.DeleteFunc(slices.Clone(notes), func(n sounds.Note) bool { return n.Packet > int(end/Paced) }))
			during, after := phone.delay(s, notes, begin, end), phone.delay(s, notes, end+10*time.Second, time.Hour)
			l.Logf("%s: %v during the jitter, %.1f %% missing, %v after it", name, during, 100*missing, after)
			if missing > c.missing || during > c.longest+3*Paced || after > 3*Paced {
				l.Errorf("%s: the phone has not adapted", name)
			}
		})
	}
}

// A Stream has the wait of 200 ms that phones had in release 0.5.0.
func TestPhoneConcealsNoMoreThanAStream(t *testing.T) {
	packets := scale(t, 30*time.Second)
	for rtt, longest := range map[time.Duration]time.Duration{30 * ms: 120 * ms, 70 * ms: 160 * ms, 100 * ms: 190 * ms, 200 * ms: 60 * ms, lost: 60 * ms} {
		simulate(t, func(l *lab) {
			phone, stream, random := l.phone("phone"), l.listen("stream", Stream(Paced)), rand.New(rand.NewPCG(3, 4))
			time.Sleep(7 * ms)
			s := l.speak("ana", packets, func(n int) time.Duration {
				switch {
				case n == 0 || random.Float64() >= 0.03:
					return 0
				case rtt == lost:
					return lost
				}
				return Paced + 5*ms + rtt // the next packet shows the loss, and the NACK follows 5 ms later
			})
			time.Sleep(31 * time.Second)
			notes := phone.notes()
			missing, reference, delay := sounds.Missing(notes), sounds.Missing(stream.notes()), phone.delay(s, notes, 0, time.Hour)
			l.Logf("RTT %v: %.1f %% concealed within %v, and %.1f %% in a stream", rtt, 100*missing, delay, 100*reference)
			if missing > reference+0.01 || delay > longest {
				l.Errorf("RTT %v: too much concealment or delay", rtt)
			}
		})
	}
}

func TestPhoneHearsNoGapForALostPacket(t *testing.T) {
	packets := agentlab.Packets(t, 400, 3*time.Second)
	simulate(t, func(l *lab) {
		phone := l.phone("phone")
		l.speak("ana", packets, func(n int) time.Duration { return lost * time.Duration(n%10/9) })
		time.Sleep(3 * time.Second)
		phone.stop()
		for block := range slices.Chunk(phone.channels[0][PhoneRate/2:], phonePiece/4) {
			if level := sound.Level(block); level > 30 {
				l.Fatalf("5 ms have only -%d dB", level)
			}
		}
	})
}

func TestPhoneFiltersWhatItCannotCarry(t *testing.T) {
	level := func(hertz int) (decibels float64) {
		packets := agentlab.Packets(t, hertz, time.Second)
		simulate(t, func(l *lab) {
			phone := l.phone("phone")
			l.speak("agent", packets, clean)
			time.Sleep(time.Second)
			phone.stop()
			decibels = -float64(sound.Level(phone.channels[0][PhoneRate/2:]))
		})
		return decibels
	}
	voice, edge, above := level(1000), level(3400), level(5000)
	t.Logf("1 kHz: %.0f dB, 3.4 kHz: %.0f dB, 5 kHz: %.0f dB", voice, edge, above)
	if voice < -17 || math.Abs(edge-voice) > 1 || above > voice-45 {
		t.Error("the voice band is not passed, or 5 kHz is folded into it")
	}
}

func TestPhonesShareDecoders(t *testing.T) {
	const speakers = 8
	var tones [speakers][][]byte
	for i := range tones {
		pcm := agentlab.Samples(agentlab.Tone(400+300*i, sounds.Rate, 4*time.Second))
		for n := range pcm {
			pcm[n] /= 4
		}
		tones[i] = sounds.Clip(pcm).Opus(t)
	}
	simulate(t, func(l *lab) {
		first, second := l.phone("first"), l.phone("second")
		third := l.listen("third", Phone(&l.decoders), "speaker1", "speaker2", "speaker3", "speaker4", "speaker5", "speaker6", "speaker7")
		var all []*speaker
		for i, packets := range tones {
			all = append(all, l.speak(fmt.Sprint("speaker", i), packets, clean))
		}
		time.Sleep(time.Second)
		if n := all[1].track.Subscribers(); n != 1 {
			l.Errorf("three phones read a track %d times", n)
		}
		first.stop()
		second.stall <- time.Second
		time.Sleep(2 * time.Second)
		second.stop()
		third.stop()
		for i := range speakers {
			for name, r := range map[string]*recorder{"second": second, "third": third} {
				share := telephone.Share(r.channels[0][3*PhoneRate/2:], float64(400+300*i))
				if allowed := i > 0 || r == second; allowed != (share > 0.1) || !allowed && share > 0.001 {
					l.Errorf("speaker %d has a share of %.3f at the %s phone", i, share, name)
				}
			}
		}
		if len(l.decoders.tracks) != 0 || all[1].track.Subscribers() != 0 {
			l.Errorf("%d tracks are decoded without a phone", len(l.decoders.tracks))
		}
	})
}

// The speaker sends nothing in a pause, and the second phone falls behind the first.
func TestPhonesHearFirstAndLastPackets(t *testing.T) {
	clip := sounds.Scale(50)
	clear(clip[20*sounds.Rate/50 : 30*sounds.Rate/50])
	packets := clip.Opus(t)
	simulate(t, func(l *lab) {
		first, second := l.phone("first"), l.phone("second")
		s := l.speak("ana", packets, func(n int) time.Duration {
			if n >= 25 && n < 30 {
				return lost
			}
			return 0
		})
		time.Sleep(500 * ms)
		second.stall <- time.Second
		time.Sleep(481 * ms)
		s.member.Leave()
		time.Sleep(2 * time.Second)
		for _, r := range []*recorder{first, second} {
			if notes := r.notes(); len(notes) != len(packets)-10 {
				l.Errorf("heard %v", notes)
			}
		}
	})
}
