package agents

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/dispatch"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	// A worker that has ignored an offer has ignoredLoad for ignoredFor, so that others come first.
	ignoredLoad = 1000
	ignoredFor  = time.Minute
)

// worker is a registered websocket.
type worker struct {
	id, agent  string
	deployment string
	caller     project.Caller // its key signs its jobs' tokens
	permission *lkpb.ParticipantPermission
	socket     socket
	gone       chan struct{}

	mu      sync.Mutex
	load    float32
	full    bool
	ignored time.Time
	offers  map[string]chan *lkpb.AvailabilityResponse // by job; each owner bounds its own
}

func newWorker(c socket, caller project.Caller, r *lkpb.RegisterWorkerRequest) (*worker, error) {
	switch {
	case r.Type != lkpb.JobType_JT_ROOM:
		return nil, fmt.Errorf("the worker type %s is not supported: use JT_ROOM", r.Type)
	case len(r.AgentName) > livekit.MaxName:
		return nil, fmt.Errorf("an agent name may have %d bytes", livekit.MaxName)
	case len(r.Deployment) > livekit.MaxName:
		return nil, fmt.Errorf("a deployment may have %d bytes", livekit.MaxName)
	}
	return &worker{
		id: "AW_" + newID(), agent: r.AgentName, caller: caller, socket: c, gone: make(chan struct{}), offers: map[string]chan *lkpb.AvailabilityResponse{},
		deployment: r.Deployment, permission: cmp.Or(r.AllowedPermissions, auth.Grant{CanUpdateOwnMetadata: true}.Permission()),
	}, nil
}

func (w *worker) send(m *lkpb.ServerMessage) { send(w.socket, m) }

func send(c socket, m *lkpb.ServerMessage) {
	data, _ := proto.Marshal(m) // all its texts came as protobuf or JSON, so they are UTF-8
	c.Send(data)
}

// terminate does nothing for the job of another agent or project.
func (w *worker) terminate(t termination) {
	if w.agent == t.Agent && w.caller.Project == t.Project {
		w.send(&lkpb.ServerMessage{Message: &lkpb.ServerMessage_Termination{Termination: &lkpb.JobTermination{JobId: t.Job}}})
	}
}

func (w *worker) describe() dispatch.Worker {
	w.mu.Lock()
	defer w.mu.Unlock()
	d := dispatch.Worker{ID: w.id, Project: w.caller.Project, Agent: w.agent, Deployment: w.deployment, Load: w.load, Full: w.full}
	if time.Since(w.ignored) < ignoredFor {
		d.Load = ignoredLoad
	}
	return d
}

// update reports whether the worker's availability has changed.
func (w *worker) update(u *lkpb.UpdateWorkerStatus) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !math.IsNaN(float64(u.Load)) {
		w.load = min(max(u.Load, 0), ignoredLoad)
	}
	was := w.full
	if u.Status != nil || u.Draining {
		w.full = u.Draining || u.GetStatus() != lkpb.WorkerStatus_WS_AVAILABLE
	}
	return w.full != was
}

// ask offers a job.
func (w *worker) ask(ctx context.Context, job *lkpb.Job) (*lkpb.AvailabilityResponse, error) {
	response := make(chan *lkpb.AvailabilityResponse, 1) // respond sends once
	w.mu.Lock()
	w.offers[job.Id] = response
	w.mu.Unlock()
	w.send(&lkpb.ServerMessage{Message: &lkpb.ServerMessage_Availability{Availability: &lkpb.AvailabilityRequest{Job: job}}})
	select {
	case r := <-response:
		return r, nil
	case <-w.gone:
		return nil, errWorkerGone
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(dispatch.ResponseWait):
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.offers, job.Id)
	w.ignored = time.Now()
	return nil, errNoResponse
}

// respond ignores a response that comes too late.
func (w *worker) respond(r *lkpb.AvailabilityResponse) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if response := w.offers[r.JobId]; response != nil {
		delete(w.offers, r.JobId)
		response <- r
	}
}
