package ingest

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/sfu"
)

// damageTime is how long audio must fail without a good packet before that is a problem.
// Packet loss causes shorter failures.
const damageTime = time.Second

var errNoAudioOutput = errors.New("ffmpeg decodes nothing")

// Audio publishes the audio of one connection as Opus. The feed belongs to the transcoder while that runs.
type Audio struct {
	source  *Source
	remedy  string
	failing time.Time

	transcoder transcoder
	output     pcmReader
	progress   time.Time
}

// PublishAudio takes the advice for audio that fails.
func (s *Source) PublishAudio(remedy string) (*Audio, error) {
	err := s.publish(&s.sound, sfu.TrackConfig{Kind: sfu.Audio, Codec: "opus", ClockRate: sound.Rate})
	return &Audio{source: s, remedy: remedy, transcoder: transcoder{source: s}}, err
}

// Feed takes Opus packets, unless Transcode is used.
func (a *Audio) Feed() *sfu.Feed { return a.source.sound }

// Note takes the outcome of each packet, and shows a lasting failure as a problem.
func (a *Audio) Note(published bool, err error) {
	switch {
	case err == nil && published:
		a.failing = time.Time{}
		a.source.Problems.Report("audio", nil)
	case err == nil:
	case a.failing.IsZero():
		a.failing = time.Now()
	case time.Since(a.failing) >= damageTime:
		a.source.Problems.Report("audio", fmt.Errorf("the %s's audio is dropped: %w; %s", a.source.device, err, a.remedy))
	}
}

// Transcode passes the next bytes of a stream to ffmpeg, and keeps them. name is the codec's for users,
// and input has ffmpeg's options. It reports whether audio was published since the previous call.
func (a *Audio) Transcode(ctx context.Context, name string, input []string, data []byte) (published bool, err error) {
	if !a.transcoder.running() {
		a.output.feed, a.progress = a.Feed(), time.Now()
		if err := a.transcoder.start(ctx, input, pcmOutput(), a.output.read); err != nil {
			return false, fmt.Errorf("%s needs transcoding: %w", name, err)
		}
	}
	if err := a.transcoder.write(data); err != nil {
		return false, err
	}
	if a.output.published.Swap(false) {
		a.progress = time.Now()
		return true, nil
	}
	if time.Since(a.progress) > outputTimeout {
		return false, errNoAudioOutput
	}
	return false, nil
}

// Close ends the transcoder. a may be nil.
func (a *Audio) Close() {
	if a != nil {
		a.transcoder.stop()
	}
}
