package component_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component"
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
		_, err := component.NewAnnexB(io.MultiReader(strings.NewReader(c.start), io.LimitReader(source, 40<<20))).Next()
		if !errors.Is(err, component.ErrFrameSize) || !strings.Contains(err.Error(), c.cause) || source.read > 12<<20 {
			t.Errorf("%s: %v after %d bytes", name, err, source.read)
		}
	}
}

func TestPhoneNumber(t *testing.T) {
	for text, want := range map[string]string{
		"+48 (123) 45-67":                       "+481234567",
		"+49 (0) 30 123456":                     "+4930123456",
		"+49(0)30/123456":                       "+4930123456",
		"0049 ( 0 ) 30 123456":                  "004930123456",
		"(+49) (0)30 123456":                    "+4930123456",
		"\u202a+1\u202f555\u20110100\u202c\r\n": "+15550100",
		"(0)30 123456":                          "030123456",
		"(030) 123456":                          "030123456",
		strings.Repeat("1", 64):                 strings.Repeat("1", 64),
		strings.Repeat("1", 65):                 "", "": "", " ": "", "+": "", "1+1": "", "1\r\nX: 1": "",
	} {
		if got, err := component.PhoneNumber(text); got != want || (want == "") != errors.Is(err, component.ErrPhoneNumber) {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

func FuzzPhoneNumber(f *testing.F) {
	f.Add("+49 (0) 30 123-456")
	f.Fuzz(func(t *testing.T, text string) {
		number, err := component.PhoneNumber(text)
		if err != nil {
			return
		}
		again, err := component.PhoneNumber(number)
		if again != number || len(number) > 65 || strings.ContainsFunc(strings.TrimPrefix(number, "+"), func(r rune) bool { return r < '0' || r > '9' }) {
			t.Errorf("%q, then %q, %v", number, again, err)
		}
	})
}

// FuzzAnnexB: the reader returns each NAL unit of the input once, in order.
func FuzzAnnexB(f *testing.F) {
	black, err := os.ReadFile("media/roomvideo/black.h264")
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
		for units := component.NewAnnexB(bytes.NewReader(data)); ; {
			unit, err := units.Next()
			if errors.Is(err, component.ErrFrameSize) {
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
			_ = component.CheckSPS(nal)
		}
	})
}
