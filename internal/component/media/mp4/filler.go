package mp4

import (
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
)

// fillerFrame is the time between the frames of a Filler. Players take a much longer one for a hole.
const fillerFrame = 100 * millisecond

// Filler makes segments of silence and a held frame, without encoding. Its JSON is part of the format segments-2.
type Filler struct {
	Init          []byte   `json:"init"`
	Keyframe      [][]byte `json:"keyframe,omitempty"` // nil: the stream has no video
	Silence       []byte   `json:"silence"`            // see Segmenter
	SilenceFrames int      `json:"silenceFrames"`
}

// NewFiller makes one with the tracks of a Segmenter, or without a keyframe with those of an AudioSegmenter.
func NewFiller(keyframe [][]byte, like *Segmenter) (f *Filler, err error) {
	f = &Filler{Silence: like.Silence, SilenceFrames: like.SilenceFrames}
	if keyframe == nil {
		f.Init, err = audioInit(like.Audio)
		return f, err
	}

	var sets H264
	slices, _ := sets.Split(keyframe)
	header, err := newHeader(&sets, like.Audio, like.AudioName)
	if err != nil {
		return nil, err
	}
	f.Init, f.Keyframe = header.Data, append([][]byte{sets.sps, sets.pps}, slices...)
	return f, nil
}

func audioInit(audio codecs.Codec) ([]byte, error) {
	return Marshal("init segment", fmp4.Init{Tracks: []*fmp4.InitTrack{{ID: 1, TimeScale: audioRate, Codec: audio}}}.Marshal)
}

// Segment is the fragment between two timestamps. Its audio continues that of the adjacent ones exactly.
func (f *Filler) Segment(from, to time.Duration) ([]byte, error) {
	var part fmp4.Part
	if f.Keyframe != nil {
		video, err := f.video(toTicks(int64(from)), toTicks(int64(to)))
		if err != nil {
			return nil, err
		}
		part.Tracks = append(part.Tracks, video)
	}

	unit := int64(max(f.SilenceFrames, 1))
	first := (toSamples(from) + unit - 1) / unit * unit
	audio := &fmp4.PartTrack{ID: len(part.Tracks) + 1, BaseTime: uint64(first)}
	for at := first; at < toSamples(to); at += unit {
		audio.Samples = append(audio.Samples, &fmp4.Sample{Duration: uint32(unit), Payload: f.Silence})
	}
	part.Tracks = append(part.Tracks, audio)
	return Marshal("fragment", part.Marshal)
}

func (f *Filler) video(from, to ticks) (*fmp4.PartTrack, error) {
	var r repeater
	r.follow(f.Keyframe)

	track, repeat := &fmp4.PartTrack{ID: videoTrack, BaseTime: uint64(from)}, r.repeat()
	for at, unit := from, f.Keyframe; at < to; at, unit = at+fillerFrame, repeat {
		sample, err := videoSample(unit, min(fillerFrame, to-at))
		if err != nil {
			return nil, err
		}
		track.Samples = append(track.Samples, sample)
	}
	return track, nil
}
