package relay

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestIdlePingsKeepATrunkUp(t *testing.T) {
	const seconds = 3600
	for loss, perSecond := range map[float64]int{0: 1, 0.3: 3} {
		random, now, pings := rand.New(rand.NewPCG(1, 0)), time.Unix(1e9, 0), 0
		ends, received := [2]idlePings{}, [2]time.Time{now, now}
		for range seconds * time.Second / idleRelayTick {
			now = now.Add(idleRelayTick)
			for i := range ends {
				silence := now.Sub(received[i])
				if silence > trunkSilence {
					t.Fatalf("loss %v: silent for %s", loss, silence)
				}
				if !ends[i].due(i == 0, silence, now) {
					continue
				}
				if pings++; random.Float64() >= loss {
					if received[1-i] = now; random.Float64() >= loss {
						received[i] = now
					}
				}
			}
		}
		if pings > perSecond*seconds {
			t.Errorf("loss %v: %d pings in %d s", loss, pings, seconds)
		}
	}
}
