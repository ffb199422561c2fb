// Package ingest publishes the media of cameras and encoders in codecs that browsers play. It passes
// them through where it can, converts AAC in Go, and uses ffmpeg for the rest.
package ingest

import (
	"strings"
	"sync"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/sfu"
)

// Device is what messages call a source, such as "camera".
type Device string

// Error is comparable. It has the device in place of each {device} of the text.
func (d Device) Error(text string) error { return deviceError{d, text} }

type deviceError struct {
	device Device
	text   string
}

func (e deviceError) Error() string { return strings.ReplaceAll(e.text, "{device}", string(e.device)) }

// Source has the tracks of a device, which stay published between its connections.
type Source struct {
	Problems *component.Problems
	Watchdog *Watchdog

	device       Device
	seat         *component.Seat
	transcoders  *ffmpeg.Transcoders
	video, sound *sfu.Feed

	mu          sync.Mutex
	transcoding int // ffmpeg processes
}

// NewSource publishes nothing yet. redact removes secrets from the watchdog's errors, and gets nil too.
func NewSource(device Device, seat *component.Seat, transcoders *ffmpeg.Transcoders, redact func(error) error) *Source {
	problems := component.NewProblems(seat)
	return &Source{Problems: problems, Watchdog: newWatchdog(device, problems, redact), device: device, seat: seat, transcoders: transcoders}
}

// publish announces a track once. On later connections it restarts the track.
func (s *Source) publish(feed **sfu.Feed, config sfu.TrackConfig) (err error) {
	if *feed == nil {
		*feed, err = s.seat.Publish(config)
	} else {
		(*feed).Restart()
	}
	return err
}
