package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/room"
)

const (
	// admitLimit bounds the creation of a room and a peer.
	admitLimit = 8 * time.Second
	// creationRetry is the interval at which a join waits for a room that another join is creating.
	creationRetry = 50 * time.Millisecond
	// emptyRoomSeconds is the peerlessPurgeTimeout of a room that a token creates without one,
	// because no backend request would delete it.
	emptyRoomSeconds = 300
	// maxRevocations bounds those that a node keeps beyond the end of their rooms.
	maxRevocations = 100_000
)

// AdmissionRooms are the rooms of all nodes.
type AdmissionRooms interface {
	room.Service
	room.PeerService
}

// Admission turns join tokens into peers.
type Admission struct {
	Keys      token.JoinKeys
	Policy    JoinPolicy
	Rooms     func() AdmissionRooms
	ServerIDs bool // the cluster chooses the ids of rooms, so a token cannot create one

	// A room refuses the tokens of its removed peers. These outlast it, for tokens that create it again.
	mu      sync.Mutex
	revoked map[roomSubject]int64
	order   []roomSubject // the oldest first
}

type roomSubject struct {
	room    room.ID
	subject string
}

// joinRequest is a valid join token.
type joinRequest struct {
	room   room.ID
	peer   room.PeerConfig
	create *room.Config
}

// Notify takes the events of all nodes' rooms.
func (a *Admission) Notify(e room.Event) {
	deleted, ok := e.(room.PeerDeleted)
	if !ok || deleted.Revoked == 0 || len(a.Keys) == 0 {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.revoked == nil {
		a.revoked = map[roomSubject]int64{}
	}
	key := roomSubject{deleted.ID, deleted.Identity.Subject}
	if a.revoked[key] == 0 {
		a.order = append(a.order, key)
	}
	if a.revoked[key] = max(a.revoked[key], deleted.Revoked); len(a.order) > maxRevocations {
		delete(a.revoked, a.order[0])
		a.order = a.order[1:]
	}
}

// Admit finds or adds the peer of a token, and its room if the token may create that.
func (a *Admission) Admit(ctx context.Context, text string) (token.Claims, error) {
	var claims token.Claims
	request, err := a.read(text)
	if err == nil {
		claims, err = a.admit(ctx, request)
	}
	if err != nil && request.room != "" { // the signature is valid
		err = fmt.Errorf("%.100q in room %.100q: %w", request.peer.Identity.Subject, request.room, err)
	}
	return claims, err
}

// Join is room.PeerService's for a peer of Admit, whose room may be on another node.
func (a *Admission) Join(ctx context.Context, id room.ID, peer string, sink room.PeerSink) (room.PeerSession, error) {
	return a.Rooms().Join(ctx, id, peer, sink)
}

// read verifies a token. token.ErrInvalid, token.ErrExpired, room.ErrTokenRevoked.
func (a *Admission) read(text string) (r joinRequest, err error) {
	j, err := a.Policy.verify(a.Keys, text)
	r, invalid := readJoin(j) // also of an expired token, for the log
	if err = cmp.Or(err, invalid); err != nil {
		return r, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if r.peer.IssuedUntil(a.revoked[roomSubject{r.room, r.peer.Identity.Subject}]) {
		return r, room.ErrTokenRevoked
	}
	return r, nil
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
	if r.peer.Identity, err = room.ReadIdentity(j.Subject, j.Attributes); err != nil {
		return r, token.ClaimError(strings.Replace(err.Error(), "identity", "sub", 1))
	}
	if r.peer.Permissions, err = room.ReadPermissions(j.Permissions); err != nil {
		return r, token.ClaimError("permissions: " + err.Error())
	}
	if err = r.peer.ReadHidden(j.Hidden); err != nil {
		return r, token.ClaimError(err.Error())
	}
	if r.create, err = readCreate(r.room, j.Create); err != nil {
		return r, token.ClaimError("create: " + err.Error())
	}
	return r, nil
}

// readCreate takes true, or the fields of POST /room. It refuses others, because a token gets no
// response that could carry a warning.
func readCreate(id room.ID, given any) (*room.Config, error) {
	options, ok := given.(map[string]any)
	if given == nil || given == false {
		return nil, nil //nolint:nilnil // the token does not create its room
	}
	if list, isList := given.([]any); !ok && given != true && (!isList || len(list) > 0) {
		return nil, errors.New("expected true or an object")
	}
	known := fieldsOf("POST", "/room", params{})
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
	}
	return &cfg, cfg.CheckLimits()
}

func (a *Admission) admit(ctx context.Context, r joinRequest) (token.Claims, error) {
	ctx, cancel := context.WithTimeout(ctx, admitLimit)
	defer cancel()
	claims, rooms := token.Claims{Room: string(r.room)}, a.Rooms()
	for {
		peer, err := rooms.AddPeer(ctx, r.room, r.peer)
		if claims.Peer = peer.ID; !errors.Is(err, room.ErrNotFound) || r.create == nil {
			return claims, err
		}
		if a.ServerIDs {
			return claims, token.ClaimError("create: this cluster chooses room ids itself; create the room over REST")
		}
		if _, err = rooms.Create(ctx, *r.create); err == nil {
			continue
		} else if !errors.Is(err, room.ErrExists) {
			return claims, err
		}
		select {
		case <-ctx.Done():
			return claims, fmt.Errorf("room %s exists, but no node serves it: %w", r.room, room.ErrUnreachable)
		case <-time.After(creationRetry):
		}
	}
}

// find is admit without changes. room.ErrNotFound, room.ErrPeerNotFound.
func (a *Admission) find(ctx context.Context, r joinRequest) (token.Claims, error) {
	found, err := a.Rooms().Get(ctx, r.room)
	for _, p := range found.Peers {
		if p.Identity.Subject == r.peer.Identity.Subject {
			return token.Claims{Room: string(r.room), Peer: p.ID}, nil
		}
	}
	if err == nil {
		err = room.ErrPeerNotFound
	}
	return token.Claims{}, err
}
