package subscription

import (
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// perTrack gives each track an m-line of its own, so each change needs a negotiation.
type perTrack struct {
	table
	waiting  []*forward.Track // do not fit into the client's offer, or the client may not receive them
	leftOut  bool             // the log has that some do not fit
	watching bool             // see watchSpeakers
}

func (p *perTrack) Apply(c Change) {
	negotiate := false
	switch c := c.(type) {
	case Published:
		negotiate = p.published(c.Tracks)
	case Unpublished:
		p.withdraw(c.Endpoint, c.Tracks)
		negotiate = true
	case Left:
		negotiate = p.left(c.Endpoint, c.Tracks, c.Reason)
	case Absent:
		p.absent(c.Endpoint)
	case AbsenceEnded:
		negotiate = p.absenceEnded(c)
	case RulesChanged:
		p.withdrawForbidden()
		p.admitWaiting()
		negotiate = true
	case Answered:
		negotiate = p.releaseLeaving()
		negotiate = p.admitWaiting() || negotiate || p.awaitsConfirmation()
	case Applied:
		p.applied = true
		for _, l := range p.slots {
			p.start(l, forward.Subscription{})
		}
	default:
		p.apply(c)
	}
	if negotiate {
		p.Notify(NegotiationNeeded{})
	}
}

// Admit leaves the other tracks waiting. The client does not know of those.
func (p *perTrack) Admit(list []*forward.Track) (admitted []*forward.Track) {
	for _, t := range p.byPriority(list) {
		l := p.find(func(l *slot) bool { return l.kind == t.Kind() && l.phase == idle && !l.spare })
		if !p.Receives(t) || p.stillLeaving(t) || l == nil && !p.cost.fits(p.Lines(), t.Kind()) {
			p.waiting = append(p.waiting, t)
			continue
		}
		if l == nil || p.Style.FreshLines && l.mid != "" && p.cost.fits(p.Lines(), t.Kind()) {
			l = p.addSlot(t.Kind())
		}
		p.place(l, t)
		admitted = append(admitted, t)
	}
	if slices.ContainsFunc(p.waiting, p.Receives) {
		p.watchSpeakers(speakerCheck)
	}
	return admitted
}

// stillLeaving reports whether the client has yet to learn that an earlier track of the same id is
// gone. It would take that for the end of the new one.
func (p *perTrack) stillLeaving(t *forward.Track) bool {
	l := p.slotOfID(t.ID())
	return l != nil && l.phase == leaving
}

// published gives awaiting slots to the tracks that replace theirs, and admits the other tracks.
func (p *perTrack) published(list []*forward.Track) (negotiate bool) {
	var rest []*forward.Track
	for _, t := range list {
		l := p.find(func(l *slot) bool { return l.phase == awaiting && refOf(l.track) == refOf(t) })
		switch {
		case l == nil:
			rest = append(rest, t)
		case p.Receives(t) && l.decodes(t) && t.Simulcast() == l.track.Simulcast():
			p.Notify(Continued{Old: l.track, New: t})
			l.carry(t)
			if p.applied || l.ended != nil || l.inherited != nil {
				p.start(l, forward.Subscription{})
			}
		default:
			p.withdraw(t.Owner(), []*forward.Track{l.track})
			rest, negotiate = append(rest, t), true
		}
	}
	admitted := p.Admit(rest)
	p.announce(rest, admitted)
	return negotiate || len(admitted) > 0
}

// admitWaiting follows an answer, which has shown what fits and which slots are idle.
func (p *perTrack) admitWaiting() (negotiate bool) {
	if !slices.ContainsFunc(p.waiting, p.Receives) {
		p.leftOut = false
		return false
	}
	waiting := p.waiting
	p.waiting = nil
	admitted := p.Admit(waiting)
	p.announce(waiting, admitted)
	if at := slices.IndexFunc(p.waiting, p.Receives); at >= 0 && !p.leftOut && !p.stillLeaving(p.waiting[at]) {
		p.leftOut = true
		first := p.waiting[at]
		p.Log.Warn("not all tracks are sent to the client: its offer would grow too large", "m_lines", len(p.slots),
			"left_out", len(p.waiting), "first_endpoint_id", first.Owner(), "first_track_id", first.ID())
	}
	return len(admitted) > 0
}

// awaitsConfirmation reports whether another negotiation would free a slot for a track that does not fit.
func (p *perTrack) awaitsConfirmation() bool {
	return p.leftOut && p.find(func(l *slot) bool { return l.phase == unconfirmed }) != nil
}

// withdraw takes tracks off their slots. A client finds a removed track only in its map of mids, so
// one that is not mapped yet is reported after the next answer.
func (p *perTrack) withdraw(endpoint string, list []*forward.Track) {
	var ids []string
	p.waiting = without(p.waiting, list)
	for _, t := range list {
		switch l := p.slotOf(t); {
		case l == nil:
		case l.mapped:
			l.release()
			ids = append(ids, t.ID())
		default:
			l.phase, l.target = leaving, forward.Target{}
		}
	}
	if len(ids) > 0 {
		p.Notify(Removed{Endpoint: endpoint, TrackIDs: ids})
	}
}

// withdrawForbidden has the tracks that the client may not receive wait, like those that do not fit.
func (p *perTrack) withdrawForbidden() {
	for _, l := range p.slots {
		t, live := l.track, l.phase == carrying
		if !live && l.phase != awaiting || p.Receives(t) {
			continue
		}
		p.withdraw(t.Owner(), []*forward.Track{t})
		if live {
			p.waiting = append(p.waiting, t)
		}
	}
}

// releaseLeaving reports the leaving tracks that the answer has just mapped.
func (p *perTrack) releaseLeaving() (negotiate bool) {
	gone := map[string][]string{}
	for _, l := range p.slots {
		if l.phase == leaving && l.mapped {
			gone[l.owner()] = append(gone[l.owner()], l.track.ID())
			l.release()
		}
	}
	for endpoint, ids := range gone {
		p.Notify(Removed{Endpoint: endpoint, TrackIDs: ids})
	}
	return len(gone) > 0
}

// left releases leaving slots too: the end of an endpoint makes the client forget all its tracks.
func (p *perTrack) left(endpoint string, list []*forward.Track, reason string) (negotiate bool) {
	p.withdraw(endpoint, list)
	for _, l := range p.slots {
		if l.phase == leaving && l.owner() == endpoint {
			l.release()
		}
	}
	p.Notify(EndpointRemoved{Endpoint: endpoint, Reason: reason})
	return len(list) > 0
}

// absent keeps an endpoint's slots. The client learns only that its speech has ended.
func (p *perTrack) absent(endpoint string) {
	p.waiting = slices.DeleteFunc(p.waiting, func(t *forward.Track) bool { return t.Owner() == endpoint })
	for _, l := range p.slots {
		if l.phase != carrying || l.owner() != endpoint {
			continue
		}
		if on, _ := l.track.Speech(); on && l.stream != nil {
			p.Notify(Speech{Track: l.track})
		}
		l.await()
	}
}

func (p *perTrack) absenceEnded(c AbsenceEnded) (negotiate bool) {
	var gone []*forward.Track
	for _, l := range p.slots {
		if l.phase == awaiting && l.owner() == c.Endpoint {
			gone = append(gone, l.track)
		}
	}
	if c.Left {
		return p.left(c.Endpoint, gone, c.Reason)
	}
	p.withdraw(c.Endpoint, gone)
	return len(gone) > 0
}
