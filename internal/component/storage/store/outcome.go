package store

import (
	"time"
)

// Outcome reports that a recording has reached its destination, or has failed to.
type Outcome struct {
	Room      string
	Component string // ID; empty for an upload that a version 1 journal describes
	Kind      string // component type: "hls" or "recording"
	// Location is "s3://bucket/prefix" after an upload. For files that are only on this node,
	// it is their directory relative to FJ_RESOURCES_BASE_PATH.
	Location string
	// Uploaded is whether Location is in a bucket.
	Uploaded bool
	// Key is that of the file of Selection.Only, after its upload.
	Key string
	// Err is nil when the recording is complete at Location.
	Err error
	// Stream is the id of a persistent stream that has media.
	Stream string `json:",omitempty"`
	// Extent is that of what is at Location, without the other streams that share it.
	Extent
	// Problem says what the files lack although the recording has not failed, such as a video that could not be decoded.
	Problem string
	// Retrying means that the files are intact and that the node keeps trying to upload them.
	// A second Outcome follows when it succeeds.
	Retrying bool
	// Webhook is the value that component.Seat.Webhook had when the recording began. It outlives
	// the room and the process.
	Webhook string
	// Part is the name of the directory.
	Part string
	// File is Selection.Only.
	File string `json:",omitempty"`
	// Parts is the number of directories with media, if the recording was continued.
	Parts int
	// Continued means that the component did not end with these files: it was suspended or killed.
	Continued bool
	// Excepted says that the file of Selection.Except exists, and NothingElse that it was the only one.
	Excepted, NothingElse bool
	// Address is FJ_HOST of the node that wrote Location; "": this node.
	Address string
}

// Extent is how much has been recorded. A field is 0 if it is unknown.
type Extent struct {
	Duration time.Duration `json:"duration,omitempty"`
	Size     int64         `json:"size,omitempty"` // bytes
}

// extent reads the files, which an upload deletes later. A meeting file and segments are measured by their writers.
func (up *Upload) extent() (x Extent) {
	e, duration := up.entry, up.uploads.options.Duration
	if e.Kind == KindSegments || e.Selection.Only != "" || up.invalid != nil {
		return x
	}

	paths, size := up.measure()
	x.Size = size
	if duration != nil {
		x.Duration = duration(e.Kind, paths)
	}
	return x
}

// stream describes a persistent stream on the disk, and nothing else.
func (up *Upload) stream() (id string, x Extent) {
	e, measure := up.entry, up.uploads.options.Stream
	if !e.Keep || measure == nil || e.Failure == ErrNoMedia.Error() {
		return "", x
	}
	return measure(up.Folder(), e)
}
