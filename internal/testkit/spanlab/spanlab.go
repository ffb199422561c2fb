// Package spanlab is a cluster whose rooms span nodes: machines in network namespaces, and one
// more with the clients and a load balancer. Under simlab.Run the same cluster is simulated.
package spanlab

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// Limit is for what has no promised time, on a quiet machine.
const Limit = 10 * time.Second

// Balancer is where clients reach any node that is ready, and FJ_PEER_HOST.
const Balancer = "10.77.0.9:8080"

// Cluster is the lab.
type Cluster struct {
	balancer *testkit.Process
	Nodes    []*Node
	Clients  *testkit.Host
	lab      *testkit.Lab
	t        testing.TB
	rooms    atomic.Int64 // that Room has created
	machines int          // that AddNode has added
	links    *netem.Shape // of SetLinks
}

// Node is one of its nodes. Each is a region of its own, so peers sit where they connect.
type Node struct {
	*testkit.Fjord
	Host    *testkit.Host
	Name    string
	Address string            // FJ_HOST
	Binary  string            // for the next Start; "": the one under test
	Env     map[string]string // likewise
	cluster *Cluster
	t       testing.TB
}

// Start starts three nodes, with further variables, and waits for all trunks.
func Start(t testing.TB, env map[string]string) *Cluster {
	t.Helper()
	return StartN(t, 3, env)
}

// StartN is Start for one to eight nodes.
func StartN(t testing.TB, nodes int, env map[string]string) *Cluster {
	t.Helper()
	c := New(t)
	c.StartNodes(nodes, env)
	return c
}

// New makes only the clients' machine, for a test that runs programs there before StartNodes.
func New(t testing.TB) *Cluster {
	t.Helper()
	lab := testkit.NewLab(t)
	c := &Cluster{Clients: lab.AddHost("10.77.0.9/24"), lab: lab, t: t}
	if !testkit.Simulated() {
		c.Clients.Run("ip", "route", "add", "default", "dev", "eth0") // browsers look for one
	}
	return c
}

// StartNodes starts the nodes of a cluster from New, and waits for all trunks.
func (c *Cluster) StartNodes(nodes int, env map[string]string) {
	c.t.Helper()
	for range nodes {
		c.AddNode(env).Start()
	}
	c.WaitTrunks(Limit)
}

// AddNode adds a machine, whose node is yet to be started.
func (c *Cluster) AddNode(env map[string]string) *Node {
	c.machines++
	t, i := c.t, c.machines
	t.Helper()
	host := c.lab.AddHost(fmt.Sprintf("10.77.0.%d/24", i))
	n := &Node{Host: host, Name: fmt.Sprintf("n%d@%s", i, host.Addr()), Address: host.Addr() + ":8080", cluster: c, t: t}
	n.Env = map[string]string{
		"FJ_IP": "0.0.0.0", "FJ_PORT": "8080", "FJ_METRICS_PORT": "9568", "FJ_HOST": n.Address, "FJ_CHECK_ORIGIN": "false",
		"FJ_WEBRTC_TURN_IP": host.Addr(), "FJ_WEBRTC_TURN_LISTEN_IP": "0.0.0.0", "FJ_WEBRTC_TURN_PORT_RANGE": "50000-50000",
		"FJ_DIST_ENABLED": "true", "FJ_DIST_MODE": "name", "FJ_DIST_NODE_NAME": n.Name, "FJ_DIST_COOKIE": "lab", "FJ_DIST_EPMD": "embedded",
		"FJ_DIST_NODES": "n1@10.77.0.1 n2@10.77.0.2 n3@10.77.0.3", "FJ_DIST_GRACE_PERIOD": "5",
		"FJ_ROOM_ROUTING": "spanning", "FJ_PEER_HOST": Balancer, "FJ_REGION": n.Name, "FJ_SECRET_KEY_BASE": strings.Repeat("lab", 22),
	}
	if maps.Copy(n.Env, env); n.Env["FJ_PEER_HOST"] == "" { // the server refuses an empty one
		delete(n.Env, "FJ_PEER_HOST")
	}
	c.Nodes = append(c.Nodes, n)
	return n
}

// Start starts the node, again if it was killed.
func (n *Node) Start() {
	n.t.Helper()
	n.Launch()
	n.WaitUp(n.t)
}

