package agent_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/component/agent"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
	pb "github.com/fjord-media/fjord/proto"
	"github.com/fjord-media/fjord/sfu"
)

// listen adds an agent. The result closes it, and returns all that it has received.
func (c *call) listen() (stop func() []int16) {
	var mu sync.Mutex
	var heard []int16
	a := agent.New(c.room, agent.Options{ID: "listener", SampleRate: rate})
	a.Attach(func(message []byte) {
		var r pb.AgentResponse
		if err := proto.Unmarshal(message, &r); err != nil {
			c.t.Error(err)
		}
		mu.Lock()
		defer mu.Unlock()
		for _, v := range agentlab.Samples(r.GetTrackData().GetData()) {
			heard = append(heard, int16(v*32767))
		}
	})
	return func() []int16 {
		a.Close()
		synctest.Wait()
		return heard
	}
}

func TestLostPacketsAreRestoredFromFEC(t *testing.T) {
	packets := sounds.Scale(245).OpusWithFEC(t)
	simulate(t, func(t *testing.T, c *call) {
		stop := c.listen()
		feed, err := c.member.Feed(sfu.TrackConfig{ID: "mic", Kind: sfu.Audio, Codec: "opus", ClockRate: 48000})
		check(t, err)
		for i, packet := range packets {
			synctest.Wait()
			if i%10 != 9 {
				check(t, feed.Write(packet, uint32(i*960), false))
			}
			time.Sleep(period)
		}
		heard := stop()
		missing := time.Duration(len(packets)-len(sounds.Notes(heard, rate))) * period
		t.Logf("the agent lacks %v of the 480 ms that were lost", missing)
		if missing > 5*period || len(heard) != len(packets)*rate/50 {
			t.Errorf("the agent lacks %v in %d samples", missing, len(heard))
		}
	})
}
