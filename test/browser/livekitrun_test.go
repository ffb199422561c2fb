//go:build e2e

package browser

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// lkRun performs the steps of a script in a room of one server.
type lkRun struct {
	t       *testing.T
	backend *lkBackend
	room    string
	peers   map[string]*lkPeer // the newest of each identity
	// observers have not been seen disconnected. Their labels begin the keys of their facts.
	observers []lkObserver
	joins     int
	restore   []func() // after the step's observation
}

type lkObserver struct {
	*lkPeer
	label  string
	hidden bool
}

func newLkRun(t *testing.T, b *lkBackend, room string) *lkRun {
	own := *b.page
	own.t = t
	return &lkRun{t: t, backend: &lkBackend{page: &own, lab: b.lab}, room: room, peers: map[string]*lkPeer{}}
}

// request runs JavaScript statements in the backend, as lkBackend.run does.
func (m *lkRun) request(format string, args ...any) (result any) {
	m.backend.call("evaluate", map[string]any{"code": fmt.Sprintf(format, args...), "room": m.room}, &result)
	return result
}

// lists waits until a JavaScript expression holds for p, which is the backend's view of a participant or undefined.
func (m *lkRun) lists(name, expression string) {
	testkit.Within(m.t, 30*time.Second, fmt.Sprintf("the backend has %s for %s", expression, name), paced(func() bool {
		return m.request(`const p = (await api.listParticipants(name)).find((p) => p.identity === %q); return Boolean(%s)`, name, expression) == true
	}))
}

func (m *lkRun) join(a *lkActor) {
	lab, label := m.backend.lab, fmt.Sprintf("%s (%s)", a.name, a.client)
	for i, o := range m.observers {
		if o.name == a.name {
			m.observers[i].label = "the replaced " + o.label
		}
	}
	m.joins++
	claims := map[string]map[string]any{
		"agent":              {"kind": "agent"},
		"hidden participant": {"video": map[string]any{"roomJoin": true, "room": m.room, "hidden": true}},
	}[a.role]
	m.peers[a.name] = lab.join(m.t, a.with, a.name, lkJoin{room: m.room, at: lab.node(m.joins), claims: claims})
	m.observers = append(m.observers, lkObserver{lkPeer: m.peers[a.name], label: label, hidden: claims["video"] != nil})
	m.lists(a.name, "p?.state === 2") // ACTIVE
}

func (m *lkRun) publish(name, kind string, args map[string]any) {
	m.peers[name].call(kind, args, nil)
	m.lists(name, fmt.Sprintf("p?.tracks.some((t) => t.name === %q)", kind))
}

func (m *lkRun) leave(name string) {
	m.peers[name].call("leave", nil, nil)
	m.lists(name, "!p")
	m.dismiss(m.peers[name])
}

// dismiss ends the process of a participant.
func (m *lkRun) dismiss(p *lkPeer) {
	m.signal(p, syscall.SIGKILL)
	m.observers = slices.DeleteFunc(m.observers, func(o lkObserver) bool { return o.lkPeer == p })
}

func (m *lkRun) signal(p *lkPeer, signal syscall.Signal) {
	if err := syscall.Kill(p.number, signal); err != nil {
		m.t.Fatalf("%v to %s: %v", signal, p.name, err)
	}
}

func (m *lkRun) kill(name string) {
	m.dismiss(m.peers[name])
	m.lists(name, "!p")
}

// cut breaks a participant's websocket, and waits for the next one. If the server has ended the session
// instead, as livekit-server does after 15 s without a ping, the facts of the step show that.
func (m *lkRun) cut(p *lkPeer, meanwhile func()) {
	p.link.cut()
	meanwhile()
	testkit.Within(m.t, mediaLimit, p.name+" connects again or loses its session", paced(func() bool {
		if p.link.count() > 0 {
			return true
		}
		var v lkObservation
		p.call("observe", nil, &v)
		return strings.HasPrefix(v.State, "disconnected")
	}))
}

// watch says whether a phone is to note interruptions of its peer connections.
func (m *lkRun) watch(p *lkPeer, on bool) {
	if p.with.isPhone() {
		p.call("watchConnections", map[string]any{"on": on}, nil)
	}
}

func (m *lkRun) loseMessages(name string, passed int, during func(*lkRun)) {
	p := m.peers[name]
	m.watch(p, true)
	p.link.swallow(passed)
	during(m)
	m.cut(p, func() {})
}

func (m *lkRun) suspend(name string, duration time.Duration) {
	p := m.peers[name]
	m.watch(p, false)
	m.signal(p, syscall.SIGSTOP)
	m.cut(p, func() {
		time.Sleep(duration)
		m.signal(p, syscall.SIGCONT)
	})
}

// changeNetwork blocks all UDP ports that a participant has, so that only those of an ICE restart work.
func (m *lkRun) changeNetwork(name string) {
	p, host := m.peers[name], m.backend.lab.host
	m.watch(p, false)
	var ports []string
	for _, match := range regexp.MustCompile(fmt.Sprintf(`(?m):(\d+) .*pid=%d,`, p.number)).FindAllStringSubmatch(host.Run("ss", "-uanp"), -1) {
		ports = append(ports, match[1])
	}
	host.Nft(fmt.Sprintf(`table inet old%d {
		chain in { type filter hook input priority 0; udp dport { %s } drop; }
		chain out { type filter hook output priority 0; udp sport { %[2]s } drop; }
	}
`, p.number, strings.Join(ports, ", ")))
	m.restore = append(m.restore, func() { host.Nft(fmt.Sprintf("delete table inet old%d\n", p.number)) })
	time.Sleep(lkRecent) // what was decoded before is no longer recent
	m.cut(p, func() {})
}

// endStep follows the observation of a step.
func (m *lkRun) endStep(facts lkFacts) {
	for _, restore := range m.restore {
		restore()
	}
	m.restore = nil
	for _, o := range slices.Clone(m.observers) {
		if strings.HasPrefix(facts[o.label+": state"], "disconnected") {
			m.dismiss(o.lkPeer)
		}
	}
}
