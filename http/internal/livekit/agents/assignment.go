package agents

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/dispatch"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	// maxToken leaves room for the rest of a request's header, and maxRoomConfig keeps it within the
	// limits of common proxies. Both are in bytes.
	maxToken      = 48 << 10
	maxRoomConfig = 2 << 10
	// withdrawOnStop is how long a node that stops waits for the deletion of a record.
	withdrawOnStop = 300 * time.Millisecond
)

var (
	errRefused    = errors.New("the worker has refused")
	errNoResponse = errors.New("the worker has not responded")
	errWorkerGone = errors.New("the worker has disconnected")
	errNotWaiting = errors.New("the dispatch has a job, or was deleted")
	errDeployment = errors.New("the worker lacks the deployment of the dispatch")
)

func (s *Service) beginOffer(owner string, o dispatch.Offer) error {
	w := s.workers.find(o.Worker)
	if w == nil || w.caller.Project != project.Of(o.Room) {
		return errWorkerGone
	}
	s.group.GoOwned("agent offer", nil, func(ctx context.Context) error {
		if err := s.group.Try("agent offer", func() error { return s.offer(ctx, w, o) }); err != nil {
			s.offerFailed(o, err)
		}
		return s.send(ctx, owner, message{Settled: &o})
	})
	return nil
}

func (s *Service) offerFailed(o dispatch.Offer, err error) {
	cause, level := dispatch.NotAssigned, slog.LevelWarn
	switch {
	case errors.Is(err, errNotWaiting), errors.Is(err, errDeployment), errors.Is(err, room.ErrNotFound), errors.Is(err, context.Canceled):
		return
	case errors.Is(err, errRefused):
		cause, level = dispatch.Refused, slog.LevelInfo
	case errors.Is(err, errNoResponse):
		cause = dispatch.NoResponse
	}
	s.failures.WithLabelValues(string(cause)).Inc()
	s.warnings.Log(level, string(cause)+o.Worker, "an agent's job was not assigned, and will be offered again", "room_id", o.Room, "worker", o.Worker, "reason", err)
}

func (s *Service) offer(ctx context.Context, w *worker, o dispatch.Offer) error {
	r, d, err := s.waiting(ctx, o)
	if err != nil {
		return err
	}
	if w.deployment != d.Deployment { // the offer has come from another node
		return errDeployment
	}
	if _, isValid := s.keys.Signer(w.caller.Project, w.caller.Key); !isValid { // its websocket is closing
		return errWorkerGone
	}
	info, now := rooms.Describe(r), time.Now().UnixMilli()
	job := dispatch.Job{ID: o.Job, Dispatch: d.Id, Agent: d.AgentName, Worker: w.id, State: dispatch.Assigned, Started: now, Updated: now}
	response, err := w.ask(ctx, job.Describe(d, info))
	switch {
	case err != nil:
		return err
	case response.Terminate:
		s.log.Info("a worker has declined a dispatch for good", "room_id", o.Room, "agent", job.Agent, "worker", w.id)
		job.State = dispatch.Done
		return s.claim(ctx, o, job, func() error { return nil })
	case !response.Available:
		return errRefused
	}
	job.Identity = cmp.Or(response.ParticipantIdentity, "agent-"+job.ID)
	life, err := s.lifeOf(ctx, o.Room)
	if err != nil {
		return err
	}
	granted := lease{Job: job.ID, Agent: job.Agent, Identity: job.Identity, Room: o.Room, Life: life}
	token, err := s.token(w, r, granted, response)
	if err != nil {
		return fmt.Errorf("the worker's participant is invalid: %w", err)
	}

	s.leases.grant(granted)
	return s.claim(ctx, o, job, func() error {
		if s.workers.find(w.id) == nil {
			return errWorkerGone
		}
		s.jobs.Inc()
		s.log.Info("job assigned to an agent worker", "room_id", o.Room, "agent", job.Agent, "job", job.ID, "worker", w.id)
		w.send(&lkpb.ServerMessage{Message: &lkpb.ServerMessage_Assignment{Assignment: &lkpb.JobAssignment{Job: job.Describe(d, info), Token: token}}})
		return nil
	})
}

