package ffmpeg

import (
	"encoding/binary"
	"errors"
	"io"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

// Video goes to ffmpeg as IVF and returns as FLV. Both carry a timestamp and a length in front of
// each frame, so neither side has to wait for the next frame.

var errFLV = errors.New("malformed FLV")

// IVFHeader begins a stream with a time base of 1/90000. Only raw video needs a size.
func IVFHeader(fourCC string, width, height int) []byte {
	header := binary.LittleEndian.AppendUint16([]byte("DKIF\x00\x00\x20\x00"+fourCC), uint16(width))
	header = binary.LittleEndian.AppendUint16(header, uint16(height))
	header = binary.LittleEndian.AppendUint32(header, 90000)
	header = binary.LittleEndian.AppendUint32(header, 1)
	return append(header, make([]byte, 8)...)
}

// AppendIVFFrameHeader appends what precedes a frame of size bytes.
func AppendIVFFrameHeader(data []byte, size int, pts int64) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(data, uint32(size)), uint64(pts))
}

// IVFFrame joins the parts of a frame, each after a prefix.
func IVFFrame(parts [][]byte, prefix string, pts int64) []byte {
	size := 0
	for _, part := range parts {
		size += len(prefix) + len(part)
	}
	data := AppendIVFFrameHeader(make([]byte, 0, 12+size), size, pts)
	for _, part := range parts {
		data = append(append(data, prefix...), part...)
	}
	return data
}

// ReadFLV passes the H264 of a stream to emit, with times in milliseconds, until an error.
// The parameter sets are a unit of their own. A unit is valid only during the call.
func ReadFLV(r io.Reader, emit func(unit [][]byte, ms uint32) error) error {
	const fileHeader, tagHeader, videoTag, videoHeader = 9, 4 + 11, 9, 5
	data := make([]byte, tagHeader)
	if _, err := io.ReadFull(r, data[:fileHeader]); err != nil {
		return err
	}
	for {
		var header [tagHeader]byte // after the size of the previous tag
		if _, err := io.ReadFull(r, header[:]); err != nil {
			return err
		}
		size := int(binary.BigEndian.Uint32(header[4:]) & 0xffffff)
		ms := binary.BigEndian.Uint32(header[8:])>>8 | uint32(header[11])<<24
		if size > h264.MaxAccessUnitSize {
			return errFLV
		}
		if size > cap(data) {
			data = make([]byte, size)
		}
		if _, err := io.ReadFull(r, data[:size]); err != nil {
			return err
		}
		if header[4] != videoTag || size <= videoHeader {
			continue
		}
		var unit h264.AVCC
		if record := data[1] == 0; record {
			unit = accessunit.AVCRecordSets(data[videoHeader:size])
		} else if err := unit.Unmarshal(data[videoHeader:size]); err != nil {
			return err
		}
		if err := emit(unit, ms); err != nil {
			return err
		}
	}
}
