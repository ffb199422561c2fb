package recordings

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component/segments"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/services/hostrec"
)

// settle takes every outcome of this node's uploads.
func (s *Service) settle(o store.Outcome) {
	s.Library.Changed(o.Room, o.Part) // an upload deletes its directory
	if o.Kind == store.KindSegments {
		segments.ReportOutcome(s.opts.Progress, o)
	} else {
		s.keepProblem(o)
		s.Ledger.Settle(o)
	}
	s.unreported.drop(o) // the ledger has stored it, if it has not reported it
}

func (s *Service) keepProblem(o store.Outcome) {
	if err := s.Library.KeepProblem(o); err != nil {
		s.main.Warn("Cannot store the problem of a recording with its files", "room_id", o.Room, "component_id", o.Component, "reason", err)
	}
}

// durationOf implements store.Options.Duration.
func durationOf(kind string, files map[string]string) time.Duration {
	if kind == room.ComponentHLS {
		return hls.Duration(files)
	}
	return recording.Duration(files)
}

// RecordingOutcome notifies backends that a recording is complete or has failed. It waits for the state file.
func (s *Service) RecordingOutcome(o store.Outcome) {
	if o.Err == nil && o.Problem != "" {
		s.main.Warn("A recording has finished, but lacks media", "room_id", o.Room, "component_id", o.Component, "reason", o.Problem)
	}
	s.keepProblem(o)
	s.unreported.replace(o, func() {
		for _, e := range outcomeEvents(o, cmp.Or(o.Address, s.opts.Config.Host)) {
			s.opts.Publish(o.Webhook, e)
			s.noteHostRecording(e)
		}
	})
}

// outcomeEvents returns Fishjam's event for an outcome, if it has one, and then Fjord's.
func outcomeEvents(o store.Outcome, address string) (events []room.Event) {
	id := component.IDOf(o.Component)
	if isLater := id != o.Component; isLater && errors.Is(o.Err, store.ErrNoMedia) { // the earlier meetings have had theirs
		return nil
	}

	// Protobuf refuses invalid UTF-8, which a file name or a store's error text may contain.
	valid := func(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }
	r := room.Recording{ID: room.ID(o.Room), Component: id, Type: o.Kind, Location: valid(o.Location), NodeAddress: address, PartCount: o.Parts, Problem: valid(o.Problem)}
	r.StreamID = o.Stream
	if o.Kind == room.ComponentHLS && o.Uploaded { // also with missing segments
		events = append(events, room.HLSUploaded{ID: r.ID})
	}
	if o.Err != nil {
		if o.Kind == room.ComponentHLS && o.Retrying {
			events = append(events, room.HLSUploadCrashed{ID: r.ID})
		}
		return append(events, room.RecordingFailed{Recording: r, Reason: valid(o.Err.Error()), Retrying: o.Retrying})
	}
	return append(events, room.RecordingFinished{Recording: r, Duration: o.Duration, Size: o.Size})
}

// noteHostRecording does not block. It need not succeed, because a host's request also reads the event log.
func (s *Service) noteHostRecording(e room.Event) {
	c := s.opts.Cluster()
	if c == nil {
		return
	}
	s.opts.Group.GoOwned("host recording", nil, func(ctx context.Context) error {
		if err := hostrec.Note(ctx, c.Anywhere(), e); err != nil {
			s.main.Debug("cannot store the outcome of a recording with its room", "room_id", e.Room(), "error", err)
		}
		return nil
	})
}
