package mixed

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	// scenarioTickTime is short, so that an outage that ends connections costs little CPU.
	scenarioTickTime = 12 * time.Second
	// recoveryLimit covers the backoff of TCP and of reconnections after the longest outage.
	recoveryLimit = 75 * time.Second
	faultRounds   = 2
	// steadyBackends send requests all the time. The other ledgers each create one room just before a fault.
	steadyBackends = 2
)

// TestRandomFaults checks what users rely on, in every routing mode, while backends write and a call runs:
// an id is one room, acknowledged changes, links and deletions last, survivors create rooms, every join has a
// leave, and audio returns. The backends retry after a 503, and one of the rounds changes the members.
// A seed fixes the cluster and its faults, but not the order of goroutines, so a failure prints the history.
func TestRandomFaults(t *testing.T) {
	modes := []string{"off", "transparent", "by id", "spanning"}
	for number := range simlab.Seeds(t, 16, 1000, 8500428) {
		mode, nodes := modes[number%4], 2+int(number/4%2)
		t.Run(fmt.Sprintf("seed %d, %s, %d nodes", number, mode, nodes), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				s := startScenario(t, rand.New(rand.NewPCG(number, 0)), mode, nodes)
				changing := s.random.IntN(faultRounds)
				for i := range faultRounds {
					s.round(i == changing)
				}
				s.loseMachine()
				s.checkLeaves()
			})
		})
	}
}

type scenario struct {
	*spanlab.Cluster

	t       *testing.T
	random  *rand.Rand
	mode    string
	hook    *hooks
	reached atomic.Pointer[[]*spanlab.Node] // see apis
	rtt     time.Duration                   // between nodes
	ledgers []*ledger
	down    map[*spanlab.Node]bool
	killed  bool

	disks    map[*spanlab.Node][]spanlab.Disk
	losses   []diskLoss      // of this round
	replaced []*spanlab.Node // and not yet forgotten

	room     string        // of the call
	owner    *spanlab.Node // its first
	entries  []string      // where its clients connect
	talkers  []*spanlab.ResumingPeer
	visitors []string // tokens
	requests sync.WaitGroup
	contests []*contest
}

func startScenario(t *testing.T, random *rand.Rand, mode string, nodes int) *scenario {
	t.Helper()
	s := &scenario{t: t, random: random, mode: mode, down: map[*spanlab.Node]bool{}, disks: map[*spanlab.Node][]spanlab.Disk{}}
	s.Cluster = startSigningWith(t, nodes, mode, func(n *spanlab.Node) {
		n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_DIST_NET_TICKTIME"] = t.TempDir(), fmt.Sprint(scenarioTickTime.Seconds())
		n.Env["FJ_DIST_NODES"] = strings.Join(strings.Fields(n.Env["FJ_DIST_NODES"])[:nodes], " ")
		delete(n.Env, "FJ_PEER_HOST")
	})
	shape := []netem.Shape{{Delay: testkit.LANDelay}, {Delay: testkit.LANDelay}, {Delay: 10, Loss: 1}, {Delay: 125}, spanlab.SlowLink()}[random.IntN(5)]
	s.note("links between nodes: %v ms each way, %v %% loss, %v kbit/s", shape.Delay, shape.Loss, shape.Kbps)
	s.SetLinks(shape)
	s.rtt = time.Duration(2 * shape.Delay * float64(time.Millisecond))
	s.listAPIs()
	l, err := s.Clients.Listen("tcp", s.Clients.Addr()+":0")
	if err != nil {
		t.Fatal(err)
	}
	s.hook = webhooksAt(t, l)
	for range steadyBackends {
		s.addLedger()
	}
	s.startCall()
	return s
}

