package segments

import (
	"context"
	"hash/crc32"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

const (
	// spareNumbers are skipped after a crash, because the dead run may have used some.
	spareNumbers = 1000
	// askTime bounds a request to the other nodes.
	askTime = 2 * time.Second
	// idleTime is how much longer than a segment a run must have stored nothing, for another to have succeeded it.
	idleTime = 3 * time.Second
	// reconnectTime is how long such a run waits for nodes that are down. The store is often back before they are.
	reconnectTime = 10 * time.Second
	// minorityTime is how long a node that reaches only a minority writes no playlist that it cannot read.
	minorityTime = 2 * time.Minute
	// staleTime is how much longer than two segments another run must have been quiet to count as dead.
	staleTime = 30 * time.Second
)

// Members describes the nodes of a cluster that can run an egress.
type Members struct {
	Count int // with this one
	Down  int // of those
	Slot  int // of this one, see SlotOf; 0: it is not distributed
}

// slots is how many nodes can have blocks of their own. The numbers after a first crash still have five digits.
const slots = 90

// SlotOf decides which blocks of numbers are a node's. It hashes the name, because the nodes on two sides of a network
// partition may disagree on the members. The sorted names of those only settle collisions.
func SlotOf(self string, names []string) int {
	var taken []int
	take := func(name string) int {
		slot := int(crc32.ChecksumIEEE([]byte(name)) % slots)
		for len(taken) < slots && slices.Contains(taken, slot) {
			slot = (slot + 1) % slots
		}
		taken = append(taken, slot)
		return slot + 1
	}

	for _, name := range names {
		if name < self {
			take(name)
		}
	}
	return take(self)
}

// ownBlock is the first number from a given one that begins one of this node's blocks of spareNumbers.
func (m Members) ownBlock(number int) int {
	block := (number + spareNumbers - 1) / spareNumbers
	for m.Slot != 0 && block%slots != m.Slot%slots {
		block++
	}
	return block * spareNumbers
}

// Runs tells a run of an egress about the other runs.
type Runs struct {
	Standings component.Standings
	Members   func() Members
}

func (r Runs) standing(ctx context.Context, tag, output string, ask bool) component.Standing {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	return r.Standings(ctx, tag, output, ask)
}

// KnowsOfEnd reports whether an egress has ended whose component this node does not find.
func (r Runs) KnowsOfEnd(tag string) bool {
	members, standing := r.Members(), r.standing(context.Background(), tag, "", false)
	return tag == "" || 2*members.Down < members.Count || standing.Stopped || standing.Stage == component.Ended
}

// HasCompleted reports whether the playlists of a meeting have ended, although their component may continue.
func (r Runs) HasCompleted(tag, output string) bool {
	standing := r.standing(context.Background(), tag, output, false)
	return standing.Completed && standing.Stage == component.Ended
}

// succeeds reports whether another run has continued or ended the egress of the run with a term.
func succeeds(s component.Standing, term int64) bool {
	return s.Term > term || (s.Stage == component.Ended && s.Reporter != term)
}

// nextTerm is greater than a known one, whatever the nodes' clocks say.
func nextTerm(known int64) int64 { return max(known+1, time.Now().UnixMilli()) }

func (l layout) isIdle(since time.Time) bool { return time.Since(since) > l.duration()+idleTime }

// silence measures how long another run has changed nothing.
type silence struct {
	sign  string
	since time.Time
}

// isStale takes something that changes while that run lives.
func (s *silence) isStale(sign string, l layout) bool {
	if s.since.IsZero() || sign != s.sign {
		s.sign, s.since = sign, time.Now()
	}
	return time.Since(s.since) > 2*l.duration()+staleTime
}
