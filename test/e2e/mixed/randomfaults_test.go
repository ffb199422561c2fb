package mixed

// The faults of TestRandomFaults. A new kind of fault gets a row in clusterFaults.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// clusterFault affects a node, or its link to another, for a time.
type clusterFault struct {
	name  string
	begin func(s *scenario, n, other *spanlab.Node, lasts time.Duration) (end func())
	stall bool // it lasts 0.3 to 6 s, and loses nothing
	kills bool // the events of the last 50 ms may be lost

	losesDisk bool
}

func clusterFaults() []clusterFault {
	type node = *spanlab.Node
	return []clusterFault{
		{name: "restart", begin: func(s *scenario, n, _ node, _ time.Duration) func() { return s.signal(syscall.SIGTERM, n) }},
		{name: "drain", begin: (*scenario).drain},
		{name: "kill", kills: true, begin: func(s *scenario, n, _ node, _ time.Duration) func() { return s.signal(syscall.SIGKILL, n) }},
		{name: "hang and kill", kills: true, begin: (*scenario).hangAndKill},
		{name: "restart of all nodes", begin: func(s *scenario, _, _ node, _ time.Duration) func() { return s.signal(syscall.SIGTERM, s.Nodes...) }},
		{name: "kill of all nodes", kills: true, begin: func(s *scenario, _, _ node, _ time.Duration) func() { return s.signal(syscall.SIGKILL, s.Nodes...) }},
		{name: "partition", begin: func(s *scenario, n, _ node, _ time.Duration) func() { s.Split(n); return n.Host.Mend }},
		{name: "unplug", begin: func(s *scenario, n, _ node, _ time.Duration) func() { s.Unplug(n); return n.Host.Mend }},
		{name: "partial partition", begin: func(_ *scenario, n, other node, _ time.Duration) func() { n.Host.Cut(other.Host); return n.Host.Mend }},
		{name: "one-way partition", begin: func(_ *scenario, n, other node, _ time.Duration) func() { n.CutOneWay(other); return n.Host.Mend }},
		{name: "TCP resets", begin: func(_ *scenario, n, other node, _ time.Duration) func() { n.Host.Reset(other.Host); return n.Host.Mend }},
		{name: "no UDP", begin: func(_ *scenario, n, other node, _ time.Duration) func() { n.DropUDP(other); return n.Host.Mend }},
		{name: "stall of a link", stall: true, begin: func(_ *scenario, n, other node, lasts time.Duration) func() {
			n.Host.Simulated.StallLink(other.Host.Simulated, lasts)
			return func() {}
		}},
		{name: "stall of the disk", stall: true, begin: func(_ *scenario, n, _ node, lasts time.Duration) func() {
			n.Host.Simulated.StallDisk(lasts)
			return func() {}
		}},
		{name: "stall of the machine", stall: true, begin: func(s *scenario, n, _ node, lasts time.Duration) func() { return s.Freeze(n, lasts) }},
	}
}

// signal ends nodes, and returns the function that starts them again. A node that another fault has ended stays with that fault.
func (s *scenario) signal(sig syscall.Signal, nodes ...*spanlab.Node) (restart func()) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *spanlab.Node) bool { return s.down[n] })
	for _, n := range nodes {
		s.down[n] = true
		n.Signal(s.t, sig)
	}
	return func() {
		for _, n := range nodes {
			n.WaitExit(s.t, time.Minute)
			s.saveDisk(n)
			s.note("start of %s", n.Name)
			n.Launch()
			s.down[n] = false
		}
	}
}

// hangAndKill is a node that stops responding until it is killed, so that requests to it time out first.
func (s *scenario) hangAndKill(n, _ *spanlab.Node, _ time.Duration) (restart func()) {
	s.Unplug(n)
	start := s.signal(syscall.SIGKILL, n)
	return func() { n.Host.Mend(); start() }
}

