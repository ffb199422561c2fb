//go:build e2e

package endurance

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/signalclient"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

const (
	// roundPeriod is the shortest time between two rooms. On a busy machine, the test has fewer rounds.
	roundPeriod   = 15 * time.Second
	reportMiB     = 1
	standingRoom  = "standing"
	liveKitSecret = "0123456789abcdef0123456789abcdef"
)

type lab struct {
	*spanlab.Cluster
	t       *testing.T
	backend *backend
	media   media
	clock   *runningTime
	rounds  map[string]history // by room

	provider *telephone.Provider
	outbound struct{ ID string } // the trunk to it
}

func startLab(t *testing.T) *lab {
	t.Helper()
	l := &lab{Cluster: spanlab.New(t), t: t, media: encodeMedia(t), clock: startRunningTime(t), rounds: map[string]history{}}
	l.backend = newBackend(t, l.Clients)
	for range 3 {
		n := l.AddNode(map[string]string{
			"FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_PEER_HOST": "", "FJ_METRICS_PPROF": "true",
			"FJ_RPC_TIMEOUT":     "5s", // with the default, a node that a busy machine stalls for half a second causes a 503
			"FJ_EVENT_RETENTION": "60s", "FJ_REPORT_MEMORY": fmt.Sprint(reportMiB),
			"FJ_COMPONENTS_USED": "sip recording", "FJ_SIP_DIAL_IN": "true", "FJ_RTMP_PORT": "1935", "FJ_LIVEKIT_KEYS": "key: " + liveKitSecret,
			"FJ_WEBHOOK_URL": l.backend.url, "FJ_WEBHOOK_FORMAT": "json", "FJ_WEBHOOK_TOPICS": "recording sip report",
			"FJ_LIVEKIT_WEBHOOK_URL": l.backend.url + "/livekit", "FJ_WEBHOOK_ALLOW": l.Clients.Addr(),
		})
		n.Start()
	}
	l.WaitTrunks(spanlab.Limit)
	l.backend.poll(l.Cluster)
	l.Nodes[0].Request(http.MethodPost, "/telephony/trunk", fmt.Sprintf(`{"direction":"inbound","allowedAddresses":[%q]}`, l.Clients.Addr()), nil)
	l.Nodes[1].Request(http.MethodPost, "/telephony/rule", fmt.Sprintf(`{"roomId":%q}`, standingRoom), nil)
	var socket net.PacketConn
	check(t, l.Clients.Inside(func() (err error) {
		socket, err = net.ListenPacket("udp4", l.Clients.Addr()+":0")
		return err
	}))
	l.provider = telephone.ServePackets(t, socket)
	l.Nodes[2].Request(http.MethodPost, "/telephony/trunk", fmt.Sprintf(`{"direction":"outbound","numbers":["100"],"address":%q}`, l.provider.Address()), &l.outbound)
	return l
}

// TestEndurance keeps one meeting open for an hour, or for FJORD_ENDURANCE. In each round, another
// meeting begins and ends, and a guest visits the first. A rolling restart follows.
//
//fjord:soak it takes an hour
func TestEndurance(t *testing.T) {
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("FJORD_ENDURANCE"), "1h"))
	check(t, err)
	l := startLab(t)
	links := l.issueLinks()
	standing := l.open(standingRoom, l.Nodes)
	l.endure(standing, duration)

	for _, n := range l.Nodes {
		l.restart(n, standing)
	}
	for _, n := range l.Nodes {
		links.use(n)
		l.expectNoLeakedGoroutine(n)
	}
	sent := standing.camera.Sent()
	standing.close()
	recorded := l.recordedFrames(standing.room)
	t.Logf("the recording has %d of %d frames", recorded, sent)
	// Pion loses packets in a move, and the camera starts before the recording.
	if recorded < sent-sent/1000-len(l.Nodes)*frameRate*int(longestSilence.Seconds()) {
		t.Error("the recording lacks frames")
	}
	standing.deleteRecording()
	for room, h := range l.rounds { // no restart has added an event to an earlier room
		check(t, l.backend.compare(room, h))
	}
}

