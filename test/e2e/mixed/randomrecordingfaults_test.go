package mixed

// The faults of TestRandomRecordings.

import (
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/s3model"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// historyFault is that of a node, or of the store if node is nil. Each has one at a time.
type historyFault struct {
	name      string
	node      *spanlab.Node
	reachable bool // by the backend
	ends      time.Time
	end       func()
}

// nodeStall is a time in which TCP may hold a node's messages back.
type nodeStall struct {
	node        *spanlab.Node
	from, until time.Time
}

func (s nodeStall) covers(at time.Time) bool { return at.After(s.from) && at.Before(s.until) }

// pass waits, and ends the faults that are due.
func (h *recordedCalls) pass(d time.Duration) {
	until := time.Now().Add(d)
	for len(h.faults) > 0 && !h.faults[0].ends.After(until) {
		f := h.faults[0]
		time.Sleep(time.Until(f.ends))
		f.end()
		h.note("end of: %s", f.name)
		h.faults = h.faults[1:]
	}
	time.Sleep(time.Until(until))
}

func (h *recordedCalls) begin(f *historyFault) {
	h.note("FAULT until %s: %s", clockOf(f.ends), f.name)
	h.faults = append(h.faults, f)
	slices.SortStableFunc(h.faults, func(a, b *historyFault) int { return a.ends.Compare(b.ends) })
}

func (h *recordedCalls) faultOf(n *spanlab.Node) *historyFault {
	if i := slices.IndexFunc(h.faults, func(f *historyFault) bool { return f.node == n }); i >= 0 {
		return h.faults[i]
	}
	return nil
}

// reachable is never empty, because failNode spares one node.
func (h *recordedCalls) reachable() []*spanlab.Node {
	return slices.DeleteFunc(slices.Clone(h.Nodes), func(n *spanlab.Node) bool {
		f := h.faultOf(n)
		return f != nil && !f.reachable
	})
}

// faultTime is mostly long enough for another node to take the rooms over.
func (h *recordedCalls) faultTime() time.Duration {
	return time.Second + upTo(h.random, oneOf(h.random, 4*time.Second, 12*time.Second, 24*time.Second))
}

func (h *recordedCalls) failStore() {
	fault := oneOf(h.random, s3model.Hangs, s3model.HangsAfterwards, s3model.Unavailable, s3model.Denies, s3model.RefusesReplacements)
	if lasts := h.faultTime(); h.faultOf(nil) == nil {
		mend := h.store.Fail(fault)
		h.begin(&historyFault{name: "the store " + string(fault), ends: time.Now().Add(lasts), end: mend})
	}
}

// failNode prefers the node that records a room.
func (h *recordedCalls) failNode(r *recordedRoom) {
	n, kind, lasts := oneOf(h.random, h.Nodes...), oneOf(h.random, "move", "restart", "kill", "pause", "split", "unplug"), h.faultTime()
	if recorder := h.recorderOf(r.name); h.random.IntN(4) > 0 && recorder != nil {
		n = recorder
	}
	if spared := slices.DeleteFunc(h.Others(n), func(o *spanlab.Node) bool { return h.faultOf(o) != nil }); h.faultOf(n) != nil || len(spared) == 0 {
		return
	}

	f := &historyFault{name: kind + " of " + n.Name, node: n, ends: time.Now().Add(lasts), end: n.Host.Mend}
	h.begin(f)
	if kind == "pause" || kind == "split" || kind == "unplug" { // the backoff of retransmissions can double an outage
		h.stalls = append(h.stalls, nodeStall{n, time.Now(), f.ends.Add(lasts + time.Second)})
	}

	switch kind {
	case "move":
		n.Status(http.MethodPost, "/drain", `{"move":true,"stay":true}`)
		f.reachable, f.end = true, func() { n.Status(http.MethodDelete, "/drain", "") }
	case "restart":
		n.Signal(h.t, syscall.SIGTERM)
		f.end = func() { h.restartNode(n) }
	case "kill":
		h.killNode(n)
		f.end = func() { h.restartNode(n) }
	case "pause":
		f.end = h.Freeze(n, lasts)
	case "split":
		h.Split(n)
		f.reachable = true
	case "unplug":
		h.Unplug(n)
	}
}

func (h *recordedCalls) launchNode(n *spanlab.Node) {
	n.Start()
	h.lives = append(h.lives, &nodeLife{node: n, process: n.Fjord})
}

func (h *recordedCalls) lifeOf(n *spanlab.Node) *nodeLife {
	return h.lives[slices.IndexFunc(h.lives, func(l *nodeLife) bool { return l.process == n.Fjord })]
}

// restartNode kills a node that has not exited within its grace period, as a service manager does.
func (h *recordedCalls) restartNode(n *spanlab.Node) {
	for deadline := time.Now().Add(10 * time.Second); !n.Exited(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			h.note("%s has not exited, and is killed", n.Name)
			h.killNode(n)
		}
	}

	// The end of a simulated process does not release its locks on folders, so the next start would leave those alone.
	if h.lifeOf(n).killed.IsZero() {
		h.replaceDisk(n)
	}
	h.launchNode(n)
}

// killNode gives the next start a copy of the disk. The goroutines of a simulated node outlive a kill, and
// would finish its recordings in order.
func (h *recordedCalls) killNode(n *spanlab.Node) {
	h.replaceDisk(n)
	h.lifeOf(n).killed = time.Now()
	n.Kill(h.t)
}

func (h *recordedCalls) replaceDisk(n *spanlab.Node) {
	synctest.Wait()
	n.Env["FJ_RESOURCES_BASE_PATH"] = copyDisk(h.t, n.Env["FJ_RESOURCES_BASE_PATH"])
}

// copyDisk keeps the hard links within a folder.
func copyDisk(t *testing.T, from string) (to string) {
	t.Helper()
	to, copies := t.TempDir(), map[uint64]string{}
	err := filepath.Walk(from, func(name string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		copied := to + name[len(from):]
		if info.IsDir() {
			return os.MkdirAll(copied, info.Mode())
		}

		inode := info.Sys().(*syscall.Stat_t).Ino
		if first := copies[inode]; first != "" {
			return os.Link(first, copied)
		}
		copies[inode] = copied
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		return os.WriteFile(copied, data, info.Mode())
	})
	if err != nil {
		t.Fatal(err)
	}
	return to
}

func (h *recordedCalls) slowDisks() {
	for _, n := range h.Nodes {
		if h.twists != nil {
			latency := oneOf(h.twists, 0, 0, 10*time.Millisecond, 30*time.Millisecond)
			h.note("each sync of %s takes %v", n.Name, latency)
			n.Host.Simulated.SetSyncLatency(latency)
		}
	}
}