// lifeOf is called between two reads that find the offer's dispatch. No other room has that, so the life is that of its room.
func (s *Service) lifeOf(ctx context.Context, id room.ID) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	return s.cluster.Rooms.Life(ctx, id)
}

// waiting fails unless the offer's dispatch needs that job.
func (s *Service) waiting(ctx context.Context, o dispatch.Offer) (room.Room, *lkpb.AgentDispatch, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	r, err := s.cluster.Rooms.Get(room.WithAttendingPeers(ctx), o.Room)
	records := dispatch.Read(r)
	if err == nil && !records.Waits(o.Dispatch, o.Job) {
		err = errNotWaiting
	}
	return r, records.Dispatch(o.Dispatch), err
}

// claim writes the record and then reads the room. Of two concurrent claims, at least one therefore
// sees the other and withdraws, so an offer may be repeated at any time, also by another owner.
func (s *Service) claim(ctx context.Context, o dispatch.Offer, job dispatch.Job, assign func() error) error {
	limited, cancel := context.WithTimeout(ctx, dispatch.ClaimWait)
	defer cancel()
	err := s.write(limited, o.Room, job.Store())
	if err == nil {
		_, _, err = s.waiting(limited, o)
	}
	if err = cmp.Or(err, limited.Err()); err == nil {
		err = assign()
	}
	if err != nil {
		s.withdraw(ctx, o.Room, job)
	}
	return err
}

// withdraw deletes the record of a job that was not assigned. Otherwise it would hold up its dispatch
// for dispatch.JoinWait.
func (s *Service) withdraw(ctx context.Context, id room.ID, job dispatch.Job) {
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), dispatch.JoinWait)
	defer cancel()
	defer run.OnDone(ctx, run.EndNode, func() { run.Timer(withdrawOnStop, run.EndNode, cancel) })()
	for {
		err := s.write(limited, id, job.Erase())
		if err == nil || errors.Is(err, room.ErrNotFound) {
			return
		}
		select {
		case <-limited.Done():
			s.warn("cannot delete the record of a job that was not assigned", id, err)
			return
		case <-time.After(time.Second):
		}
	}
}

func (s *Service) token(w *worker, r room.Room, l lease, a *lkpb.AvailabilityResponse) (string, error) {
	p, err := livekit.Profile{Attributes: a.ParticipantAttributes}.With(a.ParticipantName, a.ParticipantMetadata, map[string]string{dispatch.NameAttribute: w.agent})
	if err != nil {
		return "", err
	}
	if _, err = room.ReadIdentity(l.Identity, map[string]any{}); err != nil {
		return "", err
	}
	info := livekit.Room(string(r.ID), r.Attributes)
	c := auth.Claims{Kind: "agent", Name: p.Name, Metadata: p.Metadata, Attributes: p.Attributes, Video: auth.JoinGrant(info.Name, w.permission)}
	c.Caller = w.caller
	c.Subject = l.Identity
	c.Video.Agent = true
	c.Refresh.Job = auth.Job{ID: l.Job, Life: l.Life}
	// If the room is lost with its node, the agent may be the first to reconnect, and then creates it.
	config := &lkpb.RoomConfiguration{EmptyTimeout: info.EmptyTimeout, DepartureTimeout: info.DepartureTimeout, MaxParticipants: info.MaxParticipants, Agents: dispatch.Requested(r)}
	if text, err := protojson.Marshal(config); err == nil && len(text) <= maxRoomConfig {
		c.RoomConfig = text
	}
	token, err := s.keys.Sign(c, dispatch.TokenLife)
	if len(token) > maxToken {
		return "", fmt.Errorf("its metadata and attributes need a token of more than %d bytes", maxToken)
	}
	return token, err
}