func (l *lab) endure(standing *meeting, duration time.Duration) {
	samples, scratch := map[*spanlab.Node][]sample{}, filepath.Join(l.t.TempDir(), "state.db")
	pace := time.NewTicker(roundPeriod)
	defer pace.Stop()
	began := time.Now()
	for i := 0; (i < minSamples || time.Since(began) < duration) && !l.t.Failed(); i++ {
		first := i % len(l.Nodes)
		nodes := slices.Concat(l.Nodes[first:], l.Nodes[:first])
		guest := newScope(l.t)
		standing.joinLiveKit(guest, nodes[0], signalclient.Participant{Name: fmt.Sprint("guest", i)}, standing.speaker)
		l.round(nodes)
		standing.awaitMedia()
		packets, lost, silence := standing.judge()
		guest.end()
		standing.awaitConnected(members)
		<-pace.C
		l.t.Logf("round %d, %s: the standing call has received %d packets and lost %d, and its longest silence is %s",
			i, time.Since(began).Round(time.Second), packets, lost, silence.Round(time.Millisecond))
		for _, n := range l.Nodes {
			s := measure(l.t, n, scratch)
			samples[n] = append(samples[n], s)
			l.t.Logf("  %s: %s", n.Name, s)
		}
	}
	if l.t.Failed() {
		l.t.FailNow()
	}
	for _, n := range l.Nodes {
		if faults := growth(samples[n]); len(faults) > 0 {
			l.t.Errorf("%s: %s", n.Name, strings.Join(faults, "; "))
			l.saveProfiles(n)
		}
		l.expectNoLeakedGoroutine(n)
	}
}

// expectNoLeakedGoroutine finds even one goroutine that can never wake, which is too few for growth.
func (l *lab) expectNoLeakedGoroutine(n *spanlab.Node) {
	profile := get(l.t, metricsPort(n), "/debug/pprof/goroutineleak?debug=1")
	if !strings.HasPrefix(profile, "goroutineleak profile: total 0\n") {
		l.t.Errorf("%s has leaked goroutines:\n%s", n.Name, profile)
	}
}

// saveProfiles keeps what explains a leak.
func (l *lab) saveProfiles(n *spanlab.Node) {
	folder, err := os.MkdirTemp("", "fjord-endurance-")
	check(l.t, err)
	for _, name := range []string{"heap", "goroutine"} {
		check(l.t, os.WriteFile(filepath.Join(folder, name+".pprof"), []byte(get(l.t, metricsPort(n), "/debug/pprof/"+name)), 0o600))
	}
	l.t.Logf("the profiles of %s are in %s", n.Name, folder)
}

// round is the whole life of one meeting.
func (l *lab) round(nodes []*spanlab.Node) {
	m := l.open(fmt.Sprint("round", len(l.rounds)), nodes)
	m.judge()
	m.close()
	m.deleteRecording()
	l.rounds[m.room] = m.history
}

// restart runs a round on the other nodes while one stops.
func (l *lab) restart(n *spanlab.Node, standing *meeting) {
	n.Signal(l.t, syscall.SIGTERM)
	testkit.Within(l.t, spanlab.Limit, n.Name+" drains", func() bool { return !n.Ready() })
	l.round(l.Others(n))
	if code := n.WaitExit(l.t, 3*spanlab.Limit); code != 0 {
		l.t.Errorf("%s has exited with %d", n.Name, code)
	}
	n.Start()
	l.WaitTrunks(spanlab.Limit)
	standing.fixed.end()
	standing.awaitConnected(len(standing.sessions)) // a connection that replaces another has no events
	standing.connectFixed()
}

// links are issued at the start, for a persistent room that stays empty until after the restarts.
type links struct {
	*lab
	invitation, streamKey, token string
}

func (l *lab) issueLinks() links {
	n := l.Nodes[0]
	n.Request(http.MethodPost, "/room", `{"roomId":"booked","persistent":true}`, nil)
	var made struct{ URL string }
	n.Request(http.MethodPost, "/room/booked/invitation", "", &made)
	_, invitation, _ := strings.Cut(made.URL, "#")
	return links{l, invitation, issueStreamKey(n, "booked"), n.AddPeer("booked").Token}
}

// use has an invited guest and a peer with a token receive the encoder through a node.
func (l links) use(n *spanlab.Node) {
	in, since := newScope(l.t), time.Now()
	defer in.end()
	var guest spanlab.Account
	n.Request(http.MethodPost, "/call/join", fmt.Sprintf(`{"invitation":%q}`, l.invitation), &guest)
	l.publishRTMP(in, n, l.streamKey)
	for name, token := range map[string]string{"the guest": guest.Token, "the peer": l.token} {
		r := l.newReceiver(name, 2)
		in.Cleanup(sfupeer.NewSession([]string{n.Address}, token, l.optionsFor(r)).Close)
		eventually(l.t, "the links at "+n.Name, func() error { return r.flowing(since) })
	}
}
