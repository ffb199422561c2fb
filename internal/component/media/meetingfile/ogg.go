package meetingfile

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
)

const (
	// The headers of RFC 7845 for stereo at 48 kHz, with the encoder's delay of 312 samples.
	opusHead = "OpusHead\x01\x02\x38\x01\x80\xbb\x00\x00\x00\x00\x00"
	opusTags = "OpusTags\x05\x00\x00\x00Fjord\x00\x00\x00\x00"

	firstPage, lastPage = 2, 4
	// maxSegments is the limit of a page, and pageSegments gives pages of about a second.
	maxSegments, pageSegments = 255, 50
)

// oggFile is Opus in Ogg (RFC 3533).
type oggFile struct {
	out            *bufio.Writer
	checksums      [256]uint32
	pages          uint32
	position       int64 // in samples, after the last packet
	segments, body []byte
}

func newOgg(out io.Writer) *oggFile {
	o := &oggFile{out: bufio.NewWriter(out)}
	for i := range o.checksums {
		sum := uint32(i) << 24
		for range 8 {
			sum = sum<<1 ^ sum>>31*0x04c11db7
		}
		o.checksums[i] = sum
	}
	return o
}

func (o *oggFile) add(_, audio []sample) error {
	if o.pages == 0 {
		o.queue([]byte(opusHead))
		o.writePage(firstPage)
		o.queue([]byte(opusTags))
		o.writePage(0)
	}
	for _, s := range audio {
		needed := len(s.data)/255 + 1
		if needed > maxSegments-pageSegments {
			return ErrDamaged
		}
		if len(o.segments) >= pageSegments {
			o.writePage(0)
		}
		o.queue(s.data)
		o.position += s.duration
	}
	return nil
}

func (o *oggFile) queue(packet []byte) {
	o.segments = append(append(o.segments, bytes.Repeat([]byte{255}, len(packet)/255)...), byte(len(packet)%255))
	o.body = append(o.body, packet...)
}

// writePage leaves an error in the buffer, which reports it when it is flushed.
func (o *oggFile) writePage(flags byte) {
	const serial, checksumAt = 1, 22
	page := binary.LittleEndian.AppendUint64(append([]byte("OggS\x00"), flags), uint64(max(o.position, 0)))
	for _, word := range []uint32{serial, o.pages, 0} {
		page = binary.LittleEndian.AppendUint32(page, word)
	}
	page = append(append(append(page, byte(len(o.segments)&maxSegments)), o.segments...), o.body...)
	var sum uint32
	for _, b := range page {
		sum = sum<<8 ^ o.checksums[byte(sum>>24)^b]
	}
	binary.LittleEndian.PutUint32(page[checksumAt:], sum)
	_, _ = o.out.Write(page)
	o.pages, o.segments, o.body = o.pages+1, o.segments[:0], o.body[:0]
}

func (o *oggFile) finish() error {
	o.writePage(lastPage)
	return o.out.Flush()
}
