package mixed

// Persistent rooms through changes of the routing mode and of the number of nodes.

import (
	"crypto/rand"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// standalone is the mode of a node without distribution.
const standalone = "standalone"

func clusterModes() []string { return []string{"off", "transparent", "by id", "spanning"} }

// modeLab has machines with lasting disks, and knows which rooms they must have.
type modeLab struct {
	*spanlab.Cluster
	t       *testing.T
	hook    *hooks
	secret  string // FJ_CLUSTER_SECRET, if the signing key is to come from that
	kept    []linkedRoom
	deleted []linkedRoom
}

type linkedRoom struct{ id, invitation, streamKey string }

func newModeLab(t *testing.T, machines int) *modeLab {
	t.Helper()
	l := &modeLab{Cluster: spanlab.New(t), t: t}
	for range machines {
		l.AddNode(map[string]string{"FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_PEER_HOST": "", "FJ_RPC_TIMEOUT": longRPCTimeout})
	}
	socket, err := l.Clients.Listen("tcp", l.Clients.Addr()+":0")
	if err != nil {
		t.Fatal(err)
	}
	l.hook = webhooksAt(t, socket)
	return l
}

func (l *modeLab) running() []*spanlab.Node {
	return slices.DeleteFunc(slices.Clone(l.Nodes), func(n *spanlab.Node) bool { return n.Fjord == nil || n.Exited() })
}

// configure sets the mode of a node's next start.
func (l *modeLab) configure(n *spanlab.Node, mode string, cluster ...*spanlab.Node) {
	var names []string
	for _, member := range cluster {
		names = append(names, member.Name)
	}
	n.Env["FJ_DIST_ENABLED"], n.Env["FJ_DIST_NODES"] = fmt.Sprint(mode != standalone), strings.Join(names, " ")
	n.Env["FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED"], n.Env["FJ_ROOM_ROUTING"] = fmt.Sprint(mode == "by id"), mode
	delete(n.Env, "FJ_REGION")
	if mode == standalone || mode == "by id" {
		delete(n.Env, "FJ_ROOM_ROUTING")
	}
	if l.secret != "" {
		delete(n.Env, "FJ_SECRET_KEY_BASE")
		delete(n.Env, "FJ_DIST_COOKIE")
		if n.Env["FJ_CLUSTER_SECRET"] = l.secret; mode == standalone {
			delete(n.Env, "FJ_CLUSTER_SECRET")
		}
	}
}

func (l *modeLab) start(mode string, nodes ...*spanlab.Node) {
	l.t.Helper()
	for _, n := range nodes {
		l.configure(n, mode, nodes...)
		n.Launch()
	}
	for _, n := range nodes {
		n.WaitUp(l.t)
	}
	l.awaitReady(nodes...)
}

func (l *modeLab) awaitReady(nodes ...*spanlab.Node) {
	l.t.Helper()
	for _, n := range nodes {
		testkit.Within(l.t, 4*spanlab.Limit, n.Name+" is ready, and has probed the others", func() bool {
			_, body, _ := n.Do(http.MethodGet, "/cluster/room", "")
			return n.Ready() && (len(nodes) == 1 || strings.Count(body, `"rooms":[`) == len(nodes))
		})
	}
}

// restart changes the mode of one node beside the others.
func (l *modeLab) restart(n *spanlab.Node, mode string) {
	l.t.Helper()
	if !n.Exited() {
		n.Terminate()
	}
	l.configure(n, mode, l.Nodes...)
	n.Start()
	l.awaitReady(l.running()...)
}

func (l *modeLab) stopAll(signal syscall.Signal) {
	l.t.Helper()
	nodes := l.running()
	for _, n := range nodes {
		n.Signal(l.t, signal)
	}
	for _, n := range nodes {
		n.WaitExit(l.t, 4*spanlab.Limit)
	}
}

// nodeOf returns the owner of a room.
func (l *modeLab) nodeOf(id string) (owner *spanlab.Node) {
	l.t.Helper()
	testkit.Within(l.t, spanlab.Limit, "a node serves the room "+id, func() bool {
		running := l.running()
		var nodes []struct {
			Node  string
			Rooms []struct{ ID string }
		}
		if owner = running[0]; len(running) > 1 {
			owner.Request(http.MethodGet, "/cluster/room", "", &nodes)
		}
		for _, n := range nodes {
			if slices.Contains(n.Rooms, struct{ ID string }{id}) {
				owner = l.Nodes[slices.IndexFunc(l.Nodes, func(x *spanlab.Node) bool { return x.Name == n.Node })]
			}
		}
		return owner.Status(http.MethodGet, "/room/"+id, "") == http.StatusOK
	})
	return owner
}

// add creates rooms that are persistent because of their links, and returns the owner of the last.
func (l *modeLab) add(rooms int) (owner *spanlab.Node) {
	l.t.Helper()
	for range rooms {
		created := l.running()[0].MustPostRoom(l.t, fmt.Sprintf(`{"webhookUrl":%q}`, l.hook.url))
		owner = l.Nodes[slices.IndexFunc(l.Nodes, func(n *spanlab.Node) bool { return n.Address == created.Address })]
		var made struct{ URL, StreamKey string }
		owner.Request(http.MethodPost, "/room/"+created.ID+"/invitation", "", &made)
		owner.Request(http.MethodPost, "/room/"+created.ID+"/peer/"+owner.AddPeer(created.ID).Peer.ID+"/stream_key", "", &made)
		_, invitation, _ := strings.Cut(made.URL, "#")
		l.kept = append(l.kept, linkedRoom{created.ID, invitation, made.StreamKey})
	}
	return owner
}

func (l *modeLab) deleteOldest() {
	l.t.Helper()
	r := l.kept[0]
	l.nodeOf(r.id).Request(http.MethodDelete, "/room/"+r.id, "", nil)
	l.kept, l.deleted = l.kept[1:], append(l.deleted, r)
}

// check wants each kept room to run exactly once with its links, and no deleted room.
func (l *modeLab) check(when string) {
	l.t.Helper()
	l.t.Log(when)
	testkit.Within(l.t, 2*spanlab.Limit, fmt.Sprint(when, ": the nodes run ", len(l.kept), " rooms"), func() bool {
		rooms := 0
		for _, n := range l.running() {
			rooms += int(n.Metric("fishjam_rooms "))
		}
		return rooms == len(l.kept)
	})
	for _, r := range l.kept {
		n := l.nodeOf(r.id)
		n.Request(http.MethodPost, "/call/info", fmt.Sprintf(`{"invitation":%q}`, r.invitation), nil)
		admissionLab{Cluster: l.Cluster, t: l.t, room: r.id}.offers(n, r.streamKey, http.StatusCreated)
	}
	for _, r := range l.deleted {
		for _, n := range l.running() {
			if status := n.Status(http.MethodGet, "/room/"+r.id, ""); status == http.StatusOK {
				l.t.Fatalf("%s: %s serves the deleted room %s", when, n.Name, r.id)
			}
		}
	}
}

// awaitKeyOfLastRoom waits until a node has copied the signing key that a single server has generated.
func (l *modeLab) awaitKeyOfLastRoom(n *spanlab.Node) {
	l.t.Helper()
	testkit.Within(l.t, time.Second, n.Name+" accepts the invitation", func() bool {
		return n.Status(http.MethodPost, "/call/info", fmt.Sprintf(`{"invitation":%q}`, l.kept[len(l.kept)-1].invitation)) == http.StatusOK
	})
}

func stateFile(t *testing.T, n *spanlab.Node) string {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "state", "*.db"))
	if len(files) != 1 {
		t.Fatalf("state files of %s: %q", n.Name, files)
	}
	return files[0]
}

