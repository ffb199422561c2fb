package span

import (
	"bytes"
	"errors"
	"slices"
)

// A room sends a large value, such as its metadata, to each of its clients, in events that may differ at both ends.
// That is beyond the window of DEFLATE. So both ends of a link keep its last large events, and an event crosses as an
// excerpt of one of them. The sender alone decides what is kept, and refers only to what it has sent since its last Hello or Welcome.

const (
	keptEvents = 8
	// minExcerpt is the size from which an event no longer fits into the window of DEFLATE, in base64 and with others.
	minExcerpt = 16 << 10
	maxKept    = 2 << 20
	// maxRest is how much of an event may be outside its excerpt before it is kept itself, as the next ones may repeat that too.
	maxRest = 4 << 10
	// anchorSize is that of the piece which is searched in the kept events.
	anchorSize = 64
)

// excerpt accompanies a large toSignalingNode.Event. Slots count from 1.
type excerpt struct {
	// The bytes Start to End of the event in the slot From are missing at the offset At.
	From, Start, End, At int `json:",omitzero"`
	Keep                 int `json:",omitzero"` // the slot that gets the whole event
}

func (x excerpt) size() int { return x.End - x.Start }

// sentEvents is the sender's end.
type sentEvents struct {
	slots [keptEvents][]byte
	uses  [keptEvents]uint64 // the value of count at each slot's last use
	count uint64
	// trimmed is count at the last trim.
	trimmed uint64
}

// shorten returns the envelope of a message with a large event.
func (s *sentEvents) shorten(m toSignalingNode) envelope {
	event := m.Event
	s.count++
	x := s.longestExcerpt(event)
	if x.From != 0 {
		s.uses[x.From-1] = s.count
		m.Event = slices.Concat(event[:x.At], event[x.At+x.size():])
	}
	if len(m.Event) > maxRest {
		oldest := slices.Index(s.uses[:], slices.Min(s.uses[:]))
		s.slots[oldest], s.uses[oldest], x.Keep = bytes.Clone(event), s.count, oldest+1
	}
	return envelope{ToDoor: &m, Excerpt: &x}
}

// longestExcerpt looks for the place of one piece from near the event's beginning, and extends that in both directions.
// A piece from its middle could be found at the wrong place of a text that repeats itself.
func (s *sentEvents) longestExcerpt(event []byte) (best excerpt) {
	at := len(event) / 16
	anchor := event[at : at+anchorSize]
	for i, kept := range s.slots {
		start := at
		if !bytes.HasPrefix(kept[min(at, len(kept)):], anchor) {
			start = bytes.Index(kept, anchor)
		}
		if start < 0 {
			continue
		}

		before, after := commonSuffix(kept[:start], event[:at]), commonPrefix(kept[start:], event[at:])
		x := excerpt{From: i + 1, Start: start - before, End: start + after, At: at - before}
		if x.size() >= minExcerpt && x.size() > best.size() {
			best = x
		}
	}
	return best
}

func commonPrefix(a, b []byte) (n int) {
	const step = 1024 // bytes.Equal is many times faster than the second loop
	limit := min(len(a), len(b))
	for n+step <= limit && bytes.Equal(a[n:n+step], b[n:n+step]) {
		n += step
	}
	for n < limit && a[n] == b[n] {
		n++
	}
	return n
}

func commonSuffix(a, b []byte) (n int) {
	for n < min(len(a), len(b)) && a[len(a)-1-n] == b[len(b)-1-n] {
		n++
	}
	return n
}

// trim frees the events if none has been used since the last call, and reports whether the receiver is to do the same.
func (s *sentEvents) trim() bool {
	isIdle := s.count != 0 && s.count == s.trimmed
	s.trimmed = s.count
	if isIdle {
		*s = sentEvents{}
	}
	return isIdle
}

// receivedEvents is the receiver's end.
type receivedEvents [keptEvents][]byte

var errExcerpt = errors.New("invalid excerpt")

// complete undoes sentEvents.shorten.
func (r *receivedEvents) complete(e envelope) error {
	if e.DropKept {
		*r = receivedEvents{}
	}
	x, m := e.Excerpt, e.ToDoor
	if x == nil {
		return nil
	}
	isSlot := func(n int) bool { return n >= 0 && n <= keptEvents }
	if m == nil || !isSlot(x.From) || !isSlot(x.Keep) {
		return errExcerpt
	}

	if x.From != 0 {
		kept := r[x.From-1]
		if !slices.IsSorted([]int{0, x.Start, x.End, len(kept)}) || x.At < 0 || x.At > len(m.Event) {
			return errExcerpt
		}
		m.Event = slices.Concat(m.Event[:x.At], kept[x.Start:x.End], m.Event[x.At:])
	}
	if len(m.Event) > maxKept {
		return errExcerpt
	}
	if x.Keep != 0 {
		r[x.Keep-1] = bytes.Clone(m.Event)
	}
	return nil
}
