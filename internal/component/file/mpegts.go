package file

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
)

const (
	tsPacketSize = 188
	tsSync       = 0x47
	tsPrivate    = 0x06 // a stream type
	// tsAudioWithin is the number of bytes in which a track of audio begins. One of subtitles may begin much later.
	tsAudioWithin = 4 << 20
)

const codecMPEGAudio = "MP2 or MP3"

var errTSDamaged = errors.New("an MPEG-TS packet is damaged or missing")

// tsStride returns the distance between the packets of a transport stream, or 0 if it is none.
// Camcorders and receivers add 4 or 16 bytes to each.
func tsStride(head []byte) int {
	for _, stride := range []int{tsPacketSize, 192, 204} {
		for start := range min(len(head), 4096) {
			n := 0
			for at := start; at < len(head) && head[at] == tsSync && n < 8; at += stride {
				n++
			}
			if n == 8 || n >= 3 && start+n*stride >= len(head) {
				return stride
			}
		}
	}
	return 0
}

// tsPacket is a packet of ISO 13818-1 §2.4.3.2.
type tsPacket struct {
	pid       uint16
	start     bool // of a PES packet or a section
	counter   byte
	restarted bool // the counter may jump
	scrambled bool
	payload   []byte
}

// readTSPackets calls each for the packets that have a payload, which is valid during the call.
// mediacommon's reader is not used because it does not bound the size of a PES packet.
func readTSPackets(file *io.SectionReader, stride int, skipped func(error), each func(tsPacket) error) error {
	in := bufio.NewReaderSize(fromStart(file), 32<<10)
	for synced := false; ; {
		data, err := in.Peek(stride + 1)
		switch {
		case err != nil && !isEOF(err):
			return err
		case len(data) < tsPacketSize:
			return nil
		case data[0] != tsSync || !synced && len(data) > stride && data[stride] != tsSync:
			if synced {
				skipped(errTSDamaged)
			}
			synced = false
			_, _ = in.Discard(1) // buffered
			continue
		}
		synced = true
		p := tsPacket{pid: binary.BigEndian.Uint16(data[1:]) & 0x1fff, start: data[1]&0x40 != 0, counter: data[3] & 15, scrambled: data[3]&0xc0 != 0}
		offset := 4
		if data[3]&0x20 != 0 { // an adaptation field
			offset, p.restarted = 5+int(data[4]), data[4] > 0 && data[5]&0x80 != 0
		}
		if data[1]&0x80 == 0 && data[3]&0x10 != 0 && offset < tsPacketSize {
			p.payload = data[offset:tsPacketSize]
			if err := each(p); err != nil {
				return err
			}
		}
		_, _ = in.Discard(min(stride, len(data))) // buffered
	}
}

// readTSSection returns the body of the first table with an id, without its header and checksum.
func readTSSection(file *io.SectionReader, stride int, pid uint16, table byte) ([]byte, error) {
	var section []byte
	err := readTSPackets(file, stride, func(error) {}, func(p tsPacket) error { // the tracks' readers report damage
		switch {
		case p.pid != pid:
			return nil
		case p.start:
			section = bytes.Clone(p.payload[min(1+int(p.payload[0]), len(p.payload)):])
		case section != nil:
			section = append(section, p.payload...)
		}
		if len(section) < 3 {
			return nil
		}
		switch size := 3 + int(binary.BigEndian.Uint16(section[1:])&0xfff); {
		case section[0] != table || size < 12:
			section = nil
		case len(section) >= size:
			section = section[8 : size-4]
			return errEnough
		}
		return nil
	})
	switch {
	case errors.Is(err, errEnough):
		return section, nil
	case err == nil:
		err = errors.New("the MPEG-TS file has no program table")
	}
	return nil, err
}

