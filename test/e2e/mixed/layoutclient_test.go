package mixed

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	pb "github.com/fjord-media/fjord/proto"
)

// layoutVisit says how a client connects.
type layoutVisit struct {
	spanlab.Account

	identity string // "": the peer has none
	clientID string
	metadata any    // nil: none
	track    string // the id of a microphone to publish
	agent    bool
}

// layoutClient never blocks its caller, so that it can stay in a waiting room. It uses Pion only to publish.
type layoutClient struct {
	layoutVisit

	lab   *layoutLab
	name  string
	conn  *websocket.Conn
	media *sfupeer.Client

	mu             sync.Mutex
	joined, closed bool
	handshake      chan error // the result of leave; nil before it
	notes          []string   // what it has received since takeNotes
}

func (l *layoutLab) connect(v layoutVisit) *layoutClient {
	l.t.Helper()
	c := &layoutClient{layoutVisit: v, lab: l, name: fmt.Sprint("client", len(l.clients)+1)}
	path := "/socket/peer/websocket"
	var auth proto.Message = &pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: v.Token, ClientId: v.clientID}}}
	if v.agent {
		path, auth = "/socket/agent/websocket", &pb.AgentRequest{Content: &pb.AgentRequest_AuthRequest_{AuthRequest: &pb.AgentRequest_AuthRequest{Token: v.Token}}}
	}
	var err error
	if c.conn, _, err = websocket.Dial(l.t.Context(), "ws://"+l.entryFor(v.Account)+path, &websocket.DialOptions{HTTPClient: l.Nodes[0].Client()}); err != nil {
		l.t.Fatal(err)
	}
	c.conn.SetReadLimit(-1)
	if v.track != "" && !v.agent {
		o := l.ClientOptions()
		o.KeepPath, o.Extensions, o.Silent, o.Send = true, true, true, c.sendEvent
		if c.media, err = sfupeer.New(o); err != nil {
			l.t.Fatal(err)
		}
	}
	var reader sync.WaitGroup
	l.t.Cleanup(func() {
		_ = c.conn.CloseNow()
		reader.Wait()
	})
	_ = c.send(auth) // the reader reports the close reason
	reader.Go(c.read)
	l.clients = append(l.clients, c)
	return c
}

func (c *layoutClient) send(m proto.Message) error {
	frame, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	return c.conn.Write(c.lab.t.Context(), websocket.MessageBinary, frame)
}

func (c *layoutClient) sendEvent(text []byte) error {
	return c.send(&pb.PeerMessage{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: &pb.PeerMessage_MediaEvent{Data: string(text)}}})
}

func (c *layoutClient) say(kind string, data claims) {
	text, _ := json.Marshal(claims{"type": kind, "data": data})
	_ = c.sendEvent(text) // the reader reports the close reason
}

func (c *layoutClient) read() {
	if c.media != nil {
		defer c.media.Close()
	}
	for first := true; ; first = false {
		_, frame, err := c.conn.Read(c.lab.t.Context())
		var m pb.PeerMessage
		var closed websocket.CloseError
		switch {
		case errors.As(err, &closed):
			c.note(&c.closed, fmt.Sprintf("closed with %d %q", closed.Code, closed.Reason))
			return
		case errors.Is(err, net.ErrClosed) && c.leftCleanly():
			c.note(&c.closed, `closed with 1000 ""`)
			return
		case err != nil:
			c.note(&c.closed, "closed without a code")
			return
		case first:
			c.join()
		case !c.agent && proto.Unmarshal(frame, &m) == nil:
			c.receive([]byte(m.GetMediaEvent().GetData()))
		}
	}
}

// join follows the authentication.
func (c *layoutClient) join() {
	switch {
	case c.agent:
		c.note(&c.joined, "authenticated")
		_ = c.send(agentlab.AddTrack(c.track, 16000))
	case c.media != nil:
		_ = c.media.Connect(c.metadata)
		_ = c.media.Publish(&sfupeer.Source{ID: c.track, Kind: "audio", Codec: "opus", Device: "microphone", Interval: time.Second, Level: 127})
	case c.metadata == nil:
		c.say("connect", claims{"fjordExtensions": true})
	default:
		c.say("connect", claims{"fjordExtensions": true, "metadata": c.metadata})
	}
}

func (c *layoutClient) receive(text []byte) {
	if c.media != nil {
		c.media.Deliver(text)
	}
	var event struct{ Type string }
	if json.Unmarshal(text, &event) != nil {
		return
	}
	switch event.Type {
	case "connected":
		c.note(&c.joined, "connected")
	case "message", "messageResult", "permissions", "handLowered":
		c.note(nil, string(text))
	}
}

// note also sets a flag of the client, unless that is nil.
func (c *layoutClient) note(flag *bool, text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.notes = append(c.notes, text); flag != nil {
		*flag = true
	}
}

func (c *layoutClient) takeNotes() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	notes := slices.Clone(c.notes)
	c.notes = nil
	return notes
}

func (c *layoutClient) hasJoined() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.joined
}

func (c *layoutClient) inCall() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.joined && !c.closed
}

// waitsAs says whether the client is in the waiting room, for the same peer as a visit.
func (c *layoutClient) waitsAs(v layoutVisit) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.joined && !c.closed && cmp.Or(c.identity, c.Peer.ID) == cmp.Or(v.identity, v.Peer.ID)
}

func (c *layoutClient) leave() {
	result := make(chan error, 1)
	c.mu.Lock()
	c.handshake = result
	c.mu.Unlock()
	result <- c.conn.Close(websocket.StatusNormalClosure, "")
}

// leftCleanly reports whether leave has completed the close handshake. If a message of the server crosses
// the client's close frame, Close reads the server's close frame itself, and the reader never gets it.
func (c *layoutClient) leftCleanly() bool {
	c.mu.Lock()
	result := c.handshake
	c.mu.Unlock()
	return result != nil && <-result == nil
}
