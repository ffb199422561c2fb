package agent_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component/agent"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// cost is the time that a frame takes, as if the node lacked CPU.
type cost struct{ atomic.Int64 }

func (c *cost) spend()                     { time.Sleep(time.Duration(c.Load())) }
func (c *cost) Forward(int, []*rtp.Packet) { c.spend() }
func (c *cost) Ended()                     {}

// checkLateness runs two seconds of audio with spare CPU, and two without.
func (c *call) checkLateness(frame *cost, run func()) {
	c.t.Helper()
	late := c.member.LateAudio
	for _, d := range []time.Duration{period / 2, 2 * period} {
		frame.Store(int64(d))
		run()
		if got := late.Frames(); (got > 10) != (d > period) || d < period && got > 0 {
			c.t.Errorf("with %v for each frame, %d were late", d, got)
		}
	}
	frame.Store(0)
	time.Sleep(time.Second)
}

func TestLateDecodingIsCounted(t *testing.T) {
	packets := agentlab.Packets(t, 600, 2*time.Second)
	testkit.Simulate(t, nil, func(t *testing.T) { // with an engine whose clock is simulated too
		var frame cost
		c := &call{t: t, room: sfupeer.NewLab(t).Room(sfu.RoomOptions{}), began: time.Now()}
		check(t, c.room.AddEndpoint(c))
		slow := agent.New(c.room, agent.Options{ID: "slow", SampleRate: rate})
		slow.Attach(func([]byte) { frame.spend() })
		feed, err := c.member.Feed(sfu.TrackConfig{ID: "mic", Kind: sfu.Audio, Codec: "opus", ClockRate: 48000})
		check(t, err)
		synctest.Wait()
		c.checkLateness(&frame, func() {
			for _, packet := range packets {
				check(t, feed.Write(packet, uint32(time.Since(c.began).Milliseconds()*48), false))
				time.Sleep(period)
			}
		})
	})
}

func TestLatePlaybackIsCounted(t *testing.T) {
	simulate(t, func(t *testing.T, c *call) {
		var frame cost
		c.send(agentlab.AddTrack("a", rate), agentlab.Data("a", agentlab.Tone(500, rate, 10*time.Second)))
		c.track.Subscribe(&frame)
		c.checkLateness(&frame, func() { time.Sleep(2 * time.Second) })
	})
}
