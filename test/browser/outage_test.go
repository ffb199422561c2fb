//go:build e2e

package browser

import (
	"fmt"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// recoveryLimit is what client/README.md promises, from the network's return.
const recoveryLimit = 3 * time.Second

// TestOutages: Chromium and Firefox are on a machine whose network fails, a third peer is not.
// After each fault all see and hear each other again, on the tracks they had. The long form takes
// ten minutes.
//
//fjord:soak waits for outages to pass
func TestOutages(t *testing.T) {
	provokes(t, networkLost, sessionLost, mediaFailed)
	overlap(t, heavy)
	lab := testkit.NewLab(t)
	server, laptop := lab.AddHost("10.77.0.1/24"), lab.AddHost("10.77.0.10/24")
	route := func() { laptop.Run("ip", "route", "replace", "default", "via", server.Addr()) }
	route()
	node := testkit.StartFjord(t, testkit.FjordOptions{Host: server, Env: map[string]string{
		"FJ_IP": "0.0.0.0", "FJ_PORT": "8080", "FJ_HOST": "10.77.0.1:8080", "FJ_CHECK_ORIGIN": "false",
		"FJ_WEBRTC_TURN_IP": server.Addr(), "FJ_WEBRTC_TURN_LISTEN_IP": "0.0.0.0", "FJ_WEBRTC_TURN_TCP_PORT": "3478",
	}}).WaitUp(t)
	m := &meeting{t: t, node: node, room: node.MustPostRoom(t, "").ID}
	var pages []*page
	var tracks [][]string
	for _, who := range []struct {
		name, browser string
		host          *testkit.Host
	}{{"steady", "chromium", server}, {"chromium", "chromium", laptop}, {"firefox", "firefox", laptop}} {
		b := startBridge(t, who.browser, "bridge.mjs", who.host)
		t.Cleanup(b.close)
		p := b.open(t, ownSDK, who.name)
		m.invite().enter(p, map[string]any{"reconnect": true})
		pages, tracks = append(pages, p), append(tracks, p.both())
	}
	everyoneSees(pages, tracks)

	const s = time.Second
	lost, unplugged, websocketOnly, calm := []time.Duration{15 * s}, []time.Duration{5 * s}, []time.Duration{5 * s}, s
	if soak() {
		lost, websocketOnly, calm = []time.Duration{5 * s, 30 * s, 120 * s}, []time.Duration{5 * s, 30 * s}, 20*s
		unplugged = lost
	}
	// survive lets a fault last. Without mend it stays, and the time counts from its start.
	survive := func(what string, lasts time.Duration, fault, mend func()) {
		t.Helper()
		fault()
		since := time.Now()
		time.Sleep(lasts)
		flowing := flowingAgain(pages, tracks)
		if mend != nil {
			what = fmt.Sprint(what, " for ", lasts)
			for _, p := range pages[1:] {
				p.until(joinLimit, "says that it reconnects", func(v view) bool { return v.Status == "reconnecting" })
			}
			mend()
			since = time.Now()
		}
		testkit.Deadline(t, recoveryLimit, what, flowing)
		t.Logf("%s: all are seen and heard in %.1f s", what, time.Since(since).Seconds())
		everyoneSees(pages, tracks)
		for _, p := range pages {
			p.until(joinLimit, "says that it is connected", func(v view) bool { return v.Status == "connected" })
		}
		time.Sleep(calm)
	}
	// Packets are dropped where they arrive, so that no sender gets an error.
	drop := func(toServer, toLaptop string) func() {
		return func() {
			const table = "table inet cut { chain in { type filter hook input priority 0; iifname eth0 %s drop; }; }\n"
			server.Nft(fmt.Sprintf(table, toServer))
			laptop.Nft(fmt.Sprintf(table, toLaptop))
		}
	}
	mend := func() { server.Mend(); laptop.Mend() }
	address := 10
	unplug := func() { laptop.Run("ip", "-4", "addr", "flush", "dev", "eth0") }
	plugElsewhere := func() {
		address++
		laptop.Run("ip", "addr", "add", fmt.Sprintf("10.77.0.%d/24", address), "dev", "eth0")
		route()
	}
	const drained = 700 * time.Millisecond // what was on its way has been played

	for _, lasts := range lost {
		survive("all packets are lost", lasts, drop("", ""), mend)
	}
	for _, lasts := range unplugged {
		survive("no network, then another", lasts, unplug, plugElsewhere)
	}
	for _, lasts := range websocketOnly {
		survive("only the websocket works", lasts, drop("th dport != 8080", "th sport != 8080"), mend)
	}
	survive("the address changes", drained, func() { unplug(); plugElsewhere() }, nil)
	survive("UDP is lost for good", drained, drop("meta l4proto udp", "meta l4proto udp"), nil)
	for _, p := range pages[1:] {
		p.until(joinLimit, "is on TCP", func(v view) bool { return v.Relay == "tcp" })
	}
	if v := pages[0].look(); v.emitted("joined", "") != 1 {
		t.Errorf("the peer whose network was fine has joined again: %v", v.Events)
	}
}

// flowingAgain returns a condition: since now, each page has decoded a frame of each other's video
// and received a packet of its sound. Counters begin anew with a new connection.
func flowingAgain(pages []*page, tracks [][]string) func() bool {
	count := func(r remote) int { return map[string]int{"video": r.Frames, "audio": r.Packets}[r.Kind] }
	var before []view
	for _, p := range pages {
		before = append(before, p.look())
	}
	return func() bool {
		time.Sleep(100 * time.Millisecond) // looking keeps browsers busy
		for i, p := range pages {
			now := p.look()
			for j, own := range tracks {
				for _, id := range own {
					if n := count(now.Tracks[id]); i != j && (n == 0 || n == count(before[i].Tracks[id])) {
						return false
					}
				}
			}
		}
		return true
	}
}
