package mediafile

import (
	"encoding/binary"
	"strings"
)

// Clock places an MP4 file among the other parts of its recording. Its times are in Unix nanoseconds.
// It is part of the format meeting-2.
type Clock struct {
	Start int64 // of position 0
	// Since is when the recording last began or resumed. Parts that follow each other without an interruption share it.
	Since int64
	Until int64 // the part ran until then, with or without media
	// Jumped says that the clock had jumped at Since, so the times of earlier parts cannot be compared with these.
	Jumped bool
}

// clockHead begins the box of a Clock: its size, a type that players skip, a name, and a version.
const clockHead = "\x00\x00\x00\x2c" + "free" + "FjordClock" + "\x01"

// clockSize adds a byte for Jumped, and the three times.
const clockSize = len(clockHead) + 1 + 3*8

func (c Clock) box() []byte {
	box := append([]byte(clockHead), 0)
	if c.Jumped {
		box[len(clockHead)] = 1
	}

	for _, at := range []int64{c.Start, c.Since, c.Until} {
		box = binary.BigEndian.AppendUint64(box, uint64(at))
	}
	return box
}

// ReadClock reads a box of the type "free". It reports false for one that is no Clock.
func ReadClock(box []byte) (Clock, bool) {
	if len(box) != clockSize || !strings.HasPrefix(string(box), clockHead) {
		return Clock{}, false
	}

	fields := box[len(clockHead):]
	at := func(i int) int64 { return int64(binary.BigEndian.Uint64(fields[1+8*i:])) }
	return Clock{Start: at(0), Since: at(1), Until: at(2), Jumped: fields[0] == 1}, true
}
