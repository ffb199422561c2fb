// Package tunnel joins a peer's websocket on one node to a room that is on another and does not
// span nodes. Signaling and the audio of agents pass through it; WebRTC media go straight to the
// room's node.
//
// Each message is a request whose sender waits for the response, which keeps the order. A request
// that fails ends the websocket with a code that makes its client reconnect.
package tunnel

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// Request is the name of the requests between two Services.
const Request = "tunnel"

const (
	// The room's node sends a message at least every heartbeatPeriod. The other gives up after silenceLimit.
	heartbeatPeriod = 3 * time.Second
	silenceLimit    = 12 * time.Second
	// maxQueued bounds the bytes that wait for one websocket.
	maxQueued = 8 << 20
	// A client waits while this many of its messages, or bytes, are queued for the room.
	maxBatch      = 1024
	maxBatchBytes = 256 << 10
	// The probe of a silent client occupies a call for a second, and a node serves 2,048 calls of
	// another at once. Probes beyond maxProbes wait, so that they cannot make other requests fail.
	maxProbes = 1024

	closeRestart = 1012
	reasonLost   = "Connection between nodes lost, connect again"
)

var errUnknown = errors.New("unknown websocket")

// message goes between nodes as JSON. Fields may be added, but not renamed. One without content is
// a heartbeat.
type message struct {
	ID     string
	ToRoom bool     `json:",omitzero"`
	Open   *opening `json:",omitzero"`
	Events [][]byte `json:",omitzero"`
	Close  *closing `json:",omitzero"`
	Probe  bool     `json:",omitzero"`
}

type opening struct {
	From        string
	Room        room.ID
	Peer        string
	ClientID    string
	Dialect     string             `json:",omitzero"`
	ResumeGrace time.Duration      `json:",omitzero"`
	ClientAddr  netip.Addr         `json:",omitzero"`
	Details     room.ClientDetails `json:",omitzero"`
	SignedBy    string             `json:",omitzero"`
	Agent       bool               `json:",omitzero"`
	Ticket      admit.Ticket       `json:",omitzero"`
}

type closing struct {
	Code   int
	Reason string // to the room: a room.Disconnect
}

type response struct {
	Refused string `json:",omitzero"` // the text of one of refusals
	Answers bool   `json:",omitzero"`
}

var refusals = []error{
	room.ErrNotFound, room.ErrPeerNotFound, room.ErrPeerConnected, room.ErrPeerType, room.ErrTokenRevoked, room.ErrProjectPeers,
	admit.ErrNoSession, admit.ErrLocked, admit.ErrWaiting, admit.ErrDenied, admit.ErrWaitingRoomFull,
}

// Options connect a Service to its node.
type Options struct {
	Self string
	// Ask has the Service of another node Handle a request, within a time limit.
	Ask func(ctx context.Context, node string, request []byte) ([]byte, error)
	// Join is that of this node's rooms.
	Join  func(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error)
	Group *run.Group
}

// Service has both ends of a node's tunnels.
type Service struct {
	options Options
	probes  chan struct{} // semaphore

	mu      sync.Mutex
	sockets map[string]*socketEnd
	peers   map[string]*roomEnd
}

// New makes one.
func New(o Options) *Service {
	return &Service{options: o, probes: make(chan struct{}, maxProbes), sockets: map[string]*socketEnd{}, peers: map[string]*roomEnd{}}
}

func (s *Service) ask(ctx context.Context, node string, m message) (r response, err error) {
	text, _ := json.Marshal(m) // it has only text and bytes
	if text, err = s.options.Ask(ctx, node, text); err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err != nil {
		return r, fmt.Errorf("%w: %s: %w", room.ErrUnreachable, node, err)
	}
	return r, nil
}

// Handle serves a request of another node.
func (s *Service) Handle(ctx context.Context, request []byte) ([]byte, error) {
	var m message
	if err := json.Unmarshal(request, &m); err != nil {
		return nil, err
	}
	s.mu.Lock()
	socket, peer := s.sockets[m.ID], s.peers[m.ID]
	s.mu.Unlock()
	var r response
	var err error
	switch {
	case m.Open != nil && peer == nil:
		r, err = s.accept(ctx, m.ID, *m.Open)
	case m.ToRoom && peer != nil:
		peer.receive(m)
	case !m.ToRoom && socket != nil:
		r = socket.receive(ctx, m)
	default:
		err = errUnknown
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(r)
}

// Rooms counts the websockets of this node by their room on another.
func (s *Service) Rooms() map[room.ID]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	rooms := map[room.ID]int{}
	for _, e := range s.sockets {
		rooms[e.room]++
	}
	return rooms
}
