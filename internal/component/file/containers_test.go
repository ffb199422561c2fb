package file

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component"
)

// seed is a file of testdata: ffmpeg wrote each from 0.3 s of black video and 0.2 s of a tone.
func seed(t testing.TB, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// demux does all that playing does to the bytes of a file, for at most 1,000 frames.
func demux(data []byte) (frames int, skipped, err error) {
	file := io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data)))
	p, err := newPlan(file, request{path: "a"})
	if err != nil || p.obstacles() != "" {
		return 0, nil, err
	}
	var converter audioConverter
	err = interleave(file, p.chosen(), sink{skipped: func(err error) { skipped = err }, frame: func(f frame) error {
		if f.track.codec == codecH264 {
			nals, _ := splitNALs(f)
			h264Obstacle(nals)
		} else if !f.track.video {
			_ = converter.add(f)
		}
		if frames++; frames == 1000 {
			return errEnough
		}
		return nil
	}})
	return frames, skipped, err
}

// TestDamagedContainers: each fault is named, and no size or count of a file decides what is allocated.
func TestM2TSHasItsUnlabeledAudio(t *testing.T) {
	data := seed(t, "aac.m2ts")
	p, err := newPlan(io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), request{path: "a"})
	if err != nil || p.audio == nil || p.audio.codec != codecAAC || p.obstacles() != "" {
		t.Fatalf("%+v: %v", p, err)
	}

	const want = 8 + 10 // of video and audio
	if frames, skipped, err := demux(data); frames != want || skipped != nil || err != nil {
		t.Errorf("%d frames: %v, %v", frames, skipped, err)
	}
}

func TestDamagedContainers(t *testing.T) {
	patch := func(name, after string, offset int, with string) []byte {
		data := seed(t, name)
		copy(data[bytes.Index(data, []byte(after))+len(after)+offset:], with)
		return data
	}
	mp4, mkv, ts := seed(t, "seed.mp4"), seed(t, "seed.mkv"), seed(t, "aac.m2t")
	const cluster, huge = "\x1f\x43\xb6\x75", "\x01\x00\x00\xff\xff\xff\xff\xff"
	endless := bytes.Clone(ts)
	for n := range maxFrame/184 + 1 {
		packet := binary.BigEndian.AppendUint32(nil, 0x47010010|uint32(n+int(lastCounter(ts))+1)&15)
		endless = append(append(endless, packet...), make([]byte, 184)...)
	}
	for name, c := range map[string]struct {
		data    []byte
		refused bool
		cause   string
	}{
		"empty":                 {nil, true, "unsupported file type"},
		"MP4 without its index": {slices.Concat(mp4[:bytes.Index(mp4, []byte("moov"))-4], mp4[bytes.Index(mp4, []byte("mdat"))-4:]), true, "no index"},
		"encrypted MP4":         {patch("seed.mp4", "stsd", 12, "encv"), true, "encrypted"},
		"huge MP4 sample":       {patch("seed.mp4", "stsz", 4, "\x7f\xff\xff\xff"), true, "more than 8 MiB"},
		"endless sample table":  {patch("seed.mp4", "stsz", 8, "\xff\xff\xff\xff"), false, "sample table"},
		"huge track list":       {[]byte("\x1a\x45\xdf\xa3\x80\x16\x54\xae\x6b" + huge), true, "more than 256 KiB"},
		"huge Matroska block":   {slices.Concat(mkv, []byte(cluster+"\xff\xa3"+huge+"\x81"), make([]byte, 20)), false, "more than 8 MiB"},
		"damaged Matroska":      {slices.Concat(mkv, make([]byte, 100), mkv[bytes.LastIndex(mkv, []byte(cluster)):]), false, "element is damaged"},
		"damaged MPEG-TS":       {slices.Concat(ts, make([]byte, 100), ts), false, "packet is damaged"},
		"endless PES packet":    {endless, false, "more than 8 MiB"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		frames, skipped, err := demux(c.data)
		runtime.ReadMemStats(&after)
		if found := errors.Join(err, skipped); found == nil || !strings.Contains(found.Error(), c.cause) || errors.Is(err, component.ErrFileType) != c.refused || (frames == 0) != c.refused {
			t.Errorf("%s: %d frames, %v", name, frames, found)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > uint64(16<<20+16*len(c.data)) {
			t.Errorf("%s: allocated %d bytes", name, allocated)
		}
	}
}

// lastCounter is the continuity counter of the last video packet.
func lastCounter(ts []byte) (counter byte) {
	for packet := range slices.Chunk(ts, tsPacketSize) {
		if binary.BigEndian.Uint16(packet[1:])&0x1fff == 0x100 {
			counter = packet[3] & 15
		}
	}
	return counter
}

// FuzzContainers: no file makes a reader panic or hang.
func FuzzContainers(f *testing.F) {
	for _, name := range []string{"seed.mp4", "fragmented.mp4", "seed.webm", "seed.mkv", "aac.m2t", "opus.m2t", "seed.h264", "seed.ogg"} {
		data := seed(f, name)
		if frames, skipped, err := demux(data); frames < 3 || skipped != nil || err != nil {
			f.Errorf("%s: %d frames, %v, %v", name, frames, skipped, err)
		}
		f.Add(data)
	}
	f.Fuzz(func(_ *testing.T, data []byte) { _, _, _ = demux(data) })
}
