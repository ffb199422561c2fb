//go:build e2e

package browser

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// lkRecent is a little above the time for which a participant reports what it has decoded.
const lkRecent = 1100 * time.Millisecond

// lkFacts are what the participants and the backend observe at one moment. They have no ids and no times.
type lkFacts map[string]string

// lkObservation is the result of a participant's function observe.
type lkObservation struct {
	State, Metadata string
	Sessions        int             // more than 1 after it has joined again
	Count           *int            // nil in the Go SDK
	Own             map[string]bool // whether each track is muted
	Left            map[string]string
	Lost            map[string]bool // whose connection quality has been LOST
	Interruptions   []string        // of a phone's peer connections
	Ignored         int             // close frames, by Android
	Others          map[string]struct {
		Attributes map[string]string
		Tracks     []lkObservedTrack
	}
}

type lkObservedTrack struct {
	Name, Stream    string
	Muted, Unwanted bool
	Decoded         int // a pitch or a label
}

// lkBackendObservation is that of livekit/backend.mjs.
type lkBackendObservation struct {
	Webhooks []struct{ Identity, Summary string }
	Room     *struct {
		Metadata                 string
		Participants, Publishers int
	}
	Participants []struct {
		Identity, State     string
		IsPublisher, Hidden bool
		Attributes          map[string]string
		Tracks              []struct {
			Name, Source, MimeType string
			Muted                  bool
			Width                  int
		}
	}
}

func lkMuted(muted bool) string { return map[bool]string{true: "muted", false: "unmuted"}[muted] }

// observe also reports whether a participant evidently waits for something.
func (m *lkRun) observe(counts bool) (facts lkFacts, waiting bool) {
	facts = lkFacts{}
	var b lkBackendObservation
	m.backend.call("observe", map[string]any{"room": m.room}, &b)
	participants := "participants"
	if slices.ContainsFunc(m.observers, func(o lkObserver) bool { return o.hidden }) {
		participants += ", of which some are hidden"
	}
	b.note(facts, counts, participants)
	for _, o := range m.observers {
		var v lkObservation
		o.call("observe", nil, &v)
		note := func(key, format string, args ...any) { facts[o.label+": "+key] = fmt.Sprintf(format, args...) }
		if note("state", "%s", v.State); strings.HasPrefix(v.State, "disconnected") {
			continue
		}
		if counts && v.Count != nil {
			note(participants, "%d", *v.Count)
		}
		v.noteOwn(note, func(kind string) bool { return strings.HasPrefix(facts["backend: "+kind+" of "+o.name], "muted") })
		waiting = v.noteOthers(note) || waiting || v.State != "connected" || v.lags(b, o.name)
	}
	return facts, waiting
}

type lkNote func(key, format string, args ...any)

// lags reports whether the backend knows other participants. livekit-server gathers such updates for up to 3 s.
func (v lkObservation) lags(b lkBackendObservation, self string) bool {
	visible := 0
	for _, p := range b.Participants {
		if p.Identity == self || p.Hidden {
			continue
		}
		if other, known := v.Others[p.Identity]; !known || !maps.Equal(other.Attributes, p.Attributes) || len(other.Tracks) != len(p.Tracks) {
			return true
		}
		visible++
	}
	return visible != len(v.Others)
}

func (v lkObservation) noteOwn(note lkNote, listedAsMuted func(kind string) bool) {
	if v.Sessions > 1 {
		note("has joined again", "yes")
	}
	if v.Metadata != "" {
		note("room metadata", "%s", v.Metadata)
	}
	for _, name := range v.Interruptions {
		note(strings.ToLower(name)+" connection", "interrupted")
	}
	for kind, muted := range v.Own {
		note(fmt.Sprintf("own %s, which the backend lists as %s", kind, lkMuted(listedAsMuted(kind))), "%s", lkMuted(muted))
	}
}

func (v lkObservation) noteOthers(note lkNote) (waiting bool) {
	for identity, reason := range v.Left {
		if note(identity, "left: %s", reason); v.Lost[identity] && reason == "CONNECTION_TIMEOUT" {
			note("quality of "+identity+" before it left", "LOST")
		}
	}
	for identity, p := range v.Others {
		note(identity, "present %v", p.Attributes)
		for _, t := range p.Tracks {
			decoded := "nothing"
			if t.Decoded != 0 {
				decoded = fmt.Sprint(t.Decoded)
			}
			note(t.Name+" of "+identity, "%s, %s, decodes %s", lkMuted(t.Muted), map[bool]string{true: "unwanted", false: "wanted"}[t.Unwanted], decoded)
			if t.Stream != "" && t.Decoded != 0 {
				note("stream state of the playing "+t.Name+" of "+identity, "%s", t.Stream)
			}
			waiting = waiting || t.Decoded == 0 && !t.Muted && !t.Unwanted
		}
	}
	return waiting
}

func (b lkBackendObservation) note(facts lkFacts, counts bool, participants string) {
	if b.Room != nil {
		if facts["backend: room"] = fmt.Sprintf("metadata %q", b.Room.Metadata); counts {
			facts["backend: "+participants], facts["backend: publishers"] = fmt.Sprint(b.Room.Participants), fmt.Sprint(b.Room.Publishers)
		}
	}
	for _, p := range b.Participants {
		facts["backend: "+p.Identity] = fmt.Sprintf("%s, publisher %v, %v", p.State, p.IsPublisher, p.Attributes)
		for _, t := range p.Tracks {
			facts["backend: "+t.Name+" of "+p.Identity] += fmt.Sprintf("%s, %s, %s, width %d", lkMuted(t.Muted), t.Source, t.MimeType, t.Width)
		}
	}
	webhooks := map[string]int{} // without their order, because livekit-server has none for simultaneous events
	for _, w := range b.Webhooks {
		key := strings.TrimSuffix("webhook: "+w.Summary+" of "+w.Identity, " of ")
		webhooks[key]++
		facts[key] = fmt.Sprint(webhooks[key])
	}
}

// lostSession reports whether a participant could not resume.
func (f lkFacts) lostSession() bool {
	for key, value := range f {
		if strings.HasSuffix(key, "has joined again") || strings.HasSuffix(key, ": state") && !slices.Contains(lkScriptedStates, value) {
			return true
		}
	}
	return false
}

var lkScriptedStates = []string{"connected", "disconnected: PARTICIPANT_REMOVED", "disconnected: DUPLICATE_IDENTITY", "disconnected: ROOM_DELETED"}
