package mp4

import (
	"encoding/binary"
	"io"
	"os"
)

// Repair cuts an incomplete fragment off the end of a file.
func Repair(name string) error { return Truncate(name, wholeLength) }

// Truncate cuts a file to the length that wholeLength finds. It leaves a file alone that has no
// whole unit, so that the operator can look at it.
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
		return f.Truncate(whole)
	}
	return nil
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
