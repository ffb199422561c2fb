package recording

import (
	"slices"
	"time"
)

// markTolerance is how far before a mark a unit may be to stand for it, if the marked one is lost.
const markTolerance = 200 * time.Millisecond

// clockTolerance bounds the difference between two nodes' times for the same unit.
const clockTolerance = time.Second

// unit is a frame, or a packet of Fishjam's format.
type unit struct {
	timestamp uint32 // of RTP, which is the same on all nodes
	at        int64
	key       bool // decoding can begin here
	write     func(at int64) error
}

// mark is the last unit of a track in a part.
type mark struct {
	Timestamp uint32 `json:"t"`
	// Millis is its time since the end of the composed file. It relates the clocks of two nodes.
	Millis int64 `json:"m"`
	// Owner is trackKey.owner. It is the format marks-1.
	Owner uint32 `json:"o,omitzero"`
	// Connection is trackKey.connection. It is the format marks-2.
	Connection uint16 `json:"c,omitzero"`
}

// find returns the index of the last unit that the previous part has, or -1. That part has ended at
// end. A unit may be far before the mark, as when a publisher that has moved is read late. Its time
// must then agree, because a restarted source has the same track id and unrelated timestamps.
func (m mark) find(units []unit, clockRate int, end int64) int {
	for i, u := range slices.Backward(units) {
		before := time.Duration(float64(m.Timestamp-u.timestamp) / float64(clockRate) * float64(time.Second))
		byClock := time.Duration(end-u.at) + time.Duration(m.Millis)*time.Millisecond
		if before <= markTolerance || (before-byClock).Abs() <= clockTolerance {
			return i
		}
	}
	return -1
}

// from returns the units from an index on. If that one is not a keyframe, those that a decoder
// needs for it precede it with its time, so that they take no time to play.
func from(units []unit, first int) []unit {
	if first == len(units) {
		return nil
	}
	for first > 0 && !units[first].key {
		units[first-1].at = units[first].at
		first--
	}
	return units[first:]
}
