//go:build e2e

package browser

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// A room's codec is what travels in both directions.
func TestCodecs(t *testing.T) {
	overlap(t, light)
	for codec, mime := range map[string]string{"vp8": "video/VP8", "h264": "video/H264"} {
		t.Run(codec, func(t *testing.T) {
			eachSDK(t, bothSDKs, func(t *testing.T, with client) {
				m := meet(t, with, fmt.Sprintf(`{"videoCodec":%q}`, codec))
				a := m.join("a")
				camera := a.camera(nil)
				b := m.join("b")
				back := b.camera(nil)
				sent, received := a.progress(back), b.progress(camera)
				if got := received.Tracks[camera].Codec; got != mime {
					t.Errorf("received %s, want %s", got, mime)
				}
				if len(sent.Outbound) == 0 {
					t.Error("the publisher reports no outbound stream")
				}
				for _, o := range sent.Outbound {
					if o.Codec != mime {
						t.Errorf("sent %s, want %s", o.Codec, mime)
					}
				}
			})
		})
	}
}

// A Firefox that has not loaded its H264 yet keeps its sound in a room that takes
// nothing else, and stays; only its camera is refused.
//
//fjord:soak TestCodecsThatASubscriberLacks has a Firefox without H.264; this one also publishes
func TestWithoutTheRoomsCodec(t *testing.T) {
	overlap(t, light)
	m := meet(t, firefox, `{"videoCodec":"h264"}`)
	a, b := m.join("a"), m.join("b")
	ofB := b.both()
	a.call("publishSoon", map[string]any{"wishes": []any{video(nil), audio()}}, nil)
	var voice string
	b.until(mediaLimit, "gets a's sound", func(v view) bool {
		for id := range v.from(a.id(), "audio") {
			voice = id
		}
		return voice != ""
	})
	for range 2 {
		b.progress(voice)
		a.progress(ofB[1])
		m.join("late").microphone()
	}
	if v := b.look(); len(v.from(a.id(), "video")) > 0 {
		t.Errorf("this Firefox sends H264: the test says nothing: %v", v.Tracks)
	}
	if v := a.look(); v.emitted("connectionError", "")+v.emitted("joinError", "")+v.emitted("socketClose", "") > 0 {
		t.Errorf("a is disturbed: %v", v.Events)
	}
}

// Media goes through TURN over UDP, TCP and TLS; who uses one meets who uses another.
func TestTransports(t *testing.T) {
	overlap(t, heavy)
	eachClient(t, publishedInFirefox, func(t *testing.T, with client) {
		ports, folder := testkit.FreePorts(t, 2), t.TempDir()
		cert, key := filepath.Join(folder, "cert.pem"), filepath.Join(folder, "key.pem")
		testkit.WriteCertificate(t, cert, key, 1, "localhost")
		node := startNode(t, map[string]string{
			"FJ_WEBRTC_TURN_TCP_PORT": strconv.Itoa(ports[0]), "FJ_WEBRTC_TURN_TLS_PORT": strconv.Itoa(ports[1]),
			"FJ_WEBRTC_TURN_TLS_CERT_PATH": cert, "FJ_WEBRTC_TURN_TLS_KEY_PATH": key, "FJ_WEBRTC_TURN_TLS_ADVERTISE": "true",
		})
		m := &meeting{t: t, node: node, with: with, room: node.MustPostRoom(t, "").ID}
		var pages []*page
		var tracks [][]string
		for _, transport := range []string{"udp", "tcp", "tls"} {
			p := open(t, with, transport)
			m.invite().enter(p, map[string]any{"transport": transport})
			pages = append(pages, p)
			tracks = append(tracks, p.both())
		}
		everyoneSees(pages, tracks)
		for _, p := range pages {
			p.until(joinLimit, "is on "+p.name, func(v view) bool { return v.Relay == p.name })
		}
	})
}

// Without TURN the server checks the address that a browser sends from before it
// sends media there, and Chromium answers. (Firefox does not try a server on loopback.)
func TestNoTURN(t *testing.T) {
	overlap(t, light)
	eachSDK(t, bothSDKs, func(t *testing.T, with client) {
		m := meet(t, with, "")
		var pages []*page
		var tracks [][]string
		for _, name := range []string{"a", "b"} {
			p := open(t, with, name)
			m.invite().enter(p, map[string]any{"transport": "none"})
			pages = append(pages, p)
			tracks = append(tracks, p.both())
		}
		everyoneSees(pages, tracks)
		for _, p := range pages {
			p.until(joinLimit, "gets media on its newest path", func(v view) bool { return v.Relay == "" && v.Arrived > 0 })
		}
	})
}

