// Package dispatch decides which agent worker gets a job, and when a job has ended. It does no I/O and
// reads no clock. All that must outlast a node is in the attributes of the room.
package dispatch

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// The format agents-2. Each job has an attribute of its own, so that no job hides another after a
// network partition.
const (
	dispatchPrefix = "livekit.dispatch." // the JSON of an lkpb.AgentDispatch, or deleted
	jobPrefix      = "livekit.job."      // the JSON of a Job
	deleted        = "deleted"           // for a dispatch that came with the room
)

// NameAttribute is the attribute of a job's participant that has the name of its agent.
const NameAttribute = "lk.agent_name"

// MaxFailures is the number of failed jobs after which a dispatch gets no further one.
const MaxFailures = 5

// State is that of a job.
type State string

// The states. A job that is Left or Lost is Running again if its participant returns in time.
const (
	Assigned State = "assigned" // its participant has not joined yet
	Running  State = "running"
	Left     State = "left" // its participant has left or was removed; SDKs also leave in order to reconnect
	Done     State = "done"
	Lost     State = "lost" // its participant is overdue, and no other job has replaced it yet
	Failed   State = "failed"
	Canceled State = "canceled"
)

// active also covers the states of later releases.
func (s State) active() bool { return s != Lost && s != Failed && s != Canceled }

// Final reports whether the state never changes again.
func (s State) Final() bool { return s == Done || s == Failed || s == Canceled }

// Job is the record of an assignment. The worker's node creates it, and the room's owner changes it.
type Job struct {
	ID       string `json:"-"`
	Dispatch string `json:"dispatch"`
	Agent    string `json:"agent,omitempty"`
	Worker   string `json:"worker,omitempty"`
	Identity string `json:"identity,omitempty"`
	State    State  `json:"state"`
	Error    string `json:"error,omitempty"`
	Started  int64  `json:"started"` // in Unix milliseconds
	Updated  int64  `json:"updated"`
}

// Changes are those of a room's attributes.
type Changes = map[string]string

// Store writes the record.
func (j Job) Store() Changes { return Changes{jobPrefix + j.ID: encode(j)} }

// Erase deletes the record.
func (j Job) Erase() Changes { return Changes{jobPrefix + j.ID: ""} }

// Store adds a dispatch to a room.
func Store(d *lkpb.AgentDispatch) Changes { return Changes{dispatchPrefix + d.Id: encode(d)} }

// Erase deletes a dispatch.
func Erase(d *lkpb.AgentDispatch) Changes {
	if d.GetState().GetTrigger() == lkpb.AgentDispatchTrigger_ADT_DISPATCH_API {
		return Changes{dispatchPrefix + d.Id: ""}
	}
	return Changes{dispatchPrefix + d.Id: deleted}
}

func encode(v any) string {
	text, _ := jsonvalue.Encode(v) // only strings and integers
	return string(text)
}

// Records are the dispatches and jobs of a room, the oldest first.
type Records struct {
	Dispatches []*lkpb.AgentDispatch
	Jobs       []Job
}

// Read decodes the attributes.
func Read(r room.Room) (all Records) {
	if r.Attributes[livekit.RoomAttribute] != "" {
		all.Dispatches = initial(r)
	}
	for name, text := range r.Attributes {
		if id, ok := strings.CutPrefix(name, jobPrefix); ok {
			if j := (Job{ID: id}); json.Unmarshal([]byte(text), &j) == nil {
				all.Jobs = append(all.Jobs, j)
			}
		} else if d := (&lkpb.AgentDispatch{}); strings.HasPrefix(name, dispatchPrefix) && json.Unmarshal([]byte(text), d) == nil && d.State != nil {
			all.Dispatches = append(all.Dispatches, d)
		}
	}
	slices.SortFunc(all.Jobs, func(a, b Job) int { return cmp.Or(cmp.Compare(a.Started, b.Started), cmp.Compare(a.ID, b.ID)) })
	slices.SortFunc(all.Dispatches, func(a, b *lkpb.AgentDispatch) int {
		return cmp.Or(cmp.Compare(a.State.CreatedAt, b.State.CreatedAt), cmp.Compare(a.Id, b.Id))
	})
	return all
}

// Requested are the agents that a room's creation has named.
func Requested(r room.Room) (agents []*lkpb.RoomAgentDispatch) {
	_ = json.Unmarshal([]byte(r.Attributes[rooms.AgentsAttribute]), &agents) // most rooms have none
	return agents
}

// initial derives the ids from the room's sid, so that all nodes agree without a write.
func initial(r room.Room) (all []*lkpb.AgentDispatch) {
	info, agents := livekit.Room(string(r.ID), r.Attributes), Requested(r)
	if len(agents) == 0 {
		agents = []*lkpb.RoomAgentDispatch{{}}
	}
	for i, a := range agents {
		if id := fmt.Sprintf("AD_%s%02d", strings.TrimPrefix(info.Sid, "RM_"), i); r.Attributes[dispatchPrefix+id] != deleted {
			all = append(all, &lkpb.AgentDispatch{
				Id: id, Room: info.Name, AgentName: a.GetAgentName(), Metadata: a.GetMetadata(), Attributes: a.GetAttributes(),
				Deployment: a.GetDeployment(), RestartPolicy: a.GetRestartPolicy(), State: &lkpb.AgentDispatchState{CreatedAt: info.CreationTimeMs * 1e6},
			})
		}
	}
	return all
}

// Dispatch is nil if there is none with the id.
func (r Records) Dispatch(id string) *lkpb.AgentDispatch {
	if i := slices.IndexFunc(r.Dispatches, func(d *lkpb.AgentDispatch) bool { return d.Id == id }); i >= 0 {
		return r.Dispatches[i]
	}
	return nil
}

// Waits reports whether a dispatch needs a job, if the job with the id except is ignored.
func (r Records) Waits(dispatch, except string) bool {
	d, left := r.Dispatch(dispatch), MaxFailures
	if d.GetRestartPolicy() == lkpb.JobRestartPolicy_JRP_NEVER {
		left = 1
	}
	for _, j := range r.Jobs {
		if j.Dispatch == dispatch && j.ID != except && j.State != Canceled {
			if left--; j.State.active() {
				return false
			}
		}
	}
	return d != nil && left > 0
}

// Ended reports whether all jobs of a dispatch are over, and it gets no further one.
func (r Records) Ended(dispatch string) bool {
	return !r.Waits(dispatch, "") && !slices.ContainsFunc(r.Jobs, func(j Job) bool { return j.Dispatch == dispatch && !j.State.Final() })
}

// Describe is the job as workers and backends see it.
func (j Job) Describe(d *lkpb.AgentDispatch, r *lkpb.Room) *lkpb.Job {
	s := &lkpb.JobState{Error: j.Error, StartedAt: j.Started * 1e6, UpdatedAt: j.Updated * 1e6, ParticipantIdentity: j.Identity, WorkerId: j.Worker}
	switch j.State {
	case Left, Done, Canceled:
		s.Status, s.EndedAt = lkpb.JobStatus_JS_SUCCESS, s.UpdatedAt
	case Lost, Failed:
		s.Status, s.EndedAt = lkpb.JobStatus_JS_FAILED, s.UpdatedAt
	default:
		s.Status = lkpb.JobStatus_JS_RUNNING
	}
	return &lkpb.Job{Id: j.ID, DispatchId: d.Id, AgentName: d.AgentName, Deployment: d.Deployment, Metadata: d.Metadata, Attributes: d.Attributes, Room: r, State: s}
}
