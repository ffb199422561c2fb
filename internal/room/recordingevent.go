package room

import "time"

// Recording identifies a recording or a stored HLS stream, and says where its files are.
type Recording struct {
	ID        ID
	Component string
	Type      string // ComponentRecording or ComponentHLS
	// Location is "s3://bucket/prefix", or a directory relative to the node's FJ_RESOURCES_BASE_PATH.
	Location    string
	NodeAddress string // FJ_HOST of the node that recorded it
	// PartCount is set if the recording continued after a move or a restart. Location is then its first part.
	PartCount int
	// Problem says what the files lack although they play, such as a video that could not be decoded.
	Problem string
	// StreamID tells a persistent stream from the others that are stored under the room's id.
	StreamID string
}

// RecordingFinished says that a recording is complete at its location. It may follow RoomDeleted.
type RecordingFinished struct {
	Recording
	// Duration and Size, in bytes, are those of what is at Location, with all its parts; 0: unknown.
	Duration time.Duration
	Size     int64
}

// RecordingFailed says that writing or uploading a recording failed. It may follow RoomDeleted.
type RecordingFailed struct {
	Recording
	Reason string
	// Retrying means that the files are intact and that the node keeps trying to upload them.
	Retrying bool
}

// Room is the id of the room.
func (r Recording) Room() ID { return r.ID }

func (RecordingFinished) event() {}
func (RecordingFailed) event()   {}

// OutlivesRoom reports whether an event may follow the end of its room, or a restart of its node.
// Another room may have the same id by then, so such an event must not be routed by that id.
func OutlivesRoom(e Event) bool {
	switch e.(type) {
	case HLSUploaded, HLSUploadCrashed, RecordingFinished, RecordingFailed, CallStateChanged, PeerReport:
		return true
	}
	return false
}