// A client has a path over UDP and one over TCP. The second dies, and media go on
// over the first; Firefox has nominated both.
//
//fjord:soak counts packets in real time, and runs alone
func TestLostPath(t *testing.T) {
	const gap = 75 // packets of sound, of 20 ms each
	eachClient(t, oursInFirefox, func(t *testing.T, with client) {
		tcp := strconv.Itoa(testkit.FreePorts(t, 1)[0])
		node := startNode(t, map[string]string{"FJ_WEBRTC_TURN_TCP_PORT": tcp})
		m := &meeting{t: t, node: node, with: with, room: node.MustPostRoom(t, "").ID}
		link := throughLink(t, "http://127.0.0.1:"+tcp)
		_, port, _ := strings.Cut(link.address(), ":")
		a, b := open(t, with, "a"), m.join("b")
		m.invite().enter(a, map[string]any{"tcpPort": port})
		ofA, ofB := a.both(), b.both()
		a.progress(ofB...)
		b.progress(ofA...)
		if link.count() == 0 {
			t.Fatal("there is no path over TCP")
		}
		heard, said := a.look().Tracks[ofB[1]].Packets, b.look().said()
		link.cut()
		time.Sleep(2 * gap * 20 * time.Millisecond)
		a.progress(ofB...)
		b.progress(ofA...)
		said = b.look().said() - said
		heard = a.look().Tracks[ofB[1]].Packets - heard
		t.Logf("%d packets of sound sent, %d heard", said, heard)
		if heard < said-gap {
			t.Errorf("of %d packets of sound only %d were heard", said, heard)
		}
	})
}

// Who finds no new path in round after round of negotiation, since its firewall
// lets no new flow out, keeps the one it has, and hears who comes.
//
//fjord:soak waits 20 s for each SDK
func TestNoNewPath(t *testing.T) {
	overlap(t, light)
	const (
		rounds  = 6
		verdict = 20 * time.Second // after which a browser gives up a path whose checks are not answered
	)
	eachSDK(t, bothSDKs, func(t *testing.T, with client) {
		m := meet(t, with, "")
		a, b := m.join("a"), m.join("b")
		own, first := a.microphone(), b.microphone()
		a.progress(first)
		b.progress(own)
		a.call("strand", nil, nil)
		for range rounds {
			a.progress(first, b.microphone())
			b.progress(own)
		}
		time.Sleep(verdict)
		a.progress(first)
		b.progress(own)
	})
}

// Who stays while others come and go gets an allocation for each round of
// negotiation, though browsers keep those of a whole minute, and loses nothing of
// what another says all the while.
//
//fjord:soak 48 negotiations, and runs alone
func TestManyRounds(t *testing.T) {
	const gap = 25 // packets of sound: half a second
	eachClient(t, oursInFirefox, func(t *testing.T, with client) {
		visits := 24 // two rounds each, of two allocations: more than a client may have
		if with.browser == firefox.browser {
			visits = 12 // of four; and each ICE restart takes longer than the one before
		}
		node := startNode(t, map[string]string{"FJ_WEBRTC_TURN_TCP_PORT": strconv.Itoa(testkit.FreePorts(t, 1)[0])})
		m := &meeting{t: t, node: node, with: with, room: node.MustPostRoom(t, "").ID}
		a, b := m.join("a"), m.join("b")
		own, voice := a.microphone(), b.microphone()
		b.progress(own)
		heard := a.progress(voice).Tracks[voice].Packets
		said := b.look().said()
		for range visits {
			track := b.microphone()
			a.progress(track)
			b.call("unpublish", map[string]any{"track": track}, nil)
		}
		said = b.look().said() - said
		v := a.progress(voice)
		heard = v.Tracks[voice].Packets - heard
		t.Logf("%d packets of sound sent, %d heard", said, heard)
		if heard < said-gap {
			t.Errorf("of %d packets of sound only %d were heard", said, heard)
		}
		if v.emitted("refused", "") > 0 {
			t.Errorf("%d allocations were refused", v.emitted("refused", ""))
		}
	})
}

// A room may be on another node than the one asked: peers join there, by the
// address that was answered.
//
//fjord:soak TestDashboard joins a room of a cluster; this joins on both nodes, with the published SDK
func TestRoomOfAnotherNode(t *testing.T) {
	overlap(t, light)
	const secret = "shared by the nodes of this cluster, and long enough for that: 64 octets"
	ports := testkit.FreePorts(t, 3)
	var nodes []*testkit.Fjord
	for i, name := range []string{"f1", "f2"} {
		nodes = append(nodes, startNode(t, map[string]string{
			"FJ_PORT": strconv.Itoa(ports[i]), "FJ_HOST": "127.0.0.1:" + strconv.Itoa(ports[i]),
			"FJ_DIST_ENABLED": "true", "FJ_DIST_EPMD": "embedded", "ERL_EPMD_PORT": strconv.Itoa(ports[2]),
			"FJ_SECRET_KEY_BASE": secret, "FJ_DIST_NODE_NAME": name + "@localhost", "FJ_DIST_NODES": "f1@localhost f2@localhost",
		}))
	}
	testkit.WaitMesh(t, 10*time.Second, nodes...)
	used := map[string]bool{}
	for range 2 {
		room := nodes[0].MustPostRoom(t, "")
		used[room.Address] = true
		m := &meeting{t: t, node: testkit.Reach("http://" + room.Address), with: newest, room: room.ID}
		a := m.join("a")
		camera := a.camera(nil)
		b := m.join("b")
		b.progress(camera)
	}
	if len(used) != 2 {
		t.Errorf("both rooms are on one node: %v", used)
	}
}
