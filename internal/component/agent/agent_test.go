package agent_test

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/component/agent"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	pb "github.com/fjord-media/fjord/proto"
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/rtp"
)

const (
	rate   = agentlab.Rate
	period = 20 * time.Millisecond
)

// frame is audio as it has arrived, on simulated time.
type frame struct {
	at        time.Duration
	timestamp uint32
	pitch     int
}

// call is a room with an agent, and another endpoint that decodes the agent's first track.
type call struct {
	t       *testing.T
	agent   *agent.Agent
	room    *sfu.Room
	member  *sfu.Member
	began   time.Time
	decoder *sound.Decoder

	mu              sync.Mutex
	track           *sfu.Track
	played, decoded []frame // by the agent, and for it
}

func simulate(t *testing.T, test func(t *testing.T, c *call)) {
	engine := sfupeer.NewLab(t).Engine
	synctest.Test(t, func(t *testing.T) {
		room, err := engine.NewRoom(sfu.RoomOptions{ID: "r"})
		check(t, err)
		defer room.Close()
		c := &call{t: t, room: room, began: time.Now(), agent: agent.New(room, agent.Options{ID: "bot", SampleRate: rate})}
		c.decoder, err = sound.NewMonoDecoder(rate)
		check(t, errors.Join(err, room.AddEndpoint(c)))
		c.agent.Attach(c.receive)
		test(t, c)
	})
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (c *call) Info() sfu.EndpointInfo { return sfu.EndpointInfo{ID: "ana"} }
func (c *call) Evicted(error)          {}
func (c *call) Ended()                 {}

func (c *call) Notify(n sfu.Notice) {
	switch n := n.(type) {
	case sfu.Joined:
		c.member = n.Member
	case sfu.TracksPublished:
		c.track = n.Tracks[0]
	}
}

func (c *call) Forward(_ int, batch []*rtp.Packet) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range batch {
		pcm, err := c.decoder.Decode(p.Payload())
		if err != nil {
			c.t.Error(err)
		}
		c.played = append(c.played, frame{time.Since(c.began), p.Timestamp, agentlab.Pitch(pcm, rate)})
	}
}

func (c *call) receive(message []byte) {
	var r pb.AgentResponse
	if err := proto.Unmarshal(message, &r); err != nil || r.GetTrackData().GetPeerId() != "ana" || len(r.GetTrackData().GetData()) != 2*rate/50 {
		c.t.Errorf("the agent received %v, %v", &r, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.decoded = append(c.decoded, frame{at: time.Since(c.began), pitch: agentlab.Pitch(agentlab.Samples(r.GetTrackData().GetData()), rate)})
}

func (c *call) try(requests ...*pb.AgentRequest) error {
	for _, r := range requests {
		message, _ := proto.Marshal(r)
		if err := c.agent.Receive(message); err != nil {
			return err
		}
	}
	return nil
}

func (c *call) send(requests ...*pb.AgentRequest) { c.t.Helper(); check(c.t, c.try(requests...)) }

func (c *call) publish(r *pb.AgentRequest) {
	c.send(r)
	c.track.Subscribe(c)
}

// after sleeps, and returns the frames so far.
func (c *call) after(d time.Duration) (played, decoded []frame) {
	time.Sleep(d)
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.played), slices.Clone(c.decoded)
}

func withPitch(frames []frame, pitch int) []frame {
	return slices.DeleteFunc(slices.Clone(frames), func(f frame) bool { return f.pitch != pitch })
}

func opusTrack(id string) *pb.AgentRequest {
	r := agentlab.AddTrack(id, 48000)
	r.GetAddTrack().CodecParams.Encoding = pb.AgentRequest_ENCODING_OPUS
	return r
}

func TestBurstsArePaced(t *testing.T) {
	for name, own := range map[string]int{"8 kHz": 8000, "16 kHz": 16000, "22.05 kHz": 22050, "32 kHz": 32000, "44.1 kHz": 44100, "24 kHz": 24000, "48 kHz": 48000, "Opus": 0} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, c *call) {
				chunks, add := agentlab.Packets(t, 500, time.Second), opusTrack("a")
				if own != 0 { // in chunks that split samples
					chunks, add = slices.Collect(slices.Chunk(agentlab.Tone(500, own, time.Second), 777)), agentlab.AddTrack("a", uint32(own))
				}
				c.publish(add)
				for _, chunk := range chunks {
					c.send(agentlab.Data("a", chunk))
				}
				c.after(time.Second / 2)
				if speaks, _ := c.track.Speech(); !speaks {
					t.Error("the agent does not count as speaking")
				}
				played, _ := c.after(time.Second)
				for i, f := range played[:50] {
					if f.at != time.Duration(i)*period || f.timestamp != played[0].timestamp+uint32(i)*960 || i > 0 && f.pitch != 500 {
						t.Fatalf("frame %d: %+v", i, f)
					}
				}
				if speaks, _ := c.track.Speech(); speaks || played[len(played)-1].pitch != 0 {
					t.Error("no silence follows")
				}
			})
		})
	}
}

