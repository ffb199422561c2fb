package erlangapi

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/operations"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

//go:generate go test -run TestPackageAndManualAreComplete -update

// moduleAtOwner has the derived functions for other nodes. They never forward a call again.
const moduleAtOwner = "fjord_operations"

// Owner is the node that has a room.
type Owner struct {
	Node    string
	Fjord   bool
	Timeout time.Duration // of a call to it
}

// functionName is an operation's name in the module.
func functionName(o operations.Operation) string {
	if o.ID == "get_all_rooms" {
		return "list_rooms"
	}
	return fishjam.SnakeCase(o.ID)
}

// Derive adds a function for each operation that Serve has none for. status is the result of node_status/0,
// which exists only once all other functions do.
func (s *Server) Derive(runner operations.Runner, status func() Status) {
	s.runner.Store(&runner)
	for _, o := range runner.Operations {
		d, name, arity := derived{s, runner, o}, functionName(o), len(o.Arguments)
		if slices.ContainsFunc(s.functions(), func(f definition) bool { return f.name == name }) {
			continue
		}
		s.handle(moduleAtOwner, definition{name, arity + 1, d.here})
		s.handle(fishjam.ModuleAPI, definition{name, arity, withoutOptions(d.anywhere)})
		if o.Options != nil {
			s.handle(fishjam.ModuleAPI, definition{name, arity + 1, d.anywhere})
		}
	}
	s.handle(fishjam.ModuleAPI, definition{"node_status", 0, func(context.Context, []etf.Term) (etf.Term, error) { return statusTerm(status()), nil }})
}

// derived is the function of one operation. Its last argument is the options.
type derived struct {
	server    *Server
	runner    operations.Runner
	operation operations.Operation
}

func (d derived) request(args []etf.Term) (r operations.Request, err error) {
	r.Operation = d.operation
	for i, name := range r.Arguments {
		id, err := idOf(args[i], etf.Atom(name))
		if err != nil {
			return r, err
		}
		if id == "" || strings.ToValidUTF8(id, "") != id { // an empty segment would select another route
			return r, invalid(etf.Atom(name), "a UTF-8 string that is not empty")
		}
		r.Values = append(r.Values, id)
	}
	if r.Options != nil {
		r.Fields, err = readObject(r.Options, keyOptions, args[len(args)-1])
	}
	return r, err
}

func (d derived) here(ctx context.Context, args []etf.Term) (etf.Term, error) {
	r, err := d.request(args)
	if err != nil {
		return nil, err
	}
	return d.run(ctx, r)
}

// needsOwner is false for reports and recordings, which outlive their room.
func needsOwner(o operations.Operation) bool {
	outlives := strings.HasSuffix(o.Path, "/report") || strings.HasPrefix(o.Path, "/local-recording") || strings.HasPrefix(o.Path, "/stored-stream")
	return len(o.Arguments) > 0 && o.Arguments[0] == string(keyRoomID) && !outlives
}

// anywhere runs an operation on the room's node, whose keys, address and components may differ from ours.
func (d derived) anywhere(ctx context.Context, args []etf.Term) (value etf.Term, err error) {
	r, err := d.request(args)
	if err != nil {
		return nil, err
	}
	if !needsOwner(r.Operation) {
		return d.run(ctx, r)
	}
	err = d.server.rooms.AtOwner(ctx, room.ID(r.Values[0]), func(owner Owner) (err error) {
		if owner.Node == d.server.node.Name() {
			value, err = d.run(ctx, r)
		} else if value, err = d.forward(ctx, owner, args); errors.Is(err, node.ErrUndef) {
			value, err = d.runFor(ctx, owner, r)
		}
		return err
	})
	return value, err
}

func (d derived) forward(ctx context.Context, owner Owner, args []etf.Term) (etf.Term, error) {
	if !owner.Fjord {
		return nil, node.ErrUndef
	}
	ctx, cancel := context.WithTimeout(ctx, owner.Timeout)
	defer cancel()
	reply, err := d.server.node.Call(ctx, owner.Node, moduleAtOwner, functionName(d.operation), args...)
	result, ok := etf.AsTuple(reply, 2)
	switch {
	case err != nil || !ok:
		return nil, errors.Join(err, room.ErrUnreachable)
	case etf.Equal(result[0], etf.Atom("ok")):
		return result[1], nil
	case etf.Equal(result[1], reasonOf(room.ErrNotFound)): // the lookup may find it elsewhere
		return nil, room.ErrNotFound
	}
	return nil, &reasonError{result[1]}
}

// runFor serves a room on Fishjam, or on a node that lacks the function, as far as REST can.
func (d derived) runFor(ctx context.Context, owner Owner, r operations.Request) (etf.Term, error) {
	if r.OnNode {
		r.Node = owner.Node
	}
	value, err := d.run(ctx, r)
	if !r.OnNode && errors.Is(err, room.ErrNotFound) {
		err = &operations.Refusal{Status: http.StatusNotImplemented, Text: "The room's node " + owner.Node + " runs Fishjam or lacks this function; use its REST API"}
	}
	return value, err
}

// run returns the ids of the request for an operation without a result.
func (d derived) run(ctx context.Context, r operations.Request) (etf.Term, error) {
	data, err := d.runner.Run(ctx, r)
	if errors.Is(err, room.ErrInvalidID) { // Fishjam's request routing finds no node in the id
		return nil, room.ErrNotFound
	}
	if err != nil {
		return nil, nameField(err, r)
	}
	if r.Result != nil {
		return valueTerm(r.Result, data), nil
	}
	ids := etf.Map{}
	for i, name := range r.Arguments {
		ids = append(ids, entry(etf.Atom(name), r.Values[i]))
	}
	return ids, nil
}
