// Package command carries the requests about rooms between Fjord nodes that advertise it. Each is
// one JSON request, whose response has the result, or the error with its codes and its text.
//
// Actions and the fields of values need no code here: see room.Register and encode.go. The
// names of commands and fields never change, because nodes of different releases exchange them.
package command

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/room"
)

// Request is the name of a command among the requests of fjord:ask.
const Request = "room_command"

// actionPrefix precedes the registered name of an action.
const actionPrefix = "action:"

// maxRequest allows for the base64 and the type names of the largest REST body.
const maxRequest = 2 * room.MaxRequestBytes

// header is a request without its field Args, whose type depends on the command.
type header struct {
	Command string
	Room    room.ID
}

type response[R any] struct {
	// Done tells a zero result from a response that is not one.
	Done   bool
	Result R
	Error  *failure
}

// none is the arguments or the result of a command that has none.
type none struct{}

// Client is the room.Operations of another node. It is the function that passes a request to Serve on that
// node. If that fails, the error is a room.ErrUnreachable.
type Client func(ctx context.Context, request []byte) ([]byte, error)

var _ room.Operations = Client(nil)

// Moderate implements room.Service. An action that either node does not know is a room.ErrUnsupported.
func (c Client) Moderate(ctx context.Context, id room.ID, action room.Action) error {
	kind, known := room.KindOf(action)
	if !known {
		return fmt.Errorf("action %T is not registered: %w", action, room.ErrUnsupported)
	}
	_, err := send[none](ctx, c, actionPrefix+kind.Name, id, action)
	if plain, differs := withoutByHost(action); differs && errors.Is(err, room.ErrUnsupported) {
		return c.Moderate(ctx, id, plain)
	}
	return err
}

// withoutByHost is the form of an action that release 0.10.0 takes. Its mutes and admissions count as the backend's.
func withoutByHost(action room.Action) (_ room.Action, differs bool) {
	switch a := action.(type) {
	case room.MuteTrack:
		differs, a.ByHost = a.ByHost, false
		return a, differs
	case room.HostAction:
		differs, a.Command.ByHost = a.Command.ByHost, false
		return a, differs
	}
	return action, false
}

func send[R any](ctx context.Context, c Client, name string, id room.ID, args any) (result R, err error) {
	var e encoder
	tree := e.fields(reflect.ValueOf(header{Command: name, Room: id}))
	tree["Args"] = e.tree(reflect.ValueOf(args))
	text, err := e.finish(tree)
	if err != nil {
		return result, fmt.Errorf("encode %s: %w", name, err)
	}
	if text, err = c(ctx, text); err != nil {
		return result, errors.Join(room.ErrUnreachable, err)
	}
	var r response[R]
	if err = new(decoder).decode(text, &r); err != nil || !r.Done && r.Error == nil {
		// Not wrapped: an ErrUnsupported would say that the request had no effect.
		return result, fmt.Errorf("%w: invalid response to %s: %v", room.ErrUnreachable, name, err) //nolint:errorlint // see above
	}
	if r.Error != nil {
		return result, r.Error.refusal()
	}
	return r.Result, nil
}

// Serve carries out the request of a Client. Refusals are part of the response, so an error means
// that the result cannot be encoded.
func Serve(ctx context.Context, rooms room.Operations, text []byte) ([]byte, error) {
	done, err := serve(ctx, rooms, text)
	if err != nil {
		return encode(response[none]{Error: failureOf(err)})
	}
	return encode(done)
}

// serve returns a response of the command's type.
func serve(ctx context.Context, rooms room.Operations, text []byte) (any, error) {
	if err := room.AtMost("a request", len(text), maxRequest); err != nil {
		return nil, err
	}
	var tree map[string]any
	if err := jsonvalue.Decode(text, &tree); err != nil {
		return nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	d, args := decoder{strict: true}, tree["Args"]
	delete(tree, "Args")
	var r header
	if err := d.set(reflect.ValueOf(&r).Elem(), tree); err != nil {
		return nil, err
	}
	h, known := handlerOf(r.Command)
	if !known {
		return nil, fmt.Errorf("command %.64q: %w", r.Command, room.ErrUnsupported)
	}
	value := reflect.New(h.args).Elem()
	if err := d.set(value, args); err != nil {
		return nil, err
	}
	return h.run(ctx, rooms, r.Room, value.Interface())
}

// handler is the serving side of a command.
type handler struct {
	args reflect.Type
	run  func(ctx context.Context, rooms room.Operations, id room.ID, args any) (response any, err error)
}

// handlers is filled by define, before the program starts.
var handlers = map[string]handler{}

func handlerOf(command string) (handler, bool) {
	name, isAction := strings.CutPrefix(command, actionPrefix)
	if !isAction {
		h, known := handlers[name]
		return h, known
	}
	kind, known := room.KindNamed(name)
	return handler{kind.Type, func(ctx context.Context, rooms room.Operations, id room.ID, args any) (any, error) {
		action := args.(room.Action)
		if err := kind.Check(action); err != nil {
			return nil, err
		}
		return response[none]{Done: true}, rooms.Moderate(ctx, id, action)
	}}, known
}

// define declares what the serving node does for a command, and returns the function that sends it.
func define[A, R any](name string, run func(context.Context, room.Operations, room.ID, A) (R, error)) func(context.Context, Client, room.ID, A) (R, error) {
	handlers[name] = handler{reflect.TypeFor[A](), func(ctx context.Context, rooms room.Operations, id room.ID, args any) (any, error) {
		result, err := run(ctx, rooms, id, args.(A))
		return response[R]{Done: true, Result: result}, err
	}}
	return func(ctx context.Context, c Client, id room.ID, args A) (R, error) {
		return send[R](ctx, c, name, id, args)
	}
}

// defineChange is define for a command without a result.
func defineChange[A any](name string, run func(context.Context, room.Operations, room.ID, A) error) func(context.Context, Client, room.ID, A) error {
	do := define(name, func(ctx context.Context, rooms room.Operations, id room.ID, args A) (none, error) {
		return none{}, run(ctx, rooms, id, args)
	})
	return func(ctx context.Context, c Client, id room.ID, args A) error {
		_, err := do(ctx, c, id, args)
		return err
	}
}
