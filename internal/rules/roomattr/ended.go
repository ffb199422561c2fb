package roomattr

import (
	"encoding/json"
	"slices"
)

// RecordingsEnd is the attribute that has an End. As part of the room's record, it also reaches a recording that is
// moving or suspended at that moment.
const RecordingsEnd = "fjord.recording.end"

// End is the last time that a host or the backend has ended a meeting which was being recorded. It is part of the
// format by-meeting-1.
type End struct {
	At         int64    // in Unix microseconds; it only grows
	Components []string // that were recording; a later one has nothing of that meeting
}

// LastEnd is zero if there has been none.
func LastEnd(attributes map[string]string) (e End) {
	_ = json.Unmarshal([]byte(attributes[RecordingsEnd]), &e) // most rooms have none
	return e
}

// Of is At for one of the Components, and otherwise 0.
func (e End) Of(component string) int64 {
	if slices.Contains(e.Components, component) {
		return e.At
	}
	return 0
}

// Changes write the attribute.
func (e End) Changes() map[string]string {
	text, _ := json.Marshal(e) // plain data
	return map[string]string{RecordingsEnd: string(text)}
}
