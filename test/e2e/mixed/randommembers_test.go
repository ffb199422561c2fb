package mixed

// The changes of members in TestRandomFaults, and what the manual lets each of them lose.

import (
	"slices"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func memberChanges() []clusterFault {
	return []clusterFault{
		{name: "new node", begin: (*scenario).addNode},
		{name: "empty disk", kills: true, losesDisk: true, begin: (*scenario).emptyDisk},
		{name: "old disk", kills: true, losesDisk: true, begin: (*scenario).restoreDisk},
		{name: "replacement", kills: true, losesDisk: true, begin: (*scenario).replaceNode},
	}
}

// diskLoss says that a node no longer has what it stored between two times.
type diskLoss struct {
	address     string
	from, until time.Time
}

func (s *scenario) addNode(_, _ *spanlab.Node, _ time.Duration) func() {
	s.launchNew(s.Grow())
	return func() {}
}

func (s *scenario) launchNew(n *spanlab.Node) {
	s.note("start of the new node %s", n.Name)
	n.Launch()
	s.listAPIs()
}

// listAPIs gives the backends the present nodes.
func (s *scenario) listAPIs() {
	var apis []*spanlab.Node
	for _, n := range s.Nodes {
		apis = append(apis, &spanlab.Node{Name: n.Name, Address: n.Address, Fjord: testkit.ReachFrom(s.Clients, "http://"+n.Address, nil)})
	}
	s.reached.Store(&apis)
}

// apis are the nodes as the backends reach them, whichever process runs there.
func (s *scenario) apis() []*spanlab.Node { return *s.reached.Load() }

// loseDisk lets a machine lose power, and returns when its node has exited.
func (s *scenario) loseDisk(n *spanlab.Node, kept time.Time) {
	s.Unplug(n)
	n.Signal(s.t, syscall.SIGKILL)
	n.WaitExit(s.t, time.Minute)
	s.losses = append(s.losses, diskLoss{n.Address, kept, time.Now()})
}

func (s *scenario) emptyDisk(n, _ *spanlab.Node, _ time.Duration) func() {
	s.loseDisk(n, time.Time{})
	n.EmptyDisk()
	return func() { n.Host.Mend(); n.Launch() }
}

func (s *scenario) restoreDisk(n, _ *spanlab.Node, _ time.Duration) func() {
	disk := s.disks[n][s.random.IntN(len(s.disks[n]))]
	s.note("the disk is that of %s", disk.Saved.Format("15:04:05.000"))
	s.loseDisk(n, disk.Saved)
	n.RestoreDisk(disk)
	return func() { n.Host.Mend(); n.Launch() }
}

func (s *scenario) replaceNode(n, _ *spanlab.Node, _ time.Duration) func() {
	s.loseDisk(n, time.Time{})
	return func() {
		s.launchNew(s.Replace(n))
		s.replaced = append(s.replaced, n)
	}
}

func (s *scenario) saveDisk(n *spanlab.Node) {
	disk, err := n.SaveDisk()
	if err != nil {
		s.t.Fatal(err)
	}
	s.disks[n] = append(s.disks[n], disk)
}

// forgetReplaced follows "Remove a server" in the manual.
func (s *scenario) forgetReplaced() {
	for _, lost := range s.replaced {
		s.eventually(lost.Name+" is forgotten", func() string {
			if err := s.Nodes[0].Forget(lost); err != nil {
				return err.Error()
			}
			return ""
		})
	}
	s.replaced = nil
}

// excuseLosses stops checking what only a lost disk had. With spanning rooms that is nothing, because a second
// node has each confirmed change.
func (s *scenario) excuseLosses() {
	losses := s.losses
	if s.losses = nil; s.mode == "spanning" {
		return
	}

	for _, loss := range losses {
		for _, l := range s.ledgers {
			l.excuse(loss)
		}
		s.contests = slices.DeleteFunc(s.contests, func(c *contest) bool { return c.mayBeLostIn(loss) })
	}
}

// excuse keeps checking that a deleted room stays so, because the other nodes have its tombstone.
func (l *ledger) excuse(loss diskLoss) {
	for _, r := range l.rooms {
		mayBeThere := r.address == loss.address || r.found
		switch {
		case r.fate != exists || !mayBeThere || r.created.After(loss.until):
		case !r.confirmed.Before(loss.from):
			r.fate = uncertain
		case !r.changed.Before(loss.from):
			r.invitation = ""
			clear(r.peers)
		}
	}
}

func (c *contest) mayBeLostIn(loss diskLoss) bool {
	return slices.Contains(c.addresses, loss.address) && !c.began.After(loss.until)
}
