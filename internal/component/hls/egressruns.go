package hls

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

const (
	// askTime bounds a request to the other nodes.
	askTime = 2 * time.Second
	// idleTime is how much longer than a segment a run must have stored nothing, for another to have succeeded it.
	idleTime = 3 * time.Second
	// reconnectTime is how long such a run waits for nodes that are down. The store is often back before they are.
	reconnectTime = 10 * time.Second
	// staleTime is how much longer than two segments another run must have been quiet to count as dead.
	staleTime = 30 * time.Second
)

// Members describes the nodes of a cluster that can run an egress.
type Members struct {
	Count int // with this one
	Down  int // of those
	Rank  int // of this one's name
}

// ownBlock is the first number from a given one that begins one of this node's blocks of spareNumbers.
func (m Members) ownBlock(number int) int {
	block := (number + spareNumbers - 1) / spareNumbers
	for block%m.Count != m.Rank {
		block++
	}
	return block * spareNumbers
}

// Runs tells a run of an egress about the other runs.
type Runs struct {
	Standings component.Standings
	Members   func() Members
}

func (r Runs) standing(ctx context.Context, tag string, ask bool) component.Standing {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	return r.Standings(ctx, tag, ask)
}

// knowsOfEnd reports whether an egress has ended whose component this node does not find.
func (r Runs) knowsOfEnd(tag string) bool {
	members, standing := r.Members(), r.standing(context.Background(), tag, false)
	return tag == "" || 2*members.Down < members.Count || standing.Stopped || standing.Stage == component.Ended
}

// succeeds reports whether another run has continued or ended the egress of the run with a claim.
func succeeds(s component.Standing, claim int64) bool {
	return s.Claim > claim || (s.Stage == component.Ended && s.Reporter != claim)
}

// newClaim is greater than a known one, whatever the nodes' clocks say.
func newClaim(known int64) int64 { return max(known+1, time.Now().UnixMilli()) }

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
