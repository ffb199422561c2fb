package egress

import (
	"cmp"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	// retention is how long an ended egress is listed.
	retention = 24 * time.Hour
	// An output that has vanished with its node counts as failed after these times. The node of a
	// file may still return and deliver it.
	lostStreamWait, lostFileWait = 30 * time.Second, time.Hour
)

// record is an egress, in the format egress-5. Its times are in Unix nanoseconds.
type record struct {
	Egress string  `json:"id"`
	Room   room.ID `json:"room"`
	Info   []byte  `json:"info"` // the EgressInfo of the first response, as protobuf
	Hooks  []hook  `json:"hooks,omitempty"`
	// Subject names the participant or the track for which the room's policy has started it. It is new in egress-2.
	Subject string `json:"subject,omitempty"`
	// Needed is when the room's owner has last found that subject in the room. It is new in egress-2.
	Needed int64 `json:"needed,omitempty"`
	// Keys has a hash of the bucket and the key of each requested object. It is new in names-1.
	Keys []string `json:"keys,omitempty"`

	Outputs map[string]output `json:"outputs"` // by the type of their component, or by completedKey
	Stopped int64             `json:"stopped,omitempty"`
	Told    component.Stage   `json:"told,omitempty"` // by the last webhook
}

// hook is a webhook that a request names.
type hook struct {
	URL     string   `json:"url"`
	Key     string   `json:"key,omitempty"`
	Include []string `json:"include,omitempty"`
	Exclude []string `json:"exclude,omitempty"`
}

// output is what is known about one component of an egress.
type output struct {
	Component string          `json:"component,omitempty"`
	Node      string          `json:"node,omitempty"` // that has reported Stage
	Stage     component.Stage `json:"stage"`
	Updated   int64           `json:"updated"`
	Began     int64           `json:"began,omitempty"`   // to write or send media
	Left      int64           `json:"left,omitempty"`    // its room
	Missing   int64           `json:"missing,omitempty"` // when a node last found it gone without a report
	Idle      bool            `json:"idle,omitempty"`    // see component.Progress; it is new in egress-5

	// See component.Progress. Records that release 0.5.0 has stored lack these fields.
	Problem      string                  `json:"problem,omitempty"`
	Lasting      int                     `json:"lasting,omitempty"`
	Destinations []component.Destination `json:"destinations,omitempty"`

	Error    string          `json:"error,omitempty"`
	Faults   []string        `json:"faults,omitempty"` // by destination
	NoMedia  bool            `json:"noMedia,omitempty"`
	Location string          `json:"location,omitempty"`
	Size     int64           `json:"size,omitempty"`
	Duration int64           `json:"duration,omitempty"`
	Cause    component.Cause `json:"cause,omitzero"` // it is new in egress-4

	// Of segments. Location is that of their playlist.
	LiveLocation string `json:"liveLocation,omitempty"`
	Segments     int    `json:"segments,omitempty"`

	Files []component.File `json:"files,omitempty"` // by location
	// Term is the greatest component.Progress.Term, and Reporter that of the run which has reported Stage.
	Term     int64 `json:"claim,omitempty"`
	Reporter int64 `json:"reporter,omitempty"`
}

// ID implements sharedrecord.Record.
func (r record) ID() string { return r.Egress }

// Group implements sharedrecord.Record.
func (r record) Group() string { return string(r.Room) }

// Merged implements sharedrecord.Record.
func (r record) Merged(other record) record {
	r.Stopped, r.Told, r.Outputs = earliest(r.Stopped, other.Stopped), max(r.Told, other.Told), maps.Clone(r.Outputs)
	r.Subject, r.Needed = max(r.Subject, other.Subject), max(r.Needed, other.Needed) // a copy that release 0.7.0 has stored lacks them
	if r.Keys == nil {
		r.Keys = other.Keys
	}
	for kind, b := range other.Outputs {
		a := r.Outputs[kind]
		o := slices.MaxFunc([]output{a, b}, func(x, y output) int {
			return cmp.Or(cmp.Compare(x.Stage, y.Stage), cmp.Compare(x.Updated, y.Updated), len(x.Problem)-len(y.Problem), len(x.Destinations)-len(y.Destinations),
				cmp.Compare(x.Reporter, y.Reporter))
		})
		o.Component, o.Began, o.Left, o.Missing = max(a.Component, b.Component), earliest(a.Began, b.Began), earliest(a.Left, b.Left), max(a.Missing, b.Missing)
		o.Files, o.Term, o.Cause = mergedFiles(a.Files, b.Files), max(a.Term, b.Term), mergedCause(a.Cause, b.Cause)
		r.Outputs[kind] = o
	}
	return r
}

