package mixed

// A black-box check of the guarantees in docs/cluster/failover.md. Backends write through all nodes and a call
// runs, while one fault follows another. Only responses, notifications, webhooks and media are judged.

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seed"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	checkerTickTime = 12 * time.Second
	// webhookReturn is how soon delivery resumes after an outage, as docs/guides/webhooks.md promises.
	webhookReturn = 30 * time.Second
)

type checker struct {
	*spanlab.Cluster
	audience
	t       *testing.T
	random  *rand.Rand
	room    string // of the call
	call    *lastingCall
	ledgers []*ledger
	// tickedOut says that the last fault has outlasted the connections, so a node may have been declared dead.
	tickedOut bool

	// restarts guards the nodes' processes, and since when their notifications are recorded.
	restarts  sync.Mutex
	listening map[*spanlab.Node]time.Time
}

type fault struct {
	name     string
	inject   func(k *checker, n, other *spanlab.Node)
	graceful bool // no peer may be reported as disconnected
	isolates bool // a node may not know of a new room
}

func faults() []fault {
	return []fault{
		{name: "restart", graceful: true, inject: func(k *checker, n, _ *spanlab.Node) { n.Terminate(); k.restart(n) }},
		{name: "drain", graceful: true, inject: (*checker).drain},
		{name: "kill", inject: func(k *checker, n, _ *spanlab.Node) { n.Kill(k.t); k.pause(3 * time.Second); k.restart(n) }},
		{name: "lost writes, then kill", isolates: true, inject: (*checker).killAfterSilence},
		{name: "unplug", isolates: true, inject: (*checker).unplug},
		{name: "partition", isolates: true, inject: func(k *checker, n, _ *spanlab.Node) { k.Split(n); k.pause(k.longest()); n.Host.Mend() }},
		{name: "pause", isolates: true, inject: (*checker).suspend},
		{name: "partial partition", inject: func(k *checker, n, other *spanlab.Node) { n.Host.Cut(other.Host); k.convergesBeside(n) }},
		{name: "one-way partition", inject: func(k *checker, n, other *spanlab.Node) { n.CutOneWay(other); k.convergesBeside(n) }},
		{name: "no UDP", inject: func(k *checker, n, other *spanlab.Node) { n.DropUDP(other); k.convergesBeside(n) }},
	}
}

// Each fault once; the long form draws them for 30 minutes, on four nodes.
func TestGuaranteesUnderRandomFaults(t *testing.T) {
	outOfTime := simlab.OutOfTime(t)
	simlab.Run(t, func(t *testing.T) {
		nodes, end := 3, time.Now()
		if testkit.Soak() {
			nodes, end = 4, end.Add(30*time.Minute)
		}
		c := spanlab.StartN(t, nodes, map[string]string{"FJ_DIST_NET_TICKTIME": fmt.Sprint(checkerTickTime.Seconds()), "FJ_LOG_LEVEL": "warning"})
		k := &checker{Cluster: c, audience: newAudience(t, c), t: t, random: seed.Rand(t), listening: map[*spanlab.Node]time.Time{}}
		for i, n := range c.Nodes {
			n.Lose(1)
			k.ledgers = append(k.ledgers, &ledger{
				name: fmt.Sprint("backend", i), webhook: k.hook.url, random: rand.New(rand.NewPCG(k.random.Uint64(), 0)),
				rooms: map[string]*ledgerRoom{}, statuses: map[int]int{},
			})
		}
		k.room, _, _, _ = c.Room(k.config())
		k.call = startCall(t, c, k.room, 3)
		for round := 0; round == 0 || time.Now().Before(end) && !outOfTime(); round++ {
			for _, i := range k.random.Perm(len(faults())) {
				if k.run(faults()[i]); t.Failed() {
					return
				}
			}
		}
		for _, l := range k.ledgers {
			t.Logf("%s got these statuses: %v", l.name, l.statuses)
		}
	})
}

