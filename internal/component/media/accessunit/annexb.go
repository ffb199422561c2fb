package accessunit

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

// errAnnexB says that a file is no H264 in the form of Annex B.
var errAnnexB = errors.New("no H264 stream (Annex B)")

// AnnexB reads the access units of an H264 stream in the form of Annex B.
type AnnexB struct {
	nals *bufio.Scanner
	held []byte // begins the next unit
	any  bool
}

// NewAnnexB reads a stream.
func NewAnnexB(r io.Reader) *AnnexB {
	u := &AnnexB{nals: bufio.NewScanner(r)}
	u.nals.Buffer(make([]byte, 64<<10), MaxUnitBytes)
	u.nals.Split(splitNAL)
	return u
}

var startCode = []byte{0, 0, 1}

// splitNAL is a bufio.SplitFunc for what stands between start codes (H.264 Annex B).
func splitNAL(data []byte, end bool) (advance int, token []byte, err error) {
	from := bytes.Index(data, startCode)
	switch {
	case from < 0 && end:
		return len(data), nil, nil
	case from < 0:
		return max(0, len(data)-2), nil, nil
	}
	next := bytes.Index(data[from+3:], startCode)
	switch {
	case next >= 0:
		return from + 3 + next, trimZeros(data[from+3 : from+3+next]), nil
	case end:
		return len(data), trimZeros(data[from+3:]), nil
	}
	return from, nil, nil
}

// trimZeros: zeros at the end belong to the next start code. The result is never nil, which
// would end the scanner at the end of its input.
func trimZeros(nal []byte) []byte { return nal[:len(bytes.TrimRight(nal, "\x00"))] }

// Next returns io.EOF after the last unit, and ErrFrameSize for one beyond the limits.
func (u *AnnexB) Next() (unit [][]byte, err error) {
	pictured, size := false, len(u.held)
	if u.held != nil {
		unit, pictured = append(unit, u.held), isSlice(u.held)
		u.held = nil
	}
	for u.nals.Scan() {
		nal := bytes.Clone(u.nals.Bytes())
		if len(nal) == 0 {
			continue
		}
		u.any = true
		if pictured && begins(nal) {
			u.held = nal
			return unit, nil
		}
		if size += len(nal); size > MaxUnitBytes {
			return nil, errUnitBytes
		}
		if len(unit) == MaxUnitNALs {
			return nil, errUnitNALs
		}
		pictured = pictured || isSlice(nal)
		unit = append(unit, nal)
	}
	switch {
	case errors.Is(u.nals.Err(), bufio.ErrTooLong):
		return nil, errUnitBytes
	case !u.any && u.nals.Err() == nil:
		return nil, errAnnexB
	case u.nals.Err() != nil:
		return nil, u.nals.Err()
	case unit == nil:
		return nil, io.EOF
	}
	return unit, nil
}

func isSlice(nal []byte) bool { return nal[0]&0x1f >= 1 && nal[0]&0x1f <= 5 }

// begins reports whether a NAL unit behind a picture is of the next one (H.264 §7.4.1.2.3):
// it is no slice, or the slice of the first macroblock.
func begins(nal []byte) bool {
	switch kind := h264.NALUType(nal[0] & 0x1f); {
	case isSlice(nal):
		return len(nal) > 1 && nal[1]&0x80 != 0
	case kind == h264.NALUTypeEndOfSequence, kind == h264.NALUTypeEndOfStream, kind == h264.NALUTypeFillerData:
		return false
	}
	return true
}
