//go:build e2e

package browser

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// lkRecoveries are the events of an automatic recovery, which would otherwise hide a fault.
var lkRecoveries = []string{"Reconnecting", "SignalReconnecting", "Disconnected", "TrackSubscriptionFailed"}

func (c lkClient) String() string {
	if c.twoConnections {
		return c.runtime + "-two"
	}
	return c.runtime
}

// joinEach spreads clients over the nodes.
func (l *lkLab) joinEach(t *testing.T, key string, clients ...lkClient) (peers []*lkPeer) {
	t.Helper()
	for _, with := range clients {
		l.runtime(with.runtime) // a starting browser would starve the participants
	}
	for i, with := range clients {
		peers = append(peers, l.join(t, with, with.String(), lkJoin{at: l.node(i), key: key}))
	}
	return peers
}

// lkExchange has everybody send a reliable packet, and waits until all others have it.
func lkExchange(peers []*lkPeer, text string) {
	for _, p := range peers {
		p.send(text)
	}
	for _, p := range peers {
		p.until("gets everybody's "+text, func(v lkView) bool {
			return !slices.ContainsFunc(peers, func(from *lkPeer) bool { return from != p && !slices.Contains(v.received("data", from.name), text) })
		})
	}
}

// All SDKs decode each other on two nodes. The long form adds Fjord's client, and a meeting in which
// browsers have only TURN over TLS.
func TestLiveKitMeeting(t *testing.T) {
	cert, key := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	testkit.WriteCertificate(t, cert, key, 1, "turn.test")
	l := startLiveKit(t, lkSetup{
		nodes: 2, path: lossyPath(),
		env:     map[string]string{"FJ_WEBRTC_TURN_TLS_PORT": "443", "FJ_WEBRTC_TURN_TLS_CERT_PATH": cert, "FJ_WEBRTC_TURN_TLS_KEY_PATH": key},
		control: fmt.Sprintf("turn: {enabled: true, domain: turn.test, tls_port: 443, cert_file: %q, key_file: %q, allow_restricted_peer_cidrs: [10.77.0.0/24]}", cert, key),
	})
	l.runtime("chromium")
	l.runtime("firefox")
	t.Run("UDP", func(t *testing.T) {
		lkMeeting(t, l, lkNodeTwo, lkChromium, lkFirefoxTwo, lkNode)
	})

	if !soak() {
		return
	}
	loseUDP(l.host, 100)
	// The Node SDK has no option to trust a test's certificate, so it moves to a machine with UDP.
	delete(l.bridges, "node")
	l.room, l.host = "firewalled", l.Clients
	// The browsers get the first node, which the certificate names. Over lossy TCP, Firefox can take
	// over a minute to send its upper layers.
	t.Run("TLS", func(t *testing.T) {
		lkMeeting(t, l, lkFirefox, lkNode, lkChromiumTwo)
	})
}

func lkMeeting(t *testing.T, l *lkLab, clients ...lkClient) {
	var peers []*lkPeer
	var media []lkMedia
	for i, with := range clients {
		p := l.join(t, with, with.String(), lkJoin{at: l.node(i)})
		// The microphone does not wait for the subscriptions, and the camera follows a received video.
		media = append(media, p.microphone())
		p.decodes(media...)
		peers, media = append(peers, p), append(media, p.camera(nil))
	}
	var ours *fjordGuest
	if soak() && lkControl() == "" { // a fifth participant leaves two cores no idle time
		ours = l.joinWithFjordClient(t)
		media = append(media, ours.media...)
	}
	allDecode := func() {
		for _, p := range peers {
			p.decodes(media...)
		}
		if ours != nil {
			ours.decodes(media...)
		}
	}
	allDecode()

	for _, p := range peers {
		p.call("unpublish", nil, nil)
	}
	for _, p := range peers {
		lkSwitchLayers(p, peers)
	}
	for _, p := range peers {
		media = append(slices.DeleteFunc(media, func(m lkMedia) bool { return m.from == p.name }), p.both()...)
	}
	allDecode()
	lkExchange(peers, "goodbye")
	for _, p := range peers {
		p.until("has lost the old tracks", func(v lkView) bool { return len(v.Tracks) == len(media)-2 })
		p.never(lkRecoveries...)
	}
}

// lkSwitchLayers has the browsers choose the layers of a new video. The Node SDK has no such call.
func lkSwitchLayers(publisher *lkPeer, peers []*lkPeer) {
	const lowHeight = 180 // at most

	// A frame is one packet, and Fjord takes a layer with fewer than five in a second for inactive.
	format := map[string]any{"rate": 12}
	if publisher.with.runtime == "node" { // the layers of a smaller video would have one size
		format["width"], format["height"] = 960, 540
	}
	video := publisher.camera(format)
	browsers := slices.DeleteFunc(slices.Clone(peers), func(p *lkPeer) bool { return p == publisher || p.with.sdk != lkBrowserSDK })
	for _, quality := range []string{"HIGH", "LOW", "HIGH"} {
		for _, p := range browsers {
			p.call("quality", map[string]any{"name": quality}, nil)
			p.until("shows "+quality+" of "+publisher.name, func(v lkView) bool {
				height := v.track(video).Height
				return height > 0 && (height <= lowHeight) == (quality == "LOW")
			})
		}
	}
	publisher.call("unpublish", nil, nil)
}