func (k *checker) run(f fault) {
	order := k.random.Perm(len(k.Nodes))
	n, other := k.Nodes[order[0]], k.Nodes[order[1]]
	k.t.Logf("%s: %s of %s (other: %s)", time.Now().Format(time.TimeOnly), f.name, n.Name, other.Name)
	disconnects := k.hook.counts("peer_disconnected")[k.room]
	k.whileWriting(func() {
		k.pause(time.Second)
		began := time.Now()
		f.inject(k, n, other)
		k.tickedOut = f.isolates && time.Since(began) > checkerTickTime
		k.WaitTrunks(4 * spanlab.Limit)
	})
	k.call.isWhole()
	testkit.Within(k.t, spanlab.Limit, "the call's peers are reported as connected", k.callIsReported)
	for _, l := range k.ledgers {
		k.checkLedger(l)
		if len(l.notFound) > 0 && !f.isolates {
			k.t.Errorf("existing rooms were not found:\n%s", strings.Join(l.notFound, "\n"))
		}
		l.notFound = nil
	}
	if got := k.hook.counts("peer_disconnected")[k.room] - disconnects; got > 0 && f.graceful {
		k.t.Errorf("%d peers were reported as disconnected", got)
	}
	if crashed := k.hook.counts("room_crashed"); len(crashed) > 0 {
		k.t.Errorf("rooms were reported as crashed: %v", crashed)
	}
}

func (k *checker) pause(limit time.Duration) { time.Sleep(upTo(k.random, limit)) }

// longest is the limit of an absence. In the long form, some outlast the connections and a tombstone's minute.
func (k *checker) longest() time.Duration {
	if testkit.Soak() && k.random.IntN(3) == 0 {
		return 100 * time.Second
	}
	return 6 * time.Second
}

func (k *checker) whileWriting(do func()) {
	ctx, stop := context.WithCancel(k.t.Context())
	var backends sync.WaitGroup
	defer backends.Wait()
	defer stop()
	for _, l := range k.ledgers {
		backends.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
				k.restarts.Lock()
				n := *k.Nodes[l.random.IntN(len(k.Nodes))]
				k.restarts.Unlock()
				l.step(&n)
			}
		})
	}
	do()
}

func (k *checker) restart(n *spanlab.Node) {
	restarted := *n
	restarted.Start() // without the mutex, because simulated time stops while a goroutine waits for one
	socket := listen(k.t, restarted.Fjord)
	k.restarts.Lock()
	defer k.restarts.Unlock()
	n.Fjord, k.sockets[n], k.listening[n] = restarted.Fjord, socket, time.Now()
}

func (k *checker) drain(n, _ *spanlab.Node) {
	_, before := k.call.snapshot()
	n.Request(http.MethodPost, "/drain", "", nil)
	testkit.During(k.t, 2*time.Second, "the drain closes no websocket", func() bool { _, closes := k.call.snapshot(); return closes == before })
	n.Signal(k.t, syscall.SIGTERM) // it has exited if it had no peer
	n.WaitExit(k.t, 3*spanlab.Limit)
	k.restart(n)
}

func (k *checker) suspend(n, _ *spanlab.Node) {
	const balancerWait = 5 * time.Second // later, the clients' ICE fails, and these ones do not reconnect by themselves
	lasts := upTo(k.random, k.longest())
	resume := k.Freeze(n, lasts)
	if time.Sleep(min(lasts, balancerWait)); lasts > balancerWait {
		k.call.avoid(n, true)
		k.call.markDown(n)
		time.Sleep(lasts - balancerWait)
	}
	resume()
	k.call.avoid(n, false)
}

func (k *checker) killAfterSilence(n, _ *spanlab.Node) {
	for _, other := range k.Nodes {
		if other != n {
			n.DropData(other)
		}
	}
	k.pause(3 * time.Second)
	n.Kill(k.t)
	n.Host.Mend()
	k.restart(n)
}

func (k *checker) unplug(n, other *spanlab.Node) {
	k.call.avoid(n, true)
	k.Unplug(n)
	added := k.hook.counts("peer_added")[k.room]
	var probe spanlab.Account
	testkit.Deadline(k.t, 5*time.Second, "webhooks resume", func() bool {
		if probe.Token == "" {
			_, text, _ := other.Do(http.MethodPost, "/room/"+k.room+"/peer", `{"type":"webrtc"}`)
			_ = json.Unmarshal([]byte(text), &struct{ Data any }{&probe}) // else it is retried
		}
		return probe.Token != "" && k.hook.counts("peer_added")[k.room] > added
	})
	eventually(k.t, other, http.MethodDelete, "/room/"+k.room+"/peer/"+probe.Peer.ID, "")
	k.call.markDown(n)
	k.call.isWhole()
	n.Host.Mend()
	k.call.avoid(n, false)
}

