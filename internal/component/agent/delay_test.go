package agent_test

import (
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/agentlab"
)

// turns is two seconds of audio, n times: a tone and a pause of 400 ms.
func turns(n int) []byte {
	return slices.Repeat(slices.Concat(agentlab.Tone(500, rate, 1600*time.Millisecond), agentlab.Tone(0, rate, 400*time.Millisecond)), n)
}

// onsets are the times at which audio follows silence.
func onsets(played []frame) (at []time.Duration) {
	for i, f := range played[1:] {
		if f.pitch != 0 && played[i].pitch == 0 {
			at = append(at, f.at)
		}
	}
	return at
}

func TestDelayFromAnUnderrunIsRemoved(t *testing.T) {
	simulate(t, func(t *testing.T, c *call) {
		c.publish(agentlab.AddTrack("a", rate))
		for i, chunk := range slices.Collect(slices.Chunk(turns(3), 2*rate/50)) {
			c.send(agentlab.Data("a", chunk))
			switch {
			case i == 20:
				c.after(10 * period)
			case i < 20 || i >= 30:
				c.after(period)
			}
		}
		played, _ := c.after(0)
		at := onsets(played)
		if len(at) != 3 || at[0] < 500*time.Millisecond || at[2] > 4*time.Second+2*period {
			t.Errorf("the audio resumes at %v; want the underrun, then turns at about 2 s and 4 s", at)
		}
		if tone := len(withPitch(played, 500)); tone < 3*80-8 {
			t.Errorf("%d of 240 frames of the tone were played", tone)
		}
	})
}

func TestDelayFromWaitingForAListenerIsRemoved(t *testing.T) {
	simulate(t, func(t *testing.T, c *call) {
		const jitter = 3 * time.Millisecond
		check(t, c.room.AddEndpoint(&browser{}))
		c.publish(agentlab.AddTrack("a", rate))
		for i, chunk := range slices.Collect(slices.Chunk(turns(3), 2*rate/50)) {
			c.send(agentlab.Data("a", chunk))
			if c.after(period); i == 0 {
				c.after(jitter)
			}
		}
		played, _ := c.after(0)
		if at := onsets(played); played[0].at < 10*period || len(at) != 2 || at[1] != 4*time.Second+jitter {
			t.Errorf("turns begin at %v and %v; want the first delayed, and the last when it arrives", played[0].at, at)
		}
	})
}

func TestPausesOfABurstKeepTheirLength(t *testing.T) {
	simulate(t, func(t *testing.T, c *call) {
		c.publish(agentlab.AddTrack("a", rate))
		c.send(agentlab.Data("a", agentlab.Tone(500, rate, time.Second)))
		c.after(2 * time.Second)
		c.send(agentlab.Data("a", turns(3)))
		played, _ := c.after(7 * time.Second)
		if at, want := onsets(played), []time.Duration{2 * time.Second, 4 * time.Second, 6 * time.Second}; !slices.Equal(at, want) {
			t.Errorf("turns begin at %v, want %v", at, want)
		}
	})
}
