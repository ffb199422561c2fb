package spanlab

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// ResumingPeer is a client that resumes and follows moves, made with Pion.
type ResumingPeer struct {
	*sfupeer.Session
	Account
	t testing.TB
}

// JoinResuming adds a peer through a node, and connects it there. Later it tries the other nodes too.
func (c *Cluster) JoinResuming(at *Node, room string, sources ...*sfupeer.Source) *ResumingPeer {
	c.t.Helper()
	return c.ConnectResuming(c.Addresses(at), at.AddPeer(room), nil, sources...)
}

// Addresses are those of all nodes, beginning with one.
func (c *Cluster) Addresses(first *Node) []string {
	addresses := []string{first.Address}
	for _, n := range c.Nodes {
		if n != first {
			addresses = append(addresses, n.Address)
		}
	}
	return addresses
}

// ClientOptions are those of a client on the clients' machine.
func (c *Cluster) ClientOptions() sfupeer.Options {
	c.t.Helper()
	o, err := call.Options(c.Clients)
	if err != nil {
		c.t.Fatal(err)
	}
	return o
}

// ConnectResuming connects a client that knows some addresses. change may be nil.
func (c *Cluster) ConnectResuming(addresses []string, a Account, change func(*sfupeer.Options), sources ...*sfupeer.Source) *ResumingPeer {
	c.t.Helper()
	o := c.ClientOptions()
	if change != nil {
		change(&o)
	}
	p := &ResumingPeer{sfupeer.NewSession(addresses, a.Token, o, sources...), a, c.t}
	c.t.Cleanup(func() {
		if p.Close(); c.t.Failed() {
			c.t.Logf("peer %s: %+v", a.Peer.ID, p.History())
		}
	})
	testkit.Within(c.t, Limit, "the peer joins", func() bool { return p.Client() != nil && p.Client().ID() != "" })
	p.Peer.ID = p.Client().ID() // the account of a join token has none
	return p
}

// Audio is a microphone.
func Audio(id string) *sfupeer.Source {
	return &sfupeer.Source{ID: id, Kind: "audio", Codec: "opus", Device: "microphone"}
}

// Sees waits until more of each track has come, and checks that a decoder could use all of it.
func (p *ResumingPeer) Sees(tracks ...string) {
	p.t.Helper()
	since := time.Now().Add(100 * time.Millisecond)
	for _, id := range tracks {
		testkit.Within(p.t, Limit, id+" flows", func() bool { return p.Client().Received(id).Last.After(since) })
		if err := sfupeer.Decodes(p.t.Context(), p.Client(), id); err != nil {
			p.t.Error(err)
		}
	}
}

// Messages are the numbers that it has received as messages since it last joined.
func (p *ResumingPeer) Messages() (numbers []int) {
	for _, e := range p.Client().Events() {
		var data struct{ Message int }
		if e.Type == "message" && json.Unmarshal(e.Data, &data) == nil {
			numbers = append(numbers, data.Message)
		}
	}
	return numbers
}

// BeginMoves drains the node with moves. It stays up afterwards.
func (n *Node) BeginMoves() {
	n.t.Helper()
	n.Request(http.MethodPost, "/drain", `{"move":true,"stay":true}`, nil)
}

// MovesOf is the progress of a node's moves on this node's dashboard; nil if it shows none.
func (n *Node) MovesOf(other *Node) *overview.Moves {
	n.t.Helper()
	var view overview.View
	n.Request(http.MethodGet, "/cluster/view", "", &view)
	for _, o := range view.Nodes {
		if o.Node == other.Name {
			return o.Moves
		}
	}
	return nil
}
