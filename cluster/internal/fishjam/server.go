package fishjam

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// ServeLimit bounds what is done for one call of another node: the time-out of the
// original's own calls.
const ServeLimit = 5 * time.Second

type callerKey struct{}

func withCaller(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, callerKey{}, name)
}

// Caller is the node whose request about a room is being served, or "".
func Caller(ctx context.Context) string {
	name, _ := ctx.Value(callerKey{}).(string)
	return name
}

// CreateRequest is a room that another node asks for.
type CreateRequest struct {
	From   string // the node
	Config room.Config
	// Custom says that a client chose the id. Only Fjord nodes tell.
	Custom bool
	// Routed says that it was asked for in a dialect in which a room's id may name its node.
	Routed bool
}

// Handler is what this node answers others with.
type Handler interface {
	// Rooms are those of this node.
	Rooms() room.Service
	// Create makes a room. room.ErrExists; room.ErrDraining when the node takes none.
	Create(ctx context.Context, o CreateRequest) (room.Created, error)
	// Usage is how loaded the node is; what is in Served does not count. It must not block.
	Usage() (Usage, error)
	// IsFjord says whether a linked node is known to be a Fjord node.
	IsFjord(name string) bool
	// IsFishjam reports whether a connected node is known to be a Fishjam or Jellyfish node.
	IsFishjam(name string) bool

	// What Fjord nodes ask.

	Info() Info
	Has(id room.ID) bool
	CustomRooms() []room.ID
	Reserve(ctx context.Context, id room.ID, token string) error
	Release(id room.ID, token string)
	Claim(id room.ID, token, arbiter string) Claim
	PeerToken(id room.ID, peer string) (string, error)
	Invitation(id room.ID, until time.Time) (string, error)
	Answer(ctx context.Context, question string, args []byte) ([]byte, error)
}

// Server answers the calls of other nodes.
type Server struct {
	self    string
	handler Handler
	process func() etf.Pid
	log     *slog.Logger

	mu     sync.Mutex
	served map[string]int // orders done with, by the node that sent them on this link
}

// Serve begins to answer what is called by erpc. Calls of registered names come by Request.
// process is a process of this node that stands for its rooms.
func Serve(n Node, h Handler, process func() etf.Pid, log *slog.Logger) *Server {
	s := &Server{self: n.Name(), handler: h, process: process, log: log, served: map[string]int{}}
	for _, d := range Dialects() {
		m := d.modules()
		// Quick: before each creation all servers are asked for it.
		n.HandleQuick(m.usage, funUsage, 0, func(_ context.Context, c node.Caller, _ []etf.Term) (etf.Term, error) {
			return s.usage(c.Node)
		})
		n.Handle(m.rooms, funDelete, 1, func(ctx context.Context, c node.Caller, args []etf.Term) (etf.Term, error) {
			return s.delete(withCaller(ctx, c.Node), args[0]), nil
		})
		if m.registered == "" {
			n.Handle(m.rooms, funCreate, 1, func(ctx context.Context, c node.Caller, args []etf.Term) (etf.Term, error) {
				created, err := s.create(ctx, c.Node, args[0], true)
				if errors.Is(err, room.ErrDraining) {
					return nil, node.Error(atomRefused) // then the original answers 503 and not 400
				}
				return createdTerm(m.product, created, err), nil
			})
		}
	}
	n.Handle("erlang", "nodes", 0, func(context.Context, node.Caller, []etf.Term) (etf.Term, error) {
		nodes := etf.List{}
		for _, name := range n.Nodes() {
			nodes = append(nodes, etf.Atom(name))
		}
		return nodes, nil
	})
	s.serveRooms(n)
	s.serveFjord(n)
	return s
}

// Linked begins to count a node's orders anew, when its link comes or goes.
func (s *Server) Linked(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.served, name)
}

// Request answers a gen_server call to a dialect's registered name. known is false when the
// original would answer it with a crash.
func (s *Server) Request(ctx context.Context, from string, request etf.Term, d Dialect) (answer etf.Term, known bool) {
	name, args, err := parseRequest(request)
	if err == nil && len(args) == 1 {
		switch name {
		case funCreate, funCreateMeeting:
			created, err := s.create(ctx, from, args[0], false)
			return createdTerm(d.modules().product, created, err), true
		case funDelete:
			return s.delete(withCaller(ctx, from), args[0]), true
		}
	}
	return etf.Tuple{atomError, atomUnknownCall}, false
}

func (s *Server) create(ctx context.Context, from string, config etf.Term, routed bool) (room.Created, error) {
	ctx, cancel := context.WithTimeout(ctx, ServeLimit)
	defer cancel()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.served[from]++
	}()
	cfg, custom, err := parseConfig(config)
	if err != nil {
		s.log.Warn("room for another node not created", "node", from, "error", err)
		return room.Created{}, err
	}
	return s.handler.Create(ctx, CreateRequest{From: from, Config: cfg, Custom: custom, Routed: routed})
}

func (s *Server) delete(ctx context.Context, arg etf.Term) etf.Term {
	id, ok := arg.([]byte)
	if !ok {
		return deletedTerm(ErrTerm)
	}
	ctx, cancel := context.WithTimeout(ctx, ServeLimit)
	defer cancel()
	return deletedTerm(s.handler.Rooms().Delete(ctx, room.ID(id)))
}

func (s *Server) usage(from string) (etf.Term, error) {
	// In this order: an order that ends meanwhile counts twice for a moment, which is better
	// than not at all.
	s.mu.Lock()
	served := s.served[from]
	s.mu.Unlock()
	usage, err := s.handler.Usage()
	if err != nil {
		return nil, err
	}
	if usage.Served = served; !s.handler.IsFjord(from) {
		usage.Served = -1
	}
	return usageTerm(s.self, usage), nil
}
