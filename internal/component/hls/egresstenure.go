package hls

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

// contestTime is how long after a node has gone down another run may begin. Meanwhile a run reads its playlists
// before it replaces them.
const contestTime = time.Minute

// tenure is the publisher's right to write to the destination.
type tenure struct {
	full, live fence

	storedAt time.Time // of its last write
	askedAt  time.Time
	unsure   bool      // it has been idle, so its next playlist needs the word of the other nodes
	awakeAt  time.Time // of its first write since then

	down     int // see Members
	downAt   time.Time
	yielded  bool // another run has taken the playlist
	claimant silence
}

// entitle lets the run take the playlists, which it does once for each claim.
func (t *tenure) entitle() {
	t.full.entitled, t.live.entitled, t.full.doubted, t.live.doubted = true, true, true, true
	t.yielded, t.claimant = false, silence{}
}

func (t *tenure) noteWrite() {
	if t.storedAt = time.Now(); t.awakeAt.IsZero() {
		t.awakeAt = t.storedAt
	}
}

// mayWrite reports whether no other run has succeeded this one, as far as it can know.
func (p *publisher) mayWrite(ctx context.Context) bool {
	p.watchMembers()
	if p.takeMerged() {
		p.entitle()
	}
	if p.isIdle(p.storedAt) {
		p.unsure, p.awakeAt = true, time.Time{}
	}

	ask := (p.unsure || p.yielded) && time.Since(p.askedAt) >= askTime
	standing := p.runs.standing(ctx, p.tag, ask)
	if ask {
		p.askedAt = time.Now()
	}

	p.yielded = p.yielded || succeeds(standing, p.current().Claim)
	if p.yielded && ask && p.outlives(ctx, standing) {
		p.seat.Log().Warn("The run that had taken over an egress is gone, so this one continues the playlist")
		p.claim(newClaim(max(standing.Claim, p.current().Claim)))
		p.entitle()
	}

	p.setSucceeded(p.yielded)
	return !p.yielded
}

func (p *publisher) watchMembers() {
	down := p.runs.Members().Down
	if down > p.down {
		p.downAt = time.Now()
		p.change(func(st *egressState) { st.Contested = true })
	}
	p.down = down
}

// outlives reports whether the run that has succeeded this one has stopped without an end, as when its node died.
func (p *publisher) outlives(ctx context.Context, standing component.Standing) bool {
	names := p.names()
	found, err := p.inspect(ctx, cmp.Or(names.Live, names.Playlist))
	if err != nil || found.author == finisher || standing.Stage == component.Ended {
		return false
	}
	return p.claimant.isStale(fmt.Sprint(standing.Claim, standing.Updated, found.version), p.layout)
}

// mayList is mayWrite for the playlists. A segment that it stores in vain does no harm, but a playlist would.
func (p *publisher) mayList(ctx context.Context) bool {
	if p.unsure {
		if awaitsNodes := p.down > 0 && (p.awakeAt.IsZero() || time.Since(p.awakeAt) < reconnectTime); awaitsNodes {
			return false
		}
		if succeeds(p.runs.standing(ctx, p.tag, true), p.current().Claim) {
			return false
		}
	}

	if p.unsure || time.Since(p.downAt) < contestTime {
		p.full.doubted, p.live.doubted = true, true
	}
	p.unsure = false
	return true
}
