package mixed

// What a revoked key and a removal end, and for how long.

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// mediaSince reports whether a client's media have flowed after a time.
type mediaSince func(time.Time) bool

func (k clinicKey) account(who string) spanlab.Account {
	return spanlab.Account{Token: k.sign(fmt.Sprintf(`"room":"talk","sub":%q`, who))}
}

// awaitsResume connects a listener whose websocket closes, and does not return.
func (l *clinicLab) awaitsResume(n *spanlab.Node, k clinicKey, who string) (_ mediaSince, drop func()) {
	p := l.ConnectResuming([]string{n.Address}, k.account(who), nil)
	p.Sees("voice")
	client := p.Client()
	return func(since time.Time) bool { return client.Received("voice").Last.After(since) }, func() {
		p.PauseAt(sfupeer.Dial)
		p.Reset()
	}
}

// liveKitAwaitsResume is awaitsResume for a client that talks to another.
func (l *clinicLab) liveKitAwaitsResume(n *spanlab.Node, k clinicKey, who string, other *sdkClient) (_ mediaSince, drop func()) {
	var isAway atomic.Bool
	c := startSDKClient(l.t, sdkOptions{
		host: l.Clients, addresses: []string{n.Address}, token: tenantKey(k).joinToken("talk", who), talks: true,
		onStep: func(step string) {
			if step == "dial" && isAway.Load() {
				<-l.t.Context().Done()
			}
		},
	})
	testkit.Within(l.t, spanlab.Limit, who+" connects", c.connected)
	return func(since time.Time) bool { return other.hears(since, who) || c.hears(since, "nurse") }, func() {
		isAway.Store(true)
		c.dropWebsocket()
	}
}

// offerAudio connects a client by "whip" or "whep".
func (l *clinicLab) offerAudio(n *spanlab.Node, k clinicKey, protocol string, direction webrtc.RTPTransceiverDirection) mediaSince {
	var settings webrtc.SettingEngine
	options := l.ClientOptions()
	options.Setting(&settings)
	pc, err := webrtc.NewAPI(webrtc.WithSettingEngine(settings)).NewPeerConnection(webrtc.Configuration{})
	l.must(err)
	l.t.Cleanup(func() { _ = pc.Close() })

	var last atomic.Int64
	pc.OnTrack(func(track *webrtc.TrackRemote, _ *webrtc.RTPReceiver) {
		for _, _, err := track.ReadRTP(); err == nil; _, _, err = track.ReadRTP() {
			last.Store(time.Now().UnixNano())
		}
	})
	_, err = pc.AddTransceiverFromKind(webrtc.RTPCodecTypeAudio, webrtc.RTPTransceiverInit{Direction: direction})
	l.must(err)

	token := k.account(protocol).Token
	_, err = sfupeer.WHIP{Token: token, HTTP: options.HTTP}.Connect("http://"+n.Address+"/"+protocol+"/talk", pc)
	l.must(err)
	return func(since time.Time) bool { return last.Load() > since.UnixNano() }
}

func TestRevokedKeyEndsMediaThatHaveNoWebsocket(t *testing.T) {
	for _, c := range []struct {
		mode  string
		nodes int
		kills bool // the node that has only websockets
	}{{standalone, 1, false}, {"transparent", 2, false}, {"transparent", 2, true}, {"spanning", 2, false}, {"spanning", 2, true}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			withClinics(t, c.nodes, c.mode, func(t *testing.T, l *clinicLab) { l.revokeDuringResumes(c.kills) })
		})
	}
}

func (l *clinicLab) revokeDuringResumes(kills bool) {
	c := l.addClinic("clinic", "")
	leaked, home := l.addKey(c.path(), ""), l.openTalk(c)
	l.Rejoin(home, c.Key.account("doctor"), spanlab.Audio("voice"))
	nurse := startSDKClient(l.t, sdkOptions{host: l.Clients, addresses: []string{home.Address}, token: tenantKey(c.Key).joinToken("talk", "nurse"), talks: true})

	flows, drops := map[string]mediaSince{}, map[string]func(){}
	for i, n := range l.Nodes {
		own, liveKit := fmt.Sprint("own", i), fmt.Sprint("livekit", i)
		flows[own], drops[own] = l.awaitsResume(n, leaked, own)
		flows[liveKit], drops[liveKit] = l.liveKitAwaitsResume(n, leaked, liveKit, nurse)
	}
	flows["kept"], drops["kept"] = l.awaitsResume(home, c.Key, "kept")
	flows["whep"] = l.offerAudio(home, leaked, "whep", webrtc.RTPTransceiverDirectionRecvonly)
	l.offerAudio(home, leaked, "whip", webrtc.RTPTransceiverDirectionSendonly)

	for _, drop := range drops {
		drop()
	}
	expect := func(when string, flowing func(who string) bool) {
		since := time.Now().Add(300 * time.Millisecond)
		time.Sleep(1500 * time.Millisecond)
		for who, hasFlowed := range flows {
			if hasFlowed(since) != flowing(who) {
				l.t.Errorf("%s the revocation, the media of %s flow: %t", when, who, !flowing(who))
			}
		}
	}
	expect("before", func(string) bool { return true })

	if kills {
		l.Others(home)[0].Kill(l.t)
	}
	l.tasks.Go(func() { _, _, _ = home.Do(http.MethodDelete, c.path()+"/key/"+leaked.ID, "") }) // it waits for a node that is down
	expect("after", func(who string) bool { return who == "kept" })

	r := decodeResponse[struct {
		Data struct {
			Peers []struct{ Identity, Status string }
		}
	}](l.t, l.send(home, c.Key, "GET /room/talk", http.StatusOK, `"whip"`))
	for _, p := range r.Data.Peers {
		isKept := p.Identity == "doctor" || p.Identity == "nurse" || p.Identity == "kept"
		if !kills && (p.Status == "connected") != isKept {
			l.t.Errorf("%s is %s", p.Identity, p.Status)
		}
	}
}

// The second node learns of the removals only when it returns, and the first one from its disk.
func TestRemovalsOfOneProjectHideNoneOfAnother(t *testing.T) {
	const copied = 2000 // by a node that returns
	withClinics(t, 2, "transparent", func(t *testing.T, l *clinicLab) {
		n, absent := l.node(0), l.node(1)
		quiet, loud := l.addClinic("quiet", ""), l.addClinic("loud", `,"maxRequestsPerSecond":1000000`)
		absent.Terminate()
		remove := func(c clinic) spanlab.Account {
			a := decodeResponse[struct{ Data spanlab.Account }](t, l.send(n, c.Key, `POST /room/talk/peer {"type":"webrtc"}`, http.StatusCreated)).Data
			l.send(n, c.Key, "DELETE /room/talk/peer/"+a.Peer.ID, http.StatusNoContent)
			return a
		}
		for _, c := range []clinic{quiet, loud} {
			l.send(n, c.Key, `POST /room {"roomId":"talk"}`, http.StatusCreated)
		}

		removed := remove(quiet)
		for range copied {
			remove(loud)
		}
		n.Terminate()
		l.launch(n, absent)
		time.Sleep(5 * time.Second)

		clients := admissionLab{Cluster: l.Cluster, t: t, entry: n}
		clients.refusesReconnect(removed.Token, removed.Peer.ID, "Peer removed")
		clients.refusesReconnect(quiet.Key.sign(`"room":"ended","sub":"ana"`), removed.Peer.ID, "Peer removed")
	})
}
