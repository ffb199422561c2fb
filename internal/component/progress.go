package component

import (
	"context"
	"time"
)

// EgressOption is the option by which LiveKit's Egress service recognizes its components. Its text
// means nothing to them.
const EgressOption = "egress"

// KeepExistingOption is true for an egress that its room has started. It takes another name rather than replace an object.
const KeepExistingOption = "keepExisting"

// HostOption is true for a recording that a host has started, and is also its property. A room has one such beside the backend's.
const HostOption = "host"

// SegmentsProperty is true for a component hls that is an egress. It is not the stream that the room's routes serve.
const SegmentsProperty = "segments"

// LiveProperty is true for such an egress that the backend has started with a live playlist.
const LiveProperty = "live"

// HeadersField is the field of a recording's credentials in which an egress passes store.Headers.
const HeadersField = "egressHeaders"

// GoogleAccountField is the field of the credentials in which an egress passes a service account's JSON. The
// bucket is then in Google Cloud Storage.
const GoogleAccountField = "egressGoogleAccount"

// Stage is how far an output is.
type Stage int

// The stages, in order.
const (
	Starting Stage = iota + 1 // it is in its room
	Active                    // it has written or sent media
	Ending                    // it has left its room, and its file has not reached its destination
	Ended
)

// Progress reports the stage of a component that has EgressOption. Each run of the component may
// report the same stage again.
type Progress struct {
	Egress    string // the option's text
	Component string // OutputName.ID
	Stage     Stage
	// Completes is the OutputName.ID of a meeting that has ended. Later reports with it leave the component's stage alone.
	Completes string
	// Idle says that the component is between two meetings, and so has nothing to deliver.
	Idle bool
	// Began is the time of the first sample of an Active output, in Unix nanoseconds; 0: now.
	Began int64
	// Err is why an output has Ended incomplete, or why it is still Ending.
	Err     error
	NoMedia bool
	// Cause is why the output has ended early, if Err does not say so. Later reports need not repeat it.
	Cause Cause
	// Problem is what is wrong with an output that works nevertheless. From Ending on, it is what the
	// output lacks. Lasting counts the causes that have lasted for LastingProblem.
	Problem string
	Lasting int
	// Of a stream, by destination.
	Faults       []error
	Destinations []Destination
	// Of a file that has reached its destination.
	Location string // a URL, or a path on this node
	Size     int64
	Duration time.Duration
	// Of segments, which have the three fields above from Active on. Location is that of their playlist.
	LiveLocation string
	Segments     int
	// Files are stored, and belong to the output whatever later reports say. They may include the one at
	// Location. A report without a Stage only adds them.
	Files []File
	// Term orders the runs of an output of segments: the greatest writes its playlists. A report without a Stage passes it on too.
	Term int64
}

// Standing is what the cluster knows about the runs of an output.
type Standing struct {
	Term    int64 // the greatest
	Stopped bool  // a request has ended the egress
	// Of the report that counts. Updated is its time in Unix nanoseconds.
	Stage    Stage
	Reporter int64 // its term
	Updated  int64
	Location string
	// Taken returns the store.Uploads.KeyID of its keys that a later egress has asked for; nil: none can have.
	// It reads all egresses with those keys.
	Taken func(context.Context) []string
	// Partial says that a node has not responded.
	Partial bool
	// Completed says that the output's meeting has ended, see Progress.Completes.
	Completed bool
}

// Standings looks up the output with the text of an EgressOption and an OutputName.ID. With ask, it first asks the other nodes.
type Standings func(ctx context.Context, egress, output string, ask bool) Standing

// File is a stored file or playlist of an output. Its JSON is part of the format egress-3.
type File struct {
	// Name is the key in the bucket, or without one the path below the export folder.
	Name     string `json:"name"`
	Location string `json:"location"` // as in Progress
	Began    int64  `json:"began"`    // the time of its first sample, in Unix nanoseconds
	Duration int64  `json:"duration"` // in nanoseconds
	Size     int64  `json:"size,omitempty"`
	Segments int    `json:"segments,omitempty"`
	// Note says why the output has this file beside the requested one.
	Note string `json:"note,omitempty"`
	// Spare says that the file repeats the requested one, in case another run replaces that.
	Spare bool `json:"spare,omitempty"`
}

// Destination is the state of one server of a stream. Its times are in Unix nanoseconds. Its JSON is
// part of the formats state-3 and egress-1.
type Destination struct {
	Live  bool  `json:"live,omitempty"`
	Began int64 `json:"began,omitempty"` // when it was first live
	// Failed is the start of an outage that has lasted for LastingProblem, or when the stream failed. It is 0 again once the destination is live.
	Failed int64 `json:"failed,omitempty"`
}

// Reporter receives Progress, and must not block. It may be nil.
type Reporter func(Progress)

// Report takes Output.Egress, and does nothing without one.
func (r Reporter) Report(egress string, p Progress) {
	if p.Egress = egress; r != nil && p.Egress != "" {
		r(p)
	}
}
