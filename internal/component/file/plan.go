package file

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/vp9"

	"github.com/fjord-media/fjord/internal/component"
)

// Limits of the look at a file before it is played. They count bytes and frames, not time, so
// that Check and Run come to the same plan.
const (
	probeBytes       = 32 << 20 // for the headers, and for each track
	probeVideoFrames = 300
	probeAudioFrames = 10
)

var (
	errProbeLimit = fmt.Errorf("no media was found in the first %d MiB", probeBytes>>20)
	errNoMedia    = errors.New("the file has no video or audio")
)

// plan says how a file is played.
type plan struct {
	container
	path         string // below the folder of sources
	roomCodec    string // "": the room takes any
	video, audio *track // one may be nil
}

// newPlan chooses the tracks of a file and finds their obstacles. Its errors are those of Check.
func newPlan(file *io.SectionReader, r request) (*plan, error) {
	p := &plan{path: r.path, roomCodec: r.roomCodec}
	c, err := detect(limited(file))
	var foreign foreignError
	switch {
	case (errors.Is(err, errUnknown) || errors.Is(err, errEmpty)) && !namedAsMedia(r.path):
		return nil, component.ErrFileType // Fishjam's clients may compare the whole text
	case errors.As(err, &foreign):
		p.video, p.audio = &track{video: true, stream: "V:0?", obstacle: err.Error()}, &track{stream: "a:0?", obstacle: err.Error()}
		return nil, p.refusal(err.Error())
	case err != nil:
		return nil, reason.Errorf(component.ErrFileType, "%w", err)
	}
	if p.container = *c; c.raw && r.rate > 0 {
		c.tracks[0].rate = r.rate
	}
	if p.audio, err = p.choose(file, false); err == nil {
		p.video, err = p.choose(file, true)
	}
	switch {
	case err != nil:
		return nil, reason.Errorf(component.ErrFileType, "%w", err)
	case p.video == nil && p.audio == nil:
		return nil, reason.Errorf(component.ErrFileType, "%w", errNoMedia)
	case r.rate > 0 && p.video == nil:
		return nil, component.ErrFramerateForAudio
	case r.rate > 0 && !c.raw:
		return nil, reason.Errorf(component.ErrFramerate, "it is only for raw H.264, and this file has its own timestamps")
	}
	return p, nil
}

// chosen lists the tracks that are played, video first.
func (p *plan) chosen() []*track {
	return slices.DeleteFunc([]*track{p.video, p.audio}, func(t *track) bool { return t == nil })
}

// obstacles says why the file needs ffmpeg, or is "".
func (p *plan) obstacles() string {
	var list []string
	for _, t := range p.chosen() {
		if t.obstacle != "" {
			list = append(list, t.obstacle)
		}
	}
	return strings.Join(slices.Compact(list), ", and ")
}

// videoCodec is that of the published track.
func (p *plan) videoCodec() string {
	if p.video.obstacle == "" {
		return p.video.codec
	}
	return cmp.Or(p.roomCodec, codecH264)
}

// maxCandidates bounds the tracks of one kind that are probed until one has media.
const maxCandidates = 4

// choose returns the preferred track of a kind that is neither empty nor cover art, or nil.
func (p *plan) choose(file *io.SectionReader, video bool) (*track, error) {
	tracks := slices.Clone(p.tracks)
	for range maxCandidates {
		t := preferred(tracks, video)
		if t == nil {
			break
		}
		probe := p.probeAudio
		if video {
			probe = p.probeVideo
		}
		if usable, err := probe(file, t); usable || err != nil {
			return t, err
		}
		tracks = slices.DeleteFunc(tracks, func(other *track) bool { return other == t })
	}
	return nil, nil
}

// sampleTrack passes the first frames of a track to each, and reports whether they are all that it has.
// Damage is an error only if no frame precedes it and no ffmpeg takes over: playing reports the rest.
func sampleTrack(file *io.SectionReader, t *track, most int, each func(frame)) (count int, all bool, err error) {
	if t.read == nil {
		return 0, false, nil
	}
	var damage error
	err = t.read(limited(file), sink{skipped: func(err error) { damage = err }, frame: func(f frame) error {
		each(f)
		if count++; count == most {
			return errEnough
		}
		return nil
	}})
	switch {
	case errors.Is(err, errEncrypted):
		return 0, false, err
	case count > 0, t.obstacle != "", errors.Is(err, errProbeLimit):
		return count, err == nil, nil
	}
	return 0, true, cmp.Or(err, damage)
}

