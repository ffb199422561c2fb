package meetingfile

import (
	"bytes"
	"encoding/binary"
	"io"
	"math"
)

// content is a part of the index that is read once.
type content struct {
	io.Reader
	size int64
}

func literal(data []byte) content { return content{bytes.NewReader(data), int64(len(data))} }

// words are the low 32 bits of each number.
func words(numbers ...int64) content {
	var data []byte
	for _, n := range numbers {
		data = binary.BigEndian.AppendUint32(data, uint32(n&math.MaxUint32))
	}
	return literal(data)
}

func sequence(parts ...content) (all content) {
	readers := make([]io.Reader, len(parts))
	for i, p := range parts {
		readers[i], all.size = p.Reader, all.size+p.size
	}
	all.Reader = io.MultiReader(readers...)
	return all
}

func box(kind string, parts ...content) content {
	body := sequence(parts...)
	return sequence(words(8+body.size), literal([]byte(kind)), body)
}

// unity is the matrix that does not transform the video.
func unity() content { return words(1<<16, 0, 0, 0, 1<<16, 0, 0, 0, 1<<30) }

func (t *table) box(kind string, head ...int64) content {
	return box(kind, words(append(head, t.entries)...), content{io.NewSectionReader(t.file, 0, t.size), t.size})
}

func (t *track) millis() int64 { return (t.last.at + t.last.duration) * 1000 / t.rate }

// box is the trak box. The versions of its headers are 1, which has durations of 64 bits.
func (t *track) box(id int64) content {
	const undetermined = 0x55c4 << 16 // the language
	tables := []content{literal(t.description), t.durations.box("stts", 0), t.chunks.box("stsc", 0), t.sizes.box("stsz", 0, 0), t.places.box("co64", 0)}
	handler, kindHeader, volume, size := "soun", box("smhd", words(0, 0)), int64(1<<24), words(0, 0)
	if t.videoSize != nil {
		handler, kindHeader, volume, size = "vide", box("vmhd", words(1, 0, 0)), 0, literal(t.videoSize)
		tables = append(tables, t.keys.box("stss", 0))
	}
	length := t.last.at + t.last.duration
	return box("trak",
		box("tkhd", words(1<<24|3, 0, 0, 0, 0, id, 0, t.millis()>>32, t.millis(), 0, 0, 0, volume), unity(), size),
		box("mdia",
			box("mdhd", words(1<<24, 0, 0, 0, 0, t.rate, length>>32, length, undetermined)),
			box("hdlr", words(0, 0), literal([]byte(handler)), words(0, 0, 0), literal([]byte{0})),
			box("minf", kindHeader, box("dinf", box("dref", words(0, 1), box("url ", words(1)))), box("stbl", tables...)),
		),
	)
}
