package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/fjord-media/fjord/http/internal/ensure"
	"github.com/fjord-media/fjord/http/internal/livekit/phones"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/services/projects"
	"github.com/fjord-media/fjord/internal/services/telephony"
)

const (
	// admitLimit bounds the creation of a room and a peer.
	admitLimit = 8 * time.Second
	// emptyRoomSeconds is the peerlessPurgeTimeout of a room that a token creates without one,
	// because no backend request would delete it.
	emptyRoomSeconds = 300
)

// Admission turns join tokens into peers.
type Admission struct {
	Keys      token.JoinKeys
	Projects  *projects.Registry
	Limits    room.ProjectLimits
	Policy    JoinPolicy
	Rooms     func() room.Service
	ServerIDs bool // the cluster chooses the ids of rooms, so a token cannot create one
	NoPeers   bool // as Options.PeersDisabled
	// OtherTokens keeps revocations without Keys, for the tokens of another protocol.
	OtherTokens bool
	// LiveKitRoomDefaults are for the rooms that LiveKit's routes and phone calls create.
	LiveKitRoomDefaults LiveKitRoomDefaults
	// Deletions also has the removed and restricted identities. A room refuses their tokens itself, but
	// these outlast it, for tokens that create it again.
	Deletions admit.Deletions
	// Removals has the time at which the backend or a host removed each peer, by admit.RemovalKey. It
	// matters only until the client reconnects, so it is a separate list that cannot displace a revocation.
	Removals admit.Revocations[string]
}

// Revocable reports whether backends may have signed tokens for a room, which would outlast it.
func (a *Admission) Revocable(id room.ID) bool {
	return len(a.Keys) > 0 || a.OtherTokens || project.Of(id) != ""
}

// Removed reports whether the backend or a host has removed a peer.
func (a *Admission) Removed(id room.ID, peer string) bool {
	return peer != "" && a.Removals.Until(admit.RemovalKey(id, peer)) != 0
}

// RoomOf is the room of a join token with a valid signature, even if that is refused.
func (a *Admission) RoomOf(ctx context.Context, text string) room.ID {
	request, _ := a.read(ctx, text)
	return request.room
}

// joinRequest is a valid join token.
type joinRequest struct {
	room    room.ID
	peer    room.PeerConfig
	create  *room.Config
	replace bool
	expired bool // and valid otherwise, so it may continue its session
}

func (r joinRequest) token() admit.Token {
	return admit.Token{Room: string(r.room), Subject: r.peer.Identity.Subject, Issued: r.peer.Issued, Asks: grant.Effective(r.peer.Permissions.Effective(), 0)}
}

// Notify takes the events of all nodes' rooms.
func (a *Admission) Notify(e room.Event) {
	deleted, ok := e.(room.PeerDeleted)
	if deleted.Requested {
		a.Removals.Add(admit.RemovalKey(deleted.ID, deleted.Peer), time.Now().UnixMilli())
	}
	if !ok || deleted.Revoked == 0 || !a.Revocable(deleted.ID) {
		return
	}
	a.Deletions.PeerEnded(string(deleted.ID), deleted.Identity.Subject, deleted.Revoked, deleted.Requested)
}

// Admit finds or adds the peer of a token, and its room if the token may create that.
func (a *Admission) Admit(ctx context.Context, text string) (token.Claims, error) {
	var admitted token.Claims
	err := a.Enter(ctx, text, func(claims token.Claims, ticket admit.Ticket) error {
		if ticket.Expired {
			return token.ErrExpired
		}
		admitted = claims
		return nil
	})
	return admitted, err
}

// Enter is Admit for a client that join connects. The token changes a connected peer only if join
// succeeds. An expired token adds and changes nothing, and join must have the room check its ticket.
func (a *Admission) Enter(ctx context.Context, text string, join func(token.Claims, admit.Ticket) error) error {
	request, err := a.read(ctx, text)
	if err == nil || request.expired {
		err = a.enter(ctx, request, join)
	}
	if err != nil && request.room != "" { // the signature is valid
		err = fmt.Errorf("%.100q in room %.100q: %w", request.peer.Identity.Subject, request.room, err)
	}
	return err
}

