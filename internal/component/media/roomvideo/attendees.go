package roomvideo

import (
	"cmp"
	"slices"

	"github.com/fjord-media/fjord/sfu"
)

// attendee is a participant that has published a camera or has spoken. One that only listens has no tile.
type attendee struct {
	owner       string
	track       *sfu.Track // its camera, or else its microphone; nil: it has neither now
	seen        int64      // when it last had a track
	spoke       int64      // when it last did; 0: never
	placeholder *tile
}

// attendees are in the order of their arrival.
type attendees []*attendee

// follow adapts to the room's tracks. A participant whose audio has no levels counts as having spoken once, when
// that audio begins, so that it does not displace later speakers.
func (all *attendees) follow(tracks []*sfu.Track, isParticipant func(owner string) bool, now int64) {
	known := map[string]*attendee{}
	for _, a := range *all {
		a.track, known[a.owner] = nil, a
	}
	for _, t := range tracks {
		speaks, _ := t.Speech()
		a := known[t.Owner()]
		speaks = speaks || (a == nil || a.spoke == 0) && t.LacksLevels() && isParticipant(t.Owner())
		speaks = speaks && t.Kind() == sfu.Audio && t.MutedBy() == ""
		if t.Screen() || a == nil && !speaks && t.Kind() != sfu.Video {
			continue
		}
		if a == nil {
			a = &attendee{owner: t.Owner(), placeholder: newPlaceholder()}
			*all, known[a.owner] = append(*all, a), a
		}
		if a.track == nil || a.track.Kind() != sfu.Video && t.Kind() == sfu.Video {
			a.track = t
		}
		a.seen = now
		if speaks {
			a.spoke = now
		}
	}
	*all = slices.DeleteFunc(*all, func(a *attendee) bool { return now-a.seen > int64(returnWait) })
}

// speakersWithout returns the tracks of those that have spoken and own none of the videos.
func (all attendees) speakersWithout(videos []*sfu.Track) (tracks []*sfu.Track) {
	for _, a := range all {
		if a.track != nil && a.spoke != 0 && !slices.ContainsFunc(videos, func(t *sfu.Track) bool { return t.Owner() == a.owner }) {
			tracks = append(tracks, a.track)
		}
	}
	return tracks
}

// placeholders returns slots for those whose camera is not among the videos, as many as the videos
// leave room for. The latest speakers are preferred.
func (all attendees) placeholders(videos []slot, now int64) (slots []slot) {
	absent := slices.DeleteFunc(slices.Clone(all), func(a *attendee) bool {
		return a.track == nil || slices.ContainsFunc(videos, func(s slot) bool { return s.track.Owner() == a.owner && !s.track.Screen() })
	})
	slices.SortStableFunc(absent, func(a, b *attendee) int { return cmp.Compare(b.spoke, a.spoke) })
	for _, a := range absent[:min(len(absent), max(0, maxTiles-len(videos)))] {
		slots = append(slots, slot{track: a.track, tile: a.placeholder, seen: now, placeholder: true})
	}
	return slots
}
