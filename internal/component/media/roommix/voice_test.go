package roommix

import (
	"errors"
	"math"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
)

// tone is eight seconds of Opus packets of 20 ms.
func tone(t *testing.T) (packets [][]byte) {
	t.Helper()
	encoder, err := sound.NewEncoder(8000, 1)
	if err != nil {
		t.Fatal(err)
	}
	pcm := make([]int16, 8*8000)
	for i := range pcm {
		pcm[i] = int16(10000 * math.Sin(float64(i)*2*math.Pi*300/8000))
	}
	if err := encoder.Encode(pcm, 0, func(p []byte, _ uint32) error {
		packets = append(packets, append([]byte(nil), p...))
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return packets
}

// mix plays packets on simulated time. delay is negative for a lost one. It counts the pieces of
// the mix that have the tone, and the packets that were too late.
func mix(t *testing.T, packets [][]byte, delay func(n int) time.Duration) (heard, late int) {
	t.Helper()
	decoder, err := sound.NewDecoder()
	if err != nil {
		t.Fatal(err)
	}
	const zero = int64(time.Hour)
	v, clock := voice{decoder: decoder, mixer: sound.NewMixer(Frame(zero - int64(Delay)))}, timeline.NewSource(timeline.Live).NewTrack(true, sound.Rate)
	pcm, next := make([]byte, Piece*4), 0
	for now := time.Duration(0); now < 12*time.Second; now += Paced {
		for ; next < len(packets) && time.Duration(next)*Paced+delay(next) <= now; next++ {
			if delay(next) < 0 {
				continue
			}
			clock.Observe(timeline.Packet{Timestamp: uint32(next * Piece), Arrival: zero + int64(now)})
			if err := v.add(clock.Time(uint32(next*Piece)), packets[next]); errors.Is(err, errLate) {
				late++
			} else if err != nil {
				t.Fatal(err)
			}
		}
		v.mixer.Read(pcm)
		for i := len(pcm) / 2; i < len(pcm); i += 2 {
			if int16(pcm[i])|int16(pcm[i+1])<<8 > 2000 {
				heard++
				break
			}
		}
	}
	return heard, late
}

func TestMixKeepsAudioOnBadNetworks(t *testing.T) {
	packets := tone(t)
	from := func(first int, d time.Duration) func(int) time.Duration {
		return func(n int) time.Duration {
			if n < first {
				return 0
			}
			return d
		}
	}
	for name, delay := range map[string]func(int) time.Duration{
		"latency rises by 300 ms": from(100, 300*time.Millisecond),
		"latency rises by 2 s":    from(100, 2*time.Second),
		"every tenth is lost":     func(n int) time.Duration { return -time.Duration(n % 10 / 9) },
	} {
		if heard, late := mix(t, packets, delay); heard < len(packets)-2 || late > 0 {
			t.Errorf("%s: %d of %d packets are heard, %d were late", name, heard, len(packets), late)
		}
	}
}

func TestBurstAfterAStallIsCounted(t *testing.T) {
	packets := tone(t)
	heard, late := mix(t, packets, func(n int) time.Duration {
		if n < 100 || n > 150 {
			return 0
		}
		return time.Duration(150-n) * Paced
	})
	if late < 20 || late > 45 || heard < len(packets)-50 {
		t.Errorf("%d of %d packets are heard, %d were late", heard, len(packets), late)
	}
}
