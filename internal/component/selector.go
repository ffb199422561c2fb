package component

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu"
)

// How long a component runs without the participant or the tracks of its Selection.
const (
	// arrivalWait applies to a new component, and is LiveKit's.
	arrivalWait = 30 * time.Second
	// returnWait applies after a move, a restart or the loss of a node. LiveKit's SDKs stop reconnecting sooner.
	returnWait = time.Minute
	// departureWait applies after a leave. It lets the last packets arrive.
	departureWait = time.Second
)

// presence is what a Selector knows of a participant, or of a track with a SID.
type presence int

const (
	departed presence = iota
	awaited
	interrupted
	present
)

// Selector applies a Selection to the tracks of a room.
type Selector struct {
	Selection
	changed chan struct{} // has a value after an update

	mu          sync.Mutex // follows Seat.mu
	participant presence
	endpoint    string                           // the participant's last one
	owners      []string                         // by rule, the last endpoint of its track
	named       []presence                       // by rule
	channels    map[*sfu.Track]lkpb.AudioChannel // of the selected tracks
}

// newSelector takes whether the component has run before. It returns nil for the whole room.
func newSelector(s *Selection, continues bool) *Selector {
	if s == nil {
		return nil
	}

	first := awaited
	if continues {
		first = interrupted
	}
	c := &Selector{Selection: *s, changed: make(chan struct{}, 1), participant: first, named: slices.Repeat([]presence{first}, len(s.Rules))}
	c.owners = make([]string, len(s.Rules))
	c.Rules = slices.Clone(s.Rules) // their SIDs may change
	return c
}

// update follows a notice that Seat.Notify has applied to its tracks and endpoints.
func (c *Selector) update(n sfu.Notice, tracks []*sfu.Track, others map[string]sfu.EndpointInfo) {
	c.mu.Lock()
	defer c.mu.Unlock()
	run.Wake(c.changed)

	if left, ok := n.(sfu.EndpointDeparted); ok {
		c.stopAwaiting(left.ID)
	}

	gone := departed
	if removed, ok := n.(sfu.EndpointRemoved); ok && removed.Interrupted() {
		gone = interrupted
	}

	if c.participant == present {
		c.participant = gone
	}
	for _, other := range others {
		if c.Participant != "" && participantOf(other).Name() == c.Participant {
			c.participant, c.endpoint = present, other.ID
		}
	}

	c.channels = map[*sfu.Track]lkpb.AudioChannel{}
	for i := range slices.Backward(c.Rules) {
		for _, t := range c.matches(i, gone, tracks, others) {
			c.channels[t] = c.Rules[i].Channel
		}
	}
}

// stopAwaiting ends the wait for what an endpoint had.
func (c *Selector) stopAwaiting(endpoint string) {
	if c.endpoint == endpoint && c.participant == interrupted {
		c.participant = departed
	}
	for i, owner := range c.owners {
		if owner == endpoint && c.named[i] == interrupted {
			c.named[i] = departed
		}
	}
}

// matches returns the tracks of a rule, and notes the presence of one with a SID.
func (c *Selector) matches(i int, gone presence, tracks []*sfu.Track, others map[string]sfu.EndpointInfo) (similar []*sfu.Track) {
	rule, state := &c.Rules[i], &c.named[i]
	for _, t := range tracks {
		owner := participantOf(others[t.Owner()])
		named := rule.SID != "" && owner.Name() == rule.Identity && livekit.TrackSID(t.Owner(), t.ID()) == rule.SID
		switch {
		case !named && !rule.describes(t, owner):
		case isLeftOver(t, owner):
			if named && *state != departed {
				*state = interrupted
			}
		case named:
			*state, c.owners[i] = present, t.Owner()
			return []*sfu.Track{t}
		default:
			similar = append(similar, t)
		}
	}
	if rule.SID == "" {
		return similar
	}

	if *state == present {
		*state = gone
	}
	switch {
	case *state != interrupted || len(similar) == 0:
		return nil
	case rule.Once:
		*state = departed
		return nil
	}
	rule.SID, *state = livekit.TrackSID(similar[0].Owner(), similar[0].ID()), present
	c.owners[i] = similar[0].Owner()
	return similar[:1]
}

// source is the presence of what the component ends with, and its name.
func (c *Selector) source() (best presence, name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.Participant != "" {
		return c.participant, "participant " + c.Participant
	}
	for i, rule := range c.Rules {
		if rule.SID != "" && c.named[i] >= best {
			best, name = c.named[i], "track "+rule.SID
		}
	}
	return best, name
}

// endWithSource ends the component when its source has gone.
func (c *Selector) endWithSource(ctx context.Context, s *Seat) error {
	waits := map[presence]time.Duration{departed: departureWait, awaited: arrivalWait, interrupted: returnWait}
	last := present
	var deadline <-chan time.Time // nil while the source is present

	for {
		state, name := c.source()
		if state == present {
			deadline = nil
		} else if state != last {
			deadline = time.After(waits[state])
		}
		last = state

		select {
		case <-ctx.Done():
			return nil
		case <-c.changed:
		case <-deadline:
			if state == awaited {
				return noSourceError(name)
			}
			s.log.Info("the component ends, because its source has gone", "source", name)
			s.cancel(nil)
			return nil
		}
	}
}

// Channel is where an audio track belongs in a stereo mix. The Selector may be nil.
func (c *Selector) Channel(t *sfu.Track) lkpb.AudioChannel {
	if c == nil {
		return lkpb.AudioChannel_AUDIO_CHANNEL_BOTH
	}
	channel, _ := c.lookUp(t)
	return channel
}

func (c *Selector) lookUp(t *sfu.Track) (_ lkpb.AudioChannel, selected bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	channel, selected := c.channels[t]
	return channel, selected
}