// drain moves or suspends the node's rooms, and is undone at its end.
func (s *scenario) drain(n, _ *spanlab.Node, _ time.Duration) (undo func()) {
	process := n.Fjord
	if s.down[n] || n.Status(http.MethodPost, "/drain", fmt.Sprintf(`{"stay":true,"timeout":1,"move":%t}`, s.mode == "spanning")) != http.StatusAccepted {
		return func() {} // another fault has ended the node
	}
	return func() {
		if !s.down[n] && n.Fjord == process {
			n.Request(http.MethodDelete, "/drain", "", nil)
		}
	}
}

// backUp verifies a copy of each node that responds, during the requests and faults of a round.
func (s *scenario) backUp() {
	for _, n := range s.apis() {
		time.Sleep(time.Second)
		status, file, err := n.Do(http.MethodGet, "/backup", "")
		if err != nil {
			continue
		}
		path := filepath.Join(s.t.TempDir(), "backup.db")
		if err = errors.Join(os.WriteFile(path, []byte(file), 0o600), statestore.Verify(path)); status != http.StatusOK || err != nil {
			s.t.Errorf("the backup of %s: %d %v", n.Name, status, err)
		}
	}
}

// plannedFault is a fault with its nodes and times.
type plannedFault struct {
	clusterFault
	n, other  *spanlab.Node
	at, lasts time.Duration
}

// isBrief reports whether no node can miss the heartbeats of another.
func (f plannedFault) isBrief() bool { return f.stall && f.lasts < 2*time.Second }

// chooseFaults chooses one fault, or two that overlap.
func (s *scenario) chooseFaults(changesMembers bool) []plannedFault {
	first := clusterFaults()
	if changesMembers {
		first = memberChanges()
	}
	faults := []plannedFault{s.plan(first)}
	if s.random.IntN(3) > 0 && !changesMembers {
		return faults
	}

	// The guarantees cover the loss of one node, so no other may be cut off while a disk is lost.
	if second := s.plan(clusterFaults()); !faults[0].losesDisk || second.isBrief() {
		faults = append(faults, second)
	}
	return faults
}

func (s *scenario) plan(choices []clusterFault) plannedFault {
	f, order := choices[s.random.IntN(len(choices))], s.random.Perm(len(s.Nodes))
	n, other := s.Nodes[order[0]], s.Nodes[order[1]]
	if f.losesDisk && n == s.owner && s.mode != "spanning" { // the call would end with its only copy
		n, other = other, n
	}
	return plannedFault{f, n, other, upTo(s.random, 3*time.Second), s.duration(f)}
}

// injectFaults reports whether no node can have missed the heartbeats of another.
func (s *scenario) injectFaults(ctx context.Context, faults []plannedFault) (brief bool) {
	type step struct {
		at time.Duration
		do func()
	}
	steps := []step{{faults[0].at, func() { s.rush(ctx, faults[0].other, faults[0].n) }}}
	for _, f := range faults {
		at := f.at + rushLength*s.rtt
		var end func()
		steps = append(steps, step{at, func() {
			s.note("%s: %s (other: %s) for %s", f.name, f.n.Name, f.other.Name, f.lasts)
			s.killed = s.killed || f.kills
			end = f.begin(s, f.n, f.other, f.lasts)
			s.contestID()
		}}, step{at + f.lasts, func() {
			end()
			s.note("end of %s", f.name)
		}})
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	began := time.Now()
	for _, step := range steps {
		time.Sleep(time.Until(began.Add(step.at)))
		step.do()
	}
	return len(faults) == 1 && faults[0].isBrief()
}

// duration is mostly short. Some outages last until the nodes have declared each other dead.
func (s *scenario) duration(f clusterFault) time.Duration {
	switch dice := s.random.IntN(8); {
	case f.stall:
		return 300*time.Millisecond + upTo(s.random, 5700*time.Millisecond)
	case dice == 0:
		return scenarioTickTime + upTo(s.random, 2*scenarioTickTime)
	default:
		return upTo(s.random, time.Duration(dice)*time.Second)
	}
}

func (s *scenario) note(format string, args ...any) {
	s.t.Helper()
	s.t.Log(time.Now().Format("15:04:05.000 ") + fmt.Sprintf(format, args...))
}
