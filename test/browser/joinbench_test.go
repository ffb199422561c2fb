//go:build e2e && bench

package browser

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit"
)

// joinTimes are milliseconds since the page began to join (page.js, timeJoin).
type joinTimes struct {
	FirstAudio, LastAnswer float64
	Rounds, Ready, Offer   int
	Answer                 int
	Stable                 bool
}

// TestBenchJoin measures one Chromium that joins Pion publishers, each with a camera and a microphone.
// The last three speak. Bytes are those of the websocket on the wire.
func TestBenchJoin(t *testing.T) {
	for _, people := range []int{100, 300} {
		t.Run(fmt.Sprint(people), func(t *testing.T) {
			m := meet(t, newest, `{}`)
			for n := range people {
				m.addPublisher(fmt.Sprint(n), n >= people-3)
			}
			for _, sdk := range []string{newest.sdk, ownSDK} {
				t.Run(sdk, func(t *testing.T) { m.measureJoin(t, sdk, people) })
			}
		})
	}
}

func (m *meeting) measureJoin(t *testing.T, sdk string, people int) {
	var up, down atomic.Int64
	p, invited := open(t, client{browser: "chromium", sdk: sdk}, "viewer"), m.invite()
	p.call("timeJoin", map[string]any{"host": countingProxy(t, invited.Host, &up, &down), "token": invited.Token, "metadata": map[string]any{}}, nil)
	// The negotiation has finished when no round has begun for a while.
	settle := func(rounds int) (times joinTimes) {
		var before joinTimes
		since := time.Now()
		testkit.Within(t, 3*time.Minute, "the negotiation finishes", func() bool {
			time.Sleep(500 * time.Millisecond)
			if p.call("joinTimes", nil, &times); times != before {
				before, since = times, time.Now()
			}
			return times.Stable && times.Rounds > rounds && times.FirstAudio > 0 && time.Since(since) > 8*time.Second
		})
		return times
	}
	joined := settle(0)
	fmt.Printf("%d publishers, %s: a join uploads %d kB and downloads %d kB; first audio %.1f s; %d tracks after %.1f s and %d rounds; offer %d kB, answer %d kB\n",
		people, sdk, up.Swap(0)/1000, down.Swap(0)/1000, joined.FirstAudio/1000, joined.Ready, joined.LastAnswer/1000, joined.Rounds, joined.Offer/1000, joined.Answer/1000)
	later := m.addPublisher("later", true)
	defer later.Leave()
	settle(joined.Rounds)
	fmt.Printf("%d publishers, %s: a later join uploads %d kB and downloads %d kB\n", people, sdk, up.Load()/1000, down.Load()/1000)
}

// addPublisher joins one that receives nothing and sends few packets, so that the browser gets the CPU.
func (m *meeting) addPublisher(name string, speaks bool) *mediaclient.Socket {
	m.t.Helper()
	_, body, err := m.node.Do(http.MethodPost, "/room/"+m.room+"/peer", `{"type":"webrtc","permissions":{"subscribe":false}}`)
	var added struct{ Data struct{ Token string } }
	if err != nil || json.Unmarshal([]byte(body), &added) != nil {
		m.t.Fatalf("add a peer: %s, %v", body, err)
	}
	microphone := &mediaclient.Source{
		ID: "silent-" + name, Kind: "audio", Codec: "opus", Level: 127, Interval: 400 * time.Millisecond, // as with DTX
		Payload: func(int) []byte { return []byte{0xf8, 0xff, 0xfe} },
	}
	if speaks {
		microphone.ID, microphone.Level, microphone.Interval = "speaker-"+name, 20, 0
	}
	camera := &mediaclient.Source{ID: "camera-" + name, Kind: "video", Codec: "VP8", Interval: time.Second, Packets: 1}
	s, err := mediaclient.Enter(m.node.API, added.Data.Token, mediaclient.Options{}, nil)
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(s.Leave)
	for _, source := range []*mediaclient.Source{microphone, camera} {
		if err := s.Publish(source); err != nil {
			m.t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
	defer cancel()
	if err := s.Await(ctx, s.Connected); err != nil {
		m.t.Fatalf("publisher %s: %v", name, err)
	}
	return s
}

// countingProxy passes one connection on, and returns its own address.
func countingProxy(t *testing.T, target string, up, down *atomic.Int64) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	pass := func(from, to net.Conn, count *atomic.Int64) {
		defer func() { _ = to.Close() }()
		for b := make([]byte, 64<<10); ; {
			n, err := from.Read(b)
			if count.Add(int64(n)); err != nil {
				return
			}
			_, _ = to.Write(b[:n]) // the other direction notices a failure
		}
	}
	go func() {
		browser, err := listener.Accept()
		if err != nil {
			return
		}
		if server, err := net.Dial("tcp", target); err == nil {
			go pass(browser, server, up)
			pass(server, browser, down)
		}
	}()
	return listener.Addr().String()
}
