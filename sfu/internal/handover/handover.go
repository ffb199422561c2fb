// Package handover decides which of two nodes may send under a client's SRTP keys while the client
// moves from one to the other. It does no I/O.
//
// Invariant: a key never protects two packets with the same SSRC and index. The source stops for good
// before it reports its last indexes, and the target starts only above that report. No timeout and no
// suspicion that a node is dead lets the target start, or the source start again. The same holds for
// the sequence numbers of DTLS records, whose keys travel with the report.
package handover

// Event is an input of either end.
type Event int

// The events. Those up to Abort are messages of the other node, which may be lost, repeated or late.
const (
	Prepared Event = iota + 1 // the target has TURN credentials for the client
	Snapshot                  // what the target needs to receive, but for the keys
	Keys
	Adopted // the target can receive, and has ICE credentials for the client
	Release // the client has switched
	Report  // the source has stopped at these indexes
	Abort

	Offered  // the client has sent an offer that restarts ICE
	Switched // the client's packets arrive at the target
	Timeout  // or any other local failure
)

// Action is what an end must do after an event. Each one includes sending the message that it names.
type Action int

// The actions.
const (
	None Action = iota

	RequestOffer  // with the target's TURN servers
	SendSnapshot  // and Keys
	Answer        // the client's offer, with the target's ICE credentials
	StopAndReport // in this order
	FallBack      // keep the client, and send Abort

	Adopt // and send Adopted
	RequestRelease
	StartSending
	Discard // forget the keys, and send Abort
)

type phase int

const (
	begun phase = iota
	offering
	adopting
	switching
	releasing
	moved
	aborted
)

// Source is the node that has the client. The zero value waits for Prepared.
type Source struct{ phase phase }

// Step takes an event.
func (s *Source) Step(e Event) (a Action) {
	switch {
	case s.Done():
	case e == Abort || e == Timeout:
		s.phase, a = aborted, FallBack
	case s.phase == begun && e == Prepared:
		s.phase, a = offering, RequestOffer
	case s.phase == offering && e == Offered:
		s.phase, a = adopting, SendSnapshot
	case s.phase == adopting && e == Adopted:
		s.phase, a = switching, Answer
	case s.phase == switching && e == Release:
		s.phase, a = moved, StopAndReport
	}
	return a
}

// Done reports whether the move is over for this end.
func (s *Source) Done() bool { return s.phase >= moved }

// AwaitsTarget reports whether the current step is the other node's, and not the client's.
func (s *Source) AwaitsTarget() bool { return s.phase == begun || s.phase == adopting }

// Overdue describes a timeout in the current step.
func (s *Source) Overdue() string {
	switch s.phase {
	case offering:
		return "the client has not sent its offer in time"
	case adopting:
		return "the other node has not confirmed the keys in time"
	case switching:
		return "the client has not reached the other node's media port in time"
	default:
		return "the other node has not responded in time"
	}
}

// AwaitsAdoption reports whether Keys are to be repeated: they travel over UDP.
func (s *Source) AwaitsAdoption() bool { return s.phase == adopting }

// Target is the node that takes the client. The zero value has sent Prepared.
type Target struct {
	phase          phase
	snapshot, keys bool
}

// Step takes an event.
func (t *Target) Step(e Event) (a Action) {
	t.snapshot, t.keys = t.snapshot || e == Snapshot, t.keys || e == Keys
	switch {
	case t.Done():
	case e == Abort || e == Timeout:
		t.phase, a = aborted, Discard
	case t.phase == begun && t.snapshot && t.keys:
		t.phase, a = switching, Adopt
	case t.phase == switching && e == Switched:
		t.phase, a = releasing, RequestRelease
	case t.phase == releasing && e == Report:
		t.phase, a = moved, StartSending
	}
	return a
}

// Done reports whether the move is over for this end.
func (t *Target) Done() bool { return t.phase >= moved }
