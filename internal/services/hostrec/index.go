// Package hostrec knows which recordings the hosts of a room have made, how they ended, and where their
// files are.
//
// The list is in the room's attributes, so it moves, restarts and ends with the room. Each fact has its
// own attribute, because different nodes write them and the last writer of an attribute wins.
package hostrec

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/services/archive"
)

// The names of the attributes, which the id of a component follows. They are the format host-recordings-2.
const (
	startKey   = "fjord.recording.start."
	stopKey    = "fjord.recording.stop."
	outcomeKey = "fjord.recording.outcome."
)

// MaxListed is how many recordings a room lists. The files of older ones stay.
const MaxListed = 20

// start is the value of a startKey. Fields may be added, but not renamed.
type start struct {
	At int64 // in Unix milliseconds
	// Meeting is the room's last end of a meeting at that time. It is new in host-recordings-2.
	Meeting int64 `json:",omitzero"`
	// Cursor precedes the recording's outcome in the event log.
	Cursor string `json:",omitzero"`
	// Plain says that the room's node has ignored the option meetingFile.
	Plain bool `json:",omitzero"`
}

// Recorder is what differs between servers that record.
type Recorder struct {
	Bucket   Bucket // nil: no file is uploaded
	NoFFmpeg bool
}

// Index reads and writes the lists of all rooms.
type Index struct {
	Rooms   room.Service
	Events  Events
	Archive *archive.Archive
	Bucket  Bucket
}

// The states of a Recording.
const (
	Running    = "recording"
	Processing = "processing" // its files are being joined or uploaded
	Finished   = "finished"
)

// Recording is an entry of a room's list, as a host gets it.
type Recording struct {
	ID        string    `json:"id"`
	StartedAt time.Time `json:"startedAt"`
	State     string    `json:"state"`

	// Each sentence has a code, by which the call page translates it, and may quote a detail.
	Problem       string `json:"problem,omitempty"`
	ProblemCode   string `json:"problemCode,omitempty"`
	ProblemDetail string `json:"problemDetail,omitempty"`
	Warning       string `json:"warning,omitempty"` // what its files lack although they play
	WarningCode   string `json:"warningCode,omitempty"`
	WarningDetail string `json:"warningDetail,omitempty"`
}

// Start lists the component that add returns. The component is valid even with an error.
func (x Index) Start(ctx context.Context, r room.Room, add func() (room.Component, error)) (room.Component, error) {
	s := start{At: time.Now().UnixMilli(), Meeting: r.Meeting.LastEnd(), Cursor: x.endOfEvents(ctx)}
	added, err := add()
	if err != nil {
		return room.Component{}, err
	}
	s.Plain = added.Properties["meetingFile"] != true
	changes := map[string]string{startKey + added.ID: encode(s)}
	ids, _ := starts(r)
	for _, old := range ids[min(len(ids), MaxListed-1):] {
		changes[startKey+old], changes[stopKey+old], changes[outcomeKey+old] = "", "", ""
	}
	return added, x.set(ctx, r.ID, changes)
}

func lists(r room.Room, id string) bool { return r.Attributes[startKey+id] != "" }

// Owns reports whether a host has started a component. The list may lack a new one, and a stored one may lack the property.
func Owns(r room.Room, c room.Component) bool { return room.IsHosts(c) || lists(r, c.ID) }

// Components are the recordings of hosts that run.
func Components(r room.Room) []room.Component {
	return slices.DeleteFunc(slices.Clone(r.Components), func(c room.Component) bool { return !Owns(r, c) })
}

// Within returns a room that lists only the recordings which began after the end of a meeting, and unless
// until is 0, up to that time in Unix milliseconds.
func Within(r room.Room, lastEnd, until int64) room.Room {
	_, byID := starts(r)
	r.Attributes = maps.Clone(r.Attributes)
	for id, s := range byID {
		isEarlier := max(s.Meeting, s.At*1000) < lastEnd // the end has a logical clock, which may be ahead
		if isEarlier || (until != 0 && s.At > until) {
			delete(r.Attributes, startKey+id)
		}
	}
	return r
}

// Stop notes that a host stops a recording. It precedes the deletion of the component.
func (x Index) Stop(ctx context.Context, r room.Room, id string) error {
	if !lists(r, id) {
		return nil
	}
	return x.set(ctx, r.ID, map[string]string{stopKey + id: "true"})
}

// set outlasts its request, because the change that it describes has been made.
func (x Index) set(ctx context.Context, id room.ID, changes map[string]string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	return x.Rooms.Moderate(ctx, id, room.SetAttributes{Changes: changes})
}

// starts has the ids of a room's recordings, the newest first.
func starts(r room.Room) (ids []string, byID map[string]start) {
	byID = map[string]start{}
	for name, value := range r.Attributes {
		var s start
		if id, ok := strings.CutPrefix(name, startKey); ok && json.Unmarshal([]byte(value), &s) == nil {
			ids, byID[id] = append(ids, id), s
		}
	}
	slices.SortFunc(ids, func(a, b string) int { return cmp.Or(cmp.Compare(byID[b].At, byID[a].At), cmp.Compare(a, b)) })
	return ids, byID
}

// List returns the recordings of a room, the newest first.
func (x Index) List(ctx context.Context, r room.Room) []Recording {
	list := []Recording{}
	ids, byID := starts(r)
	for _, id := range ids {
		entry := Recording{ID: id, StartedAt: time.UnixMilli(byID[id].At).UTC(), State: Running}
		if i := slices.IndexFunc(r.Components, func(c room.Component) bool { return c.ID == id }); i >= 0 {
			current, _ := r.Components[i].Properties["problem"].(string)
			entry.warn("has-problem", "The recording has a problem", current)
		} else {
			o := x.outcome(ctx, r, id, byID[id])
			if entry.State = Processing; o != (outcome{}) {
				entry.State = Finished
			}
			entry.ProblemCode, entry.Problem = problem(o, byID[id], r.Attributes[stopKey+id] != "")
			entry.ProblemDetail = o.Failure
			entry.warn("had-problem", "The recording had a problem", o.Problem)
		}
		list = append(list, entry)
	}
	return list
}

func (r *Recording) warn(code, lead, cause string) {
	if cause != "" {
		r.WarningCode, r.WarningDetail = code, fmt.Sprintf("%.*s", maxFailure, cause)
		r.Warning = lead + ": " + r.WarningDetail + "."
	}
}

func problem(o outcome, s start, stopped bool) (code, text string) {
	switch {
	case o.Retrying:
		return "retrying", fmt.Sprintf("The recording is not complete yet: %s. The server keeps the files and retries.", o.Failure)
	case o.Failure != "" && rank(path.Base(o.Location)) == 0: // the meeting file has reached its destination
		return "incomplete", fmt.Sprintf("The recording plays, but is incomplete: %s.", o.Failure)
	case o.Failure != "":
		return "failed", fmt.Sprintf("The recording has failed: %s.", o.Failure)
	case stopped:
		return "", ""
	case o == outcome{}:
		return "stopped", "The recording has stopped, although no host has stopped it."
	case s.Plain:
		return "stopped-silent", "The recording has stopped because no participant sent audio or video for 15 seconds, or at the request of the operator."
	}
	return "stopped-empty", "The recording has stopped because the call was empty, or at the request of the operator."
}

func encode(value any) string {
	text, _ := json.Marshal(value) // only strings, numbers and booleans
	return string(text)
}
