package agent_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/component/agent"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	pb "github.com/fjord-media/fjord/proto"
	"github.com/fjord-media/fjord/sfu"
)

// another replaces the agent that gets the call's requests. take runs with c.mu held.
func (c *call) another(o agent.Options, take func(*pb.AgentResponse)) {
	c.agent = agent.New(c.room, o)
	c.agent.Attach(func(message []byte) {
		var r pb.AgentResponse
		if err := proto.Unmarshal(message, &r); err != nil {
			c.t.Error(err)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		take(&r)
	})
}

// browser is a listener that subscribes to nothing by itself.
type browser struct{ member *sfu.Member }

func (*browser) Evicted(error) {}
func (*browser) Info() sfu.EndpointInfo {
	return sfu.EndpointInfo{ID: "ben", Type: sfu.TypeWebRTC, Identity: sfu.Identity{Subject: "user7"}}
}

func (b *browser) Notify(n sfu.Notice) {
	if joined, ok := n.(sfu.Joined); ok {
		b.member = joined.Member
	}
}

func TestReports(t *testing.T) {
	for dialect, want := range map[string]string{
		"":             "",
		"moves":        "CLOSED 320 680 74240,",
		"playback":     "STARTED 0 0 0,FINISHED 1000 0 32000,STARTED 0 0 32000,INTERRUPTED 520 480 48640,STARTED 0 0 64000,CLOSED 320 680 74240,",
		"participants": "PRESENT ana ,JOINED ben user7,LEFT ben ,",
	} {
		simulate(t, func(t *testing.T, c *call) {
			c.agent.Close()
			got := ""
			c.another(agent.Options{ID: "bot", SampleRate: rate, Dialect: dialect}, func(r *pb.AgentResponse) {
				if p := r.GetPlayback(); p != nil {
					got += fmt.Sprintf("%v %d %d %d,", p.GetState(), p.GetPlayedMs(), p.GetDroppedMs(), p.GetOffset())
					return
				}
				p := r.GetParticipant()
				got += fmt.Sprintf("%v %s %s,", p.GetState(), p.GetPeerId(), p.GetIdentity())
			})
			second := agentlab.Data("a", agentlab.Tone(500, rate, time.Second))
			c.send(agentlab.AddTrack("a", rate), second)
			c.after(1500 * time.Millisecond)
			c.send(second)
			c.after(510 * time.Millisecond)
			c.send(agentlab.Interrupt("a"), second)
			c.after(320 * time.Millisecond)
			ben := &browser{}
			check(t, c.room.AddEndpoint(ben))
			ben.member.Leave()
			c.agent.Close()
			if c.after(time.Second); strings.ReplaceAll(got, "STATE_", "") != want {
				t.Errorf("%q: got %s, want %s", dialect, got, want)
			}
		})
	}
}

func TestSpeechWaitsForAListener(t *testing.T) {
	for _, trackFirst := range []bool{false, true} {
		simulate(t, func(t *testing.T, c *call) {
			steps := []func(){func() { check(t, c.room.AddEndpoint(&browser{})) }, func() { c.send(agentlab.AddTrack("a", rate)) }}
			if trackFirst {
				slices.Reverse(steps)
			}
			steps[0]()
			c.after(5 * time.Second)
			steps[1]()
			c.send(agentlab.Data("a", turns(2)))
			c.after(490 * time.Millisecond)
			c.track.Subscribe(c)
			played, _ := c.after(5 * time.Second)
			if n := len(played) - len(withPitch(played, 0)); n < 160 || played[0].at != 5700*time.Millisecond || onsets(played)[0] != 7700*time.Millisecond {
				t.Errorf("%d of 160 frames, from %v and %v", n, played[0].at, onsets(played))
			}
		})
	}
}

func TestPlayOutEndsWithoutASubscriber(t *testing.T) {
	simulate(t, func(t *testing.T, c *call) {
		check(t, c.room.AddEndpoint(&browser{}))
		c.send(agentlab.AddTrack("a", rate), agentlab.Data("a", turns(1)))
		if c.after(3 * time.Second); !c.agent.PlayOut() {
			t.Error("it has ended before the last frame has reached the listeners")
		}
		if c.after(time.Second / 2); c.agent.PlayOut() {
			t.Error("it still plays")
		}
	})
}

func TestReceivedRates(t *testing.T) {
	for _, own := range []int{8000, 16000, 22050, 24000, 32000, 44100, 48000} {
		simulate(t, func(t *testing.T, c *call) {
			c.send(agentlab.AddTrack("a", rate))
			speaker, frames := c.agent, 0
			c.another(agent.Options{ID: "listener", SampleRate: own}, func(r *pb.AgentResponse) {
				if pcm := agentlab.Samples(r.GetTrackData().GetData()); len(pcm) == own/50 && agentlab.Pitch(pcm, own) == 500 {
					frames++
				}
			})
			c.agent = speaker
			c.after(period)
			c.send(agentlab.Data("a", agentlab.Tone(500, rate, time.Second)))
			if c.after(5 * time.Second); frames < 48 {
				t.Errorf("%d Hz: %d of 50 frames", own, frames)
			}
		})
	}
}

func TestUtteranceAfterAnAbortedOne(t *testing.T) {
	for _, pause := range []time.Duration{0, 300 * time.Millisecond} {
		simulate(t, func(t *testing.T, c *call) {
			c.publish(agentlab.AddTrack("a", rate))
			c.send(agentlab.Data("a", turns(1)[:4063]))
			c.after(pause)
			c.send(agentlab.Data("a", slices.Concat(make([]byte, 2000), agentlab.Tone(900, rate, time.Second))))
			if played, _ := c.after(2 * time.Second); len(withPitch(played, 900)) < 47 {
				t.Errorf("after %v: %v", pause, played)
			}
		})
	}
}