// with is a change of one output, for Merged.
func (r record) with(kind string, o output) record {
	r.Outputs = maps.Clone(r.Outputs)
	r.Outputs[kind] = o
	return r
}

func earliest(a, b int64) int64 { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// Expired implements sharedrecord.Record. An egress whose upload fails is kept for a month.
func (r record) Expired(now time.Time) bool {
	stage, age := r.stage(now), now.Sub(time.Unix(0, max(r.updated(now), r.Needed)))
	return stage == component.Ended && age > retention || stage == component.Ending && age > 30*retention
}

// lost reports whether the component or the node that delivers its file has vanished, and has not reported since.
func (o output) lost() bool { return o.Missing > o.Updated && o.Stage < component.Ended }

// alerts reports whether a change needs a webhook although the status stays: a problem has become
// lasting, a file or its delivery has failed, a destination has failed or recovered, or a meeting's file is complete.
func (r record) alerts(before record) bool {
	for kind, o := range r.Outputs {
		was := before.Outputs[kind]
		fileFails := kind != room.ComponentRTMP && o.Error != "" && o.Error != was.Error && !o.NoMedia
		hasNewFile := len(o.Files) > len(was.Files) && r.hasCompleted()
		if fileFails || hasNewFile || o.Lasting > was.Lasting || !slices.Equal(o.failedDestinations(), was.failedDestinations()) {
			return true
		}
	}
	return false
}

func (o output) failedDestinations() (list []int) {
	for i, d := range o.Destinations {
		if d.Failed != 0 {
			list = append(list, i)
		}
	}
	return list
}

func (o output) isAmong(components []room.Component) bool {
	return slices.ContainsFunc(components, func(c room.Component) bool { return c.ID == o.Component })
}

// reportedItsEnd is false while a lost component may still return.
func (r record) reportedItsEnd() bool {
	return !slices.ContainsFunc(slices.Collect(maps.Values(r.Outputs)), func(o output) bool { return o.Stage < component.Ended })
}

// outlives reports whether a component runs although the application takes its egress for ended.
// No application would stop that one, so it would record or broadcast the room unnoticed.
func (r record) outlives(components []room.Component) bool {
	runs := slices.ContainsFunc(slices.Collect(maps.Values(r.Outputs)), func(o output) bool { return o.isAmong(components) })
	return runs && (r.Stopped != 0 || r.Told == component.Ended)
}

// at is the output as users see it at a time.
func (r record) at(kind string, now time.Time) output {
	o, wait := r.Outputs[kind], lostStreamWait
	if !o.lost() {
		return o
	}
	hasStarted := o.Component != "" || isCompleted(kind) // otherwise it has nothing to deliver
	if kind != room.ComponentRTMP && hasStarted {
		wait = lostFileWait
	}
	o.Stage, o.Left, o.Updated, o.Error = component.Ending, cmp.Or(o.Left, o.Missing), o.Missing, "the node that ran the egress has not reported its end"
	if deadline := o.Missing + int64(wait); now.UnixNano() >= deadline {
		o.Stage, o.Updated = component.Ended, deadline
	}
	return o
}

func (r record) updated(now time.Time) int64 {
	at := r.Stopped
	for kind := range r.Outputs {
		at = max(at, r.at(kind, now).Updated)
	}
	return at
}

// stage is Active while any output is, and Ended when all are.
func (r record) stage(now time.Time) component.Stage {
	least, began := component.Ended, false
	for kind := range r.Outputs {
		o := r.at(kind, now)
		least, began = min(least, o.Stage), began || o.Began != 0
	}
	switch {
	case least >= component.Ending:
		return least
	case r.Stopped != 0:
		return component.Ending
	case began:
		return component.Active
	}
	return component.Starting
}

func (r record) describe(now time.Time) *lkpb.EgressInfo {
	info := &lkpb.EgressInfo{}
	_ = proto.Unmarshal(r.Info, info) // this package has encoded it
	var failures, problems []string
	var cause component.Cause
	noMedia, delivered := true, false
	for _, kind := range slices.Sorted(maps.Keys(r.Outputs)) {
		o := r.at(kind, now)
		if noMedia = noMedia && o.NoMedia; o.Error != "" && !o.NoMedia {
			failures = append(failures, o.Error)
		}
		problems, delivered = append(problems, o.Problem), delivered || o.Location != "" && o.Error == ""
		if cause = mergedCause(cause, o.Cause); isCompleted(kind) {
			continue
		}

		o = r.result(kind, now)
		for _, f := range o.further() {
			problems, noMedia, delivered = append(problems, f.Note), false, true
		}
		switch kind {
		case room.ComponentRecording:
			o.describeFile(info)
		case room.ComponentHLS:
			o.describeSegments(info)
		default:
			o.describeStreams(info)
		}
	}
	info.UpdatedAt, info.Details = r.updated(now), component.JoinProblems(slices.Concat(failures, problems)...)
	switch stage := r.stage(now); {
	case stage != component.Ended:
		info.Status = map[component.Stage]lkpb.EgressStatus{
			component.Starting: lkpb.EgressStatus_EGRESS_STARTING, component.Active: lkpb.EgressStatus_EGRESS_ACTIVE, component.Ending: lkpb.EgressStatus_EGRESS_ENDING,
		}[stage]
		return info
	case failures != nil && !delivered: // applications discard the file of a failed egress
		info.Status, info.ErrorCode = lkpb.EgressStatus_EGRESS_FAILED, http.StatusInternalServerError
		info.Error, info.Details = strings.Join(failures, "; "), component.JoinProblems(problems...)
		if cause.Kind == component.NoSource {
			info.Error, info.ErrorCode = cause.Text, http.StatusNotFound
		}
	case noMedia:
		info.Status, info.Error, info.ErrorCode = lkpb.EgressStatus_EGRESS_ABORTED, "the egress has ended before it had media", http.StatusPreconditionFailed
	case cause.Kind == component.DiskFull: // LiveKit's status for a file that plays, but that a limit of the server has ended
		info.Status, info.Error, info.ErrorCode = lkpb.EgressStatus_EGRESS_LIMIT_REACHED, cause.Text, http.StatusRequestEntityTooLarge
	default:
		info.Status = lkpb.EgressStatus_EGRESS_COMPLETE
	}
	info.EndedAt = info.UpdatedAt
	return info
}

func mergedCause(a, b component.Cause) component.Cause {
	if cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Text, b.Text)) < 0 {
		return b
	}
	return a
}

