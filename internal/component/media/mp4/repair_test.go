package mp4

import (
	"bytes"
	"slices"
	"testing"
	"time"
)

func TestWholeLength(t *testing.T) {
	s := simulate(t)
	s.frame(0, 0, true)
	s.frame(time.Second, 0, true)
	s.finish()
	file, ends := s.chunks[0].Header.Data, []int{}
	for _, c := range s.chunks {
		file = append(file, c.Data...)
		ends = append(ends, len(file))
	}
	want := 0
	for size := range len(file) + 1 {
		if slices.Contains(ends, size) {
			want = size
		}
		if got := wholeLength(bytes.NewReader(file[:size]), int64(size)); got != int64(want) {
			t.Fatalf("%d bytes: %d, want %d", size, got, want)
		}
	}
}

func FuzzWholeLength(f *testing.F) {
	f.Add([]byte("\x00\x00\x00\x09mdat.\x00\x00\x00\x08moof"))
	f.Fuzz(func(t *testing.T, file []byte) {
		if whole := wholeLength(bytes.NewReader(file), int64(len(file))); whole > int64(len(file)) {
			t.Errorf("%d of %d bytes", whole, len(file))
		}
	})
}