// Launch is Start that does not wait for the node's first response.
func (n *Node) Launch() {
	n.t.Helper()
	if n.Fjord != nil && n.Process != nil && !n.Exited() {
		n.t.Fatalf("%s is still running, and would respond for its successor", n.Name)
	}
	n.Fjord = testkit.StartFjord(n.t, testkit.FjordOptions{Host: n.Host, Env: n.Env, Binary: n.Binary})
}

// WaitTrunks waits until all are up, and all nodes have the rooms.
func (c *Cluster) WaitTrunks(limit time.Duration) {
	c.t.Helper()
	testkit.Within(c.t, limit, "all trunks are up", func() bool {
		for _, from := range c.Nodes {
			if status, _, _ := from.Do(http.MethodGet, "/livez?balancer", ""); status == http.StatusServiceUnavailable {
				return false
			}
			for _, to := range c.Nodes {
				if from != to && from.Trunk(to).State != overview.LinkUp {
					return false
				}
			}
		}
		return true
	})
}

// StartBalancer starts HAProxy at Balancer. It prefers one node unless that is nil, and closes the
// websockets of a node that fails its checks. The options are added to each server's line.
func (c *Cluster) StartBalancer(preferred *Node, options ...string) {
	c.t.Helper()
	if testkit.Simulated() {
		c.simulateBalancer(preferred)
		return
	}
	testkit.NeedTools(c.t, "haproxy")
	text := testkit.Block(c.t, "docs/cluster/one-name.md", "Add a load balancer", "text")
	text = strings.ReplaceAll(text[:strings.Index(text, "  server ")], ":8080", Balancer)
	for _, n := range c.Nodes {
		text += fmt.Sprintf("  server %s %s %s %s\n", n.Host.Addr(), n.Address, strings.Join(options, " "),
			map[bool]string{false: "backup"}[n == preferred || preferred == nil])
	}
	file := filepath.Join(c.t.TempDir(), "haproxy.cfg")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
	c.balancer = testkit.Start(c.t, testkit.Command{Name: "haproxy", Path: "haproxy", Args: []string{"-db", "-n", "1000", "-f", file}, Host: c.Clients})
	testkit.Within(c.t, Limit, "the balancer listens", func() bool { return testkit.PortOpen(c.Clients, Balancer) })
}

// BalancerUses reports whether the balancer's last change of a node's state was to use it.
func (c *Cluster) BalancerUses(n *Node) bool {
	changes := c.balancer.Matches(`Server fjord/` + regexp.QuoteMeta(n.Host.Addr()) + ` is \w+`)
	return len(changes) == 0 || strings.Contains(fmt.Sprint(changes[len(changes)-1]), " is UP")
}

// Room makes a room, and returns the nodes with its owner first. It names the regions in turn, from
// the last node on, because otherwise all rooms would be in that of the first.
func (c *Cluster) Room(config string) (id string, home, second, third *Node) {
	c.t.Helper()
	next := c.Nodes[len(c.Nodes)-1-int(c.rooms.Add(1)-1)%len(c.Nodes)]
	if region := next.Env["FJ_REGION"]; region != "" && c.Nodes[0].Binary == "" && next.Binary == "" {
		fields := strings.TrimPrefix(cmp.Or(config, "{}"), "{")
		if fields != "}" {
			fields = "," + fields
		}
		config = fmt.Sprintf(`{"region":%q%s`, region, fields)
	}
	r := c.Nodes[0].MustPostRoom(c.t, config)
	for i, n := range c.Nodes {
		if n.Address == r.Address {
			return r.ID, n, c.Nodes[(i+1)%len(c.Nodes)], c.Nodes[(i+2)%len(c.Nodes)]
		}
	}
	c.t.Fatalf("a room at %s", r.Address)
	return "", nil, nil, nil
}

// Unplug drops all packets of a machine until Host.Mend.
func (c *Cluster) Unplug(n *Node) {
	c.Split(n)
	n.Host.Cut(c.Clients)
}

// Split cuts a node off the others, but not off the clients, until Host.Mend.
func (c *Cluster) Split(n *Node) {
	for _, o := range c.Others(n) {
		n.Host.Cut(o.Host)
	}
}

// Others are all nodes but one.
func (c *Cluster) Others(n *Node) []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(o *Node) bool { return o == n })
}

