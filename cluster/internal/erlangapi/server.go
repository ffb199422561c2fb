// Package erlangapi serves the module Fjord, whose functions Elixir and Erlang applications call with
// erpc instead of using REST. docs/reference/elixir-api.md specifies them. Functions, keys and reasons are stable:
// a release may add some, but never changes or removes one.
package erlangapi

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/operations"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// Rooms are the rooms of the whole cluster. Every method has a deadline of its own.
type Rooms interface {
	Create(ctx context.Context, cfg room.Config) (room.Created, error)
	Get(ctx context.Context, id room.ID) (r room.Room, owner string, err error)
	Delete(ctx context.Context, id room.ID) error
	// List returns them by the name of their node.
	List(ctx context.Context) (map[string][]room.Room, error)
	// AddPeer fails a retry with ErrUnknownOutcome if the room's node would add a second peer.
	AddPeer(ctx context.Context, id room.ID, cfg room.PeerConfig, retry bool) (Admission, error)
	RemovePeer(ctx context.Context, id room.ID, peer, reason string) error
	AtOwner(ctx context.Context, id room.ID, do func(Owner) error) error
}

// Admission is a new peer, with what its client needs to connect.
type Admission struct {
	room.AddedPeer
	Token string
}

// Server responds to the calls.
type Server struct {
	node          *node.Node
	rooms         Rooms
	webhooks      room.WebhookDefaults
	subscriptions *subscriptions
	log           *slog.Logger
	runner        atomic.Pointer[operations.Runner] // empty before Derive
}

// function is one of the module's functions. It returns the value of {ok, Value}.
type function func(ctx context.Context, args []etf.Term) (etf.Term, error)

// withoutOptions calls f with empty options as its last argument.
func withoutOptions(f function) function {
	return func(ctx context.Context, args []etf.Term) (etf.Term, error) {
		return f(ctx, append(slices.Clip(args), etf.Map{}))
	}
}

// Serve makes the functions callable. Subscriptions run in group.
func Serve(n *node.Node, rooms Rooms, webhooks room.WebhookDefaults, group *run.Group, log *slog.Logger) *Server {
	spawn := func(cb node.Callbacks) (process, error) {
		cb.Message = func(m node.Message) { n.Client().Refuse(m.Term) } // a subscription only sends
		return n.Spawn("", cb)
	}
	s := &Server{node: n, rooms: rooms, webhooks: webhooks, subscriptions: newSubscriptions(spawn, group, log), log: log}
	s.runner.Store(&operations.Runner{})
	for _, f := range s.functions() {
		s.handle(fishjam.ModuleAPI, f)
	}
	return s
}

type definition struct {
	name  string
	arity int
	run   function
}

// functions are not derived, because their released results differ from REST's, and because they work
// in a Go program without the REST API. TestParity compares them with the OpenAPI document.
func (s *Server) functions() []definition {
	return []definition{
		{"create_room", 0, withoutOptions(s.createRoom)},
		{"create_room", 1, s.createRoom},
		{"list_rooms", 0, s.listRooms},
		{"get_room", 1, s.getRoom},
		{"delete_room", 1, s.deleteRoom},
		{"add_peer", 1, withoutOptions(withoutOptions(s.addPeer))},
		{"add_peer", 2, withoutOptions(s.addPeer)},
		{"add_peer", 3, s.addPeer},
		{"delete_peer", 2, withoutOptions(s.deletePeer)},
		{"delete_peer", 3, s.deletePeer},
		{"subscribe", 1, withoutOptions(s.subscribe)},
		{"subscribe", 2, s.subscribe},
		{"unsubscribe", 1, s.unsubscribe},
	}
}

func (s *Server) handle(module string, f definition) {
	s.node.Handle(module, f.name, f.arity, func(ctx context.Context, c node.Caller, args []etf.Term) (etf.Term, error) {
		value, err := f.run(ctx, args)
		if err == nil {
			return etf.Tuple{etf.Atom("ok"), value}, nil
		}
		reason := reasonOf(err)
		if (reason == etf.Term(atomUnreachable) || reason == etf.Term(atomInternal)) && ctx.Err() == nil {
			s.log.Warn("call of an application failed", "node", c.Node, "function", f.name, "error", fishjam.Explain(err))
		}
		return etf.Tuple{etf.Atom("error"), reason}, nil
	})
}

// Notify sends an event of a room on the node origin to all subscribers. It does not block.
func (s *Server) Notify(e room.Event, origin string) {
	s.subscriptions.publish(func() (etf.Term, bool) { return notificationTerm(e, origin, s.runner.Load().Catalog) })
}

// ReportGap ends all subscriptions, because they have missed notifications.
func (s *Server) ReportGap() { s.subscriptions.endAll(endGap) }

