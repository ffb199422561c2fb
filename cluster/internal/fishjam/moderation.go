package fishjam

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"unicode/utf8"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/room"
)

// Functions of module fjord. Each takes the ids of room and peer first.
const (
	funSetPermissions = "set_permissions" // #{<<"publishAudio">> => false}
	funSetIdentity    = "set_identity"    // JSON with identity and attributes
	funMuteTrack      = "mute_track"      // TrackId, true | false
	funSendMessage    = "send_message"    // Json; the peer <<>> is everybody
	funSendPacket     = "send_packet"     // a room.SendPacket as JSON
)

// Keys that the original's structs have besides, where there is something to say.
const (
	keyPermissions = etf.Atom("fjord_permissions")
	keyNode        = etf.Atom("fjord_node")
	keyMutedBy     = etf.Atom("fjord_muted_by")
	keySpeaking    = etf.Atom("fjord_speaking")
)

// Moderate carries an action out. room.ErrNoModeration on nodes of the original, and older ones of
// Fjord. room.ErrUnsupported for an action that no release without commands has.
func (c RoomClient) Moderate(ctx context.Context, id room.ID, action room.Action) (err error) {
	switch a := action.(type) {
	case room.SetPermissions:
		err = c.client.do(ctx, c.on, moduleFjord, funSetPermissions, []byte(id), []byte(a.Peer), permissionsTerm(a.Permissions))
	case room.SetIdentity:
		if !c.on.Identities {
			return room.ErrNoIdentities
		}
		err = c.client.do(ctx, c.on, moduleFjord, funSetIdentity, []byte(id), []byte(a.Peer), identityChangeText(a))
	case room.Subscribe:
		if !c.on.Agents {
			return room.ErrNoAgents
		}
		function := funSubscribePeer
		if a.Remove {
			function = funUnsubscribePeer
		}
		err = c.client.do(ctx, c.on, moduleFjord, function, []byte(id), []byte(a.Peer), subscriptionsText(a.To))
	case room.MuteTrack:
		err = c.client.do(ctx, c.on, moduleFjord, funMuteTrack, []byte(id), []byte(a.Peer), []byte(a.Track), etf.Bool(a.Muted))
	case room.HostAction:
		return c.host(ctx, id, a.Command)
	case room.SetAttributes:
		err = c.client.do(ctx, c.on, moduleFjord, funSetAttributes, []byte(id), []byte{}, []byte(roomattr.Encode(a.Changes)))
	case room.Retain:
		if a.Until.Equal(admit.NoExpiry) {
			return room.ErrUnsupported
		}
		err = c.client.do(ctx, c.on, moduleFjord, funRetain, retainArgs(id, a)...)
	case room.Recreate:
		err = c.client.do(ctx, c.on, moduleFjord, funRecreate, []byte(id), configTerm(c.on.inRooms().product, a.Config))
	case room.SendMessage:
		err = c.client.do(ctx, c.on, moduleFjord, funSendMessage, []byte(id), []byte(a.Peer), []byte(a.Message))
	case room.SendPacket:
		text, _ := json.Marshal(a) // only strings, booleans and bytes
		err = c.client.do(ctx, c.on, moduleFjord, funSendPacket, []byte(id), []byte{}, text)
	default:
		return room.ErrUnsupported
	}
	if errors.Is(err, node.ErrUndef) {
		return room.ErrNoModeration
	}
	return err
}

func moderationOperations() []operation {
	action := func(name string, arity int, parse func(peer string, args []etf.Term) (room.Action, error)) operation {
		return operation{name, arity, nil, onName(func(ctx context.Context, s *roomServer, id room.ID, peer string, args []etf.Term) error {
			a, err := parse(peer, args[1:])
			if err != nil {
				return err
			}
			return room.Moderate(ctx, s.rooms(), id, a)
		})}
	}
	return []operation{
		action(funSetPermissions, 3, func(peer string, args []etf.Term) (room.Action, error) {
			given, err := RequestValue("permissions", args[0])
			if err != nil {
				return nil, err
			}
			p, err := room.ReadPermissions(given)
			return room.SetPermissions{Peer: peer, Permissions: p}, cmp.Or(err, require(p.IsSet()))
		}),
		action(funHost, 3, parseHostAction),
		action(funSetAttributes, 3, parseSetAttributes),
		action(funRetain, 3, parseRetain),
		{funRecreate, 2, nil, recreateOf},
		action(funSetIdentity, 3, parseIdentityChange),
		action(funSubscribePeer, 3, subscribeParser(false)),
		action(funUnsubscribePeer, 3, subscribeParser(true)),
		action(funMuteTrack, 4, func(peer string, args []etf.Term) (room.Action, error) {
			track, isID := args[0].([]byte)
			muted, isBool := termJSON(args[1]).(bool)
			return room.MuteTrack{Peer: peer, Track: string(track), Muted: muted}, require(isID && isBool)
		}),
		action(funSendPacket, 3, func(_ string, args []etf.Term) (room.Action, error) {
			var a room.SendPacket
			text, _ := args[0].([]byte)
			err := require(len(text) <= room.MaxRequestBytes && json.Unmarshal(text, &a) == nil)
			return a, err
		}),
		action(funSendMessage, 3, func(peer string, args []etf.Term) (room.Action, error) {
			text, _ := args[0].([]byte)
			if len(text) > room.MaxMessage || !json.Valid(text) || !utf8.Valid(text) {
				return nil, errBadArgument
			}
			_, err := RequestValue("message", rawTerm(text)) // checks the depth
			return room.SendMessage{Peer: peer, Message: text}, err
		}),
	}
}

func require(valid bool) error {
	if !valid {
		return errBadArgument
	}
	return nil
}

// permissionsJSON has those that are set.
func permissionsJSON(p room.Permissions) map[string]any {
	set := map[string]any{}
	for name, field := range p.ByName() {
		if *field != nil {
			set[name] = **field
		}
	}
	return set
}

func permissionsTerm(p room.Permissions) etf.Term { return jsonTerm(permissionsJSON(p)) }

func parsePermissions(v any) (p room.Permissions) {
	given, _ := v.(map[string]any)
	for name, field := range p.ByName() {
		if value, ok := given[name].(bool); ok {
			*field = &value
		}
	}
	return p
}

// permissionsForm is that of an event which only Fjord nodes are sent.
func permissionsForm() eventForm {
	return eventForm{"peer_permissions_updated", 5,
		func(_ string, e room.Event) ([]etf.Term, bool) {
			x, ok := e.(room.PeerPermissionsUpdated)
			if !ok {
				return nil, false
			}
			return []etf.Term{[]byte(x.Peer), permissionsTerm(x.Permissions), jsonTerm(x.Metadata)}, true
		},
		func(id room.ID, rest []etf.Term) (room.Event, error) {
			peer, err := parseText(rest[0])
			return room.PeerPermissionsUpdated{ID: id, Peer: peer, Permissions: parsePermissions(termJSON(rest[1])), Metadata: termJSON(rest[2])}, err
		},
	}
}
