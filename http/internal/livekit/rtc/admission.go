package rtc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/fjord-media/fjord/http/internal/ensure"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/livekit"
)

const (
	// admitLimit is below the 15 s for which the JavaScript SDK waits for its websocket.
	admitLimit   = 12 * time.Second
	waitingRetry = time.Second
)

// Admission turns tokens into peers.
type Admission struct {
	Rooms      rooms.Rooms
	AutoCreate bool
	// Deletions and Removed are shared with join tokens.
	Deletions *admit.Deletions
	Removed   func(id room.ID, peer string) bool
	Limits    room.ProjectLimits
	// CheckJob is that of package agents.
	CheckJob func(ctx context.Context, id room.ID, job string) error
}

func (j *join) token() admit.Token {
	return admit.Token{
		Room: string(j.room), Subject: j.claims.Subject, Issued: j.peer.Issued, Signed: j.peer.Entry.Signed, Undated: j.peer.Entry.OwnUndated(),
		Asks: grant.Effective(j.peer.Permissions.Effective(), j.peer.Entry.Grants),
	}
}

// checkConfig is for a join that creates its room. It also refuses an egress that no room can start, because the
// application would take the room for recorded.
func (a Admission) checkConfig(j *join) error {
	if j.badConfig != nil {
		return refusal{http.StatusBadRequest, j.badConfig}
	}
	if err := a.Rooms.CheckEgress(j.create); err != nil {
		return refusal{http.StatusBadRequest, fmt.Errorf("roomConfig: egress: %w", err)}
	}
	return nil
}

// checkCreation is for a room that does not exist.
func (a Admission) checkCreation(j *join) error {
	err := a.checkRevocations(j)
	if err == nil && a.Deletions.RefusesNewPeer(j.token()) {
		return room.ErrTokenRevoked
	}
	return err
}

// checkRevocations also gives the join the stored decisions, for the room.
func (a Admission) checkRevocations(j *join) error {
	j.peer.Entry.Decided = a.Deletions.Summary(string(j.room), j.claims.Subject)
	switch {
	case j.peer.IssuedUntil(a.Deletions.Until(string(j.room))):
		return errRoomDeleted
	case a.Deletions.Refuses(j.token()), a.Removed(j.room, j.claims.Refresh.Peer):
		return room.ErrTokenRevoked
	}
	return nil
}

// admit returns the peer of a new join. The protocol has no waiting state, so it blocks for a waiting room.
func (a Admission) admit(ctx context.Context, j *join) (room.Peer, error) {
	for {
		peer, err := a.add(ctx, j)
		if !peer.Waiting && !errors.Is(err, admit.ErrWaiting) {
			return peer, err
		}
		if deadline, _ := ctx.Deadline(); ctx.Err() != nil || time.Until(deadline) < 2*waitingRetry {
			return peer, admit.ErrWaiting
		}
		time.Sleep(waitingRetry)
	}
}

func (a Admission) mayCreate(j *join) bool { return a.AutoCreate || j.claims.Video.RoomCreate }

func (a Admission) add(ctx context.Context, j *join) (peer room.Peer, err error) {
	if err = a.checkRevocations(j); err != nil {
		return peer, err
	}
	badConfig := a.checkConfig(j)
	isReadyToCreate := a.mayCreate(j) && badConfig == nil && j.peer.Life == 0
	if !isReadyToCreate || !ensure.CreateFirst(a.Rooms.Service, j.room) {
		if peer, err = a.addPeer(ctx, j, j.peer); !errors.Is(err, room.ErrNotFound) || !a.mayCreate(j) {
			return peer, err
		}
	}
	if badConfig != nil {
		return peer, badConfig
	}

	creator, request := a.Rooms, j.create
	reconnects := j.claims.Refresh.Peer != ""
	creator.Recreates = reconnects || j.claims.Video.Agent
	if reconnects {
		request = a.Rooms.WithoutStoppedEgress(j.room, request)
	}
	creator.Check = func(ctx context.Context) error {
		a.Deletions.Sync(ctx, string(j.room))
		if err := a.checkCreation(j); err != nil {
			return err
		}
		return a.Limits.CheckPeer(ctx, j.room, "")
	}
	var reported *rooms.EgressError // the client's retry would find the room, so a refusal would only delay the join
	if _, err = creator.Ensure(ctx, j.room, request); err != nil && !errors.As(err, &reported) {
		return peer, err
	}
	peer, err = a.Rooms.Service.AddPeer(ctx, j.room, j.peer)
	return peer, endedMeanwhile(err)
}

