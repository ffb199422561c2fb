//go:build e2e

package browser

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	checksPerSeed = 4
	stepsPerCheck = 8
	// The room is persistent if the seed is a multiple of persistentEvery.
	persistentEvery = 6
	// settleLimit exceeds the 20 s for which a peer outlasts its websocket.
	settleLimit = 45 * time.Second
)

// TestRandomMeeting performs users' actions in random order (randomactions_test.go), without waiting
// for their effects. After every few steps, each participant must decode exactly what the model says
// (randommodel_test.go). Three nodes are behind a balancer, 60 ms of RTT and 1 % of loss away.
func TestRandomMeeting(t *testing.T) {
	provokes(t, unreported, offerLost, sessionLost, mediaFailed, networkLost) // check allows each only after its cause
	cluster := startNodesWithFile(t, map[string]string{"FJ_LIVEKIT_KEYS": lkKeys})
	host := cluster.AddDistantClients(lossyPath())
	browsers := map[string]*bridge{}
	for _, name := range bothBrowsers {
		browsers[name] = startBridge(t, name, "bridge.mjs", host)
		t.Cleanup(browsers[name].close)
	}
	for _, seed := range meetingSeeds(t, 50, 2, firstLiveKitSeed) { // 2 has all other clients, and stops and kills nodes
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Logf("replay with FJORD_SEED=%d", seed)
			m := &randomMeeting{meeting: &meeting{t: t, node: cluster.Nodes[0].Fjord}, cluster: cluster, random: rand.New(rand.NewPCG(seed, 0))}
			m.hostRandom = rand.New(rand.NewPCG(seed, 1))
			m.components.random = rand.New(rand.NewPCG(seed, 2))
			m.persistent = seed%persistentEvery == 0
			m.room = m.node.MustPostRoom(t, fmt.Sprintf(`{"persistent":%t}`, m.persistent)).ID
			defer m.end()
			kinds := m.random.Perm(len(clientKinds))
			for i := range 3 + m.random.IntN(2) {
				kind, takesPart := liveKitKind(seed)
				if i > 0 || !takesPart {
					kind = clientKinds[kinds[i]]
				}
				m.addParticipant(kind, browsers)
			}
			for range checksPerSeed {
				for range stepsPerCheck {
					m.step()
					m.hostStep()
					m.componentStep()
				}
				m.startStoppedNode()
				m.check()
				m.checkComponents()
			}
		})
	}
}

// meetingSeeds are those in FJORD_SEED, so many new ones in make soak, and otherwise the fixed ones.
func meetingSeeds(t *testing.T, inSoak int, fixed ...uint64) (seeds []uint64) {
	for text := range strings.FieldsSeq(os.Getenv("FJORD_SEED")) {
		seed, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			t.Fatalf("FJORD_SEED: %v", err)
		}
		seeds = append(seeds, seed)
	}
	switch {
	case seeds != nil:
		return seeds
	case !soak():
		return fixed
	}
	for range inSoak {
		seeds = append(seeds, uint64(rand.Uint32()))
	}
	return seeds
}

// randomMeeting is the run of one seed.
type randomMeeting struct {
	*meeting
	cluster      *spanlab.Cluster
	random       *rand.Rand
	hostRandom   *rand.Rand
	participants []*participant
	components   randomComponents
	stopped      *spanlab.Node // until the next check
	persistent   bool
	labels       int
	nodeLogs     []string
}

func pick[T any](random *rand.Rand, all []T) T { return all[random.IntN(len(all))] }

// pickToUndo prefers an item that an earlier step has changed. Otherwise few steps would be undone.
func pickToUndo[T any](random *rand.Rand, all []T, changed func(T) bool) T {
	if at := slices.IndexFunc(all, changed); at >= 0 && random.IntN(4) > 0 {
		return all[at]
	}
	return pick(random, all)
}

func (m *randomMeeting) nextLabel() int {
	m.labels = m.labels%63 + 1
	return m.labels
}

// backend is a node that takes REST requests.
func (m *randomMeeting) backend() *spanlab.Node {
	return m.cluster.Nodes[slices.IndexFunc(m.cluster.Nodes, func(n *spanlab.Node) bool { return n != m.stopped })]
}

