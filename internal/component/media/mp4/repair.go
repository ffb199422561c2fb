package mp4

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// Repair cuts an incomplete fragment off the end of a file.
func Repair(name string) error { return Truncate(name, wholeLength) }

// Truncate cuts a file to the length that wholeLength finds. It leaves a file alone that has no
// whole unit, so that the operator can look at it. It syncs the file, which a killed process has not done.
func Truncate(name string, wholeLength func(file io.ReaderAt, size int64) int64) error {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if whole := wholeLength(f, info.Size()); whole > 0 && whole < info.Size() {
		err = f.Truncate(whole)
	}
	return cmp.Or(err, durable.SyncFile(f))
}

// ErrNoFragment says that a segment has no whole fragment.
var ErrNoFragment = errors.New("the segment has no whole fragment")

// RepairSegment is Repair for a segment of a Segmenter. It returns the seconds that are left.
func RepairSegment(name string) (seconds float64, _ error) {
	err := Repair(name)
	if err != nil {
		return 0, err
	}
	data, err := os.ReadFile(name)
	if err != nil {
		return 0, err
	}
	if wholeLength(bytes.NewReader(data), int64(len(data))) == 0 {
		return 0, ErrNoFragment
	}
	var parts fmp4.Parts
	err = parts.Unmarshal(data)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", name, err)
	}
	for _, part := range parts {
		for _, track := range part.Tracks {
			if track.ID != videoTrack {
				continue
			}
			for _, sample := range track.Samples {
				seconds += float64(sample.Duration) / videoRate
			}
		}
	}
	return seconds, nil
}

// wholeLength is the length of a fragmented MP4 file without an incomplete fragment at its end,
// as a process leaves it that dies during a write. It is 0 if no fragment is complete.
func wholeLength(file io.ReaderAt, size int64) (whole int64) {
	var head [8]byte
	for at := int64(0); ; {
		if _, err := file.ReadAt(head[:], at); err != nil {
			return whole
		}
		length := int64(binary.BigEndian.Uint32(head[:]))
		if at += length; length < int64(len(head)) || at > size {
			return whole
		}
		if string(head[4:]) == "mdat" {
			whole = at
		}
	}
}
