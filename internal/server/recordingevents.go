package server

import (
	"cmp"
	"strings"

	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/room"
)

// recordingOutcome notifies backends that a recording is complete or has failed. It does not block.
func (f *frontend) recordingOutcome(o store.Outcome) {
	for _, e := range outcomeEvents(o, cmp.Or(o.Address, f.server.cfg.Host)) {
		f.delivery.Publish(o.Webhook, e)
		f.noteHostRecording(e)
	}
}

// outcomeEvents returns Fishjam's event for an outcome, if it has one, and then Fjord's.
func outcomeEvents(o store.Outcome, address string) (events []room.Event) {
	// Protobuf refuses invalid UTF-8, which a file name or a store's error text may contain.
	valid := func(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }
	r := room.Recording{ID: room.ID(o.Room), Component: o.Component, Type: o.Kind, Location: valid(o.Location), NodeAddress: address, PartCount: o.Parts}
	if o.Kind == room.ComponentHLS && o.Uploaded { // also with missing segments
		events = append(events, room.HLSUploaded{ID: r.ID})
	}
	if o.Err != nil {
		if o.Kind == room.ComponentHLS && o.Retrying {
			events = append(events, room.HLSUploadCrashed{ID: r.ID})
		}
		return append(events, room.RecordingFailed{Recording: r, Reason: valid(o.Err.Error()), Retrying: o.Retrying})
	}
	return append(events, room.RecordingFinished{Recording: r})
}