func (p *plan) probeAudio(file *io.SectionReader, t *track) (usable bool, err error) {
	switch t.codec {
	case codecOpus:
		t.obstacle = cmp.Or(t.obstacle, opusObstacle(t.config))
	case codecAAC:
	default:
		t.obstacle = "the audio is " + t.codec
	}
	var converter audioConverter
	var failures []error
	count, all, err := sampleTrack(file, t, probeAudioFrames, func(f frame) {
		if t.obstacle == "" && t.codec == codecAAC {
			if err := converter.add(f); err != nil {
				failures = append(failures, err)
			}
		}
	})
	if len(failures) > count/2 { // single frames may be damaged, as the first one of a cut stream often is
		t.obstacle = failures[0].Error()
	}
	return count > 0 || !all, err
}

func (p *plan) probeVideo(file *io.SectionReader, t *track) (usable bool, err error) {
	switch {
	case t.codec != codecH264 && t.codec != codecVP8 && t.codec != codecVP9:
		t.obstacle = "the video is " + t.codec
	case p.roomCodec != "" && t.codec != p.roomCodec:
		t.obstacle = fmt.Sprintf("the video is %s in a room for %s", t.codec, p.roomCodec)
	case t.codec == codecH264:
		t.obstacle = cmp.Or(t.obstacle, h264Obstacle(accessunit.AVCRecordSets(t.config)))
	}
	var times []time.Duration
	keyframe := t.codec != codecH264
	count, all, err := sampleTrack(file, t, probeVideoFrames, func(f frame) {
		times = append(times, f.at)
		var header vp9.Header
		switch {
		case t.obstacle != "":
		case t.codec == codecH264:
			nals, _ := splitNALs(f) // playing reports a damaged frame
			t.obstacle = h264Obstacle(nals)
			keyframe = keyframe || slices.ContainsFunc(nals, func(nal []byte) bool { return nalType(nal) == h264.NALUTypeIDR })
		case t.codec == codecVP9 && header.Unmarshal(f.data) == nil && header.Profile != 0:
			t.obstacle = fmt.Sprintf("the VP9 video has profile %d", header.Profile)
		}
	})
	if count > 0 && !keyframe {
		t.obstacle = cmp.Or(t.obstacle, fmt.Sprintf("the first %d H.264 frames have no keyframe (IDR)", count))
	}
	if !p.raw && (t.rate == 0 || t.rate > maxDeclaredRate) {
		t.rate = averageRate(times, all)
	}
	cover := count == 1 && p.audio != nil && (t.codec == codecJPEG || t.codec == codecPNG)
	return (count > 0 || !all) && !cover, err
}

// averageRate is in frames per second, or 0 if the times do not tell.
func averageRate(times []time.Duration, all bool) float64 {
	const maxReordered = 16
	if slices.Sort(times); !all && len(times) > 2*maxReordered { // B-frames between the last ones are missing
		times = times[:len(times)-maxReordered]
	}
	if len(times) < 2 || times[len(times)-1]-times[0] <= 0 {
		return 0
	}
	return float64(len(times)-1) / (times[len(times)-1] - times[0]).Seconds()
}

// framerate is the value of the property: an integer if it is whole, as Fishjam's clients expect.
func (p *plan) framerate() any {
	if p.video == nil || p.video.rate == 0 {
		return nil
	}
	rate := math.Round(p.video.rate*1000) / 1000
	if rate == math.Trunc(rate) {
		return int(rate)
	}
	return rate
}

// limited returns a view of a file that fails with errProbeLimit after probeBytes.
func limited(file *io.SectionReader) *io.SectionReader {
	return io.NewSectionReader(&budget{file, probeBytes}, 0, file.Size())
}

type budget struct {
	file io.ReaderAt
	left int
}

func (b *budget) ReadAt(data []byte, offset int64) (int, error) {
	const leastCost = 512 // bounds the number of system calls
	if b.left -= max(len(data), leastCost); b.left < 0 {
		return 0, errProbeLimit
	}
	return b.file.ReadAt(data, offset)
}
