// Package hostrec knows which recordings the hosts of a room have made, how they ended, and where their
// files are.
//
// The list is in the room's attributes, so it moves, restarts and ends with the room. Each fact has its
// own attribute, because different nodes write them and the last writer of an attribute wins.
package hostrec

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"path"
	"slices"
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
	Logger  *slog.Logger // for Start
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
	changes := x.makeSpace(r)
	changes[startKey+added.ID] = encode(s)
	return added, x.set(ctx, r.ID, changes)
}

func lists(r room.Room, id string) bool { return r.Attributes[startKey+id] != "" }

// Owns reports whether a host has started a component. The list may lack a new one, and a stored one may lack the property.
func Owns(r room.Room, c room.Component) bool { return room.IsHosts(c) || lists(r, c.ID) }

// Components are the recordings of hosts that run.
func Components(r room.Room) []room.Component {
	return slices.DeleteFunc(slices.Clone(r.Components), func(c room.Component) bool { return !Owns(r, c) })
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

// List returns a page of the recordings, the newest first. It has those that began before a time, unless that is zero.
// It exceeds the limit rather than part two recordings with the same time.
func (x Index) List(ctx context.Context, l Listing, before time.Time, limit int) []Recording {
	list := []Recording{}
	for _, e := range l.entries() {
		at := time.UnixMilli(e.At).UTC()
		if len(list) >= limit && !at.Equal(list[len(list)-1].StartedAt) {
			break
		}
		if before.IsZero() || at.Before(before) {
			list = append(list, x.describe(ctx, l.room, e))
		}
	}
	return list
}

func (x Index) describe(ctx context.Context, r room.Room, e entry) Recording {
	described := Recording{ID: e.id, StartedAt: time.UnixMilli(e.At).UTC(), State: Running}
	if i := slices.IndexFunc(r.Components, func(c room.Component) bool { return c.ID == e.id }); i >= 0 {
		current, _ := r.Components[i].Properties["problem"].(string)
		described.warn("has-problem", "The recording has a problem", current)
		return described
	}

	o := x.outcome(ctx, r, e.id, e.start)
	if described.State = Processing; o != (outcome{}) {
		described.State = Finished
	}
	described.ProblemCode, described.Problem = problem(o, e.start, r.Attributes[stopKey+e.id] != "")
	described.ProblemDetail = o.Failure
	described.warn("had-problem", "The recording had a problem", o.Problem)
	return described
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
