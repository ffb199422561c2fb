package egress

// A recording outlasts the meetings of its room, see component.ByMeeting. Its output describes the present meeting,
// and has the Files of all. A meeting that has ended gets a further output without a component, so the egress waits
// for its delivery, and reports its failure, as for any other.

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

// completedKey is the key in record.Outputs for a component.OutputName.ID. Those of one component sort by time.
func completedKey(kind, id string) string { return kind + " " + id }

func isCompleted(key string) bool { return strings.Contains(key, " ") }

func (r record) hasCompleted() bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(r.Outputs)), isCompleted)
}

// keyOf is where the record has the output with a component.OutputName.ID.
func (r record) keyOf(kind, id string) string {
	key := completedKey(kind, id)
	if _, exists := r.Outputs[key]; exists {
		return key
	}
	return kind
}

// change turns the report of a component into a change of the known record.
func (given tag) change(known record, p component.Progress, o output) record {
	r, kind := given.Record, given.Output
	if key := known.keyOf(kind, p.Component); key != kind {
		present := r.Outputs[kind]
		present.Files = o.Files
		o.Files, o.Component = nil, ""
		return r.with(kind, present).with(key, o)
	}

	// A component that was ending by itself has reported that here, and its result follows.
	if p.Completes != "" && known.Outputs[kind].Stage < component.Ending {
		r = r.with(completedKey(kind, p.Completes), output{Node: o.Node, Stage: component.Ending, Updated: o.Updated, Left: o.Updated})
	}
	return r.with(kind, o)
}

// result is at, with the first meeting that has a file or a playlist in the place of the present one.
func (r record) result(kind string, now time.Time) output {
	o := r.at(kind, now)
	for _, key := range slices.Sorted(maps.Keys(r.Outputs)) {
		first := r.Outputs[key]
		if strings.HasPrefix(key, completedKey(kind, "")) && first.Location != "" {
			o.Location, o.LiveLocation = first.Location, first.LiveLocation
			o.Size, o.Duration = first.Size, first.Duration
			o.Segments, o.Left = first.Segments, first.Left
			break
		}
	}
	return o
}