// Request makes one that must succeed, and reads the data of its answer unless into is nil.
func (n *Node) Request(method, path, body string, into any) {
	n.t.Helper()
	status, text, err := n.Do(method, path, body)
	if err == nil && into != nil {
		err = json.Unmarshal([]byte(text), &struct{ Data any }{into})
	}
	if err != nil || status >= http.StatusBadRequest {
		n.t.Fatalf("%s %s at %s: %d %s %v", method, path, n.Name, status, text, err)
	}
}

// Trunk is what /cluster says of the one to another node. That asks the linked nodes, and so takes
// a moment while one of them is silent.
func (n *Node) Trunk(to *Node) overview.Trunk {
	var report struct{ Trunks []overview.Trunk }
	n.Request(http.MethodGet, "/cluster", "", &report)
	for _, t := range report.Trunks {
		if t.To == to.Name {
			return t
		}
	}
	return overview.Trunk{}
}

// Metric sums up the series that begin with a text.
func (n *Node) Metric(prefix string) (sum float64) {
	_, text, _ := testkit.ReachFrom(n.Host, "http://127.0.0.1:9568", nil).Do(http.MethodGet, "/metrics", "")
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, prefix) {
			continue
		}
		var value float64
		if _, err := fmt.Sscan(line[strings.LastIndexByte(line, ' ')+1:], &value); err == nil {
			sum += value
		}
	}
	return sum
}

// Seats says where the peers of a room sit; "" for those that are not connected.
func (n *Node) Seats(room string) map[string]string {
	var r struct{ Peers []struct{ ID, Node string } }
	n.Request(http.MethodGet, "/room/"+room, "", &r)
	seats := map[string]string{}
	for _, p := range r.Peers {
		seats[p.ID] = p.Node
	}
	return seats
}

// Account is a peer as REST made it.
type Account struct {
	Token string
	URL   string `json:"peer_websocket_url"`
	Peer  struct{ ID string }
}

// AddPeer adds one.
func (n *Node) AddPeer(room string) (a Account) {
	n.t.Helper()
	n.Request(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`, &a)
	return a
}

// Peer is a connected client, made with Pion.
type Peer struct {
	*sfupeer.Socket
	Account
	t testing.TB
}

// Connect connects a client at an address, and has it publish. change may be nil.
func (c *Cluster) Connect(address string, a Account, change func(*sfupeer.Options), sources ...*sfupeer.Source) (*Peer, error) {
	o, err := call.Options(c.Clients)
	if err != nil {
		return nil, err
	}
	if o.KeepPath, o.Extensions = true, true; change != nil {
		change(&o)
	}
	s, err := sfupeer.Enter("http://"+address, a.Token, o, nil)
	if err != nil {
		return nil, err
	}
	c.t.Cleanup(s.Leave)
	for _, source := range sources {
		if err := s.Publish(source); err != nil {
			return nil, err
		}
	}
	return &Peer{s, a, c.t}, nil
}

// Join adds a peer through a node, and connects it there.
func (c *Cluster) Join(door *Node, room string, sources ...*sfupeer.Source) *Peer {
	c.t.Helper()
	return c.Rejoin(door, door.AddPeer(room), sources...)
}

// Rejoin connects a peer at a node.
func (c *Cluster) Rejoin(door *Node, a Account, sources ...*sfupeer.Source) *Peer {
	c.t.Helper()
	p, err := c.Connect(door.Address, a, nil, sources...)
	if err != nil {
		c.t.Fatal(err)
	}
	return p
}

// Video is a camera, with simulcast if it has rids.
func Video(id string, rids ...string) *sfupeer.Source {
	return &sfupeer.Source{ID: id, Kind: "video", Codec: "VP8", RIDs: rids}
}

// Sees waits until more of each track has come.
func (p *Peer) Sees(tracks ...string) {
	p.t.Helper()
	for _, id := range tracks {
		since := time.Now().Add(100 * time.Millisecond)
		testkit.Within(p.t, Limit, id+" flows", func() bool { return p.Received(id).Last.After(since) })
	}
}

// Open reports whether its websocket is.
func (p *Peer) Open() bool {
	select {
	case <-p.Done:
		return false
	default:
		return true
	}
}

// Closes waits for the end of its websocket: "<code> <reason>".
func (p *Peer) Closes(want string) {
	p.t.Helper()
	testkit.Within(p.t, Limit, "the websocket closes", func() bool { return !p.Open() })
	if got := fmt.Sprint(int(p.Code), " ", p.Reason); got != want {
		p.t.Errorf("closed with %q, want %q", got, want)
	}
}
