package dispatch

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

const (
	// JoinWait is how long a job's participant has to join, or to join again.
	JoinWait = 30 * time.Second
	// lostWait replaces JoinWait for a participant that has already had its time to resume.
	lostWait = 5 * time.Second
	// A job of the Node SDK leaves 12.5 to 15 s after its worker's process has died. Only that delay
	// distinguishes it from a job that has finished.
	minOrphanLife, maxOrphanLife = 11 * time.Second, 18 * time.Second
	// removalWait is how long the participant of a terminated job has to leave.
	removalWait = 3 * time.Second
	// TokenLife is that of a job's token. The record of a deleted dispatch's job lasts as long, so
	// that a participant which joins late is removed.
	TokenLife = 5 * time.Minute
)

type phase struct {
	job     string
	state   State
	present bool
}

// age is how long this owner has seen a job as it is now.
func (v *visit) age(j *Job) time.Duration {
	p := phase{j.ID, j.State, v.peerOf(j) != ""}
	v.next.phases[p] = cmp.Or(v.last.phases[p], v.now)
	return v.now.Sub(v.next.phases[p])
}

// peerOf is empty unless the job's participant is connected.
func (v *visit) peerOf(j *Job) string {
	for i := range v.room.Peers {
		if p := &v.room.Peers[i]; p.Identity.Subject == j.Identity && p.Status == room.Connected && IsAgent(p.Identity) {
			return p.ID
		}
	}
	return ""
}

func (v *visit) reviewJobs() {
	for i := range v.Jobs {
		if j := &v.Jobs[i]; !j.State.Final() {
			v.review(j)
		}
	}
	for i := range v.Jobs {
		if j := &v.Jobs[i]; j.State.Final() {
			v.cleanUp(j)
		}
	}
}

// departure is why a job's participant has gone, or empty.
func (v *visit) departure(j *Job, reported bool) room.Disconnect {
	d := v.d.departures[participant{v.room.ID, j.Identity}]
	crash, _ := v.d.reports.find(project.Of(v.room.ID), j.Worker)
	switch sinceCrash := d.at.Sub(crash.at); {
	case j.State != Running && d.at.UnixMilli() <= j.Started: // workers may use one identity for all their jobs
		return ""
	case d.value == room.Left && !reported && sinceCrash >= minOrphanLife && sinceCrash <= maxOrphanLife:
		return room.ConnectionLost
	}
	return d.value
}

// review goes by the participant instead of the worker's websocket, which ends with its node.
func (v *visit) review(j *Job) {
	report, reported := v.d.reports.find(project.Of(v.room.ID), j.ID)
	if report.unproven && v.peerOf(j) != "" { // it must not take an agent out of its call
		report, reported = notedReport{}, false
	}

	reason := v.departure(j, reported)
	switch {
	case v.Dispatch(j.Dispatch) == nil:
		v.end(j, Canceled, "")
	case j.State == Lost && (v.replaced(j) || v.age(j) >= TokenLife):
		v.end(j, Failed, j.Error)
	case j.State == Assigned && v.running(j.Dispatch) != nil:
		v.end(j, Canceled, "the dispatch has another job")
	case report.failure != "":
		v.set(j, Failed, report.failure)
		v.note(j, JobFailed)
	case v.peerOf(j) != "":
		v.run(j)
	// An SDK that gives up reconnecting reports a success too.
	case reported && j.State != Lost && reason != room.ConnectionLost && reason != room.NodeLost:
		v.set(j, Done, "")
	case j.State == Left:
		if v.age(j) >= JoinWait {
			v.end(j, Done, "")
		}
	case reason == room.Left || reason == room.Removed:
		v.set(j, Left, "")
	case j.State == Assigned && v.age(j) >= JoinWait:
		v.set(j, Lost, "the agent has not joined the room")
		v.note(j, NotJoined)
	case j.State == Running && (v.age(j) >= JoinWait || reason == room.ConnectionLost && v.age(j) >= lostWait):
		v.set(j, Lost, "the agent has lost its connection to the room")
		v.note(j, JobLost)
	}
}

// replaced waits for a further job to join, so that the first to join stays. Otherwise no job of a slow
// worker would ever run. Jobs with one identity cannot be distinguished, so there the last one stays.
func (v *visit) replaced(j *Job) bool {
	return slices.ContainsFunc(v.Jobs, func(o Job) bool {
		return o.Dispatch == j.Dispatch && o.State.active() && (o.State != Assigned || o.Identity == j.Identity)
	})
}

// running is the oldest job of a dispatch whose participant is in the room, or nil.
func (v *visit) running(dispatch string) *Job {
	for i := range v.Jobs {
		if j := &v.Jobs[i]; j.Dispatch == dispatch && j.State == Running && v.peerOf(j) != "" {
			return j
		}
	}
	return nil
}

// run keeps the oldest of the jobs that the sides of a network partition have started.
func (v *visit) run(j *Job) {
	v.set(j, Running, "")
	// With one identity, the second join has already ended the other job.
	if v.running(j.Dispatch).Identity != j.Identity {
		v.end(j, Canceled, "the dispatch has another job")
		v.note(j, Duplicate)
	}
}

func (v *visit) cleanUp(j *Job) {
	peer := v.peerOf(j)
	switch reused := func(o Job) bool { return o.Identity == j.Identity && o.State.active() }; {
	case peer != "" && !slices.ContainsFunc(v.Jobs, reused):
		if v.age(j) >= removalWait {
			v.plan.Remove = append(v.plan.Remove, peer)
		}
	case v.Dispatch(j.Dispatch) == nil && (j.State == Done || v.age(j) >= TokenLife):
		maps.Copy(v.plan.Changes, j.Erase())
	}
}

func (v *visit) set(j *Job, s State, failure string) {
	if j.State != s {
		j.State, j.Error, j.Updated = s, failure, v.now.UnixMilli()
		maps.Copy(v.plan.Changes, j.Store())
	}
}

func (v *visit) end(j *Job, s State, failure string) {
	v.set(j, s, failure)
	v.plan.Terminate = append(v.plan.Terminate, *j)
}

func (v *visit) note(j *Job, c Cause) {
	v.plan.Failures = append(v.plan.Failures, Failure{Job: *j, Cause: c, Retried: v.Waits(j.Dispatch, "")})
}