func backupOf(t *testing.T, n *spanlab.Node) []byte {
	t.Helper()
	status, file, err := n.Do(http.MethodGet, "/backup", "")
	if err != nil || status != http.StatusOK {
		t.Fatalf("backup of %s: %d %v", n.Name, status, err)
	}
	return []byte(file)
}

// giveState replaces the state of a node that does not run.
func giveState(t *testing.T, n *spanlab.Node, file []byte) {
	t.Helper()
	n.Env["FJ_RESOURCES_BASE_PATH"] = t.TempDir()
	folder := filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "state")
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, "backup.db"), file, 0o600); err != nil {
		t.Fatal(err)
	}
}

// everyChange is a sequence in which each mode follows each other one.
func everyChange(modes []string) []string {
	tour := modes[:1:1]
	for i := 1; i < len(modes); i++ {
		tour = append(tour, modes[i])
		for _, between := range modes[1:i] {
			tour = append(tour, between, modes[i])
		}
		tour = append(tour, modes[0])
	}
	return tour
}

func TestRoomsSurviveEveryChangeOfMode(t *testing.T) {
	together := func(signal syscall.Signal) func(*modeLab, string) {
		return func(l *modeLab, mode string) {
			l.stopAll(signal)
			l.start(mode, l.Nodes...)
		}
	}
	for name, c := range map[string]struct {
		nodes  int
		modes  []string
		change func(l *modeLab, mode string)
	}{
		"one node":       {1, append(clusterModes(), standalone), together(syscall.SIGTERM)},
		"three together": {3, clusterModes(), together(syscall.SIGTERM)},
		"three killed":   {3, clusterModes(), together(syscall.SIGKILL)},
		"three in turn": {3, clusterModes(), func(l *modeLab, mode string) {
			for _, n := range l.Nodes {
				l.restart(n, mode)
			}
		}},
	} {
		simlab.Subtest(t, name, func(t *testing.T) {
			l, tour := newModeLab(t, c.nodes), everyChange(c.modes)
			l.start(tour[0], l.Nodes...)
			l.add(2)
			for i, mode := range tour[1:] {
				l.add(1)
				l.deleteOldest()
				c.change(l, mode)
				l.check("from " + tour[i] + " to " + mode)
			}
		})
	}
}

