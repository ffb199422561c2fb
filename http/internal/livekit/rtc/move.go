package rtc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	// moveLimit is below the limit of a request between nodes, so that the requester learns the result.
	moveLimit = 4 * time.Second
	// wayBackTime covers the first attempts of a moved client to join.
	wayBackTime = 30 * time.Second
	// maxDepartures bounds the size of a token.
	maxDepartures = 16
)

// The numbers of SignalResponse.room_moved, and of the fields of its RoomMovedResponse.
const (
	roomMovedField        = 24
	movedRoomField        = 1
	movedTokenField       = 2
	movedParticipantField = 3
)

// Refusals of a Move, beside those of its destination.
var (
	ErrMoving   = errors.New("another move of this identity is running")
	ErrAway     = errors.New("its client is connecting or reconnecting, or does not respond")
	ErrTooLarge = fmt.Errorf("its metadata and attributes do not fit into a token of %d bytes", maxRefreshToken)
)

// Move is a request to take a client to another room. It goes between nodes as JSON.
type Move struct {
	Project project.ID `json:",omitzero"` // of both rooms
	To      string     // the room's name
	// Profile and Info, an encoded lkpb.ParticipantInfo, are what the client's room shows.
	Profile livekit.Profile
	Info    []byte
}

// move gets the client a peer in the destination, and only then ends its session and tells it to join there.
// It returns the sid that this peer shows until then, if the identity has been there before.
func (s *session) move(ctx context.Context, m Move) (formerSID string, err error) {
	if !s.moving.CompareAndSwap(false, true) {
		return "", ErrMoving
	}
	defer s.moving.Store(false)

	ctx, cancel := context.WithTimeout(ctx, moveLimit)
	defer cancel()
	if !s.canMove() || !s.client.Answers(ctx) {
		return "", ErrAway
	}

	claims := s.claimsFor(m, "", s.tokens.now())
	if _, err = s.signMove(claims); err != nil {
		return "", err
	}

	var peer room.Peer
	var destination *lkpb.Room
	err = outlastPause(ctx, func(ctx context.Context) (err error) {
		peer, destination, err = s.handler.Admission.reserve(ctx, claims)
		return err
	})
	if err != nil {
		return "", err
	}

	// The move does not depend on it, because the client's token has the way back.
	_ = s.handler.Admission.Rooms.Service.Moderate(ctx, s.join.room, room.MoveOut(s.join.claims.Subject))

	former, _ := rooms.OfPeer(&peer).Profile()
	return former.SID, s.depart(m, destination, peer.ID, claims.Refresh.Issued)
}

func (s *session) canMove() bool { return !s.dismissed.Load() && s.readiness.isReady() }

// claimsFor treats the move as a new token of the backend, with what the participant is now.
func (s *session) claimsFor(m Move, peer string, issued int64) auth.Claims {
	c := s.tokens.claims("", s.tokens.latest(m.Profile))
	c.Video.Room, c.RoomConfig = m.To, nil // the agents and the egress of its first room are not for this one
	c.Refresh.Peer, c.Refresh.Issued, c.Refresh.First = peer, issued, issued
	return c
}

func (s *session) signMove(c auth.Claims) (string, error) {
	token, err := s.tokens.sign(c)
	if len(token) > maxRefreshToken {
		return "", ErrTooLarge
	}
	return token, err
}

// depart ends the session here whatever the client does, so that the old room does not hear it any longer.
func (s *session) depart(m Move, destination *lkpb.Room, peer string, issued int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.peer == nil || !s.canMove() {
		return ErrAway
	}

	here := s.tokens.claims(s.sink.peer, m.Profile)
	c := s.claimsFor(m, peer, issued)
	c.Refresh.MovedOut = withDeparture(c.Refresh.MovedOut, auth.Departure{Room: string(s.join.room), At: max(issued, s.join.peer.Issued)})
	here.Refresh.Signed = auth.Signed{}
	c.Refresh.Back = &auth.WayBack{Room: here.Video.Room, Refresh: here.Refresh}
	token, err := s.signMove(c)
	if err != nil {
		return err
	}

	s.sink.closed.Store(true)
	s.tokens.stop()
	s.client.Send(encodeRoomMoved(destination, token, m.Info))
	s.client.Send(encodeRefresh(token)) // only some SDKs take the token of room_moved
	s.dismiss(leave{lkpb.DisconnectReason_MIGRATION, lkpb.LeaveRequest_RECONNECT}, "the backend moves it to another room")

	left := &lkpb.SignalRequest_Leave{Leave: &lkpb.LeaveRequest{Reason: lkpb.DisconnectReason_MIGRATION}}
	s.peer.Receive(s.recent.add(encode(&lkpb.SignalRequest{Message: left}), time.Now()))
	s.detach(room.MovedOut)
	return nil
}

