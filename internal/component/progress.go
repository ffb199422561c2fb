package component

import "time"

// EgressOption is the option by which LiveKit's Egress service recognizes its components. Its text
// means nothing to them.
const EgressOption = "egress"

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
	Component string
	Stage     Stage
	// Began is the time of the first sample of an Active output, in Unix nanoseconds; 0: now.
	Began int64
	// Err is why an output has Ended incomplete, or why it is still Ending.
	Err     error
	NoMedia bool
	Faults  []error // of a stream, by destination
	// Of a file that has reached its destination.
	Location string // a URL, or a path on this node
	Size     int64
	Duration time.Duration
}

// Reporter receives Progress, and must not block. It may be nil.
type Reporter func(Progress)

// Report does nothing for a component without EgressOption.
func (r Reporter) Report(o Options, p Progress) {
	if p.Egress = o.Text(EgressOption); r != nil && p.Egress != "" {
		r(p)
	}
}
