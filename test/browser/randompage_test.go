//go:build e2e

package browser

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const pageStepsPerCheck = 6

// TestRandomMeetingOnThePage has a host, two guests and a viewer use the call page in random order
// (randompageactions_test.go). After every few steps, each page must show what the model says
// (randompagemodel_test.go). Three nodes are behind a balancer.
func TestRandomMeetingOnThePage(t *testing.T) {
	provokes(t, unreported, sessionLost, mediaFailed) // check allows them only after a node has stopped
	cluster := spanlab.Start(t, nil)
	cluster.StartBalancer(nil)
	browser := startBridge(t, "chromium", "dashboard.mjs", cluster.Clients)
	t.Cleanup(browser.close)

	for _, seed := range meetingSeeds(t, 20, 3, 4) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Logf("replay with FJORD_SEED=%d", seed)
			m := newPageMeeting(t, cluster, browser, seed)
			defer m.end()

			for _, i := range m.random.Perm(len(m.people)) {
				m.perform(joinPage, m.people[i])
			}
			for range checksPerSeed {
				for range pageStepsPerCheck {
					m.step()
				}
				m.check()
				m.startStoppedNode()
			}
		})
	}
}

// pageMeeting is the run of one seed.
type pageMeeting struct {
	*randomMeeting
	people   []*pageUser
	host     *pageUser
	settings map[string]bool
	messages int
	lostNode bool
	mutedAll bool
}

func newPageMeeting(t *testing.T, cluster *spanlab.Cluster, browser *bridge, seed uint64) *pageMeeting {
	node := cluster.Nodes[0].Fjord
	m := &pageMeeting{
		randomMeeting: &randomMeeting{meeting: &meeting{t: t, node: node}, cluster: cluster, random: rand.New(rand.NewPCG(seed, 0))},
		settings:      map[string]bool{},
	}
	m.room, _, _, _ = cluster.Room("")

	m.host = m.invite(browser, "Ana", `{"host":true}`)
	m.invite(browser, "Ben", `{"chat":true}`)
	m.invite(browser, "Cleo", `{"chat":true}`)
	vic := m.invite(browser, "Vic", `{"chat":true,"viewer":true}`)
	vic.hasViewerLink, vic.isViewer = true, true
	return m
}

// invite opens an invitation on localhost, where a page has the rights of HTTPS.
func (m *pageMeeting) invite(browser *bridge, name, options string) *pageUser {
	t, clients := m.t, m.cluster.Clients
	script, err := os.ReadFile("random/callpage.js")
	if err != nil {
		t.Fatal(err)
	}
	listener, err := clients.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	p := &pageUser{firstName: name, screen: inLobby, chat: map[string]delivery{}, devices: []*pageDevice{
		{track: "audio", stop: "Mute", start: "Unmute", mute: "Mute %s", allow: "Let %s unmute", notice: "muted you", chosen: true},
		{track: "video", stop: "Stop video", start: "Start video", mute: "Stop video of %s", allow: "Let %s start video", notice: "stopped your video", chosen: true},
	}}
	p.link = startLink(t, listener, func() (net.Conn, error) { return clients.Dial(t.Context(), "tcp", spanlab.Balancer) })

	var invited struct{ Data struct{ URL string } }
	post(t, m.node, "/room/"+m.room+"/invitation", options, &invited)
	_, invitation, _ := strings.Cut(invited.Data.URL, "#")
	url := "http://" + p.link.address() + "/call#" + invitation
	p.visitor = &visitor{browser.openWith(t, map[string]any{"url": url, "width": 320, "height": 400, "script": string(script)}), name}

	m.people = append(m.people, p)
	return p
}

// step performs one action that applies.
func (m *pageMeeting) step() {
	var weighted []pageAction
	for _, a := range pageActions {
		weighted = append(weighted, slices.Repeat([]pageAction{a}, a.weight)...)
	}

	for done := false; !done; {
		done = m.perform(pick(m.random, weighted).do, pick(m.random, m.people))
	}
}

// perform waits only for each page's own state, on which the next step depends. The rest may still be in flight then.
func (m *pageMeeting) perform(do func(*pageMeeting, *pageUser) string, p *pageUser) bool {
	m.dropAbsent()
	what := do(m, p)
	if what == "" {
		return false
	}

	m.t.Logf("%s %s %s", time.Now().UTC().Format("15:04:05.000"), p.name, what)
	m.agree((*pageUser).judgeOwn)
	return true
}

// agree waits until no page has a problem.
func (m *pageMeeting) agree(judge func(*pageUser) []string) {
	m.t.Helper()
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		var problems []string
		for _, p := range m.people {
			for _, problem := range judge(p) {
				problems = append(problems, p.name+" "+problem)
			}
		}

		if len(problems) == 0 {
			return
		}
		if time.Since(began) > settleLimit {
			m.t.Fatalf("after %s:\n%s", settleLimit, strings.Join(problems, "\n"))
		}
	}
}

func (m *pageMeeting) check() {
	began := time.Now()
	m.agree(func(p *pageUser) []string {
		m.dropAbsent()
		return append(p.judgeOwn(), m.judge(p)...)
	})
	m.t.Logf("all agree with the model after %.1f s", time.Since(began).Seconds())

	for _, p := range m.people {
		console := p.bridge.console(m.t, p.page)
		if lines := unprovoked(console, nil); len(lines) > 0 && !m.lostNode {
			m.t.Fatalf("%s has recovered from a fault that these steps did not provoke: %q", p.name, lines)
		}
		if at := slices.IndexFunc(console, func(line string) bool { return strings.HasPrefix(line, "uncaught") }); at >= 0 {
			m.t.Fatalf("%s: %s", p.name, console[at])
		}
	}
}