func (s *scenario) addLedger() *ledger {
	l := &ledger{
		name: fmt.Sprint("backend", len(s.ledgers)), webhook: s.hook.url, random: rand.New(rand.NewPCG(s.random.Uint64(), 0)),
		rooms: map[string]*ledgerRoom{}, statuses: map[int]int{}, persistent: true, invites: true, retries: true,
		reusesIDs: s.mode != "by id", ownRoomsOnly: s.mode == "off", serves: s.serves,
	}
	if s.mode == "spanning" { // each node is a region, and would keep the rooms that it is asked for
		l.region = func() string { return s.anyAPI(l).Name }
	}
	s.ledgers = append(s.ledgers, l)
	return l
}

func (s *scenario) anyAPI(l *ledger) *spanlab.Node {
	apis := s.apis()
	return apis[l.random.IntN(len(apis))]
}

// serves is the node to which a backend sends a request about a room that was created at an address.
func (s *scenario) serves(asked *spanlab.Node, address string) *spanlab.Node {
	if s.mode != "off" || address == "" {
		return asked
	}
	for _, n := range s.apis() {
		if n.Address == address {
			return n
		}
	}
	return asked // that node has been replaced
}

func (s *scenario) startCall() {
	room := s.Nodes[0].MustPostRoom(s.t, fmt.Sprintf(`{"roomId":"call","persistent":true,"webhookUrl":%q}`, s.hook.url))
	owner := s.Nodes[slices.IndexFunc(s.Nodes, func(n *spanlab.Node) bool { return n.Address == room.Address })]
	s.room, s.owner, s.entries = room.ID, owner, []string{owner.Address}
	for i, track := range []string{"a", "b"} {
		if s.mode == "spanning" {
			s.entries = s.Addresses(s.Nodes[i])
		}
		microphone := &sfupeer.Source{ID: track, Kind: "audio", Codec: "opus", Interval: 200 * time.Millisecond}
		s.talkers = append(s.talkers, s.ConnectResuming(s.entries, owner.AddPeer(s.room), func(o *sfupeer.Options) { o.Silent = true }, microphone))
	}
	for range 2 * faultRounds {
		s.visitors = append(s.visitors, owner.AddPeer(s.room).Token)
	}
	s.checkAudio()
	for _, n := range s.Nodes {
		s.saveDisk(n)
	}
}

func (s *scenario) round(changesMembers bool) {
	ctx, stop := context.WithCancel(s.t.Context())
	defer s.requests.Wait()
	defer stop()
	for _, l := range s.ledgers[:steadyBackends] {
		s.requests.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(upTo(l.random, 600*time.Millisecond)) {
				l.step(s.anyAPI(l))
			}
		})
	}
	for range 2 {
		s.visit(upTo(s.random, 5*time.Second), upTo(s.random, 8*time.Second))
	}
	s.requests.Go(s.backUp)
	began := time.Now()
	brief := s.injectFaults(ctx, s.chooseFaults(changesMembers))
	time.Sleep(upTo(s.random, 3*time.Second))
	stop()
	s.requests.Wait()

	s.forgetReplaced()
	s.eventually("the cluster has formed again", s.unformed)
	s.eventually("all retries have a result", s.unfinishedRetries)
	s.excuseLosses()
	s.checkAudio()
	s.checkLedgers()
	s.checkContests(slices.DeleteFunc(slices.Clone(s.contests), func(c *contest) bool { return c.began.Before(began) }), brief)
}

// rushLength is the number of creations in a rush, each one round trip after the last.
const rushLength = 4

// rush has creations in every stage when a fault of their node begins. Each has its own backend, which retries
// at any node, and then uses its room.
func (s *scenario) rush(ctx context.Context, at, owner *spanlab.Node) {
	entry := s.apis()[slices.IndexFunc(s.apis(), func(n *spanlab.Node) bool { return n.Name == at.Name })]
	for i := range rushLength {
		l := s.addLedger()
		anyRegion := l.region
		if anyRegion != nil {
			l.region = func() string { return owner.Name }
		}
		s.requests.Go(func() {
			time.Sleep(time.Duration(i) * s.rtt)
			l.create(entry)
			for l.region = anyRegion; len(l.pending) > 0 && ctx.Err() == nil; time.Sleep(retryAfter) {
				l.retry(s.anyAPI(l))
			}
			if len(l.pending) == 0 {
				l.step(s.anyAPI(l))
			}
		})
	}
}

