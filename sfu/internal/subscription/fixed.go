package subscription

import (
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// fixed is for a client that negotiates once. When a track that it receives ends, the slot keeps the
// negotiated SSRC and codec, and the next such track of the same endpoint continues that stream.
type fixed struct {
	table
	takes    func(owner string) bool
	waiting  []*forward.Track // the client may not receive them
	answered bool
}

func (f *fixed) Apply(c Change) {
	switch c := c.(type) {
	case Published:
		f.offer(c.Tracks)
	case Unpublished:
		f.withdraw(c.Endpoint, c.Tracks)
	case Left:
		f.withdraw(c.Endpoint, c.Tracks)
		f.Notify(EndpointRemoved{Endpoint: c.Endpoint, Reason: c.Reason})
	case RulesChanged:
		f.rulesChanged()
	case Outdated:
		f.forgetTracks()
	case Applied:
		f.applied = true
		f.startAll()
	default:
		f.apply(c)
	}
}

func (f *fixed) Reply(o jsep.Offer, sdp string) (map[string]jsep.Reply, map[string]string, error) {
	f.answered = true
	return f.table.Reply(o, sdp)
}

// Admit keeps the room's order, because a player takes the first tracks.
func (f *fixed) Admit(list []*forward.Track) (admitted []*forward.Track) {
	if f.answered {
		f.resume(list)
		return nil
	}
	for _, t := range list {
		switch {
		case !f.takes(t.Owner()):
		case !f.Receives(t):
			f.waiting = append(f.waiting, t)
		default:
			l := f.find(func(l *slot) bool { return l.kind == t.Kind() && l.phase == idle })
			if l == nil {
				l = f.addSlot(t.Kind())
			}
			f.place(l, t)
			admitted = append(admitted, t)
		}
	}
	return admitted
}

func (f *fixed) offer(list []*forward.Track) {
	admitted := f.Admit(list)
	f.announce(list, admitted)
	if len(admitted) > 0 {
		f.Notify(NegotiationNeeded{})
	}
}

// resume gives awaiting slots to the tracks that replace theirs: first by id, then by role.
func (f *fixed) resume(list []*forward.Track) {
	sameID := func(l *slot, t *forward.Track) bool { return l.track.ID() == t.ID() }
	sameRole := func(l *slot, t *forward.Track) bool { return l.track.Screen() == t.Screen() }
	awaits := func(l *slot, t *forward.Track) bool {
		return l.phase == awaiting && l.sending && l.owner() == t.Owner() && l.kind == t.Kind()
	}
	rest := slices.Clone(list)
	for _, preferred := range []func(*slot, *forward.Track) bool{sameID, sameRole} {
		rest = slices.DeleteFunc(rest, func(t *forward.Track) bool {
			l := f.find(func(l *slot) bool { return awaits(l, t) && l.decodes(t) && preferred(l, t) })
			switch {
			case l == nil:
			case f.Receives(t):
				l.carry(t)
			default:
				f.waiting = append(f.waiting, t)
			}
			return l != nil
		})
	}
	for _, t := range rest {
		if f.find(func(l *slot) bool { return awaits(l, t) && sameRole(l, t) }) != nil {
			f.Log.Warn("the source has changed its codec, so the player must connect again", "track_id", t.ID(), "codec", t.Config().Codec)
			f.Notify(SourceChanged{})
		}
	}
	if f.applied {
		f.startAll()
	}
}

func (f *fixed) startAll() {
	for _, l := range f.slots {
		var s forward.Subscription
		if l.phase == carrying && l.track.Simulcast() { // a player cannot ask for a layer
			s.Target.RID = "h"
		}
		f.start(l, s)
	}
}

func (f *fixed) withdraw(endpoint string, list []*forward.Track) {
	var ids []string
	f.waiting = without(f.waiting, list)
	for _, t := range list {
		if l := f.slotOf(t); l != nil && l.phase == carrying {
			f.vacate(l)
			ids = append(ids, t.ID())
		}
	}
	if len(ids) > 0 {
		f.Notify(Removed{Endpoint: endpoint, TrackIDs: ids})
	}
}

func (f *fixed) vacate(l *slot) {
	if l.mapped {
		l.await()
		l.target = forward.Target{}
	} else {
		l.release()
	}
}

func (f *fixed) rulesChanged() {
	waiting := f.waiting
	f.waiting = nil
	for _, l := range f.slots {
		if t := l.track; l.phase == carrying && !f.Receives(t) {
			f.withdraw(t.Owner(), []*forward.Track{t})
			waiting = append(waiting, t)
		}
	}
	f.offer(waiting)
}

// forgetTracks has all slots await their tracks, which Admit gives them again.
func (f *fixed) forgetTracks() {
	f.waiting = nil
	for _, l := range f.slots {
		if l.phase == carrying {
			f.vacate(l)
		}
	}
}
