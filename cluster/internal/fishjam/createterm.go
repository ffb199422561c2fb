package fishjam

import (
	"errors"
	"fmt"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// createTerm is the request {create_room, Config}.
func createTerm(config etf.Map) etf.Term {
	if field(config, keyMeeting) != nil {
		return etf.Tuple{etf.Atom(funCreateMeeting), config}
	}
	return etf.Tuple{etf.Atom(funCreate), config}
}

// parseRequest splits a gen_server request into its name and arguments.
func parseRequest(t etf.Term) (name string, args []etf.Term, err error) {
	tuple, ok := t.(etf.Tuple)
	if !ok || len(tuple) == 0 {
		return "", nil, fmt.Errorf("request: %w: not a tuple", ErrTerm)
	}
	atom, ok := tuple[0].(etf.Atom)
	if !ok {
		return "", nil, fmt.Errorf("request: %w: no name", ErrTerm)
	}
	return string(atom), tuple[1:], nil
}

// Errors of the original as atoms.
const (
	atomExists            = etf.Atom("room_already_exists")
	atomNotStarted        = etf.Atom("room_doesnt_start")
	atomNotFound          = etf.Atom("room_not_found")
	atomPeerNotFound      = etf.Atom("peer_not_found")
	atomComponentNotFound = etf.Atom("component_not_found")
	atomPeerDisabled      = etf.Atom("peer_disabled_globally")
	atomPeerLimit         = etf.Atom("reached_peers_limit")
	atomComponentDisabled = etf.Atom("component_disabled_globally")
	atomNotStored         = etf.Atom("not_stored")   // of Fjord nodes
	atomUnknownCall       = etf.Atom("unknown_call") // likewise
)

// createdTerm is the answer to a creation: {ok, State, Address} or {error, Reason}.
func createdTerm(product string, c room.Created, err error) etf.Term {
	switch {
	case err == nil:
		return etf.Tuple{etf.Atom("ok"), stateTerm(product, c.Room), []byte(c.Address)}
	case errors.Is(err, room.ErrExists):
		return etf.Tuple{etf.Atom("error"), atomExists}
	case errors.Is(err, room.ErrNotStored):
		failure, _ := failureTerm(err, "")
		return failure
	}
	return etf.Tuple{etf.Atom("error"), atomNotStarted}
}

// ErrRefused is a server's {error, Reason} other than room_already_exists.
var ErrRefused = errors.New("member refused the room")

// parseCreated reads the answer to a creation.
func parseCreated(t etf.Term) (room.Created, error) {
	tuple, ok := t.(etf.Tuple)
	if !ok || len(tuple) < 2 {
		return room.Created{}, fmt.Errorf("answer to create_room: %w", ErrTerm)
	}
	switch tag, _ := tuple[0].(etf.Atom); {
	case tag == "error" && isAtom(tuple[1], atomExists):
		return room.Created{}, room.ErrExists
	case tag == "error" && errors.Is(parseFailure(tuple[1]), room.ErrNotStored):
		return room.Created{}, parseFailure(tuple[1])
	case tag == "error" && isAtom(tuple[1], atomUnknownCall):
		return room.Created{}, fmt.Errorf("the member does not know an option of the room: %w", node.ErrUndef)
	case tag == "error":
		return room.Created{}, fmt.Errorf("%w: %v", ErrRefused, tuple[1])
	case tag != "ok" || len(tuple) != 3:
		return room.Created{}, fmt.Errorf("answer to create_room: %w", ErrTerm)
	}
	r, err := parseState(tuple[1])
	if err != nil {
		return room.Created{}, fmt.Errorf("answer to create_room: %w", err)
	}
	address, ok := tuple[2].([]byte)
	if !ok {
		return room.Created{}, fmt.Errorf("answer to create_room: %w: no address", ErrTerm)
	}
	return room.Created{Room: r, Address: string(address)}, nil
}

// deletedTerm is the answer of delete_room/1. A caller takes "not found" for a completed deletion,
// so a spanning room that may still exist has its own reason.
func deletedTerm(err error) etf.Term {
	switch {
	case err == nil:
		return etf.Atom("ok")
	case errors.Is(err, room.ErrNotStored), errors.Is(err, room.ErrSuspended):
		failure, _ := failureTerm(err, "")
		return failure
	case errors.Is(err, room.ErrNotFound), errors.Is(err, ErrTerm):
		return etf.Tuple{atomError, atomNotFound}
	}
	return etf.Tuple{atomError, etf.Atom("unavailable")} // after a timeout the room may still exist
}