func (s *scenario) unfinishedRetries() (problem string) {
	for _, l := range s.ledgers {
		for range len(l.pending) {
			l.retry(s.anyAPI(l))
		}
		if len(l.pending) > 0 {
			problem = l.history[len(l.history)-1]
		}
	}
	return problem
}

// loseMachine unplugs the node of a room with links, until a survivor has created the room again.
func (s *scenario) loseMachine() {
	l := newAdmissionLab(s.t, s.Cluster, `{"roomId":"linked","persistent":true}`)
	links := l.issueLinks()
	s.note("unplug: %s", l.owner.Name)
	s.Unplug(l.owner)
	time.Sleep(survivorDelay)
	for i := range 8 {
		l.entry.MustPostRoom(s.t, fmt.Sprintf(`{"roomId":"new-%d"}`, i))
	}
	if s.mode != "by id" { // the server chooses the ids
		s.eventually("a token joins the room of the lost node", func() string {
			_, err := l.dial(l.entry.Address, l.sign("ana", claims{"create": true}), "")
			if err != nil {
				return err.Error()
			}
			return ""
		})
	}
	l.owner.Host.Mend()
	s.eventually("the cluster has formed again", s.unformed)
	s.checkContests(nil, false)
	links.work()
	s.checkLedgers()
}

// visit has a client join the call for a while, and then vanish.
func (s *scenario) visit(after, lasts time.Duration) {
	token := s.visitors[0]
	s.visitors = s.visitors[1:]
	addresses := slices.Clone(s.entries)
	s.random.Shuffle(len(addresses), func(i, j int) { addresses[i], addresses[j] = addresses[j], addresses[i] })
	o := s.ClientOptions()
	s.requests.Go(func() {
		time.Sleep(after)
		session := sfupeer.NewSession(addresses, token, o)
		time.Sleep(lasts)
		session.Close()
	})
}

// contest is the creation of one id at all nodes at once.
type contest struct {
	id        string
	began     time.Time
	statuses  []int
	addresses []string // of the rooms that were created
}

func (s *scenario) contestID() {
	if s.mode == "by id" { // the server chooses the ids
		return
	}
	apis := s.apis()
	c := &contest{id: fmt.Sprint("contested-", s.random.Uint32()), began: time.Now(), statuses: make([]int, len(apis)), addresses: make([]string, len(apis))}
	s.contests = append(s.contests, c)
	for i, n := range apis {
		s.requests.Go(func() {
			var created struct {
				Data struct {
					Address string `json:"fishjam_address"`
				}
			}
			status, text, _ := n.Do(http.MethodPost, "/room", fmt.Sprintf(`{"roomId":%q,"persistent":true}`, c.id))
			_ = json.Unmarshal([]byte(text), &created) // a failure has no address
			c.statuses[i], c.addresses[i] = status, created.Data.Address
		})
	}
}

// eventually fails the test with the last problem that a check has found.
func (s *scenario) eventually(what string, problem func() string) {
	s.t.Helper()
	began := time.Now()
	for found := problem(); found != ""; found = problem() {
		if time.Since(began) > recoveryLimit {
			s.t.Fatalf("%s: not within %s: %s", what, recoveryLimit, found)
		}
		time.Sleep(500 * time.Millisecond)
	}
	s.note("%s after %s", what, time.Since(began).Round(time.Millisecond))
}

func (s *scenario) unformed() string {
	for i, n := range s.apis() {
		if s.Nodes[i].Exited() {
			s.t.Fatalf("%s has exited", n.Name)
		}
		if members := clusterOf(n.Fjord).Members; members != len(s.apis()) || !n.Ready() {
			return fmt.Sprintf("%s has %d members, or is not ready", n.Name, members)
		}
	}
	return ""
}