func (a *Admission) enter(ctx context.Context, r joinRequest, join func(token.Claims, admit.Ticket) error) error {
	r.peer.Step = admit.Connect
	resolve := a.admit
	if r.expired {
		resolve = a.find
	}
	peer, err := resolve(ctx, r)
	if err != nil {
		return err
	}
	if peer.Waiting {
		return admit.ErrWaiting
	}
	ticket := admit.Ticket{Issued: r.peer.Issued, Expired: r.expired, Replace: r.replace, Admitted: !r.expired}
	err = join(token.Claims{Room: string(r.room), Peer: peer.ID}, ticket)
	if errors.Is(err, room.ErrNotFound) && r.create != nil && !r.expired && a.checkRevocations(r) == nil {
		return fmt.Errorf("the room ended during the join, and a retry creates it: %w", room.ErrUnreachable)
	}
	if err != nil || r.expired || !r.peer.AwaitsJoin(peer) {
		return err
	}
	r.peer.Step = ""
	_, err = a.Rooms().AddPeer(ctx, r.room, r.peer)
	return err
}

// AddGuest adds the peer of a guest's token if the room lacks it. After room.InvitedTimeout the
// token is an ordinary peer token, so that a guest cannot collect tokens that outlast the invitation.
func (a *Admission) AddGuest(ctx context.Context, guest token.Peer) error {
	if time.Since(guest.Guest.Issued) > room.InvitedTimeout*time.Second {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, admitLimit)
	defer cancel()
	_, err := a.Rooms().AddPeer(ctx, room.ID(guest.Room), guestConfig(guest.Peer, *guest.Guest, admit.Connect))
	if errors.Is(err, room.ErrNotFound) { // the join waits for a node that may still send the room
		return nil
	}
	return err
}

// ReturnGuest is AddGuest for a token of any age whose guest is in the waiting room, or whom the room
// remembers. room.ErrPeerNotFound.
func (a *Admission) ReturnGuest(ctx context.Context, guest token.Peer) error {
	ctx, cancel := context.WithTimeout(ctx, admitLimit)
	defer cancel()
	cfg := guestConfig(guest.Peer, *guest.Guest, admit.Find)
	cfg.Entry.Returning, cfg.Entry.LinkExpired = true, time.Now().Unix() >= guest.Guest.Until
	_, err := a.Rooms().AddPeer(ctx, room.ID(guest.Room), cfg)
	return err
}

// Join is room.Service's for a peer of Admit, whose room may be on another node.
func (a *Admission) Join(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error) {
	return a.Rooms().Join(ctx, id, peer, sink)
}

// errRoomDeleted has the close reason of room.ErrNotFound, at which clients end the call.
var errRoomDeleted = fmt.Errorf("the token was issued before the room was deleted: %w", room.ErrNotFound)

// errNeedsPeer keeps a token from creating its room. If the room exists, that decides.
var errNeedsPeer = errors.New("the token is admitted only while its identity has a peer")

// read verifies a token. token.ErrInvalid, token.ErrExpired, room.ErrTokenRevoked, errRoomDeleted.
func (a *Admission) read(ctx context.Context, text string) (r joinRequest, err error) {
	j, err := a.verify(ctx, text)
	r, invalid := readJoin(j) // also of a refused token, for the log
	expired := errors.Is(err, token.ErrExpired)
	if err != nil && !expired || invalid != nil || j.Subject == nil {
		return r, cmp.Or(err, invalid)
	}
	r.peer.Entry.Decided = a.Deletions.Summary(string(r.room), r.peer.Identity.Subject)
	revoked := a.checkRevocations(r)
	r.expired = expired && revoked == nil
	return r, cmp.Or(revoked, err)
}

func (a *Admission) checkRevocations(r joinRequest) error {
	switch {
	case a.Deletions.Revokes(string(r.room), r.peer.Issued):
		return errRoomDeleted
	case a.Deletions.Refuses(r.token()):
		return room.ErrTokenRevoked
	}
	return nil
}

// CheckJoin returns the token.ClaimError that a server would have for these claims, or nil.
func CheckJoin(j token.Join) error {
	_, err := readJoin(j)
	return err
}

func readJoin(j token.Join) (r joinRequest, err error) {
	r = joinRequest{room: room.ID(j.Room), peer: room.PeerConfig{Type: room.PeerWebRTC, EnableSimulcast: true, Issued: j.Issued.UnixMilli()}}
	if !r.room.Valid() || len(r.room) > room.MaxID {
		return r, token.ClaimError(fmt.Sprintf("'room' must have at most %d letters, digits, hyphens and underscores", room.MaxID))
	}

	_, err = room.ReadSubject("sub", j.Subject)
	if err != nil {
		return r, token.ClaimError(err.Error())
	}
	if r.peer.Identity, err = room.ReadIdentity(j.Subject, j.Attributes); err != nil {
		return r, token.ClaimError(err.Error())
	}
	if r.peer.Permissions, err = room.ReadPermissions(j.Permissions); err != nil {
		return r, token.ClaimError("permissions: " + err.Error())
	}
	if err = r.peer.ReadHidden(j.Hidden); err != nil {
		return r, token.ClaimError(err.Error())
	}

	err = r.peer.ReadExempt(j.Exempt)
	if err != nil {
		return r, token.ClaimError(err.Error())
	}

	replace, isBoolean := room.ReadBoolean(j.Replace)
	if j.Replace != nil && !isBoolean {
		return r, token.ClaimError("'replace' must be true or false")
	}
	r.replace = replace

	if r.create, err = readCreate(r.room, j.Create); err != nil {
		return r, token.ClaimError("create: " + err.Error())
	}
	return r, nil
}

