//go:build bench && linux

package bench

import (
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	pb "github.com/fjord-media/fjord/proto"
)

// onsets measures how long the start of a tone takes from its sender to its receiver.
type onsets struct {
	mu     sync.Mutex
	delays []time.Duration
	frames int
}

// receiver returns a function that takes each frame, and reports whether the tone starts in it.
func (o *onsets) receiver(sent *atomic.Int64) func(pcm []float32) bool {
	quiet := 0
	return func(pcm []float32) bool {
		loud := slices.ContainsFunc(pcm, func(v float32) bool { return v > 0.1 })
		starts := loud && quiet > 3
		if quiet++; loud {
			quiet = 0
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.frames++; starts && sent.Load() != 0 {
			o.delays = append(o.delays, time.Since(time.Unix(0, sent.Load())))
		}
		return starts
	}
}

func (o *onsets) take() (delays []time.Duration, frames int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delays, frames, o.delays, o.frames = o.delays, o.frames, nil, 0
	return delays, frames
}

// startEcho adds a room with a speaker and an agent that repeats it, so both send all the time.
// The speaker waits for Disable(0, false). Only measured rooms decode, to leave the CPU to the server.
func startEcho(t *testing.T, f *testkit.Fjord, speech [][]byte, measured bool, toAgent, fromAgent *onsets) *sfupeer.Source {
	t.Helper()
	var spoken, echoed atomic.Int64
	room := f.MustPostRoom(t, "").ID
	_, token := agentlab.Add(t, f, room, `{}`)
	bot, received := agentlab.Dial(t, f, token), toAgent.receiver(&spoken)
	bot.Send(agentlab.AddTrack("echo", agentlab.Rate))
	bot.Read(func(d *pb.AgentResponse_TrackData) {
		var pcm []float32
		if measured {
			pcm = agentlab.Samples(d.GetData())
		}
		if received(pcm) {
			echoed.Store(time.Now().UnixNano())
		}
		bot.Send(agentlab.Data("echo", d.GetData()))
	})

	var added struct{ Data struct{ Token string } }
	if _, body, err := f.Do(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`); json.Unmarshal([]byte(body), &added) != nil {
		t.Fatal(body, err)
	}
	speaker, err := sfupeer.Enter(f.API, added.Data.Token, sfupeer.Options{KeepPath: true, Take: func(_ string, track *webrtc.TrackRemote) {
		decoder, _ := sound.NewMonoDecoder(8000)
		for heard := fromAgent.receiver(&echoed); ; {
			p, _, err := track.ReadRTP()
			if err != nil {
				return
			}
			var pcm []float32
			if measured {
				pcm, _ = decoder.Decode(p.Payload)
			}
			heard(pcm)
		}
	}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(speaker.Leave)
	microphone := &sfupeer.Source{ID: "mic", Kind: "audio", Codec: "opus", Payload: func(frame int) []byte {
		if frame%len(speech) == 0 {
			spoken.Store(time.Now().UnixNano())
		}
		return speech[frame%len(speech)]
	}}
	microphone.Disable(0, true)
	if err := speaker.Publish(microphone); err != nil {
		t.Fatal(err)
	}
	return microphone
}

// echoSpeech is a turn of two seconds, which begins with an onset.
func echoSpeech(t *testing.T) [][]byte {
	turn := slices.Concat(agentlab.Tone(500, sound.Rate, 1600*time.Millisecond), agentlab.Tone(0, sound.Rate, 400*time.Millisecond))
	return agentlab.Encode(t, slices.Concat(turn, turn))[100:] // the second turn, which the codec can loop
}

// startAgentNode starts a server that has one core to itself.
func startAgentNode(t *testing.T, binary string) *testkit.Fjord {
	f := testkit.StartFjord(t, testkit.FjordOptions{Binary: binary, Env: map[string]string{"GOMAXPROCS": "1"}}).WaitUp(t)
	pinApart(t, f.Pid)
	return f
}

// audioPercent is the share of the frames that so many tracks have in a time.
func audioPercent(frames, tracks int, elapsed time.Duration) float64 {
	return 100 * float64(frames) / (elapsed.Seconds() * 50 * float64(tracks))
}

// TestBenchAgents has as many agents as the sizing rules plan for a core. On a full core, every release would use the same CPU time.
func TestBenchAgents(t *testing.T) {
	const agents, period = 25, 16 * time.Second
	speech := echoSpeech(t)
	besideRelease(t, func(t *testing.T, binary string) []figure {
		f := startAgentNode(t, binary)
		var toAgent, fromAgent onsets
		var microphones []*sfupeer.Source
		for range agents {
			microphones = append(microphones, startEcho(t, f, speech, true, &toAgent, &fromAgent))
		}
		for _, m := range microphones {
			m.Disable(0, false)
		}
		time.Sleep(3 * time.Second)
		toAgent.take()
		fromAgent.take()
		began := time.Now()
		figures := []figure{{"CPU, % of a core", cpuPercent(t, f.Pid, period), similarCPU}}
		for i, o := range []*onsets{&toAgent, &fromAgent} {
			delays, frames := o.take()
			direction := []string{"to the agent", "from the agent"}[i]
			if len(delays) < agents {
				t.Fatalf("only %d onsets have arrived %s", len(delays), direction)
			}
			figures = append(figures,
				delayFigure(direction+": median", delays, 0.5, noMoreDelay+", and at most 60"), delayFigure(direction+": p99", delays, 0.99, ""),
				figure{direction + ": audio, %", audioPercent(frames, agents, time.Since(began)), "100"})
		}
		return append(figures, figure{"memory, MB", float64(rss(t, f.Pid) >> 20), ""})
	})
}
