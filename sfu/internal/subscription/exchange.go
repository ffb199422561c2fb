package subscription

import (
	"cmp"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// When not all tracks fit into a client's offer (fit.go), those of recent speakers get the m-lines.
// Each exchange costs the client a negotiation, so these rules keep exchanges rare.
const (
	speakerCheck  = 250 * time.Millisecond
	exchangePause = 3 * time.Second  // between two exchanges
	recentSpeech  = 5 * time.Second  // a track that is left out qualifies for so long after speech
	minSilence    = 10 * time.Second // of a track that loses its m-line

	// maxSpares is how many m-lines of each kind are kept free for speakers, beyond those that fit. An
	// m-line must be inactive for a round before its next track, and a speaker should not wait for that.
	maxSpares = 4
)

// recency covers the tracks that the policy knows, and some more.
func (p *perTrack) recency(more []*forward.Track) forward.Recency {
	r := forward.Recency{}
	for _, t := range slices.Concat(more, p.waiting) {
		r.Add(t)
	}
	for _, l := range p.slots {
		if l.track != nil && l.phase != awaiting {
			r.Add(l.track)
		}
	}
	return r
}

// byPriority sorts a copy: audio before video, then recent speakers first, then unmuted tracks.
func (p *perTrack) byPriority(list []*forward.Track) []*forward.Track {
	if len(list) < 2 {
		return list
	}
	r, ranks := p.recency(list), make(map[*forward.Track]int64, len(list))
	for _, t := range list { // a mute during the sort must not change the order
		ranks[t] = r.Rank(t)
	}
	return slices.SortedStableFunc(slices.Values(list), func(a, b *forward.Track) int {
		return cmp.Or(cmp.Compare(a.Kind(), b.Kind()), cmp.Compare(ranks[b], ranks[a])) // "audio" < "video"
	})
}

// watchSpeakers looks for speakers among the tracks that are left out, for as long as there are any.
func (p *perTrack) watchSpeakers(after time.Duration) {
	if p.watching {
		return
	}
	p.watching = true
	p.After(after, func() {
		p.watching = false
		switch {
		case !slices.ContainsFunc(p.waiting, p.Receives):
		case !p.Negotiating() && p.exchangeSpeakers():
			p.Notify(NegotiationNeeded{})
			p.watchSpeakers(exchangePause)
		default:
			p.watchSpeakers(speakerCheck)
		}
	})
}

// exchangeSpeakers gives m-lines to recent speakers that are left out, and takes as many from the
// tracks that have been silent longest. It reports whether there were any.
func (p *perTrack) exchangeSpeakers() (exchanged bool) {
	r := p.recency(nil)
	speakers := slices.DeleteFunc(slices.Clone(p.waiting), func(t *forward.Track) bool {
		return !r.SpokeWithin(t, recentSpeech) || t.MutedBy() != "" || !p.Receives(t) || p.stillLeaving(t)
	})
	for _, t := range p.byPriority(speakers) {
		silent := p.longestSilent(t.Kind(), r)
		if silent == nil || r.SpokeWithin(silent.track, minSilence) {
			continue
		}
		spare := p.takeSpare(t.Kind())
		if spare == nil {
			continue
		}
		p.place(spare, t)
		left := silent.track
		p.withdraw(left.Owner(), []*forward.Track{left})
		silent.spare = true
		p.waiting = append(without(p.waiting, []*forward.Track{t}), left)
		p.Notify(Added{Endpoint: t.Owner(), Tracks: []*forward.Track{t}})
		exchanged = true
	}
	return exchanged
}

// longestSilent is the slot whose track deserves it least; nil: none can be taken.
func (p *perTrack) longestSilent(kind forward.Kind, r forward.Recency) (found *slot) {
	for _, l := range p.slots {
		if l.kind == kind && l.phase == carrying && l.mapped && (found == nil || r.Rank(l.track) <= r.Rank(found.track)) {
			found = l
		}
	}
	return found
}

// takeSpare returns a spare slot that is ready, or a new one; nil: all are waiting for a round.
func (p *perTrack) takeSpare(kind forward.Kind) *slot {
	spares := 0
	for _, l := range p.slots {
		if l.kind != kind || !l.spare {
			continue
		}
		if l.phase == idle {
			return l
		}
		spares++
	}
	if spares >= maxSpares {
		return nil
	}
	return p.addSlot(kind)
}