func (o output) describeFile(info *lkpb.EgressInfo) {
	for _, f := range info.FileResults {
		f.StartedAt, f.EndedAt, f.Location, f.Size, f.Duration = o.Began, o.Left, o.Location, o.Size, o.Duration
		f.StartedAt = cmp.Or(o.delivered().Began, o.Began)
		if key := o.delivered().Name; key != "" { // the folder stays as the request has written it
			folder, _ := path.Split(f.Filename)
			f.Filename = folder + path.Base(key)
		}
		if len(info.StreamResults) == 0 {
			info.Result = &lkpb.EgressInfo_File{File: f}
		}
	}

	for _, f := range o.further() {
		info.FileResults = append(info.FileResults, &lkpb.FileInfo{
			Filename: f.Name, StartedAt: f.Began, EndedAt: f.Began + f.Duration, Location: f.Location, Size: f.Size, Duration: f.Duration,
		})
	}
}

func (o output) describeStreams(info *lkpb.EgressInfo) {
	for i, s := range info.StreamResults {
		d := component.Destination{Began: o.Began} // for a record that release 0.5.0 has stored
		if i < len(o.Destinations) {
			d = o.Destinations[i]
		}
		if i < len(o.Faults) {
			s.Error = o.Faults[i]
		}
		s.StartedAt, s.EndedAt = d.Began, cmp.Or(d.Failed, o.Left)
		switch {
		case d.Failed != 0:
			s.Status, s.Error = lkpb.StreamInfo_FAILED, cmp.Or(s.Error, o.Error, "the destination does not receive the stream")
		case o.Stage < component.Ended:
			continue
		case o.Error != "" || s.Error != "" && !d.Live:
			s.Status, s.Error = lkpb.StreamInfo_FAILED, cmp.Or(s.Error, o.Error)
		default:
			s.Status = lkpb.StreamInfo_FINISHED
		}
		s.Duration = max(0, s.EndedAt-cmp.Or(d.Began, s.EndedAt))
	}
	if len(info.FileResults) == 0 {
		info.Result = &lkpb.EgressInfo_Stream{Stream: &lkpb.StreamInfoList{Info: info.StreamResults}}
	}
}
