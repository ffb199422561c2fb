package sfu

import (
	"slices"
	"strings"

	"github.com/fjord-media/fjord/sfu/jsep"
)

// Limits of a client's offer. What is larger ends the client: its socket takes no
// larger message, and jsep no more m-lines. Browsers describe every codec on every
// m-line, so that 180 cameras with microphones are enough.
const (
	maxOfferSize  = 1 << 20 // bytes, as JSON
	maxOfferLines = jsep.MaxLines
)

// Shares of these limits, in eighths. What is left is for what the client publishes
// itself, and its metadata.
const (
	shareUnknown = 4 // for video, before the client's first offer has shown how it writes them
	shareVideo   = 6
	shareAudio   = 7 // hearing somebody matters more than seeing them
)

// firstVideos is how many videos the first round has. A browser takes much longer to set up a video
// m-line than an audio one, and no audio plays before the round ends.
const firstVideos = 12

// offerCost is what m-lines cost in a client's offers.
type offerCost struct {
	known        bool
	audio, video int // bytes of one on which the client receives
	own          int // bytes of all the rest
	ownLines     int
}

// usualCost is that of Chromium, which writes the longest offers.
func usualCost() offerCost { return offerCost{audio: 1000, video: 5000} }

// measure learns from an offer.
func (c *offerCost) measure(o jsep.Offer, text string) {
	sections := strings.Split(text, "\nm=")
	c.known, c.own, c.ownLines = true, jsonSize(sections[0]), 0
	for i, l := range o.Lines {
		if i+1 >= len(sections) {
			break
		}
		size := jsonSize(sections[i+1])
		switch {
		case l.Direction != jsep.RecvOnly:
			c.own += size
			c.ownLines++
		case l.Kind == string(Audio):
			c.audio = max(c.audio, size)
		default:
			c.video = max(c.video, size)
		}
	}
}

// jsonSize is how long a text is in JSON, but for its quotes.
func jsonSize(s string) int {
	return len(s) + strings.Count(s, "\n") + strings.Count(s, "\r") + strings.Count(s, `"`)
}

// fits reports whether the client can be asked for one more m-line.
func (s *session) fits(kind Kind) bool {
	c, lines, size := s.cost, s.cost.ownLines+1, s.cost.own
	count := func(k Kind) {
		if k == Audio {
			size += c.audio
		} else {
			size += c.video
		}
	}
	count(kind)
	videos := 0
	for _, l := range s.slots {
		lines++
		if count(l.kind); l.kind == Video {
			videos++
		}
	}
	share := shareVideo
	switch {
	case !c.known && kind == Video && videos >= firstVideos && s.peer.options.OneOffer == nil:
		return false
	case !c.known && (kind == Video || s.peer.options.OneOffer != nil):
		share = shareUnknown
	case kind == Audio:
		share = shareAudio
	}
	return size <= maxOfferSize/8*share && lines <= maxOfferLines/8*share
}

// admit gives tracks a place in the next offer and returns those that got one. The
// others wait, and the client does not know of them.
func (s *session) admit(list []*Track) []*Track {
	var admitted []*Track
	once := s.peer.options.OneOffer
	if once != nil && s.negotiation.version > 0 {
		s.resume(list)
		return nil
	}
	for _, t := range s.byPriority(list) {
		if once != nil && !once.Takes(t.Owner()) {
			continue
		}
		if !s.peer.rules.Receives(t) || s.stillLeaving(t) || s.vacancy(t.Kind()) == nil && !s.fits(t.Kind()) {
			s.waiting = append(s.waiting, t)
			continue
		}
		s.place(t)
		admitted = append(admitted, t)
	}
	if slices.ContainsFunc(s.waiting, s.peer.rules.Receives) {
		s.watchSpeakers(speakerCheck)
	}
	return admitted
}

// admitAll is admit for the tracks of several endpoints, by which it groups its result.
func (s *session) admitAll(list []*Track) map[string][]*Track {
	admitted := map[string][]*Track{}
	for _, t := range s.admit(list) {
		admitted[t.Owner()] = append(admitted[t.Owner()], t)
	}
	return admitted
}

// admitWaiting gives places to tracks that wait, after an answer: it has shown what
// fits, and which places are free.
func (s *session) admitWaiting() {
	if !slices.ContainsFunc(s.waiting, s.peer.rules.Receives) {
		s.leftOut = false
		return
	}
	waiting := s.waiting
	s.waiting = nil
	admitted := s.admitAll(waiting)
	for _, t := range waiting {
		if list := admitted[t.Owner()]; list != nil {
			delete(admitted, t.Owner())
			s.introduce(t.Owner(), list)
			s.negotiation.again = true
		}
	}
	if at := slices.IndexFunc(s.waiting, s.peer.rules.Receives); at >= 0 && !s.leftOut && !s.stillLeaving(s.waiting[at]) {
		s.leftOut = true
		first := s.waiting[at]
		s.log.Warn("not all tracks are sent to the client: its offer would grow too large", "m_lines", len(s.slots),
			"left_out", len(s.waiting), "first_endpoint_id", first.Owner(), "first_track_id", first.ID())
	}
}
