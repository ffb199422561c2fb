//go:build bench && linux

package bench

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// startBystanders adds a call of two clients. The result has the delay of each packet, and counts those that are sent.
func startBystanders(t *testing.T, f *testkit.Fjord) *onsets {
	t.Helper()
	call, room := &onsets{}, f.MustPostRoom(t, "").ID
	take := func(_ string, track *webrtc.TrackRemote) {
		for {
			p, _, err := track.ReadRTP()
			if err != nil {
				return
			}
			sent := time.Unix(0, int64(binary.BigEndian.Uint64(p.Payload[len(sound.SilentPacket):])))
			call.mu.Lock()
			call.delays = append(call.delays, time.Since(sent))
			call.mu.Unlock()
		}
	}
	for range 2 {
		var added struct{ Data struct{ Token string } }
		_, body, err := f.Do(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`)
		if json.Unmarshal([]byte(body), &added) != nil {
			t.Fatal(body, err)
		}
		client, err := sfupeer.Enter(f.API, added.Data.Token, sfupeer.Options{KeepPath: true, Take: take}, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Leave)
		err = client.Publish(&sfupeer.Source{ID: "mic" + added.Data.Token[len(added.Data.Token)-8:], Kind: "audio", Codec: "opus", Payload: func(int) []byte {
			call.mu.Lock()
			defer call.mu.Unlock()
			call.frames++
			return binary.BigEndian.AppendUint64([]byte(sound.SilentPacket), uint64(time.Now().UnixNano()))
		}})
		if err != nil {
			t.Fatal(err)
		}
	}
	return call
}

// TestBenchAgentOverload measures a call of two clients on a node with one core and too many agents, beside
// the last release. AGENTS is their number; by default 100, which is at least twice as many as such a node carries.
func TestBenchAgentOverload(t *testing.T) {
	const period = 20 * time.Second
	agents, err := strconv.Atoi(cmp.Or(os.Getenv("AGENTS"), "100"))
	if err != nil {
		t.Fatal("AGENTS is not a number")
	}
	speech := echoSpeech(t)
	besideRelease(t, func(t *testing.T, binary string) []figure {
		f := startAgentNode(t, binary)
		var toAgent, fromAgent onsets
		var microphones []*sfupeer.Source
		call := startBystanders(t, f)
		for range agents {
			microphones = append(microphones, startEcho(t, f, speech, false, &toAgent, &fromAgent))
		}
		for _, m := range microphones {
			m.Disable(0, false)
		}
		time.Sleep(5 * time.Second)
		call.take()
		toAgent.take()
		fromAgent.take()
		began := time.Now()
		cpu := cpuPercent(t, f.Pid, period)
		elapsed := time.Since(began)
		delays, sent := call.take()
		_, decoded := toAgent.take()
		_, encoded := fromAgent.take()
		return []figure{
			{"the other call: audio, %", 100 * float64(len(delays)) / float64(sent), "at least 98"},
			delayFigure("the other call: median", delays, 0.5, ""),
			delayFigure("the other call: p99", delays, 0.99, "under 200"),
			{"audio to the agents, %", audioPercent(decoded, agents, elapsed), ""},
			{"audio from the agents, %", audioPercent(encoded, agents, elapsed), ""},
			{"CPU time for a frame in either direction, µs", cpu / 100 * float64(elapsed.Microseconds()) / float64(decoded+encoded), ""},
			{"warnings of overload in the log", float64(strings.Count(f.Log(), "cannot keep up")), "1"},
		}
	})
}
