package accessunit_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"
)

// repeating yields a pattern without end, and counts.
type repeating struct {
	pattern string
	read    int
}

func (r *repeating) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = r.pattern[(r.read+i)%len(r.pattern)]
	}
	r.read += len(b)
	return len(b), nil
}

// TestAnnexBBoundsFrames: the reader stops at the limit of a frame, however the frame exceeds it.
func TestAnnexBBoundsFrames(t *testing.T) {
	for name, c := range map[string]struct{ start, pattern, cause string }{
		"small SEI units": {"", "\x00\x00\x01\x06\x05", "8192 NAL units"},
		"small slices":    {"", "\x00\x00\x01\x41\x01", "8192 NAL units"},
		"large slices":    {"", "\x00\x00\x01\x41" + strings.Repeat("\x01", 1<<20), "8 MiB"},
		"one slice":       {"\x00\x00\x01\x65", "\x01", "8 MiB"},
	} {
		source := &repeating{pattern: c.pattern}
		_, err := accessunit.NewAnnexB(io.MultiReader(strings.NewReader(c.start), io.LimitReader(source, 40<<20))).Next()
		if !errors.Is(err, accessunit.ErrFrameSize) || !strings.Contains(err.Error(), c.cause) || source.read > 12<<20 {
			t.Errorf("%s: %v after %d bytes", name, err, source.read)
		}
	}
}

// FuzzAnnexB: the reader returns each NAL unit of the input once, in order.
func FuzzAnnexB(f *testing.F) {
	black, err := os.ReadFile("../roomvideo/black.h264")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(black)
	f.Add([]byte("\x00\x00\x01\x06\x05\x00\x00\x00\x01\x00\x00\x01\x41\x80\x00\x00\x01\x41\x01\x00\x00\x01"))
	f.Fuzz(func(t *testing.T, data []byte) {
		var want, got [][]byte
		for _, nal := range bytes.Split(data, []byte{0, 0, 1})[1:] {
			if nal = bytes.TrimRight(nal, "\x00"); len(nal) > 0 {
				want = append(want, nal)
			}
		}
		for units := accessunit.NewAnnexB(bytes.NewReader(data)); ; {
			unit, err := units.Next()
			if errors.Is(err, accessunit.ErrFrameSize) {
				return
			}
			if err != nil {
				break
			}
			got = append(got, unit...)
		}
		if !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("%x, want %x", got, want)
		}
		for _, nal := range got {
			_ = accessunit.CheckSPS(nal)
		}
	})
}