func (s *scenario) checkAudio() {
	s.t.Helper()
	since := time.Now().Add(time.Second) // until packets that were in flight prove nothing
	s.eventually("the peers hear each other", func() string {
		for i, p := range s.talkers {
			if track := []string{"b", "a"}[i]; !p.Client().Received(track).Last.After(since) {
				return fmt.Sprintf("peer %s gets no packets of %s: %+v", p.Peer.ID, track, p.History())
			}
		}
		return ""
	})
}

func (s *scenario) checkLedgers() {
	s.t.Helper()
	s.eventually("the cluster has what it has acknowledged", func() string {
		for _, l := range s.ledgers {
			for _, n := range s.apis() {
				if room, what := l.contradiction(n); what != "" {
					return what + "\n" + l.historyOf(room)
				}
			}
			if l.owed = slices.DeleteFunc(l.owed, func(event string) bool { return s.killed || s.hook.count(event) > 0 }); len(l.owed) > 0 {
				return "no webhook: " + l.owed[0] + "\n" + l.historyOf(strings.Fields(l.owed[0])[1])
			}
		}
		return ""
	})
	for _, l := range s.ledgers {
		for _, r := range l.rooms {
			r.reused = false
		}
	}
}

// checkContests allows two successes where a node may have taken another for lost. One room must remain.
func (s *scenario) checkContests(contests []*contest, brief bool) {
	s.t.Helper()
	for _, c := range contests {
		if created := occurrences(c.statuses, http.StatusCreated); brief && created > 1 {
			s.t.Errorf("the nodes have responded to the creation of %s with %v", c.id, c.statuses)
		}
	}
	s.eventually("each id is one room", func() string {
		owners, err := s.owners()
		if err != nil {
			return err.Error()
		}
		for id, nodes := range owners {
			if len(nodes) > 1 {
				return fmt.Sprintf("room %s is on %v", id, nodes)
			}
		}
		for _, c := range s.contests {
			if slices.Contains(c.statuses, http.StatusCreated) && len(owners[c.id]) == 0 {
				return fmt.Sprintf("no node has room %s, after the responses %v", c.id, c.statuses)
			}
		}
		return ""
	})
}

func occurrences[T comparable](list []T, value T) int {
	return len(slices.DeleteFunc(slices.Clone(list), func(v T) bool { return v != value }))
}

// owners are the nodes of each room, as the dashboard lists them.
func (s *scenario) owners() (map[string][]string, error) {
	var answer struct {
		Data []struct {
			Node  string
			Rooms []struct{ ID string }
		}
	}
	_, body, _ := s.apis()[0].Do(http.MethodGet, "/cluster/room", "")
	if json.Unmarshal([]byte(body), &answer) != nil || strings.Count(body, `"rooms":[`) != len(s.apis()) {
		return nil, fmt.Errorf("GET /cluster/room: %s", body)
	}
	owners := map[string][]string{}
	for _, n := range answer.Data {
		for _, r := range n.Rooms {
			owners[r.ID] = append(owners[r.ID], n.Node)
		}
	}
	return owners, nil
}

// checkLeaves ends the clients, and replays the call's webhooks. As with Fishjam, room_crashed ends all connections of a room.
func (s *scenario) checkLeaves() {
	s.t.Helper()
	for _, p := range s.talkers {
		p.Close()
	}
	s.eventually("every join has a leave", func() string {
		connected, events := map[string]bool{}, s.hook.of(s.room)
		for _, event := range events {
			switch words := strings.Fields(event); words[0] {
			case "peer_connected":
				connected[words[2]] = true
			case "peer_disconnected", "peer_crashed":
				delete(connected, words[2])
			case "room_crashed":
				clear(connected)
			}
		}
		if len(connected) > 0 {
			return fmt.Sprintf("still connected: %v\n%s", connected, strings.Join(events, "\n"))
		}
		return ""
	})
}