// openTS lists the tracks of the first program.
func openTS(file *io.SectionReader, stride int) (*container, error) {
	programs, err := readTSSection(file, stride, 0, 0)
	if err != nil {
		return nil, err
	}
	for len(programs) >= 4 && binary.BigEndian.Uint16(programs) == 0 { // the network's table
		programs = programs[4:]
	}
	c := &container{format: "mpegts"}
	if len(programs) < 4 {
		return c, nil
	}
	streams, err := readTSSection(file, stride, binary.BigEndian.Uint16(programs[2:])&0x1fff, 2)
	if err != nil || len(streams) < 4 {
		return c, err
	}
	var pids []uint16
	for _, streams = cutDescriptors(streams[2:]); len(streams) >= 5; {
		kind, pid := streams[0], binary.BigEndian.Uint16(streams[1:])&0x1fff
		var descriptors []byte
		descriptors, streams = cutDescriptors(streams[3:])
		t := tsTrack(kind, descriptors)
		if t == nil && kind == tsPrivate {
			t = unlabeledAudio(file, stride, pid)
		}
		if t == nil || slices.Contains(pids, pid) {
			continue
		}
		t.stream = fmt.Sprintf("i:%d", pid)
		t.read = func(file *io.SectionReader, out sink) error { return readPES(file, stride, pids, pid, t, out) }
		c.tracks, pids = append(c.tracks, t), append(pids, pid)
	}
	return c, nil
}

// unlabeledAudio recognizes private data by its first frame, or returns nil. In M2TS, ffmpeg writes AAC and MPEG audio without a descriptor.
func unlabeledAudio(file *io.SectionReader, stride int, pid uint16) (t *track) {
	_ = readTSPackets(io.NewSectionReader(file, 0, tsAudioWithin), stride, func(error) {}, func(p tsPacket) error { // the other tracks report damage
		if p.pid != pid || !p.start {
			return nil
		}

		payload, _, _, _ := cutPESHeader(p.payload)
		if c := openAudioFrames(payload); c != nil {
			t = &track{codec: map[string]string{"aac": codecAAC, "mp3": codecMPEGAudio}[c.format]}
		}
		return errEnough
	})
	return t
}

// cutDescriptors splits behind a list of descriptors that starts with its 12-bit length.
func cutDescriptors(data []byte) (descriptors, rest []byte) {
	end := min(2+int(binary.BigEndian.Uint16(data)&0xfff), len(data))
	return data[2:end], data[end:]
}

// tsTrack is nil for what is neither video nor audio.
func tsTrack(kind byte, descriptors []byte) *track {
	if codec, ok := map[byte]string{0x01: "MPEG-1", 0x02: "MPEG-2", 0x10: "MPEG-4 Part 2", 0x1b: codecH264, 0x24: codecH265, 0xea: "VC-1"}[kind]; ok {
		return &track{video: true, codec: codec}
	}
	t := &track{codec: map[byte]string{
		0x03: codecMPEGAudio, 0x04: codecMPEGAudio, 0x0f: codecAAC, 0x11: "AAC in LATM", 0x80: "PCM", 0x81: "AC-3", 0x82: "DTS", 0x87: "E-AC-3",
	}[kind]}
	for kind == tsPrivate && len(descriptors) >= 2 { // private data, which a descriptor identifies
		tag, end := descriptors[0], min(2+int(descriptors[1]), len(descriptors))
		body := descriptors[2:end]
		switch descriptors = descriptors[end:]; {
		case tag == 0x05 && string(body) == "Opus":
			t.codec = codecOpus
		case tag == 0x7f && len(body) >= 2 && body[0] == 0x80:
			t.config = make([]byte, opusConfigSize)
			t.config[1] = body[1] // up to 8, the code is the number of channels
		case tag == 0x6a:
			t.codec = "AC-3"
		case tag == 0x7a:
			t.codec = "E-AC-3"
		case tag == 0x7b:
			t.codec = "DTS"
		}
	}
	if t.codec == "" {
		return nil
	}
	return t
}