// endedMeanwhile makes a client retry whose room or peer has ended between two steps of its join.
func endedMeanwhile(err error) error {
	if errors.Is(err, room.ErrNotFound) || errors.Is(err, room.ErrPeerNotFound) {
		return fmt.Errorf("the room or the peer ended during the join: %w", room.ErrUnreachable)
	}
	return err
}

// find changes nothing.
func (a Admission) find(ctx context.Context, j *join) (room.Peer, error) {
	if err := a.checkRevocations(j); err != nil {
		return room.Peer{}, err
	}
	cfg := j.peer
	cfg.Step = admit.Find
	return a.addPeer(ctx, j, cfg)
}

// resume returns the peer of a sid. The ticket of the join decides whether that sid is its latest.
func (a Admission) resume(ctx context.Context, j *join, sid string) (room.Peer, error) {
	peer, err := a.find(ctx, j)
	if err == nil && (peer.Status != room.Connected || !livekit.IsSIDOf(peer.ID, sid)) {
		err = admit.ErrNoSession
	}
	return peer, err
}

// currentSID is for a resume that names none, as those of older Swift SDKs do.
func (a Admission) currentSID(ctx context.Context, j *join) (string, error) {
	r, err := a.Rooms.Service.Get(room.WithAttendingPeers(ctx), j.room)
	if err != nil {
		return "", cmp.Or(a.checkRevocations(j), err)
	}
	for p := range rooms.Participants(r) {
		if profile, ok := p.Profile(); ok && p.Identity.Subject == j.peer.Identity.Subject {
			return profile.SID, nil
		}
	}
	return "", cmp.Or(a.checkRevocations(j), admit.ErrNoSession)
}

// validate predicts the result of admit.
func (a Admission) validate(ctx context.Context, j *join) error {
	ctx, cancel := context.WithTimeout(ctx, admitLimit)
	defer cancel()
	peer, err := a.find(ctx, j)
	if errors.Is(err, room.ErrPeerNotFound) {
		err = a.checkPlace(ctx, j)
	}
	if errors.Is(err, room.ErrNotFound) && a.mayCreate(j) {
		err = cmp.Or(a.checkConfig(j), a.checkCreation(j), a.Limits.Rooms.Check(ctx, string(j.room)))
	}
	if err != nil {
		return err
	}
	return a.Limits.CheckPeer(ctx, j.room, peer.ID)
}

func (a Admission) checkPlace(ctx context.Context, j *join) error {
	r, err := a.Rooms.Service.Get(room.WithAttendingPeers(ctx), j.room)
	if err == nil && r.Meeting.Restricted() {
		r, err = a.Rooms.Service.Get(room.WithAway(room.WithAttendingPeers(ctx), j.claims.Subject), j.room)
	}
	if err != nil {
		return err
	}

	arrival, connected := j.peer.Arrival(""), 0
	if len(r.Away) > 0 {
		arrival.Standing, arrival.Absence = r.Away[0].Standing, r.Away[0].Absence
	}
	for _, p := range r.Peers {
		if p.Status == room.Connected && !roomattr.IsAuxiliary(r.Attributes, p.Identity) {
			connected++
		}
	}
	if r.Config.MaxPeers != nil && connected >= *r.Config.MaxPeers && !roomattr.IsAuxiliary(r.Attributes, j.peer.Identity) {
		return room.ErrPeerLimit
	}
	return r.Meeting.Enter(arrival, func() int { return connected }, time.Now().UnixMicro()).Err
}