// The signing key changes too: it is generated, then derived from FJ_CLUSTER_SECRET, and then generated by another node.
func TestOneServerGrowsToThreeAndShrinksToOne(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		l := newModeLab(t, 3)
		l.secret = rand.Text() + rand.Text()
		first, second, last := l.Nodes[0], l.Nodes[1], l.Nodes[2]
		l.start(standalone, first)
		l.add(2)
		first.Terminate()
		l.start("spanning", l.Nodes...)
		l.WaitTrunks(spanlab.Limit)
		for _, n := range l.Nodes {
			l.awaitKeyOfLastRoom(n)
		}
		l.check("in the cluster")
		l.deleteOldest()
		l.add(3)
		first.Terminate()
		second.Terminate()
		last.Terminate()
		l.start(standalone, last)
		l.check("alone again")
		l.deleteOldest()
		l.add(1)
		last.Terminate()
		l.start(standalone, last)
		l.check("after a restart")

		last.Terminate()
		l.start("spanning", l.Nodes...)
		for _, n := range l.Nodes {
			l.awaitKeyOfLastRoom(n)
		}
		l.check("beside the old disks")
		if crashed := l.hook.counts("room_crashed"); len(crashed) > 0 {
			t.Errorf("room_crashed: %v", crashed)
		}

		l.stopAll(syscall.SIGTERM)
		last.Env["FJ_CLUSTER_SECRET"], l.secret = rand.Text()+rand.Text(), ""
		link := fmt.Sprintf(`{"invitation":%q}`, l.kept[0].invitation)
		last.Env["FJ_CLUSTER_SECRET_OLD"] = rand.Text() + rand.Text()
		l.start("spanning", last)
		last.Terminate()
		delete(last.Env, "FJ_CLUSTER_SECRET")
		delete(last.Env, "FJ_CLUSTER_SECRET_OLD")
		l.start(standalone, last)
		if status := last.Status(http.MethodPost, "/call/info", link); status < http.StatusBadRequest {
			t.Errorf("a link whose key was rotated away gets %d", status)
		}
	})
}

func TestCopiesOfAFileBringNothingBack(t *testing.T) {
	for _, c := range [][2]string{{standalone, "spanning"}, {standalone, "off"}, {"transparent", "transparent"}, {"spanning", "transparent"}} {
		simlab.Subtest(t, c[0]+" to "+c[1], func(t *testing.T) {
			l := newModeLab(t, 3)
			first := l.Nodes[0]
			l.start(c[0], first)
			l.add(3)
			for _, n := range l.Others(first) {
				giveState(t, n, backupOf(t, first))
			}
			l.deleteOldest()
			later := first.AddPeer(l.kept[0].id)
			l.restart(first, c[1])
			for _, n := range l.Others(first) {
				l.configure(n, c[1], l.Nodes...)
				n.Start()
			}
			l.awaitReady(l.Nodes...)
			l.check("beside the copies")
			roomShows(t, l.nodeOf(l.kept[0].id), l.kept[0].id, later.Peer.ID)
			l.stopAll(syscall.SIGTERM)
			l.start("spanning", l.Nodes...)
			l.check("after a change to spanning")
		})
	}
}

// The disk of the former owner still names it, and it has run longer.
func TestFormerOwnerYieldsToASingleServer(t *testing.T) {
	for _, mode := range []string{"off", "transparent", "spanning"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			l := newModeLab(t, 2)
			former, single := l.Nodes[0], l.Nodes[1]
			l.start("spanning", former)
			l.add(2)
			l.configure(single, "spanning", l.Nodes...)
			single.Start()
			l.WaitTrunks(spanlab.Limit)
			time.Sleep(5 * time.Second) // both disks have the rooms
			l.stopAll(syscall.SIGKILL)
			l.start(standalone, single)
			l.deleteOldest()
			later := single.AddPeer(l.kept[0].id)
			single.Terminate()
			l.configure(former, mode, l.Nodes...)
			former.Start()
			l.restart(single, mode)
			l.check("in a cluster again")
			roomShows(t, l.nodeOf(l.kept[0].id), l.kept[0].id, later.Peer.ID)
		})
	}
}

