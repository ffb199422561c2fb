package brand

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
)

// flatJPEG describes an image of one colour and 8×8 pixels.
type flatJPEG struct {
	frame, precision byte   // the marker of the coding process, and the bits of a sample
	sampling         []byte // of each component
	adobe            bool   // it has the segment that names the colour model
	lateHeight       bool   // the height follows the pixels
}

func jpegSegment(marker byte, body ...byte) []byte {
	return append([]byte{0xff, marker, 0, byte(len(body) + 2)}, body...)
}

// encode uses Huffman tables with the single code 0, so that each block is two zero bits (ITU T.81).
func (j flatJPEG) encode() []byte {
	count := byte(len(j.sampling))
	frame, scan, bits := []byte{j.precision, 0, 8, 0, 8, count}, []byte{count}, 0
	for i, factors := range j.sampling {
		frame, scan = append(frame, byte(i+1), factors, 0), append(scan, byte(i+1), 0)
		bits += 2 * int(factors>>4) * int(factors&15)
	}
	pixels := make([]byte, bits/8)
	if bits%8 > 0 {
		pixels = append(pixels, 0xff>>(bits%8))
	}

	var adobe, height []byte
	if j.adobe {
		adobe = jpegSegment(0xee, []byte("Adobe\x00\x64\x00\x00\x00\x00\x00")...)
	}
	if j.lateHeight {
		frame[2], height = 0, jpegSegment(0xdc, 0, 8)
	}
	huffman := func(class byte) []byte {
		return jpegSegment(0xc4, append([]byte{class << 4, 1}, make([]byte, 16)...)...)
	}
	return slices.Concat([]byte{0xff, 0xd8}, adobe, jpegSegment(0xdb, append([]byte{0}, bytes.Repeat([]byte{1}, 64)...)...),
		jpegSegment(j.frame, frame...), huffman(0), huffman(1), jpegSegment(0xda, append(scan, 0, 63, 0)...), pixels, height, []byte{0xff, 0xd9})
}

func pngChunk(name string, body ...byte) []byte {
	named := append([]byte(name), body...)
	chunk := append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), named...)
	return binary.BigEndian.AppendUint32(chunk, crc32.ChecksumIEEE(named))
}

func TestUnsupportedImageIsNotCalledDamaged(t *testing.T) {
	const baseline, extended, arithmetic = 0xc0, 0xc1, 0xc9
	gray, cmyk := []byte{0x11}, []byte{0x11, 0x11, 0x11, 0x11}
	for _, supported := range []flatJPEG{{baseline, 8, gray, false, false}, {baseline, 8, cmyk, true, false}} {
		if _, err := ReadLogo(supported.encode()); err != nil {
			t.Fatalf("%+v: %v", supported, err)
		}
	}

	small, _ := logos(t)
	signature, chunks := small["png"][:8], small["png"][8:]
	header := slices.Clone(chunks[8:21])
	header[11] = 64 // the filter method of an image within an MNG
	for cause, data := range map[string][]byte{
		"subsampling":   flatJPEG{baseline, 8, []byte{0x22, 0x11, 0x11, 0x11}, true, false}.encode(),
		"color model":   flatJPEG{baseline, 8, cmyk, false, false}.encode(),
		"precision":     flatJPEG{extended, 12, gray, false, false}.encode(),
		"marker":        flatJPEG{arithmetic, 8, gray, false, false}.encode(),
		"height":        flatJPEG{baseline, 8, gray, false, true}.encode(),
		"Apple":         slices.Concat(signature, pngChunk("CgBI", 0x50, 0, 0x20, 6), chunks),
		"filter method": slices.Concat(signature, pngChunk("IHDR", header...), chunks[25:]),
	} {
		_, err := ReadLogo(data)
		text := fmt.Sprint(err)
		if !strings.Contains(text, cause) || !strings.HasSuffix(text, "export it as a standard PNG") || strings.Contains(text, "damaged") {
			t.Errorf("%s: %v", cause, err)
		}
	}
}
