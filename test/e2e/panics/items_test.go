//go:build e2e

package panics

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/panics"
	"github.com/fjord-media/fjord/internal/testkit/panics/point"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

const (
	// labsAtOnce is above the number of cores, because a lab mostly waits.
	labsAtOnce = 7
	// beforeRestart lets the work of each second run, and a restarting loop fail five times.
	beforeRestart = 2500 * time.Millisecond
	// afterRestart also covers the 4 s after which a node begins to register trunks.
	afterRestart = 6500 * time.Millisecond
	// maxPanics is far below what a retry in a tight loop would count.
	maxPanics = 300
)

// oneItem matches the functions that work on one room, trunk, event or connection.
var oneItem = regexp.MustCompile(`^(` + strings.Join([]string{
	`internal/rooms/roomrecord\.(Edit|Record|Stored|Peer|Decode)`,
	`room\.(roomActor|peerActor|entry|session|member)`,
	`cluster/internal/span\.(mediaNode|part|componentHost|connection|remoteSocket|forwardedSocket)\.`,
	`internal/component/sip\.(registration|Registration|provider|exchange|transaction|account|stream|Outgoing)\.`,
	`internal/services/telephony\.(Trunk|storedTrunk|format|binding)\.`,
	`internal/events/notification\.`,
	`http/internal/webhook\.(dispatcher\.(load|obsolete)|Options|Sender\.(post|recordOf|prepared|Prepare))`,
	`sfu/internal/relay\.(sharedRoom|roomLink)\.`,
	`sfu/(jsep|signal|internal/dialect/\w+)\.`,
	`sfu\.(Room|Peer)\.`,
}, "|") + `)`)

// itemFunctions makes functions panic at every call, on both nodes and after their restart. Each has
// a cluster of its own. FJORD_FUNCTIONS names the functions, and FJORD_PANICS is the number of random ones.
func itemFunctions(t *testing.T, program *panics.Program) {
	var labs run.Parallel
	labs.SetLimit(labsAtOnce)
	start := func(function string, check func(*itemLab, string)) {
		labs.Go(func() error {
			t.Run(strings.ReplaceAll(function, "/", "-"), func(t *testing.T) { check(startItemLab(t, program), function) })
			return nil
		})
	}

	functions := strings.Fields(os.Getenv("FJORD_FUNCTIONS"))
	if len(functions) == 0 {
		functions = randomItemFunctions(t, program, howMany(t, 0, 100))
		for _, function := range []string{
			"internal/component/sip.registration.granted",
			"http/internal/webhook.dispatcher.load",
			"sfu/internal/forward.Meter.Quality",
			"sfu.Monitor.room",
			"sfu/internal/packetbus.Bus.Outgoing",
		} {
			start(function, (*itemLab).costsNoCall)
		}
		for _, function := range []string{"cluster/internal/span.mediaNode.plan", "internal/rooms/roomrecord.Decode"} {
			start(function, (*itemLab).leavesRoomsDeletable)
		}
	}
	for _, function := range functions {
		start(function, (*itemLab).endsNoNode)
	}

	_ = labs.Wait() // no part returns an error
}

// randomItemFunctions chooses among those that the lab runs without a panic.
func randomItemFunctions(t *testing.T, program *panics.Program, count int) (functions []string) {
	if count == 0 {
		return nil
	}

	t.Run("no panic", func(t *testing.T) {
		l := startItemLab(t, program)
		l.controls[l.Nodes[0]].Reset()
		l.workFor(beforeRestart)
		l.restart()
		l.workFor(afterRestart)
		functions = slices.DeleteFunc(l.controls[l.Nodes[0]].Seen(), func(name string) bool { return !oneItem.MatchString(name) })
	})
	t.Logf("%d functions work on one item", len(functions))
	shuffle(t, functions)

	return functions[:min(count, len(functions))]
}

// itemLab has two nodes with a stored trunk, a waiting webhook and two calls.
type itemLab struct {
	*lab
	trunk string
	calls []*call
}

// waitingRoom is the room whose webhooks the backend refuses.
const waitingRoom = "waiting"

func startItemLab(t *testing.T, program *panics.Program) *itemLab {
	l := &itemLab{lab: startLab(t, program, 2, "spanning")}
	ctx, cancel := context.WithTimeout(t.Context(), 3*spanlab.Limit)
	defer cancel()

	listener, err := l.Clients.Listen("tcp", l.Clients.Addr()+":0")
	if err != nil {
		t.Fatal(err)
	}
	registrar := telephone.ServeStreams(t, listener, "TCP")

	var trunk struct{ ID string }
	const account = `{"direction":"outbound","register":true,"address":%q,"transport":"tcp","username":"a","password":"b"}`
	l.must(request(ctx, l.Nodes[0], http.MethodPost, "/telephony/trunk", fmt.Sprintf(account, registrar.Address()), &trunk))
	l.trunk = trunk.ID

	l.refuses.Store(true)
	config := fmt.Sprintf(`{"roomId":%q,"persistent":true,"webhookUrl":%q}`, waitingRoom, l.backend+"/down")
	l.must(request(ctx, l.Nodes[0], http.MethodPost, "/room", config, nil))

	for _, n := range l.Nodes {
		c, err := l.startCall(ctx, l.from(n))
		t.Cleanup(c.leave)
		l.must(err)
		l.calls = append(l.calls, c)
	}

	return l
}

