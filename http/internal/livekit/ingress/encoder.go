package ingress

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/endpoint"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const kind = "ingress"

// ErrKey refuses a key that no ingress of the protocol has.
var ErrKey = errors.New("invalid stream key")

// Encoder is a client that has presented the key of an ingress.
type Encoder struct {
	definition
	service *Service
	roomSID string
}

// Authenticate takes a key that came by WHIP or else by RTMP, and reserves nothing. s may be nil. Errors: ErrKey, room.ErrPeersDisabled.
func (s *Service) Authenticate(ctx context.Context, key string, whip bool) (*Encoder, error) {
	if s == nil || !IsKey(key) {
		return nil, ErrKey
	}
	d, found := s.definitions.Get(idOf(key))
	if !found && s.searches.Allow() { // this node may not have caught up
		d, found, _ = s.definitions.Find(ctx, idOf(key))
	}
	if !found || subtle.ConstantTimeCompare([]byte(key), []byte(d.Key)) != 1 || (d.Input == lkpb.IngressInput_WHIP_INPUT) != whip {
		return nil, ErrKey
	}
	if s.options.Keys.Projects.Deleted(d.Project) {
		return nil, ErrKey
	}
	if s.options.Participants.Engine == nil {
		return nil, room.ErrPeersDisabled
	}
	return &Encoder{definition: d, service: s}, nil
}

// RoomID is that of the ingress's room, which may not exist.
func (e *Encoder) RoomID() room.ID { return e.roomID() }

// EnsureRoom creates the room if a client's join would.
func (e *Encoder) EnsureRoom(ctx context.Context) (err error) {
	var in room.Room
	if all := e.service.rooms; e.service.options.AutoCreate {
		in, err = all.Ensure(ctx, e.RoomID(), &lkpb.CreateRoomRequest{Name: e.Room})
	} else {
		in, err = all.Service.Get(room.WithAttendingPeers(ctx), e.RoomID())
	}
	e.roomSID = livekit.Room(string(in.ID), in.Attributes).Sid
	if err == nil && e.Input == lkpb.IngressInput_RTMP_INPUT {
		return participant.CheckH264(in)
	}
	return err
}

// participant is exempt from the lock and the waiting room, because the backend has ordered it.
func (e *Encoder) participant() participant.Options {
	return participant.Options{
		Room: e.RoomID(), Identity: e.Identity, Kind: kind, Exempt: true,
		Profile: livekit.NewProfile(e.ParticipantName, e.Metadata, map[string]string{"ingress.ingressID": e.ID}),
	}
}

// Publish runs media code as the participant, in place of any client with its identity. It returns when that has ended.
func (e *Encoder) Publish(ctx context.Context, activity string, media component.Kind) error {
	o := e.participant()
	o.Activity, o.Replaces = activity, true
	var p *participant.Participant
	err := e.EnsureRoom(ctx)
	if err == nil {
		p, err = e.service.options.Participants.Join(ctx, o)
	}
	if err != nil {
		e.NoteRefusal(err)
		return fmt.Errorf("ingress %s cannot join room %s: %w", e.ID, o.Room, err)
	}
	started, end := e.service.begin(e, p.Peer)
	if err = p.Run(e.watched(media, started), nil); errors.Is(err, participant.ErrClosed) {
		err = nil
	}
	end(err)
	if p.Leave(lkpb.DisconnectReason_CLIENT_INITIATED); err != nil {
		return fmt.Errorf("ingress %s: %w", e.ID, err)
	}
	return nil
}

// watched passes the problems of media code to the state of its stream.
func (e *Encoder) watched(media component.Kind, started int64) component.Kind {
	return endpoint.Func(func(ctx context.Context, seat *component.Seat) error {
		seat.WatchProblem(func(p component.ProblemState) { e.service.noteProblem(e.ID, started, p.Current) })
		return media.Run(ctx, seat, nil)
	})
}

// AddPeer is for WHIP, after EnsureRoom. It returns the peer and its metadata. The caller decides whether the
// encoder replaces an earlier one; any other client with the identity gives room.ErrPeerConnected.
func (e *Encoder) AddPeer(ctx context.Context) (id string, metadata json.RawMessage, _ error) {
	o := e.participant()
	peer, err := e.service.options.Participants.AddPeer(ctx, o)
	if errors.Is(err, room.ErrPeerConnected) && e.Owns(peer) {
		err = nil
	}
	p := o.Profile
	p.SID, p.JoinedAtMs, p.Hosted, p.Fixed = livekit.NewParticipantSID(peer.ID), time.Now().UnixMilli(), true, true
	p.Permission = &lkpb.ParticipantPermission{CanPublish: true}
	return peer.ID, p.Encode(), err
}

// Owns reports whether a peer of the room is the encoder's.
func (e *Encoder) Owns(p room.Peer) bool {
	return p.Identity.Subject == e.Identity && p.Identity.Attributes.Map()[livekit.KindAttribute] == kind
}

// Follow reports a stream over WHIP, from now until over is closed.
func (e *Encoder) Follow(peer string, over <-chan struct{}) {
	_, end := e.service.begin(e, peer)
	if !e.service.tasks.GoOwned("ingress", nil, func(ctx context.Context) error {
		select {
		case <-over:
		case <-ctx.Done():
		}
		end(nil)
		return nil
	}) {
		end(nil)
	}
}
