//go:build e2e && bench

package browser

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// TestBenchVoice measures how much of a new speaker's talk a pool plays beside 20 noisy microphones.
// Those send the levels of their noises with silent payloads, so all audio that Chromium decodes is
// speech. A second call in the page subscribes only to the speaker, and is the reference.
func TestBenchVoice(t *testing.T) {
	c := spanlab.Start(t, nil)
	room, here, there, _ := c.Room("")
	connect := func(at *spanlab.Node, slots int, take func(string, *webrtc.TrackRemote), sources ...*sfupeer.Source) *spanlab.Peer {
		p, err := c.Connect(at.Address, at.AddPeer(room), func(o *sfupeer.Options) { o.Pool, o.Take = &sfupeer.Pool{Audio: slots}, take }, sources...)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	for i := range 20 {
		levels := sounds.Noise(sounds.Noises()[i%len(sounds.Noises())], uint64(i)).Levels()
		connect(here, 1, nil, &sfupeer.Source{
			ID: fmt.Sprint("noise", i), Kind: "audio", Codec: "opus",
			LevelOf: func(frame int) uint8 { return levels[frame%len(levels)] }, Payload: func(int) []byte { return []byte(sound.SilentPacket) },
		})
	}
	var received sync.Map
	listener := connect(here, 5, func(_ string, track *webrtc.TrackRemote) {
		for p, _, err := track.ReadRTP(); err == nil; p, _, err = track.ReadRTP() {
			received.Store(string(p.Payload), true)
		}
	})
	url := "http://" + here.Address + "/client.js"
	page := &caller{openOn(t, newest.browser, c.Clients, url).visit("listener", url, 1280, 800), ""}
	page.run(fmt.Sprintf(`const { join } = await import("/client.js");
		globalThis.calls = [await join(location.host, %q, { pool: true }), await join(location.host, %q, { pool: true, autoSubscribe: false })];
		globalThis.energies = () => Promise.all(calls.map(async (call) => [...(await call.getStatistics()).values()]
			.reduce((sum, r) => sum + (r.type === "inbound-rtp" && r.totalAudioEnergy || 0), 0)))`, here.AddPeer(room).Token, here.AddPeer(room).Token))

	speech := sounds.Speech(t, "en", sounds.Talk+" "+sounds.Talk, 26)
	levels, packets := speech.Levels(), speech.Opus(t)
	for i, at := range []*spanlab.Node{here, here, there, there} {
		source, position := recital(fmt.Sprint("talk", i), levels, packets)
		source.NoLevel = i%2 == 1
		speaker := connect(at, 1, nil, source).Account.Peer.ID
		page.run(fmt.Sprintf(`calls[1].subscribe({ id: %q })`, speaker))
		testkit.Within(t, time.Minute, "the speaker is silent, without a slot", func() bool { return source.Sent() > 200 && listener.SlotOf(source.ID) == "" })
		var before, after [2]float64
		page.do("evaluate", map[string]any{"code": `energies()`}, &before)
		received.Clear()
		position.Store(0)
		testkit.Within(t, time.Minute, "the talk ends", func() bool { return int(position.Load()) > len(packets)+50 })
		page.do("evaluate", map[string]any{"code": `energies()`}, &after)
		arrived := func(packet []byte) bool { _, ok := received.Load(string(packet)); return ok }
		seats := here.Seats(room)
		fmt.Printf("across nodes %t, with levels %t: Chromium decodes %.1f %% of the energy; Pion misses %d of %d packets, %d ms at the start\n",
			seats[speaker] != seats[listener.Account.Peer.ID], !source.NoLevel, 100*(after[0]-before[0])/(after[1]-before[1]),
			len(slices.DeleteFunc(slices.Clone(packets), arrived)), len(packets), 20*slices.IndexFunc(packets, arrived))
	}
}

// recital is silent until its position is set to 0, and then sends the packets once.
func recital(id string, levels []uint8, packets [][]byte) (*sfupeer.Source, *atomic.Int64) {
	position, level := new(atomic.Int64), uint8(0)
	position.Store(int64(len(packets)))
	return &sfupeer.Source{ID: id, Kind: "audio", Codec: "opus", LevelOf: func(int) uint8 { return level }, Payload: func(int) []byte {
		if i := int(position.Add(1)) - 1; i < len(packets) {
			level = levels[i]
			return packets[i]
		}
		level = 127
		return []byte(sound.SilentPacket)
	}}, position
}