func (l *itemLab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatalf("%v\n%s", err, panicLines(l.Nodes[0].Log()))
	}
}

func (l *itemLab) set(function string, state point.State) {
	for _, control := range l.controls {
		control.State(function).Store(state)
	}
}

// workFor uses both nodes, which must run afterwards. Any part of the work may fail.
func (l *itemLab) workFor(period time.Duration) {
	l.t.Helper()
	end := time.Now().Add(period)

	for _, n := range l.Nodes {
		ctx, cancel := context.WithTimeout(l.t.Context(), period/2)
		_ = l.work(ctx, n)
		cancel()
	}
	time.Sleep(time.Until(end)) // no state shows that a node will not exit

	l.requireNodes()
}

func (l *itemLab) requireNodes() {
	l.t.Helper()
	for _, n := range l.Nodes {
		if n.Exited() {
			log := n.Log()
			last := max(strings.LastIndex(log, point.Value), 0)
			l.t.Fatalf("%s has exited\n%s", n.Name, panicLines(log[last:]))
		}
	}
}

// restart kills both nodes, so that each item comes from a disk.
func (l *itemLab) restart() {
	l.t.Helper()
	for _, n := range l.Nodes {
		n.Kill(l.t)
	}
	for _, n := range l.Nodes {
		n.Launch()
	}

	testkit.Within(l.t, 3*spanlab.Limit, "both nodes have started", func() bool {
		l.requireNodes()
		return l.Nodes[0].Up() && l.Nodes[1].Up()
	})
}

func (l *itemLab) counted() float64 {
	return l.Nodes[0].Metric("fjord_panics_total") + l.Nodes[1].Metric("fjord_panics_total")
}

// endsNoNode also checks that the nodes serve once the panics end, so that none has left a lock behind.
func (l *itemLab) endsNoNode(function string) {
	l.set(function, point.Always)
	l.workFor(beforeRestart)
	counted := l.counted()

	l.restart()
	l.workFor(afterRestart)
	l.t.Logf("%v panics before the restart, and %v after it", counted, l.counted())

	l.set(function, point.Seen)
	l.awaitCluster()
	ctx, cancel := context.WithTimeout(l.t.Context(), 3*spanlab.Limit)
	defer cancel()
	l.must(l.serves(ctx, l.Nodes[0]))
	l.requireNodes()
}

// costsNoCall is for a function that no call needs. The items stay stored, and can be deleted.
func (l *itemLab) costsNoCall(function string) {
	ctx, cancel := context.WithTimeout(l.t.Context(), 9*spanlab.Limit)
	defer cancel()

	l.set(function, point.Always)
	joined, err := l.startCall(ctx, l.Nodes) // some functions run only when a room changes
	defer joined.leave()
	l.must(err)
	time.Sleep(beforeRestart) // no panic is awaited here, because a registration may be 45 s from its renewal
	l.requireNodes()
	for _, c := range l.calls {
		l.must(c.flows(ctx))
	}

	l.restart()
	restarted := time.Now()
	l.awaitPanic()
	for _, c := range l.calls {
		l.must(c.flows(ctx))
	}
	time.Sleep(afterRestart - time.Since(restarted))
	l.requireNodes()
	if counted := l.counted(); counted > maxPanics {
		l.t.Errorf("%v panics within %v", counted, time.Since(restarted))
	}

	l.must(request(ctx, l.Nodes[1], http.MethodDelete, "/telephony/trunk/"+l.trunk, "", nil))
	l.must(request(ctx, l.Nodes[1], http.MethodDelete, "/room/"+l.calls[0].room, "", nil))

	l.set(function, point.Seen)
	l.refuses.Store(false)
	l.restart() // ends the backoff, and shows that the event is still on a disk
	l.must(l.awaitWebhook(ctx, waitingRoom, "room_created"))
}

// leavesRoomsDeletable is for a function without which no room works.
func (l *itemLab) leavesRoomsDeletable(function string) {
	ctx, cancel := context.WithTimeout(l.t.Context(), 9*spanlab.Limit)
	defer cancel()

	l.set(function, point.Always)
	l.workFor(beforeRestart)
	l.restart()
	l.awaitCluster()
	l.awaitPanic()
	l.must(request(ctx, l.Nodes[0], http.MethodDelete, "/room/"+l.calls[0].room, "", nil))

	l.set(function, point.Seen)
	l.restart()
	l.awaitCluster()
	l.must(request(ctx, l.Nodes[0], http.MethodGet, "/room/"+waitingRoom, "", nil))
}

func (l *itemLab) awaitPanic() {
	l.t.Helper()
	testkit.Within(l.t, 3*spanlab.Limit, "a panic is counted", func() bool {
		l.requireNodes()
		return l.counted() > 0
	})
}
