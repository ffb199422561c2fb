package subscription

import (
	"strings"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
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
		case l.Kind == string(forward.Audio):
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

// fits reports whether a client that has some m-lines can be asked for one more.
func (c offerCost) fits(lines Lines, kind forward.Kind) bool {
	share := shareVideo
	switch {
	case kind == forward.Audio:
		lines.Audio++
		share = shareAudio
	case c.known:
		lines.Video++
	case lines.Video >= firstVideos:
		return false
	default:
		lines.Video++
		share = shareUnknown
	}
	return c.own+lines.Audio*c.audio+lines.Video*c.video <= maxOfferSize/8*share && c.ownLines+lines.Audio+lines.Video <= maxOfferLines/8*share
}
