package sfu

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/jsep"
	"github.com/fjord-media/fjord/sfu/signal"
)

// What a websocket client's session does about absent endpoints (absence.go). The slots of their
// tracks are stale: the client still has them, but nothing is sent.

// markAbsent keeps an endpoint and its slots without telling the client.
func (s *session) markAbsent(e EndpointInfo) {
	if s.absent == nil {
		s.absent = map[string]EndpointInfo{}
	}
	s.absent[e.ID] = e
	s.waiting = slices.DeleteFunc(s.waiting, func(t *Track) bool { return t.Owner() == e.ID })
	for _, l := range s.slots {
		if l.track == nil || l.leaving || l.stale || l.track.Owner() != e.ID {
			continue
		}
		if speech, _ := l.track.Speech(); speech && l.down != nil {
			s.tell(signal.VADNotification{TrackID: l.track.ID(), Status: status(false)})
		}
		l.stale, l.ended = true, cmp.Or(l.down, l.ended)
		l.unlink()
	}
}

// returns reports whether an endpoint that joins was only absent. Then the client learns what has changed.
func (s *session) returns(e EndpointInfo) bool {
	before, absent := s.absent[e.ID]
	delete(s.absent, e.ID)
	if absent && (before.Identity != e.Identity || !sameJSON(before.Metadata, e.Metadata)) {
		s.notice(EndpointUpdated{Endpoint: e})
	}
	return absent
}

// continueTracks gives stale slots to the tracks that replace theirs, and returns the other tracks.
// withdrawn reports a slot that could not go on.
func (s *session) continueTracks(list []*Track) (rest []*Track, withdrawn bool) {
	for _, t := range list {
		at := slices.IndexFunc(s.slots, func(l *slot) bool { return l.stale && l.track.Owner() == t.Owner() && l.track.ID() == t.ID() })
		switch {
		case at < 0:
			rest = append(rest, t)
		case s.peer.rules.Receives(t) && decodesAs(t, s.slots[at].track) && t.Simulcast() == s.slots[at].track.Simulcast():
			s.continueSlot(s.slots[at], t)
		default:
			s.withdraw(t.Owner(), []*Track{s.slots[at].track})
			rest, withdrawn = append(rest, t), true
		}
	}
	return rest, withdrawn
}

// decodesAs reports whether a client can decode a track with the codec that it has negotiated for another.
func decodesAs(t, negotiated *Track) bool {
	codec := func(t *Track) jsep.Codec {
		return jsep.Codec{Name: t.config.Codec, ClockRate: t.config.ClockRate, FMTP: t.config.FMTP}
	}
	return jsep.Continues(codec(negotiated), codec(t))
}

func (s *session) continueSlot(l *slot, t *Track) {
	old := l.track
	l.track, l.stale = t, false
	if wanted, ok := s.targets[old]; ok {
		s.targets[t] = wanted
		delete(s.targets, old)
	}
	if !sameJSON(old.Metadata(), t.Metadata()) {
		s.notice(TrackUpdated{Track: t, Metadata: t.Metadata()})
	}
	if old.MutedBy() != t.MutedBy() {
		s.notice(TrackMuted{Track: t, By: t.MutedBy()})
	}
	for _, rid := range t.config.RIDs {
		if disabled := slices.Contains(t.Disabled(), rid); disabled != slices.Contains(old.Disabled(), rid) {
			s.notice(EncodingToggled{Track: t, RID: rid, Disabled: disabled})
		}
	}
	if l.ended != nil || l.inherited != nil {
		s.link(l)
	} else {
		s.settle() // the client may have applied the answer meanwhile
	}
}

// dropStale tells the client of the tracks, and perhaps the endpoint, that have not returned.
func (s *session) dropStale(id string) {
	var stale []*Track
	for _, l := range s.slots {
		if l.stale && l.track.Owner() == id {
			stale = append(stale, l.track)
		}
	}
	if _, absent := s.absent[id]; absent {
		delete(s.absent, id)
		s.removed(EndpointRemoved{ID: id, Tracks: stale})
	} else if len(stale) > 0 {
		s.notice(TracksUnpublished{Endpoint: id, Tracks: stale})
	}
}

// publicID is the id under which a client's new track is published. The published SDKs give their
// tracks new ids when they join again, so a former track of the same kind and metadata lends its id.
// unmuted reports that the server had not muted that track.
func (s *session) publicID(t TrackInfo, offered map[string]string) (id string, unmuted bool) {
	if s.extended || time.Since(s.began) > republishLimit {
		return t.ID, false
	}
	at := slices.IndexFunc(s.former, func(o TrackInfo) bool { return o.ID == t.ID })
	if at < 0 {
		at = slices.IndexFunc(s.former, func(o TrackInfo) bool {
			for _, id := range offered {
				if id == o.ID {
					return false
				}
			}
			return o.Kind == t.Kind && sameJSON(o.Metadata, t.Metadata)
		})
	}
	if at < 0 {
		return t.ID, false
	}
	former := s.former[at]
	s.former = slices.Delete(s.former, at, at+1)
	return former.ID, former.MutedBy != MutedByServer
}

func sameJSON(a, b any) bool {
	return reflect.DeepEqual(signal.Value(rawJSON(a)), signal.Value(rawJSON(b)))
}

func sameState(a, b TrackInfo) bool {
	return a.MutedBy == b.MutedBy && sameJSON(a.Metadata, b.Metadata)
}
