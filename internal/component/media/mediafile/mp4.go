package mediafile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/seekablebuffer"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

// Track numbers in both containers, and the clocks of MP4 in Hz.
const (
	videoID   = 1
	audioID   = 2
	videoRate = 90000
	audioRate = 48000
)

// mp4File is fragmented MP4 (ISO 14496-12).
type mp4File struct {
	video      *videoInfo
	audioCodec codecs.Codec
	clock      func() Clock // may be nil

	init       []byte
	durationAt int // in init
	sequence   uint32
}

func (*mp4File) extension() string { return ".mp4" }

func (*mp4File) trailer(int64) ([]byte, error) { return nil, nil }

func (m *mp4File) header(duration time.Duration) ([]byte, error) {
	if m.init == nil {
		if err := m.makeInit(); err != nil {
			return nil, fmt.Errorf("MP4 header: %w", err)
		}
	}
	binary.BigEndian.PutUint64(m.init[m.durationAt:], uint64(duration.Milliseconds()))
	if m.clock == nil {
		return m.init, nil
	}

	afterFileType := binary.BigEndian.Uint32(m.init)
	return slices.Concat(m.init[:afterFileType], m.clock().box(), m.init[afterFileType:]), nil
}

// makeInit adds a mehd box for the duration to the library's header, which ends with mvex.
func (m *mp4File) makeInit() error {
	tracks := []*fmp4.InitTrack{{ID: audioID, TimeScale: audioRate, Codec: m.audioCodec}}
	if m.audioCodec == nil {
		tracks[0].Codec = &codecs.Opus{ChannelCount: 2}
	}
	if m.video != nil {
		tracks = slices.Insert(tracks, 0, &fmp4.InitTrack{ID: videoID, TimeScale: videoRate, Codec: m.video.mp4})
	}
	var b seekablebuffer.Buffer
	if err := (fmp4.Init{Tracks: tracks}).Marshal(&b); err != nil {
		return err
	}
	const mehd = "\x00\x00\x00\x14mehd\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	init := b.Bytes()
	if m.video != nil && m.video.webmID == webmVP8 { // the library lacks VP8, whose sample entry differs from VP9's only in its name
		init = bytes.Replace(init, []byte("vp09"), []byte("vp08"), 1)
	}
	moov, mvex := bytes.Index(init, []byte("moov"))-4, bytes.LastIndex(init, []byte("mvex"))-4
	if moov < 0 || mvex < 0 {
		return errors.New("no mvex box")
	}
	for _, box := range []int{moov, mvex} {
		binary.BigEndian.PutUint32(init[box:], binary.BigEndian.Uint32(init[box:])+uint32(len(mehd)))
	}
	m.init, m.durationAt = slices.Insert(init, mvex+8, []byte(mehd)...), mvex+len(mehd)
	return nil
}

func (m *mp4File) fragment(video, audio []sample, _ int64) ([]byte, error) {
	m.sequence++
	return marshalFragment(m.sequence, video, audio)
}

func (*mp4File) corrected(fragment []byte, frame sample) ([]byte, error) {
	const sequenceAt = 20 // in mfhd, the first box of moof
	return marshalFragment(binary.BigEndian.Uint32(fragment[sequenceAt:]), []sample{frame}, nil)
}

func marshalFragment(sequence uint32, video, audio []sample) ([]byte, error) {
	part := fmp4.Part{SequenceNumber: sequence}
	if len(video) > 0 {
		part.Tracks = append(part.Tracks, partTrack(videoID, videoRate, video))
	}
	if len(audio) > 0 {
		part.Tracks = append(part.Tracks, partTrack(audioID, audioRate, audio))
	}
	return mp4.Marshal("MP4 fragment", part.Marshal)
}

// partTrack rounds times, not durations, so that errors do not add up.
func partTrack(id int, rate float64, samples []sample) *fmp4.PartTrack {
	ticks := func(d time.Duration) uint64 { return uint64(math.Round(d.Seconds() * rate)) }
	track := &fmp4.PartTrack{ID: id, BaseTime: ticks(samples[0].at)}
	for _, s := range samples {
		duration := min(ticks(s.at+s.duration)-ticks(s.at), math.MaxInt32)
		track.Samples = append(track.Samples, &fmp4.Sample{Duration: uint32(duration), IsNonSyncSample: !s.key, Payload: s.data})
	}
	return track
}

func (*mp4File) audio(fragment []byte) (packets []sample, err error) {
	var parts fmp4.Parts
	if err := parts.Unmarshal(fragment); err != nil {
		return nil, fmt.Errorf("MP4 fragment: %w", err)
	}
	for _, part := range parts {
		for _, track := range part.Tracks {
			at := audioTime(track.BaseTime)
			for _, s := range track.Samples {
				packets = append(packets, sample{at: at, duration: audioTime(uint64(s.Duration)), key: true, data: s.Payload})
				at += audioTime(uint64(s.Duration))
			}
		}
	}
	return packets, nil
}

func audioTime(ticks uint64) time.Duration {
	return time.Duration(ticks) * time.Millisecond / (audioRate / 1000)
}