func TestInterruptDropsTheQueue(t *testing.T) {
	simulate(t, func(t *testing.T, c *call) {
		c.publish(agentlab.AddTrack("a", rate))
		c.send(agentlab.Data("a", agentlab.Tone(500, rate, time.Minute)[1:]))
		c.after(time.Second + period/2)
		c.send(agentlab.Interrupt("a"), agentlab.Data("a", agentlab.Tone(900, rate, time.Second)))
		played, _ := c.after(5 * time.Second)
		if next := withPitch(played, 900); len(next) < 48 || next[0].at > time.Second+2*period {
			t.Errorf("after the interrupt: %v", next)
		}
	})
}

// Jitter costs no audio, a last partial frame is played, and timestamps follow the clock over a pause.
func TestUnevenAudio(t *testing.T) {
	simulate(t, func(t *testing.T, c *call) {
		c.publish(agentlab.AddTrack("a", rate))
		for i := range 50 {
			c.send(agentlab.Data("a", agentlab.Tone(500, rate, period)))
			c.after([]time.Duration{50, 0, 10, 20, 20}[i%5] * time.Millisecond)
		}
		if played, _ := c.after(0); len(withPitch(played[1:], 500)) != 49 {
			t.Errorf("with jitter: %v", played)
		}
		before, _ := c.after(10 * time.Second)
		c.send(agentlab.Data("a", agentlab.Tone(500, rate, 15*time.Millisecond)))
		played, _ := c.after(3 * period)
		if f := played[len(before)]; f.pitch == 0 || (time.Duration(f.timestamp-played[0].timestamp)*time.Second/48000-f.at).Abs() > 2*period {
			t.Errorf("after the pause: %+v, the first was %+v", f, played[0])
		}
		if len(before) > 50+10+25 {
			t.Errorf("an idle track has sent %d packets", len(before)-50)
		}
	})
}

func TestMutedAudioIsDiscarded(t *testing.T) {
	simulate(t, func(t *testing.T, c *call) {
		c.publish(agentlab.AddTrack("a", rate))
		c.agent.SetRules(sfu.Rules{Permissions: sfu.DefaultPermissions(), Muted: []string{"a"}})
		c.send(agentlab.Data("a", agentlab.Tone(500, rate, time.Second)), agentlab.Data("a", agentlab.Tone(900, rate, time.Second)))
		if played, _ := c.after(1500 * time.Millisecond); len(played) > 0 {
			t.Errorf("muted: %v", played)
		}
		c.agent.SetRules(sfu.Rules{Permissions: sfu.DefaultPermissions()})
		if played, _ := c.after(time.Second); len(withPitch(played, 500)) > 0 || len(withPitch(played, 900)) == 0 {
			t.Errorf("unmuted: %v", played)
		}
	})
}

func TestReceivedAudioIsContinuous(t *testing.T) {
	simulate(t, func(t *testing.T, c *call) {
		feed, err := c.member.Feed(sfu.TrackConfig{ID: "mic", Kind: sfu.Audio, Codec: "opus", ClockRate: 48000})
		check(t, err)
		speak := func(lost func(int) bool) {
			for i, packet := range agentlab.Packets(t, 600, time.Second) {
				if synctest.Wait(); !lost(i) {
					check(t, feed.Write(packet, uint32(time.Since(c.began).Milliseconds()*48), false))
				}
				time.Sleep(period)
			}
		}
		speak(func(i int) bool { return i%10 == 5 })
		if _, decoded := c.after(0); len(decoded) != 50 || decoded[0].at != 0 || len(withPitch(decoded[1:], 0)) > 0 {
			t.Errorf("with loss: %v", decoded)
		}
		if _, decoded := c.after(time.Second); len(withPitch(decoded[50:], 0)) < 45 {
			t.Errorf("in a pause: %v", decoded[50:])
		}
		speak(func(int) bool { return false })
		if _, decoded := c.after(0); len(decoded) != 150 {
			t.Errorf("%d frames in three seconds", len(decoded))
		}
		_, before := c.after(time.Minute)
		if len(before) != 250 {
			t.Errorf("%d frames of silence after the speaker has stopped", len(before)-150)
		}
		c.agent.SetRules(sfu.Rules{})
		speak(func(int) bool { return false })
		if _, decoded := c.after(0); len(decoded) != len(before) || feed.Track().Subscribers() > 0 {
			t.Error("the agent receives audio without the permission")
		}
	})
}

