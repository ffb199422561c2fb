package hostrec

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/events/eventcluster"
	"github.com/fjord-media/fjord/internal/room"
	pb "github.com/fjord-media/fjord/proto"
)

// An outcome reaches the room in two ways. The recording's node stores it at once, so that it outlasts the
// retention of the event log. If that node is stopping, a host's request finds the event.

// Events is the event log of all nodes.
type Events interface {
	Read(ctx context.Context, after eventcluster.Cursor, room string, limit int) eventcluster.Page
	End(ctx context.Context) eventcluster.Page
}

const (
	// eventsTimeout keeps a node that does not respond from delaying a host.
	eventsTimeout = 2 * time.Second
	maxPages      = 10 // in one request; the next continues
	maxFailure    = 300
)

// outcome is the value of an outcomeKey. It is zero until the recording has reached its destination, or failed.
type outcome struct {
	Location string `json:",omitzero"` // as in room.Recording
	Parts    int    `json:",omitzero"`
	Failure  string `json:",omitzero"`
	Retrying bool   `json:",omitzero"`
	Problem  string `json:",omitzero"` // as in room.Recording
}

func finished(location string, parts int, problem string) outcome {
	return outcome{Location: location, Parts: parts, Problem: fmt.Sprintf("%.*s", maxFailure, problem)}
}

func (o outcome) failed(reason string, retrying bool) outcome {
	o.Failure, o.Retrying = fmt.Sprintf("%.*s", maxFailure, reason), retrying
	return o
}

// Note stores the outcome that an event reports, if a host has started that recording.
func Note(ctx context.Context, rooms room.Service, e room.Event) error {
	var id string
	var o outcome
	switch e := e.(type) {
	case room.RecordingFinished:
		id, o = e.Component, finished(e.Location, e.PartCount, e.Problem)
	case room.RecordingFailed:
		id, o = e.Component, finished(e.Location, e.PartCount, e.Problem).failed(e.Reason, e.Retrying)
	}
	if id == "" || o.Retrying { // it could overtake the final outcome
		return nil
	}
	r, err := rooms.Get(room.WithAttendingPeers(ctx), e.Room())
	if found, listed := Within(r, 0, 0).find(id); err == nil && listed {
		found.Cursor = "" // it grows with the cluster, and has served its purpose
		err = rooms.Moderate(ctx, r.ID, room.SetAttributes{Changes: map[string]string{startKey + id: encode(found.start), outcomeKey + id: encode(o)}})
	}
	if errors.Is(err, room.ErrNotFound) {
		return nil
	}
	return err
}

func (x Index) endOfEvents(ctx context.Context) string {
	if x.Events == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, eventsTimeout)
	defer cancel()
	return x.Events.End(ctx).Next.String()
}

func storedOutcome(r room.Room, id string) (o outcome) {
	_ = json.Unmarshal([]byte(r.Attributes[outcomeKey+id]), &o) // there may be none yet
	return o
}

// outcome returns the stored one if that is final, and otherwise continues to read the event log.
func (x Index) outcome(ctx context.Context, r room.Room, id string, s start) outcome {
	o := storedOutcome(r, id)
	if o != (outcome{}) && !o.Retrying || x.Events == nil {
		return o
	}
	reading, cancel := context.WithTimeout(ctx, eventsTimeout)
	defer cancel()
	page := eventcluster.Page{More: true}
	page.Next, _ = eventcluster.ParseCursor(s.Cursor) // or from the beginning
	changes, evicted := map[string]string{}, false
	for n := 0; page.More && n < maxPages && reading.Err() == nil; n++ {
		page = x.Events.Read(reading, page.Next, string(r.ID), eventcluster.MaxPage)
		evicted = evicted || page.EvictedUntil != nil
		for _, record := range page.Records {
			if found, ok := outcomeIn(record.Message, id); ok && (o == outcome{} || o.Retrying) {
				o, changes[outcomeKey+id] = found, encode(found)
			}
		}
	}
	if page.More { // a long meeting has more events than one request reads
		s.Cursor = page.Next.String()
		changes[startKey+id] = encode(s)
	}
	if len(changes) > 0 {
		_ = x.set(ctx, r.ID, changes) // or the next request reads the same events
	}
	if o == (outcome{}) && evicted && !page.More && time.Since(time.UnixMilli(s.At)) > lostAfter {
		o.Failure = "the server no longer knows how it ended; the operator may find its files in the dashboard"
	}
	return o
}

// lostAfter is the age from which a recording whose events have left the log no longer counts as Processing.
const lostAfter = 24 * time.Hour

func outcomeIn(message []byte, id string) (outcome, bool) {
	var m pb.ServerMessage
	if proto.Unmarshal(message, &m) != nil {
		return outcome{}, false
	}
	if e := m.GetRecordingFinished(); e.GetComponentId() == id {
		return finished(e.GetLocation(), int(e.GetPartCount()), e.GetProblem()), true
	}
	e := m.GetRecordingFailed()
	return finished(e.GetLocation(), int(e.GetPartCount()), e.GetProblem()).failed(e.GetReason(), e.GetRetrying()), e.GetComponentId() == id
}
