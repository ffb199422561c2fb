package mediafile

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"math/bits"
	"slices"
	"time"

	"github.com/at-wat/ebml-go"
	"github.com/at-wat/ebml-go/webm"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
)

// Elements that are written without the library, because their size changes in place (RFC 9559).
const (
	segmentID   = "\x18\x53\x80\x67"
	voidID      = 0xec
	sizeMarker  = 1 << 56 // of a size in eight bytes
	unknownSize = 1<<56 - 1
	// headerSpare is the room that the header keeps for the duration and the position of the cues.
	headerSpare = 64
)

// opusHead is the header of stereo Opus without pre-skip (RFC 7845 §5.1).
const opusHead = "OpusHead\x01\x02\x00\x00\x80\xbb\x00\x00\x00\x00\x00"

// webmFile is WebM with times in milliseconds, and one cluster for each fragment.
type webmFile struct {
	video   *videoInfo
	noAudio bool

	segmentAt, headerSize int64         // segmentAt is where the segment's content begins
	cueAt                 time.Duration // of the newest cue
	cues                  []webm.CuePoint
	cuesAt, end           int64 // 0 until the trailer is written
}

type webmCluster struct {
	Cluster webm.Cluster `ebml:"Cluster"`
}

func (*webmFile) extension() string { return ".webm" }

func (*webmFile) corrected([]byte, sample) ([]byte, error) { return nil, nil }

func marshalEBML(v any) ([]byte, error) {
	var b bytes.Buffer
	if err := ebml.Marshal(v, &b); err != nil {
		return nil, fmt.Errorf("WebM: %w", err)
	}
	return b.Bytes(), nil
}

func (w *webmFile) header(duration time.Duration) ([]byte, error) {
	out, err := marshalEBML(&struct {
		Header webm.EBMLHeader `ebml:"EBML"`
	}{*webm.DefaultEBMLHeader})
	if err != nil {
		return nil, err
	}
	segment := webm.Segment{
		Info:   webm.Info{TimecodeScale: uint64(time.Millisecond), MuxingApp: "Fjord", WritingApp: "Fjord", Duration: float64(duration.Milliseconds())},
		Tracks: webm.Tracks{TrackEntry: w.tracks()},
	}
	size := uint64(unknownSize)
	if w.end != 0 {
		size = uint64(w.end - w.segmentAt)
		segment.SeekHead = &webm.SeekHead{Seek: []webm.Seek{{SeekID: ebml.ElementCues.Bytes(), SeekPosition: uint64(w.cuesAt - w.segmentAt)}}}
	}
	content, err := marshalEBML(&segment)
	if err != nil {
		return nil, err
	}
	out = binary.BigEndian.AppendUint64(append(out, segmentID...), sizeMarker|size)
	if w.headerSize == 0 {
		w.segmentAt, w.headerSize = int64(len(out)), int64(len(out)+len(content)+headerSpare)
	}
	spare := int(w.headerSize) - len(out) - len(content) - 2
	return slices.Concat(out, content, []byte{voidID, 0x80 | byte(spare)}, make([]byte, spare)), nil
}

func (w *webmFile) tracks() []webm.TrackEntry {
	const typeVideo, typeAudio, preRoll = 1, 2, 80 * time.Millisecond
	audio := webm.TrackEntry{
		TrackNumber: audioID, TrackUID: audioID, TrackType: typeAudio, CodecID: "A_OPUS", CodecPrivate: []byte(opusHead),
		SeekPreRoll: uint64(preRoll), Audio: &webm.Audio{SamplingFrequency: audioRate, Channels: 2},
	}
	if w.video == nil {
		return []webm.TrackEntry{audio}
	}
	video := webm.TrackEntry{
		TrackNumber: videoID, TrackUID: videoID, TrackType: typeVideo, CodecID: w.video.webmID, CodecPrivate: w.video.webmPrivate,
		Video: &webm.Video{PixelWidth: uint64(w.video.width), PixelHeight: uint64(w.video.height)},
	}
	if w.noAudio {
		return []webm.TrackEntry{video}
	}
	return []webm.TrackEntry{video, audio}
}