func withDeparture(earlier []auth.Departure, d auth.Departure) []auth.Departure {
	all := slices.DeleteFunc(slices.Clone(earlier), func(e auth.Departure) bool { return e.Room == d.Room })
	if len(all) >= maxDepartures {
		all = slices.Delete(all, 1, 2) // the first is usually the main room
	}
	return append(all, d)
}

func encodeRoomMoved(destination *lkpb.Room, token string, participant []byte) []byte {
	field := func(to []byte, number protowire.Number, value []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(to, number, protowire.BytesType), value)
	}

	moved := field(nil, movedRoomField, encode(destination))
	moved = field(moved, movedTokenField, []byte(token))
	return field(nil, roomMovedField, field(moved, movedParticipantField, participant))
}

// reserve adds the peer of a move under the rules of its destination, which then keeps its place for admit.Hold.
func (a Admission) reserve(ctx context.Context, c auth.Claims) (room.Peer, *lkpb.Room, error) {
	j := &join{claims: c, room: c.RoomID(c.Video.Room)}
	if err := j.readPeer(); err != nil {
		return room.Peer{}, nil, err
	}

	r, err := a.Rooms.Service.Get(room.WithPeerNamed(ctx, c.Subject), j.room)
	if err != nil {
		return room.Peer{}, nil, err
	}
	isTaken := func(p room.Peer) bool { return p.Identity.Subject == c.Subject && p.Status == room.Connected }
	if slices.ContainsFunc(r.Peers, isTaken) {
		return room.Peer{}, nil, room.ErrIdentityTaken
	}
	if a.checkRevocations(j) != nil {
		return room.Peer{}, nil, room.ErrTokenRevoked
	}

	j.peer.Entry.MovedOut = a.movedOut(j)
	peer, err := a.Rooms.Service.AddPeer(ctx, j.room, j.peer)
	if err == nil && peer.Waiting {
		err = admit.ErrWaiting
	}
	return peer, livekit.Room(string(j.room), r.Attributes), err
}

// movedOut is 0 if the backend has since deleted the room, or removed the identity from it.
func (a Admission) movedOut(j *join) int64 {
	revoked := max(a.Deletions.Until(string(j.room)), j.peer.Entry.Decided.Outdated)
	for _, d := range j.claims.Refresh.MovedOut {
		if d.Room == string(j.room) && d.At >= revoked {
			return d.At
		}
	}
	return 0
}

// mayGoBack reports whether the join completes a move.
func (j *join) mayGoBack() bool {
	c := j.claims
	isRecent := c.IssuedAt != nil && time.Since(c.IssuedAt.Time) < wayBackTime
	return c.Refresh.Back != nil && isRecent && j.request != nil && !j.request.Reconnect
}

// wayBack is the join in the old room for a moved client whose destination has refused it after all, or nil.
// The client has given up its old token by then, so its call would end.
func (j *join) wayBack(refused error) *join {
	if refused == nil || !j.mayGoBack() || errors.Is(refused, room.ErrTokenRevoked) {
		return nil
	}

	back := &join{claims: j.claims, request: j.request, oneConnection: j.oneConnection, addr: j.addr, details: j.details}
	_, back.turnedBack = describe(refused)
	way := j.claims.Refresh.Back
	back.claims.Video.Room, back.claims.Refresh = way.Room, way.Refresh
	back.claims.Refresh.Signed = j.claims.Refresh.Signed // it belongs to the attributes of this token
	if back.readClaims() != nil {
		return nil
	}
	return back
}
