package component

import (
	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/vad"
)

// Voice is a feed whose audio counts as speech by the rule for browsers.
type Voice struct {
	*sfu.Feed
	detector vad.Detector
}

// Restart says that the next packet is of another stream. The detector would take its timestamps for late ones.
func (v *Voice) Restart() {
	v.detector.Reset()
	v.Feed.Restart()
}

// NoteLevel precedes the packet with a timestamp. The level is in -dBov.
func (v *Voice) NoteLevel(level uint8, timestamp uint32) {
	v.SetLevel(level)
	v.detector.Level(level, timestamp)
	track := v.Track()
	track.SetSpeech(v.detector.Speech() && track.MutedBy() == "")
}