// Stop delivers the pending notifications and ends the subscriptions, until ctx is done.
func (s *Server) Stop(ctx context.Context) {
	// A response shows that a node has read what was sent before. Stopping our node discards the rest.
	s.node.Multicall(ctx, s.subscriptions.drain(ctx), "erlang", "node")
}

func (s *Server) createRoom(ctx context.Context, args []etf.Term) (etf.Term, error) {
	cfg, err := roomConfig(args[0])
	if err != nil {
		return nil, err
	}
	created, err := s.rooms.Create(ctx, cfg)
	if err != nil {
		return nil, err
	}
	return etf.Marshal(createdRoom{roomResult: roomTerm(created.Room, s.webhooks), Address: created.Address, Warning: room.RegionWarning(s.rooms, cfg.Region)})
}

func (s *Server) listRooms(ctx context.Context, _ []etf.Term) (etf.Term, error) {
	byNode, err := s.rooms.List(ctx)
	if err != nil {
		return nil, err
	}

	var list []locatedRoom
	listed := map[room.ID]bool{}
	for _, name := range slices.Sorted(maps.Keys(byNode)) {
		for _, r := range byNode[name] {
			if !listed[r.ID] { // two nodes list a room that moves meanwhile
				list, listed[r.ID] = append(list, locatedRoom{roomTerm(r, s.webhooks), etf.Atom(name)}), true
			}
		}
	}
	return etf.Marshal(list)
}

func (s *Server) getRoom(ctx context.Context, args []etf.Term) (etf.Term, error) {
	id, err := idOf(args[0], keyRoomID)
	if err != nil {
		return nil, err
	}
	r, owner, err := s.rooms.Get(ctx, room.ID(id))
	if err != nil {
		return nil, err
	}
	return etf.Marshal(locatedRoom{roomTerm(r, s.webhooks), etf.Atom(owner)})
}

func (s *Server) deleteRoom(ctx context.Context, args []etf.Term) (etf.Term, error) {
	if isPeer(args[0]) { // the caller probably meant delete_peer
		return nil, invalid(keyRoomID, "a room or its id, not a peer")
	}
	id, err := idOf(args[0], keyRoomID)
	if err != nil {
		return nil, err
	}
	return etf.Map{entry("id", id)}, s.rooms.Delete(ctx, room.ID(id))
}

// socketPath is the path of a peer's websocket below a node's address.
func socketPath(cfg room.PeerConfig) string {
	if cfg.Type == room.PeerAgent {
		return "/socket/agent/websocket"
	}
	return "/socket/peer/websocket"
}

func (s *Server) addPeer(ctx context.Context, args []etf.Term) (etf.Term, error) {
	id, err := idOf(args[0], keyRoomID)
	if err != nil {
		return nil, err
	}
	cfg, err := peerConfig(args[1])
	if err != nil {
		return nil, err
	}
	retry, err := readAttempt(&cfg, args[2])
	if err != nil {
		return nil, err
	}
	a, err := s.rooms.AddPeer(ctx, room.ID(id), cfg, retry)
	if err != nil {
		return nil, err
	}

	socket := a.Address + socketPath(cfg)
	return etf.Marshal(addedPeer{
		peerResult:       peerTerm(a.Peer),
		RoomID:           id,
		Token:            a.Token,
		PeerWebsocketURL: socket,
		URL:              s.runner.Load().URLs.WebSocketURL(socket),
		Warning:          room.RegionWarning(s.rooms, cfg.Region),
	})
}

func (s *Server) deletePeer(ctx context.Context, args []etf.Term) (etf.Term, error) {
	id, err := idOf(args[0], keyRoomID)
	if err != nil {
		return nil, err
	}
	peer, err := idOf(args[1], keyPeerID)
	if err != nil {
		return nil, err
	}
	reason, err := removalReason(args[2])
	if err != nil {
		return nil, err
	}
	return etf.Map{entry("id", peer), entry(keyRoomID, id)}, s.rooms.RemovePeer(ctx, room.ID(id), peer, reason)
}

func (s *Server) subscribe(_ context.Context, args []etf.Term) (etf.Term, error) {
	pid, ok := args[0].(etf.Pid)
	if !ok || string(pid.Node) == s.node.Name() {
		return nil, invalid("pid", "the pid of the receiving process")
	}
	options, err := readObject(&operations.Schema{Properties: map[string]*operations.Schema{"allTypes": {Type: "boolean"}}}, keyOptions, args[1])
	if err != nil {
		return nil, err
	}
	return s.subscriptions.add(pid, options["allTypes"] == true)
}

func (s *Server) unsubscribe(_ context.Context, args []etf.Term) (etf.Term, error) {
	pid, ok := args[0].(etf.Pid)
	if !ok {
		return nil, invalid("pid", "the pid of the receiving process")
	}
	return s.subscriptions.remove(pid)
}