// convergesBeside checks the call while a partition lasts that another node bridges.
func (k *checker) convergesBeside(n *spanlab.Node) {
	time.Sleep(4 * time.Second) // until packets that were in flight prove nothing
	k.call.isWhole()
	k.pause(k.longest() / 4)
	n.Host.Mend()
}

// callIsReported reports whether each node lists the peers of the call as connected.
func (k *checker) callIsReported() bool {
	clients, _ := k.call.snapshot()
	return !slices.ContainsFunc(k.Nodes, func(n *spanlab.Node) bool {
		_, body, _ := n.Do(http.MethodGet, "/room/"+k.room, "")
		return strings.Count(body, `"status":"connected"`) != len(clients) ||
			slices.ContainsFunc(clients, func(c lastingClient) bool { return !strings.Contains(body, `"`+c.track+`"`) })
	})
}

func (k *checker) checkLedger(l *ledger) {
	var room, what string
	defer func() {
		if what != "" {
			k.t.Errorf("%s\n%s", what, l.historyOf(room))
		}
	}()
	testkit.Within(k.t, spanlab.Limit, "the cluster has what it acknowledged", func() bool {
		for _, n := range k.Nodes {
			if room, what = l.contradiction(n); what != "" {
				return false
			}
			k.reopenAfterGap(n)
			if room, what = l.unreported(k.replay(n), k.listening[n]); what != "" {
				what = n.Name + ": " + what
				return false
			}
		}
		return true
	})
	limit := spanlab.Limit
	if k.tickedOut { // the node could not reach the receiver either, and is in its backoff
		limit = webhookReturn
	}
	testkit.Within(k.t, limit, "the receiver has what the cluster acknowledged", func() bool {
		room, what = "", ""
		if l.owed = slices.DeleteFunc(l.owed, func(event string) bool { return k.hook.count(event) > 0 }); len(l.owed) > 0 {
			room, what = strings.Fields(l.owed[0])[1], "no webhook: "+l.owed[0]
		}
		return what == ""
	})
	if len(l.removed) > 0 && l.random.IntN(len(k.ledgers)) == 0 {
		refusedWith(k.t, k.Cluster, k.Nodes[l.random.IntN(len(k.Nodes))], l.removed[len(l.removed)-1], "not found")
	}
	l.tidy(k.Nodes[0])
}

// reopenAfterGap does what docs/guides/events.md asks of a backend whose node has missed notifications.
func (k *checker) reopenAfterGap(n *spanlab.Node) {
	socket := k.sockets[n]
	socket.mu.Lock()
	err := socket.ended
	socket.mu.Unlock()
	if err == nil {
		return
	}
	if !k.tickedOut || websocket.CloseStatus(err) != websocket.StatusTryAgainLater {
		k.t.Fatalf("the server websocket of %s has ended: %v", n.Name, err)
	}
	k.sockets[n], k.listening[n] = listen(k.t, n.Fjord), time.Now()
}

// replay returns the rooms and peers that exist by a node's notifications, in which nothing may
// begin or end twice in a row.
func (k *checker) replay(n *spanlab.Node) map[string]bool {
	socket, present := k.sockets[n], map[string]bool{}
	socket.mu.Lock()
	defer socket.mu.Unlock()
	for _, event := range socket.events {
		kind, subject, _ := strings.Cut(event, " ")
		begins, known := map[string]bool{"room_created": true, "peer_added": true, "room_deleted": false, "peer_deleted": false}[kind]
		if was, seen := present[subject]; kind == "room_crashed" || known && seen && was == begins {
			k.t.Fatalf("%s reports %s", n.Name, event)
		}
		if known {
			present[subject] = begins
		}
	}
	return present
}