// readCreate takes true, or the fields of POST /room.
func readCreate(id room.ID, given any) (*room.Config, error) {
	options, ok := given.(map[string]any)
	if given == nil || given == false {
		return nil, nil //nolint:nilnil // the token does not create its room
	}
	if list, isList := given.([]any); !ok && given != true && (!isList || len(list) > 0) {
		return nil, errors.New("expected true or an object")
	}
	known := describedRoute("POST", "/room").Known
	for _, name := range slices.Sorted(maps.Keys(options)) {
		if _, ok := known[name]; !ok || name == "roomId" && fmt.Sprint(options[name]) != string(id) {
			return nil, fmt.Errorf("unexpected field %.64q", name)
		}
	}
	cfg, err := roomConfig(params{body: options}, true)
	if err != nil {
		return nil, err
	}
	if cfg.RoomID = id; cfg.PeerlessPurgeTimeout == nil {
		cfg.PeerlessPurgeTimeout = new(emptyRoomSeconds)
		cfg.Attributes = roomattr.Encode(map[string]string{roomattr.DefaultPeerless: strconv.Itoa(emptyRoomSeconds)})
	}
	return &cfg, cfg.CheckLimits()
}

func (a *Admission) admit(ctx context.Context, r joinRequest) (room.Peer, error) {
	ctx, cancel := context.WithTimeout(ctx, admitLimit)
	defer cancel()
	add := func(ctx context.Context) (room.Peer, error) { return a.Rooms().AddPeer(ctx, r.room, r.peer) }
	if r.create == nil {
		return add(ctx)
	}
	peer, err := ensure.Room(ctx, a.Rooms(), a.creation(r), add)
	if errors.Is(err, errNeedsPeer) {
		return peer, room.ErrTokenRevoked
	}
	return peer, err
}

// creation makes the room of a token, unless the new room would refuse the token's peer.
func (a *Admission) creation(r joinRequest) ensure.Creation {
	c := ensure.Creation{Config: *r.create, Final: []error{errRoomDeleted, room.ErrTokenRevoked}}
	switch {
	case a.ServerIDs:
		c.Refusal = token.ClaimError("create: this cluster chooses room ids itself; create the room over REST")
	case a.NoPeers:
		c.Refusal = room.ErrPeersDisabled
	case r.create.MaxPeers != nil && *r.create.MaxPeers == 0:
		c.Refusal = room.ErrPeerLimit
	}
	c.Check = func(ctx context.Context) error {
		a.Deletions.Sync(ctx, string(r.room))
		err := a.checkRevocations(r)
		switch {
		case err != nil:
			return err
		case a.Deletions.RefusesNewPeer(r.token()):
			return errNeedsPeer
		}
		return a.Limits.CheckPeer(ctx, r.room, "")
	}
	return c
}

// find is admit without changes. room.ErrNotFound, room.ErrPeerNotFound; for an expired token,
// token.ErrExpired instead.
func (a *Admission) find(ctx context.Context, r joinRequest) (room.Peer, error) {
	ctx, cancel := context.WithTimeout(ctx, admitLimit)
	defer cancel()
	r.peer.Step = admit.Find
	peer, err := a.Rooms().AddPeer(ctx, r.room, r.peer)
	if r.expired && (errors.Is(err, room.ErrNotFound) || errors.Is(err, room.ErrPeerNotFound)) {
		return peer, token.ErrExpired
	}
	return peer, err
}

// PhoneRooms are the rooms of the admission as phone calls name and create them.
func (a *Admission) PhoneRooms() telephony.Rooms {
	return phones.Rooms(a.liveKitRooms)
}

func (a *Admission) liveKitRooms() rooms.Rooms {
	return rooms.Rooms{Service: a.Rooms(), Defaults: a.LiveKitRoomDefaults}
}