// RPC, a text stream and a file cross two nodes, with 5 % loss on the links of all participants and between the nodes.
func TestLiveKitData(t *testing.T) {
	overlap(t, light)
	l := startLiveKit(t, lkSetup{nodes: 2, path: netem.Shape{Delay: 1, Loss: 5}})
	peers := l.joinEach(t, "", lkChromium, lkNodeTwo, lkNode)
	for _, n := range l.Nodes {
		n.Lose(5)
	}
	for _, p := range peers {
		p.until("knows the others", func(v lkView) bool { return len(v.Participants) == len(peers)-1 })
	}
	lkExchange(peers, "hello")                // a channel's handshakes can outlast the time limit of an RPC
	text := strings.Repeat("zażółć 🙂 ", 3000) // several chunks
	for i, from := range peers {
		to := peers[(i+1)%len(peers)]
		if got := from.rpc(to.name, "echo", "hello"); got != from.name+": hello" {
			t.Errorf("%s answers %s with %q", to.name, from.name, got)
		}
		from.call("sendText", map[string]any{"text": text}, nil)
		to.until("reads the text", func(v lkView) bool { return slices.Equal(v.received("text", from.name), []string{text}) })
	}

	size, digest := 2_000_000, "" // more than all windows hold
	if soak() {
		size = 10_000_000
	}
	peers[0].call("sendFile", map[string]any{"size": size, "to": []string{peers[1].name}}, &digest)
	testkit.Within(t, time.Minute, "the file arrives intact", paced(func() bool {
		return slices.Equal(peers[1].look().received("file", peers[0].name), []string{digest})
	}))
	lkExchange(peers, "goodbye")
	if files := peers[2].look().received("file", peers[0].name); files != nil {
		t.Error("the file has also reached a participant to whom it was not addressed")
	}
	for _, p := range peers {
		p.never(lkRecoveries...)
	}
}

// While one receiver's process is stopped, another on its node gets more than all windows hold, before
// the server gives up on the first.
//
//fjord:soak sends 3.5 MB to each receiver
func TestLiveKitStalledReceiver(t *testing.T) {
	overlap(t, light)
	l := startLiveKit(t, lkSetup{nodes: 2})
	sender := l.join(t, lkChromium, "sender", lkJoin{at: l.node(0)})
	reader, stalled := l.join(t, lkChromiumTwo, "reader", lkJoin{at: l.node(1)}), l.join(t, lkNode, "stalled", lkJoin{at: l.node(1)})
	peers := []*lkPeer{sender, reader, stalled}
	for _, p := range peers {
		p.until("knows the others", func(v lkView) bool { return len(v.Participants) == len(peers)-1 })
	}
	lkExchange(peers, "hello")
	signal := func(s syscall.Signal) {
		if err := syscall.Kill(stalled.number, s); err != nil {
			t.Error(err)
		}
	}
	signal(syscall.SIGSTOP)
	defer signal(syscall.SIGCONT)

	texts := []string{"hello"}
	for i := range 250 {
		texts = append(texts, strconv.Itoa(i))
	}
	complete := func(v lkView) bool { return slices.Equal(v.received("data", sender.name), texts) }
	sender.call("send", map[string]any{"texts": texts[1:], "size": 14_000}, nil)
	reader.until("gets all packets in order", complete)
	reader.never("ParticipantDisconnected")
	sender.never(lkRecoveries...)
	reader.never(lkRecoveries...)

	signal(syscall.SIGCONT)
	stalled.until("gets all packets, or learns of the interruption", func(v lkView) bool { return complete(v) || v.emitted("Reconnecting") > 0 })
}