// The disk of a killed node still names it as the owner of its rooms.
func TestFormerOwnerYieldsAfterAChangeOfMode(t *testing.T) {
	for _, killed := range []int{0, 1} { // the names would decide for one of them
		simlab.Subtest(t, fmt.Sprint("node ", killed), func(t *testing.T) {
			l := newModeLab(t, 2)
			former, survivor := l.Nodes[killed], l.Nodes[1-killed]
			l.start("spanning", former)
			l.add(2)
			l.configure(survivor, "spanning", l.Nodes...)
			survivor.Start()
			l.WaitTrunks(spanlab.Limit)
			former.Kill(t)
			testkit.Within(t, 3*spanlab.Limit, "the survivor owns the rooms", func() bool { return survivor.Metric("fishjam_rooms ") == 2 })
			l.deleteOldest()
			later := survivor.AddPeer(l.kept[0].id)
			survivor.Terminate()
			l.start("off", l.Nodes...)
			l.check("without spanning")
			roomShows(t, survivor, l.kept[0].id, later.Peer.ID)
		})
	}
}

func TestCopiesGoOnceTheirOwnerHasTheRooms(t *testing.T) {
	const warning = "spanning rooms that their last owner is to serve"
	simlab.Run(t, func(t *testing.T) {
		l := newModeLab(t, 2)
		other, owner := l.Nodes[0], l.Nodes[1]
		l.start("spanning", l.Nodes...)
		l.add(3)
		other.Terminate()
		owner.Terminate()
		disk := owner.Env["FJ_RESOURCES_BASE_PATH"]

		owner.Env["FJ_RESOURCES_BASE_PATH"] = t.TempDir()
		l.start("off", l.Nodes...)
		l.stopAll(syscall.SIGTERM)
		l.start("off", other)
		if !strings.Contains(other.Log(), warning) {
			t.Fatal("an owner with an empty disk has ended the only copies")
		}
		other.Terminate()

		owner.Env["FJ_RESOURCES_BASE_PATH"] = disk
		l.start("off", owner)
		l.deleteOldest()
		l.restart(other, "off")
		other.WaitLog(t, spanlab.Limit, "Dropped the copies")
		l.restart(other, "off")
		if strings.Contains(other.Log(), warning) {
			t.Error("the warning has not ended")
		}
		l.check("at the owner")
		l.stopAll(syscall.SIGTERM)
		l.start(standalone, other)
		l.kept, l.deleted = nil, append(l.deleted, l.kept...)
		l.check("at the other node alone")
	})
}

// After a stop or a kill, a spanning node must close only the rooms that are not persistent.
func TestLeavingSpanningReportsOnlyLostRooms(t *testing.T) {
	for mode, nodes := range map[string]int{standalone: 1, "off": 2} {
		for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
			simlab.Subtest(t, mode+" "+signal.String(), func(t *testing.T) {
				l := newModeLab(t, nodes)
				for _, n := range l.Nodes {
					n.Env["FJ_RESTART_IN_PLACE"] = "false" // the stop would keep every room
				}
				l.start("spanning", l.Nodes...)
				lost := l.Nodes[0].MustPostRoom(t, fmt.Sprintf(`{"webhookUrl":%q}`, l.hook.url)).ID
				l.add(4)
				time.Sleep(time.Second) // the log reaches the disks
				l.stopAll(signal)
				l.start(mode, l.Nodes...)
				time.Sleep(100 * time.Second) // beyond the wait for absent nodes
				l.check("without spanning")
				if crashed := l.hook.counts("room_crashed"); !maps.Equal(crashed, map[string]int{lost: 1}) || len(l.hook.counts("room_deleted")) > 0 {
					t.Errorf("room_crashed: %v, want only %s; room_deleted: %v", crashed, lost, l.hook.counts("room_deleted"))
				}
			})
		}
	}
}

// A cluster without spanning rooms reports a stop as a crash. The other modes restore rooms without events.
func TestBackendLearnsOfRoomsThatReturnInAnotherMode(t *testing.T) {
	for _, mode := range []string{standalone, "spanning"} {
		simlab.Subtest(t, mode, func(t *testing.T) {
			l := newModeLab(t, 1)
			l.Nodes[0].Env["FJ_RESTART_IN_PLACE"] = "false" // the last node would stop without events
			l.start("off", l.Nodes...)
			l.add(1)
			for range 2 {
				l.stopAll(syscall.SIGTERM)
				l.start(mode, l.Nodes...)
				time.Sleep(30 * time.Second)
			}
			var kinds []string
			for _, e := range l.hook.of(l.kept[0].id) {
				kinds = append(kinds, strings.Fields(e)[0])
			}
			if got := strings.Join(kinds, " "); got != "room_created peer_added peer_deleted room_crashed room_created peer_added" {
				t.Error(got)
			}
		})
	}
}