// releasedClient writes the client bundle of a commit to a file.
func releasedClient(t *testing.T, commit string) string {
	bundle, err := exec.CommandContext(t.Context(), "git", "show", commit+":http/assets/client/fjord.js").Output()
	if err != nil {
		t.Fatalf("this test needs commit %s in the clone: %v", commit, err)
	}
	file := filepath.Join(t.TempDir(), "fjord.js")
	if err := os.WriteFile(file, bundle, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func (m *randomMeeting) addParticipant(kind clientKind, browsers map[string]*bridge) {
	t, balancer := m.t, m.cluster.Clients
	if kind.release != "" {
		kind.sdk = releasedClient(t, kind.release)
	}
	listener, err := balancer.Listen("tcp", balancer.Addr()+":0")
	if err != nil {
		t.Fatal(err)
	}
	p := &participant{
		kind: kind, account: m.account(kind), denied: map[string]bool{}, unsubscribed: map[*participant]bool{},
		link: startLink(t, listener, func() (net.Conn, error) { return balancer.Dial(t.Context(), "tcp", spanlab.Balancer) }),
		devices: []*device{
			{source: "camera", permission: "publishVideo"},
			{source: "microphone", permission: "publishAudio"},
			{source: "screen", permission: "publishScreen"},
		},
	}
	browser := pick(m.random, []string{newest.browser, newest.browser, firefox.browser})
	p.page = browsers[browser].openProgram(t, "random/page.js", kind.sdk, fmt.Sprintf("%.8s (%s, %s)", p.account.Peer, kind.name, browser))
	p.call("load", map[string]any{"name": kind.app, "options": kind.options}, nil)
	m.permit(p, "publishScreen", true) // unless it is set, it follows publishVideo
	m.participants = append(m.participants, p)
}

// step performs one action. A participant who is not in the meeting can only join.
func (m *randomMeeting) step() {
	var weighted []action
	for _, a := range actions {
		weighted = append(weighted, slices.Repeat([]action{a}, a.weight)...)
	}
	if m.persistent {
		weighted = append(weighted, slices.Repeat([]action{clusterRestart}, clusterRestart.weight)...)
	}
	for {
		p, do := pick(m.random, m.participants), pick(m.random, weighted).do
		if !p.present {
			do = joinMeeting
		}
		if what := do(m, p); what != "" {
			m.t.Logf("%s %s %s", time.Now().UTC().Format("15:04:05.000"), p.name, what)
			// The next step meets a varying phase of the negotiation that this one has begun.
			time.Sleep(time.Duration(m.random.IntN(150)) * time.Millisecond)
			return
		}
	}
}

func (m *randomMeeting) startStoppedNode() {
	if m.stopped == nil {
		return
	}
	m.startAfterExit(m.stopped)
	m.stopped = nil
}

// startAfterExit starts nodes again once all of them have exited.
func (m *randomMeeting) startAfterExit(nodes ...*spanlab.Node) {
	for _, n := range nodes {
		n.WaitExit(m.t, 3*spanlab.Limit)
		if bad := n.Matches(`.*panic.*`); len(bad) > 0 {
			m.t.Errorf("%s: %q", n.Name, bad)
		}
		m.keepLog(n)
	}
	for _, n := range nodes {
		n.Start()
	}
	m.cluster.WaitTrunks(spanlab.Limit)
}

// keepLog saves what a node has logged about this seed's room.
func (m *randomMeeting) keepLog(n *spanlab.Node) {
	m.nodeLogs = append(m.nodeLogs, "---- "+n.Name+" ----\n")
	for line := range strings.Lines(n.Log()) {
		if strings.Contains(line, m.room) {
			m.nodeLogs = append(m.nodeLogs, line)
		}
	}
}

// end leaves a whole cluster to the next seed. After a failure the room stays, so that the pages can be logged.
func (m *randomMeeting) end() {
	m.startStoppedNode()
	if !m.t.Failed() {
		m.backend().Status(http.MethodDelete, "/room/"+m.room, "")
		return
	}
	for _, n := range m.cluster.Nodes {
		m.keepLog(n)
	}
	m.t.Log(strings.Join(m.nodeLogs, ""))
}

// check waits until all pages agree with the model at the same time.
func (m *randomMeeting) check() {
	began := time.Now()
	verdicts := make([]verdict, len(m.participants))
	for i := range verdicts {
		verdicts[i].restart("")
	}
	for {
		time.Sleep(250 * time.Millisecond)
		var problems []string
		for i, p := range m.participants {
			if problem := verdicts[i].judge(p, m.participants, m.components.file); problem != "" {
				problems = append(problems, p.name+" "+problem)
			}
		}
		if len(problems) == 0 {
			break
		}
		if time.Since(began) > settleLimit {
			m.t.Fatalf("after %s:\n%s", settleLimit, strings.Join(problems, "\n"))
		}
	}
	m.t.Logf("all agree with the model after %.1f s", time.Since(began).Seconds())
	for _, p := range m.participants {
		console := p.bridge.console(m.t, p.number)
		if lines := unprovoked(console[p.checkedLines:], p.mayRejoin); len(lines) > 0 {
			m.t.Fatalf("%s has recovered from a fault that these steps did not provoke: %q", p.name, lines)
		}
		p.checkedLines = len(console)
		p.mayRejoin = nil
	}
}