// Encrypted VP8, H.264 and audio reach late joiners on another node, also at 15 % loss.
func TestLiveKitEncryption(t *testing.T) {
	const key = "a shared passphrase"
	l := startLiveKit(t, lkSetup{nodes: 2, path: netem.Shape{Delay: 10}})
	first, late := lkJoin{at: l.node(0), key: key}, lkJoin{at: l.node(1), key: key}
	ana, ben := l.join(t, lkChromiumTwo, "ana", first), l.join(t, lkNode, "ben", first)
	h264, voice := ana.camera(map[string]any{"codec": "h264"}), ana.microphone()
	vp8 := ben.camera(nil)
	media := []lkMedia{h264, voice, vp8}
	ana.decodes(media...)
	ben.decodes(media...)

	browser, native := l.join(t, lkChromium, "browser", late), l.join(t, lkNodeTwo, "native", late)
	for _, p := range []*lkPeer{browser, native} {
		v := p.decodes(media...)
		if !strings.EqualFold(v.track(h264).Codec+v.track(vp8).Codec, "video/H264video/VP8") || slices.ContainsFunc(v.Tracks, func(t lkTrack) bool { return !t.Encrypted }) {
			t.Errorf("%s receives %+v", p.name, v.Tracks)
		}
	}

	loseUDP(l.host, 15)
	// A server would add RED within the first period.
	const period = 5 * 48_000 // samples
	listen := func(from lkTrack) lkTrack {
		return browser.until("listens", func(v lkView) bool { return v.track(voice).Samples > from.Samples+period }).track(voice)
	}
	before := listen(listen(lkTrack{Samples: -period}))
	now := listen(before)
	share := float64(now.Concealed-before.Concealed) / float64(now.Samples-before.Samples)
	if t.Logf("%.1f %% of the audio is concealed", 100*share); share >= 0.15 {
		t.Error("want under 15 %")
	}
	for _, p := range []*lkPeer{ana, ben, browser, native} {
		p.decodes(media...)
		p.never("EncryptionError")
	}
}

// Each SDK resumes after a cut websocket, at any node, and joins again after its node was killed.
func TestLiveKitRecovery(t *testing.T) {
	overlap(t, heavy)
	l := startLiveKit(t, lkSetup{nodes: 3, path: lossyPath()})
	clients := []lkClient{lkChromium, lkChromiumTwo, lkNode}
	if soak() {
		clients = append(clients, lkFirefox, lkFirefoxTwo)
	}
	var peers []*lkPeer
	var media []lkMedia
	for _, with := range clients {
		peers = append(peers, l.join(t, with, with.String(), lkJoin{at: l.node(0)}))
	}
	// This version keeps resuming a session that the server has refused, and then gives up. Its node stays.
	peers = append(peers, l.join(t, lkNodeTwo, "elsewhere", lkJoin{at: l.node(1)}))
	for _, p := range peers {
		media = append(media, p.camera(map[string]any{"width": 160, "height": 90, "simulcast": false}))
	}
	media = append(media, peers[0].microphone(), peers[2].microphone())
	allDecode := func() {
		for _, p := range peers {
			p.decodes(media...)
		}
	}
	allDecode()
	lkExchange(peers, "joined")

	affected := peers
	haveReconnected := func(times int) func() bool {
		return paced(func() bool {
			return !slices.ContainsFunc(affected, func(p *lkPeer) bool { return p.look().emitted("Reconnected") < times })
		})
	}
	for _, p := range affected {
		p.link.cut()
	}
	testkit.Within(t, joinLimit, "all have resumed", haveReconnected(1))
	media = append(media, peers[1].microphone(), peers[len(clients)].microphone()) // both directions still negotiate
	allDecode()
	lkExchange(peers, "resumed")
	for _, p := range peers {
		p.never("TrackUnsubscribed", "ParticipantDisconnected", "Disconnected")
	}

	l.node(0).Kill(t)
	if affected = peers[:len(clients)]; lkControl() != "" {
		l.startControl()
		peers, media = affected, slices.DeleteFunc(media, func(m lkMedia) bool { return m.from == "elsewhere" })
	}
	testkit.Deadline(t, 10*time.Second, "all are back", haveReconnected(2))
	allDecode()
	lkExchange(peers, "back")
}

// Two pages with the VideoConference component show each other's camera and chat.
//
//fjord:soak TestLiveKitMeeting has the SDK; this adds LiveKit's React components
func TestLiveKitVideoConference(t *testing.T) {
	overlap(t, light)
	l := startLiveKit(t, lkSetup{nodes: 2, path: lossyPath()})
	var pages []*page
	for i, name := range []string{"Ana", "Ben"} {
		p := l.runtime("chromium").openProgram(t, "livekit/conference.jsx", lkBrowserSDK, name)
		p.call("join", map[string]any{"url": "ws://" + spanlab.Balancer, "token": lkToken(l.room, strconv.Itoa(i), map[string]any{"name": name}), "label": i + 1}, nil)
		pages = append(pages, p)
	}
	var shown struct {
		Tile, Chat, Speaking string
		Label, Value         int
	}
	shows := func(p *page, what string, cond func() bool) {
		testkit.Within(t, mediaLimit, p.name+" shows "+what, paced(func() bool {
			p.call("look", nil, &shown)
			return cond()
		}))
	}
	for i, p := range pages {
		frames := map[int]bool{}
		shows(p, "the other's name and camera", func() bool {
			if shown.Label == 2-i {
				frames[shown.Value] = true
			}
			return len(frames) > 3 && shown.Tile == pages[1-i].name
		})
		shows(p, "that the other speaks", func() bool { return shown.Speaking == "true" })
	}
	for i, p := range pages {
		p.call("chat", map[string]any{"text": fmt.Sprint("message ", i)}, nil)
		shows(pages[1-i], "the message", func() bool { return shown.Chat == fmt.Sprint(p.name, ": message ", i) })
	}
}
