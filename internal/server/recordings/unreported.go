package recordings

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

const (
	unreportedGroup = "unreported"
	// storeWait bounds the delay of a notification by a state file that is not written.
	storeWait = 2 * time.Second
)

// unreported keeps each outcome in the state file from before its journal is deleted until the event log has its
// events. A crash in between would otherwise leave nothing from which the backend could be notified.
type unreported struct {
	root        string // FJ_RESOURCES_BASE_PATH
	state       *statestore.Store
	flushEvents func()
	log         *slog.Logger
}

// storedOutcome is the format outcomes-3.
type storedOutcome struct {
	Journal     string `json:"journal"` // relative to the root
	Room        string `json:"room"`
	Component   string `json:"component"`
	Kind        string `json:"kind"`
	Part        string `json:"part"`
	Location    string `json:"location"`
	Webhook     string `json:"webhook,omitempty"`
	Problem     string `json:"problem,omitempty"`
	Failure     string `json:"failure,omitempty"`
	Uploaded    bool   `json:"uploaded,omitempty"`
	Continued   bool   `json:"continued,omitempty"`
	Excepted    bool   `json:"excepted,omitempty"`
	NothingElse bool   `json:"nothingElse,omitempty"`
	// File and Key are new in outcomes-2.
	File string `json:"file,omitempty"`
	Key  string `json:"key,omitempty"`
	// Extent is new in extents-1.
	store.Extent
	// Stream is new in outcomes-3.
	Stream string `json:"stream,omitempty"`
}

func (s storedOutcome) outcome() store.Outcome {
	o := store.Outcome{
		Room: s.Room, Component: s.Component, Kind: s.Kind, Part: s.Part, Location: s.Location, Webhook: s.Webhook, Problem: s.Problem,
		Uploaded: s.Uploaded, Continued: s.Continued, Excepted: s.Excepted, NothingElse: s.NothingElse, Extent: s.Extent, File: s.File, Key: s.Key,
		Stream: s.Stream,
	}

	lacksKey := s.Kind == ledger.MeetingKind && s.Uploaded && s.Key == ""
	if lacksKey { // outcomes-1 has it only after the bucket
		_, o.Key, _ = strings.Cut(strings.TrimPrefix(s.Location, "s3://"), "/")
	}

	switch s.Failure {
	case "":
	case store.ErrNoMedia.Error():
		o.Err = store.ErrNoMedia
	default:
		o.Err = errors.New(s.Failure)
	}
	return o
}

func outcomeName(o store.Outcome) string {
	return path.Join(o.Kind, o.Room, o.Component, o.Part, o.File)
}

// keep is store.Options.Ending.
func (u unreported) keep(journal string, o store.Outcome) {
	s := storedOutcome{
		Room: o.Room, Component: o.Component, Kind: o.Kind, Part: o.Part, Location: o.Location, Webhook: o.Webhook, Problem: o.Problem,
		Uploaded: o.Uploaded, Continued: o.Continued, Excepted: o.Excepted, NothingElse: o.NothingElse, Extent: o.Extent, File: o.File, Key: o.Key,
		Stream: o.Stream,
	}
	s.Journal, _ = filepath.Rel(u.root, journal) // journals are below the root
	if o.Err != nil {
		s.Failure = o.Err.Error()
	}
	text, _ := json.Marshal(s) // plain data
	u.state.Put(statestore.Outcomes, unreportedGroup, outcomeName(o), text)
	u.await(o)
}

// drop follows any other durable record of the outcome.
func (u unreported) drop(o store.Outcome) {
	if !o.Retrying {
		u.state.Delete(statestore.Outcomes, unreportedGroup, outcomeName(o))
	}
}

// replace exchanges the outcome for the events that publish appends, in one commit, so that a crash neither loses
// nor repeats them. It waits for that commit, because the ledger next stores that it has notified.
func (u unreported) replace(o store.Outcome, publish func()) {
	u.state.Together(func() {
		publish()
		u.flushEvents()
		u.drop(o)
	})
	u.await(o)
}

func (u unreported) await(o store.Outcome) {
	ctx, cancel := context.WithTimeout(context.Background(), storeWait)
	defer cancel()
	if err := u.state.Flush(ctx); err != nil {
		u.log.Warn("The notification about a recording would be lost in a crash", "room_id", o.Room, "component_id", o.Component, "reason", err)
	}
}

// resume reports what an earlier run has kept. It precedes Uploads.Resume, which reports those whose journal remains.
func (u unreported) resume(report func(store.Outcome)) {
	var found []storedOutcome
	err := u.state.Group(statestore.Outcomes, unreportedGroup, func(r statestore.Record) error {
		var s storedOutcome
		err := json.Unmarshal(r.Value, &s)
		if err == nil {
			found = append(found, s)
		}
		return err
	})
	if err != nil {
		u.log.Error("Cannot read the outcomes of recordings that an earlier run has not reported", "reason", err)
	}
	for _, s := range found {
		if _, err := os.Lstat(filepath.Join(u.root, s.Journal)); err == nil {
			u.drop(s.outcome())
		} else {
			report(s.outcome())
		}
	}
}