func TestBadRequests(t *testing.T) {
	changed := func(change func(*pb.AgentRequest_AddTrack)) []*pb.AgentRequest {
		r := agentlab.AddTrack("b", rate)
		change(r.GetAddTrack())
		return []*pb.AgentRequest{r}
	}
	var many []*pb.AgentRequest
	for _, id := range "12345678" {
		many = append(many, agentlab.AddTrack(string(id), rate))
	}
	large := make([]byte, 9<<20)
	for want, requests := range map[string][]*pb.AgentRequest{
		"unsupported request":            {{}},
		`interruptTrack: unknown track`:  {agentlab.Interrupt("b")},
		`"a" exists already`:             {agentlab.AddTrack("a", rate)},
		"48000, got 44000":               {agentlab.AddTrack("b", 44000)},
		"id must have":                   {agentlab.AddTrack("", rate)},
		"1 channel":                      changed(func(r *pb.AgentRequest_AddTrack) { r.CodecParams.Channels = 2 }),
		"pcm16 or opus":                  changed(func(r *pb.AgentRequest_AddTrack) { r.CodecParams = nil }),
		"must be audio":                  changed(func(r *pb.AgentRequest_AddTrack) { r.Track.Type = pb.ServerMessage_TRACK_TYPE_VIDEO }),
		"not valid JSON":                 changed(func(r *pb.AgentRequest_AddTrack) { r.Track.Metadata = "{" }),
		"one Opus packet":                {opusTrack("b"), agentlab.Data("b", []byte("OggS"))},
		"at most 8 tracks":               many,
		"more than 16 MiB of audio are ": {agentlab.AddTrack("b", rate), agentlab.Data("a", large), agentlab.Interrupt("a"), agentlab.Data("a", large), agentlab.Data("b", large)},
	} {
		simulate(t, func(t *testing.T, c *call) {
			c.send(agentlab.AddTrack("a", rate))
			c.send(requests[:len(requests)-1]...)
			var refused *agent.RequestError
			if err := c.try(requests[len(requests)-1]); !errors.As(err, &refused) || !strings.Contains(refused.Reason, want) {
				t.Errorf("%v, want %s", err, want)
			}
		})
	}
}

func FuzzReceive(f *testing.F) {
	caption := agentlab.Caption(&pb.AgentRequest_Caption{Id: "1", TrackId: "a", Text: "Hello", Final: true})
	for _, r := range []*pb.AgentRequest{agentlab.AddTrack("c", rate), agentlab.Data("a", []byte{1, 2, 3}), agentlab.Data("b", []byte{0xfb, 3, 1}), agentlab.Interrupt("a"), caption} {
		message, _ := proto.Marshal(r)
		f.Add(message)
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		simulate(t, func(t *testing.T, c *call) {
			c.send(agentlab.AddTrack("a", rate), opusTrack("b"))
			var refused *agent.RequestError
			err := c.agent.Receive(message)
			if err != nil && !errors.As(err, &refused) && !strings.HasPrefix(err.Error(), "captureImage") {
				t.Error(err)
			}
			c.after(time.Second)
			c.send(agentlab.AddTrack("after a crash this fails", rate))
		})
	})
}

func TestCaptureImageKeepsTheAgent(t *testing.T) {
	simulate(t, func(t *testing.T, c *call) {
		request := &pb.AgentRequest{}
		request.ProtoReflect().SetUnknown([]byte("\x32\x03\x0a\x01a"))
		var refused *agent.RequestError
		err := c.try(request)
		if err == nil || errors.As(err, &refused) {
			t.Errorf("%v, want an error that is only logged", err)
		}
	})
}

func TestLateRequestsAreIgnored(t *testing.T) {
	simulate(t, func(_ *testing.T, c *call) {
		remove := &pb.AgentRequest{Content: &pb.AgentRequest_RemoveTrack_{RemoveTrack: &pb.AgentRequest_RemoveTrack{TrackId: "a"}}}
		chunk := &pb.AgentRequest{Content: &pb.AgentRequest_TrackData_{TrackData: &pb.AgentRequest_TrackData{TrackId: "a", Data: []byte{1, 2}}}}
		c.send(agentlab.AddTrack("a", rate), remove, chunk, agentlab.Interrupt("a"), remove)
	})
}
