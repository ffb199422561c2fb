package segments

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

// mayList reports whether no other run has succeeded this one, as far as the nodes know.
func (p *publisher) mayList(ctx context.Context) bool {
	if p.runs.Members().Down > 0 {
		p.change(func(st *egressState) { st.Contested = true })
	}
	if p.isIdle(p.lookedAt) {
		p.wokeAt, p.wasIdle = time.Now(), true
	}

	ask := !p.wokeAt.IsZero() || (p.yielded && time.Since(p.askedAt) >= askTime)
	standing := p.ask(ctx, ask)
	p.lookedAt = time.Now()
	if ask {
		p.askedAt = p.lookedAt
	}

	p.yielded = (p.yielded && !p.merged.Swap(false)) || succeeds(standing, p.current().Term) || p.hasLostName(ctx, standing)
	if p.yielded && ask && p.outlives(ctx, standing) {
		p.seat.Log().Warn("The run that had taken over an egress is gone, so this one continues the playlist")
		p.beginTerm(nextTerm(max(standing.Term, p.current().Term, p.rivalTerm)))
		p.yielded = false
	}

	p.change(func(*egressState) { p.succeeded = p.yielded })
	return !p.yielded
}

// outlives reports whether the run that has succeeded this one has stopped without an end, as when its node died.
func (p *publisher) outlives(ctx context.Context, standing component.Standing) bool {
	names := p.names()
	found, err := p.inspect(ctx, cmp.Or(names.Live, names.Playlist))
	p.rivalTerm = found.term

	isOver := err != nil || found.hasEnded() || standing.Stage == component.Ended || p.hasLostName(ctx, standing)
	return !isOver && p.rival.isStale(fmt.Sprint(standing.Term, standing.Updated, found.version), p.layout)
}

// ask returns what the cluster knows, after a request to the other nodes if that is wanted.
func (c *catalog) ask(ctx context.Context, wanted bool) component.Standing {
	standing := c.runs.standing(ctx, c.tag, c.component, wanted)
	isComplete := wanted && !standing.Partial && c.runs.Members().Down == 0
	if isComplete || time.Since(c.wokeAt) >= reconnectTime {
		c.wokeAt = time.Time{}
	}
	return standing
}

// hasLostName reports whether a later request has asked for the name of a playlist that this run cannot read.
func (c *catalog) hasLostName(ctx context.Context, s component.Standing) bool {
	if !c.isBlind || s.Taken == nil {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	names, taken := c.names(), s.Taken(ctx)
	return slices.Contains(taken, c.upload.KeyID(names.Playlist)) || (names.Live != "" && slices.Contains(taken, c.upload.KeyID(names.Live)))
}

// awaitsNodes reports whether a run that cannot read the playlists must leave them alone for now. After a pause, the
// store is often back before the other nodes are. A minority waits longer, but it may be all that is left.
func (c *catalog) awaitsNodes() bool {
	members := c.runs.Members()
	if 2*members.Down <= members.Count {
		if !c.minoritySince.IsZero() {
			c.minoritySince, c.wokeAt = time.Time{}, time.Now()
		}
		return !c.wokeAt.IsZero()
	}

	c.minoritySince = cmp.Or(c.minoritySince, time.Now())
	return time.Since(c.minoritySince) < minorityTime
}
