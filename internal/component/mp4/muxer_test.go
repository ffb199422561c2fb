package mp4

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mp4/codecs"

	"github.com/fjord-media/fjord/internal/testkit/seatlab"
)

type sink struct {
	headers int
	file    []byte
	ends    []int // of each part in file
	parts   []Part
}

func (s *sink) Begin(h *Header, _ bool) {
	if h != nil {
		s.headers++
		s.file = append(s.file, h.Data...)
	}
}

func (s *sink) Part(p Part) {
	s.file = append(s.file, p.Data...)
	s.parts, s.ends = append(s.parts, p), append(s.ends, len(s.file))
}

func (s *sink) End() {}

func (s *sink) samples(t *testing.T, track int) (n int) {
	for _, p := range s.parts {
		var parts fmp4.Parts
		if err := parts.Unmarshal(p.Data); err != nil {
			t.Fatal(err)
		}
		for _, o := range parts[0].Tracks {
			if o.ID == track {
				n += len(o.Samples)
			}
		}
	}
	return n
}

func newMuxer() (*Muxer, *sink) {
	s := &sink{}
	return &Muxer{Sink: s, Sound: &codecs.Opus{ChannelCount: 2}, SoundName: "opus", Lead: 5 * time.Second}, s
}

const second = int64(time.Second)

func TestDamagedParameterSets(t *testing.T) {
	m, s := newMuxer()
	delta, longPPS := [][]byte{{0x41, 0x9a}}, seatlab.Keyframe()
	longPPS[1] = append(longPPS[1], make([]byte, 1<<16)...)
	badPPS := seatlab.Keyframe()
	badPPS[1] = []byte{0x68, 0, 0, 3, 0, 0x80}
	for i, step := range []struct {
		unit    [][]byte
		dropped bool
	}{
		{seatlab.Keyframe()[2:], true}, {seatlab.DamagedKeyframe(), true}, {delta, true}, {seatlab.Keyframe(), false}, {delta, false},
		{seatlab.DamagedKeyframe(), true}, {delta, true}, {longPPS, true}, {badPPS, true}, {seatlab.Keyframe(), false},
	} {
		due, err := m.AddPicture(step.unit, int64(i)*second/10)
		if errors.Is(err, ErrDamaged) != step.dropped || step.dropped && !due {
			t.Errorf("frame %d: %v, %v", i, due, err)
		}
	}
	if err := m.Close(); err != nil || s.headers != 1 || s.samples(t, videoTrack) != 3 {
		t.Errorf("%v: %d headers, %d frames", err, s.headers, s.samples(t, videoTrack))
	}
}

func TestAudioLead(t *testing.T) {
	for seconds, want := range map[int64]int{3: 150, 60: 249} {
		m, s := newMuxer()
		for i := range 50 * seconds {
			if err := m.AddSound([]byte{0xf8}, 960, i*second/50); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := m.AddPicture(seatlab.Keyframe(), seconds*second); err != nil || m.Close() != nil {
			t.Fatal(err)
		}
		long := slices.ContainsFunc(s.parts, func(p Part) bool { return p.Duration > 0.55 })
		if got := s.samples(t, soundTrack); got != want || !s.parts[0].Independent || long {
			t.Errorf("after %d s: %d packets, a part is too long: %v", seconds, got, long)
		}
	}
}

func TestTimestampsAfterDays(t *testing.T) {
	if got := videoTicks(100 * 24 * 3600 * second); got != 100*24*3600*videoRate {
		t.Error(got)
	}
}

func TestWholeLength(t *testing.T) {
	m, s := newMuxer()
	for i := range int64(4) {
		if _, err := m.AddPicture(seatlab.Keyframe(), i*second); err != nil {
			t.Fatal(err)
		}
	}
	want := 0
	for size := range len(s.file) + 1 {
		if slices.Contains(s.ends, size) {
			want = size
		}
		if got := wholeLength(bytes.NewReader(s.file[:size]), int64(size)); got != int64(want) {
			t.Fatalf("%d bytes: %d, want %d", size, got, want)
		}
	}
}

// FuzzMuxer: no input is fatal, and a valid keyframe is accepted afterwards.
func FuzzMuxer(f *testing.F) {
	key := seatlab.Keyframe()
	f.Add(key[0], key[1], key[2], []byte{0xf8, 0xff, 0xfe}, second)
	f.Add(seatlab.DamagedKeyframe()[0], key[1], key[2], []byte{}, -second)
	f.Fuzz(func(t *testing.T, sps, pps, slice, audio []byte, step int64) {
		m, s := newMuxer()
		for i := range int64(3) {
			if err := m.AddSound(audio, int(opus.PacketDuration2(audio)), i*step); err != nil {
				t.Fatal(err)
			}
			if _, err := m.AddPicture([][]byte{sps, pps, slice}, (i+1)*step); err != nil && !errors.Is(err, ErrDamaged) {
				t.Fatal(err)
			}
		}
		if _, err := m.AddPicture(seatlab.Keyframe(), 4*step); err != nil || m.Close() != nil || len(s.parts) == 0 {
			t.Fatalf("%v, %d parts", err, len(s.parts))
		}
		if whole := wholeLength(bytes.NewReader(audio), int64(len(audio))); whole > int64(len(audio)) {
			t.Errorf("%d of %d bytes", whole, len(audio))
		}
	})
}