// cuePeriod is the distance between the cues of a file without video.
const cuePeriod = 5 * time.Second

// fragment begins a cluster at its earliest sample, which may precede the previous cluster when
// one track has waited for a retransmission. The blocks of each track stay in order.
func (w *webmFile) fragment(video, audio []sample, offset int64) ([]byte, error) {
	start := time.Duration(1<<63 - 1)
	for _, s := range slices.Concat(video, audio) {
		start = min(start, s.at)
	}
	cluster := webm.Cluster{Timecode: uint64(start.Milliseconds())}
	for i, s := range slices.Concat(video, audio) {
		block := ebml.Block{TrackNumber: audioID, Timecode: int16(s.at.Milliseconds() - start.Milliseconds()), Keyframe: s.key, Data: [][]byte{s.data}}
		if i < len(video) {
			block.TrackNumber = videoID
		}
		cluster.SimpleBlock = append(cluster.SimpleBlock, block)
	}
	slices.SortStableFunc(cluster.SimpleBlock, func(a, b ebml.Block) int { return cmp.Compare(a.Timecode, b.Timecode) })
	if len(video) > 0 && video[0].key {
		w.addCue(videoID, video[0].at, offset)
	} else if w.video == nil && (len(w.cues) == 0 || start-w.cueAt >= cuePeriod) {
		w.addCue(audioID, start, offset)
	}
	return marshalEBML(&webmCluster{cluster})
}

func (w *webmFile) addCue(track uint64, at time.Duration, offset int64) {
	w.cueAt = at
	w.cues = append(w.cues, webm.CuePoint{
		CueTime: uint64(at.Milliseconds()), CueTrackPositions: []webm.CueTrackPosition{{CueTrack: track, CueClusterPosition: uint64(offset - w.segmentAt)}},
	})
}

func (w *webmFile) trailer(offset int64) ([]byte, error) {
	cues, err := marshalEBML(&struct {
		Cues webm.Cues `ebml:"Cues"`
	}{webm.Cues{CuePoint: w.cues}})
	w.cuesAt, w.end = offset, offset+int64(len(cues))
	return cues, err
}

func (*webmFile) audio(fragment []byte) (packets []sample, err error) {
	var read webmCluster
	if err := ebml.Unmarshal(bytes.NewReader(fragment), &read); err != nil {
		return nil, fmt.Errorf("WebM: %w", err)
	}
	at := time.Duration(read.Cluster.Timecode) * time.Millisecond
	for _, block := range read.Cluster.SimpleBlock {
		data := slices.Concat(block.Data...)
		packets = append(packets, sample{at: at, duration: OpusDuration(data), key: true, data: data})
		at += OpusDuration(data)
	}
	return packets, nil
}

// OpusDuration is how long a packet plays, or 0 if it is invalid.
func OpusDuration(packet []byte) time.Duration {
	return audioTime(uint64(opus.PacketDuration2(packet)))
}

// WholeWebMLength is the length of a file without an incomplete element at its end, as a process
// leaves it that dies during a write.
func WholeWebMLength(file io.ReaderAt, size int64) (whole int64) {
	for at := int64(0); ; whole = at {
		var head [12]byte
		n, _ := file.ReadAt(head[:], at)
		idLength := bits.LeadingZeros8(head[0]) + 1
		if idLength > 4 {
			return whole
		}
		sizeLength := bits.LeadingZeros8(head[idLength]) + 1
		if sizeLength > 8 || idLength+sizeLength > n {
			return whole
		}
		if at += int64(idLength + sizeLength); string(head[:idLength]) != segmentID {
			at += int64(binary.BigEndian.Uint64(head[idLength:]) << sizeLength >> (64 - 7*sizeLength))
		}
		if at > size {
			return whole
		}
	}
}
