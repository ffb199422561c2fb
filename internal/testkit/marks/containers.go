package marks

// These readers share no code with the server's writers.

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"path"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
)

// InFile finds the marks in Ogg, in WebM with only video, or in MP4 with only audio. began is the time of position 0.
func InFile(name string, data []byte, began time.Time) (_ []Mark, err error) {
	defer survive(&err)
	if path.Ext(name) == ".webm" {
		return inWebM(data, began), nil
	}

	e, err := newEar()
	switch {
	case err != nil:
		return nil, err
	case path.Ext(name) == ".ogg":
		err = e.readOgg(data)
	default:
		err = e.readMP4(data)
	}
	return Hear(e.pcm, began), err
}

// Segment is one of a playlist, in MPEG-TS or fragmented MP4, with only AAC.
type Segment struct {
	Name     string
	Data     []byte
	Duration time.Duration // by the playlist
}

// InSegments finds the marks in a playlist. began is the time of position 0.
func InSegments(segments []Segment, began time.Time) (found []Mark, err error) {
	defer survive(&err)
	e, err := newEar()
	if err != nil {
		return nil, err
	}

	for _, s := range segments {
		read := e.readFragments
		if path.Ext(s.Name) == ".ts" {
			read = e.readMPEGTS
		}

		e.pcm, e.samples = e.pcm[:0], 0
		if err := read(s.Data); err != nil {
			return found, fmt.Errorf("%s: %w", s.Name, err)
		}
		if has := time.Duration(e.samples) * time.Second / audioRate; (has - s.Duration).Abs() > Tolerance {
			return found, fmt.Errorf("%s has %v of audio, and its playlist says %v", s.Name, has, s.Duration)
		}
		found, began = append(found, Hear(e.pcm, began)...), began.Add(s.Duration)
	}
	return found, nil
}

// survive spares the readers a check of each index.
func survive(err *error) {
	if v := recover(); v != nil {
		*err = fmt.Errorf("the container is damaged: %v", v)
	}
}

// readOgg follows RFC 3533 and RFC 7845.
func (e *ear) readOgg(data []byte) error {
	const countAt, headerPackets = 26, 2
	var packet []byte

	for packets := 0; len(data) > 0; {
		if !bytes.HasPrefix(data, []byte("OggS")) {
			return errors.New("a page of Ogg is damaged")
		}
		sizes := data[countAt+1:][:data[countAt]]
		data = data[countAt+1+len(sizes):]

		for _, size := range sizes {
			if packet, data = append(packet, data[:size]...), data[size:]; size == 255 {
				continue
			}
			if packets++; packets > headerPackets {
				if err := e.addOpus(packet); err != nil {
					return err
				}
			}
			packet = nil
		}
	}
	return nil
}

// box is the content of the first box with a path (ISO 14496-12), or nil.
func box(data []byte, names ...string) []byte {
	for len(names) > 0 && len(data) > 0 {
		head, size := 8, uint64(binary.BigEndian.Uint32(data))
		if size == 1 {
			head, size = 16, binary.BigEndian.Uint64(data[8:])
		}

		content := data[head:size]
		if string(data[4:8]) == names[0] {
			data, names = content, names[1:]
		} else {
			data = data[size:]
		}
	}
	if len(names) > 0 {
		return nil
	}
	return data
}

// readMP4 takes the samples in their order from the media box, which holds nothing else in a file with one track.
func (e *ear) readMP4(data []byte) error {
	const sizesAt = 12
	tables, media := box(data, "moov", "trak", "mdia", "minf", "stbl"), box(data, "mdat")
	add := e.addAAC
	if bytes.Contains(box(tables, "stsd"), []byte("Opus")) {
		add = e.addOpus
	}

	for sizes := box(tables, "stsz")[sizesAt:]; len(sizes) > 0; sizes = sizes[4:] {
		size := binary.BigEndian.Uint32(sizes)
		if err := add(media[:size]); err != nil {
			return err
		}
		media = media[size:]
	}
	return nil
}

func (e *ear) readFragments(data []byte) error {
	var parts fmp4.Parts
	err := parts.Unmarshal(data)
	for _, part := range parts {
		for _, s := range part.Tracks[0].Samples {
			err = cmp.Or(err, e.addAAC(s.Payload))
		}
	}
	return err
}

// readMPEGTS follows ISO 13818-1.
func (e *ear) readMPEGTS(data []byte) error {
	const packetSize, startsUnit, hasAdaptation, audioUnit = 188, 0x40, 0x20, "\x00\x00\x01\xc0"
	var adts []byte

	for audioPID := -1; len(data) > 0; data = data[packetSize:] {
		pid, payload := int(binary.BigEndian.Uint16(data[1:])&0x1fff), data[4:packetSize]
		if data[3]&hasAdaptation != 0 {
			payload = payload[1+int(payload[0]):]
		}
		if data[1]&startsUnit != 0 && bytes.HasPrefix(payload, []byte(audioUnit)) {
			audioPID, payload = pid, payload[9+int(payload[8]):]
		}
		if pid == audioPID {
			adts = append(adts, payload...)
		}
	}

	var packets mpeg4audio.ADTSPackets
	err := packets.Unmarshal(adts)
	for _, p := range packets {
		err = cmp.Or(err, e.addAAC(p.AU))
	}
	return err
}

// inWebM follows RFC 9559, for times in milliseconds.
func inWebM(data []byte, began time.Time) (found []Mark) {
	const segment, cluster, clusterTime, simpleBlock = 0x08538067, 0x0f43b675, 0x67, 0x23 // without the bits of their lengths
	variable := func() uint64 {
		length := bits.LeadingZeros8(data[0]) + 1
		value := bigEndian(data[:length]) &^ (1 << (7 * length))
		data = data[length:]
		return value
	}

	var clusterAt time.Duration
	for len(data) > 0 {
		id, size := variable(), variable()
		if id == segment || id == cluster {
			continue
		}
		content := data[:size]
		data = data[size:]

		if id == clusterTime {
			clusterAt = time.Duration(bigEndian(content)) * time.Millisecond
		}
		if _, mark, isMark := bytes.Cut(content, []byte(videoSign)); id == simpleBlock && isMark {
			at := clusterAt + time.Duration(int16(bigEndian(content[1:3])))*time.Millisecond
			found = append(found, Mark{Track{int(mark[0]), true}, int(mark[1]), began.Add(at)})
		}
	}
	return found
}

func bigEndian(b []byte) (value uint64) {
	for _, digit := range b {
		value = value<<8 | uint64(digit)
	}
	return value
}
