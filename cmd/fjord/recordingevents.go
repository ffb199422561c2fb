package main

import (
	"github.com/fjord-media/fjord/internal/component/store"
	"github.com/fjord-media/fjord/room"
)

// recordingOutcome notifies backends that a recording is complete or has failed. It does not block.
func (f *frontend) recordingOutcome(o store.Outcome) {
	switch id := room.ID(o.Room); {
	case o.Kind != room.ComponentHLS:
	case o.Err == nil && o.Uploaded:
		f.server.bus.Publish(room.HLSUploaded{ID: id})
	case o.Err != nil && o.Retrying:
		f.server.bus.Publish(room.HLSUploadCrashed{ID: id})
	}
}
