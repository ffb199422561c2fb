//go:build bench && linux

package bench

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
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
// release 0.6.0. AGENTS is their number; by default 120, which is twice as many as such a node carries.
func TestBenchAgentOverload(t *testing.T) {
	const period = 20 * time.Second
	released, found := testkit.ReleaseBinary(t, "28a43990")
	agents, err := strconv.Atoi(cmp.Or(os.Getenv("AGENTS"), "120"))
	if !found || err != nil {
		t.Fatal("the comparison needs a clone with release 0.6.0, and a number in AGENTS")
	}
	turn := slices.Concat(agentlab.Tone(500, sound.Rate, 1600*time.Millisecond), agentlab.Tone(0, sound.Rate, 400*time.Millisecond))
	speech := agentlab.Encode(t, slices.Concat(turn, turn))[100:]
	for name, program := range map[string]string{"0.6.0": released, "now": ""} {
		t.Run(name, func(t *testing.T) {
			f := testkit.StartFjord(t, testkit.FjordOptions{Binary: program, Env: map[string]string{ // only a distributed node logs overload
				"GOMAXPROCS": "1", "FJ_DIST_ENABLED": "true", "FJ_DIST_NODE_NAME": "bench@localhost", "FJ_DIST_COOKIE": rand.Text(), "ERL_EPMD_PORT": testkit.FreePortText(t),
			}}).WaitUp(t)
			pinApart(t, f.Pid)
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
			time.Sleep(period)
			delays, sent := call.take()
			_, decoded := toAgent.take()
			row(name+": audio of the other call", fmt.Sprintf("%.1f %%", 100*float64(len(delays))/float64(sent)), "at least 98 %")
			row(name+": its delay, p99", millis(quantile(delays, 0.99)), "under 200 ms")
			row(name+": audio that the agents get", fmt.Sprintf("%.1f %%", 100*float64(decoded)/(period.Seconds()*50*float64(agents))), "")
			row(name+": the log reports overload", fmt.Sprint(strings.Contains(f.Log(), "cannot keep up")), "")
		})
	}
}
