// Package frames compresses the messages of one direction of a connection as one DEFLATE stream.
// Consecutive messages repeat most of their field names and ids.
//
// A frame is a kind byte, its number in the stream as a uvarint, and a payload. A compressed payload
// is the length of the text as a uvarint, and DEFLATE blocks up to a sync flush. No frame begins like
// JSON, so both can share a connection.
package frames

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

const (
	kindStored     = 1
	kindCompressed = 2

	// Texts outside of these sizes are stored. For a shorter flush, the levels up to 6 find no matches and forget
	// their window. The upper size bounds what a frame can make its receiver allocate.
	minCompressed = 128
	maxCompressed = 4 << 20

	window = 32 << 10 // of DEFLATE
	// For the messages of a meeting, level 7 saves 5 % of the bytes, and takes half as much CPU time again.
	level = 6
)

var errMalformed = errors.New("malformed frame")

// Is reports whether a message is a frame.
func Is(message []byte) bool {
	return len(message) > 0 && (message[0] == kindStored || message[0] == kindCompressed)
}

// Encoder writes a stream. Its zero value begins a new one.
type Encoder struct {
	next       uint64
	compressor *flate.Writer // nil while it is not needed
	used       bool          // since the last Trim
	out        bytes.Buffer
}

// Encode returns the next frame, which the caller owns.
func (e *Encoder) Encode(text []byte) []byte {
	frame := binary.AppendUvarint([]byte{kindStored}, e.next)
	e.next++
	if len(text) < minCompressed || len(text) > maxCompressed {
		return append(frame, text...)
	}
	if e.compressor == nil {
		e.compressor, _ = flate.NewWriter(&e.out, level) // the level is valid
	}
	e.used = true
	e.out.Reset()
	_, _ = e.compressor.Write(text) // a Buffer does not fail
	_ = e.compressor.Flush()
	frame[0] = kindCompressed
	return append(binary.AppendUvarint(frame, uint64(len(text))), e.out.Bytes()...)
}

// Trim frees the compressor, about 1 MB, if it was not used since the last call. The stream
// continues, because the next compressor refers to no earlier text.
func (e *Encoder) Trim() {
	if !e.used {
		e.compressor = nil
	}
	e.used, e.out = false, bytes.Buffer{}
}

// Decoder reads the streams of one sender. Its zero value is ready.
type Decoder struct {
	next         uint64
	history      []byte // ends with the window
	decompressor io.Reader
}

// Decode returns the text of a frame. After a missing or malformed frame it fails until a new stream
// begins, because a wrong window can yield a wrong text that looks valid.
func (d *Decoder) Decode(frame []byte) (text []byte, err error) {
	expected := d.next
	d.next = 0
	if !Is(frame) {
		return nil, errMalformed
	}
	number, n := binary.Uvarint(frame[1:])
	switch {
	case n <= 0:
		return nil, errMalformed
	case number == 0:
		d.history = d.history[:0]
	case number != expected:
		return nil, fmt.Errorf("frame %d instead of %d", number, expected)
	}
	text = frame[1+n:]
	if frame[0] == kindCompressed {
		text, err = d.inflate(text)
		if err != nil {
			return nil, err
		}
	}
	d.next = number + 1
	return text, nil
}

func (d *Decoder) inflate(payload []byte) ([]byte, error) {
	size, n := binary.Uvarint(payload)
	if n <= 0 || size > maxCompressed {
		return nil, errMalformed
	}
	blocks := bytes.NewReader(payload[n:])
	if r, ok := d.decompressor.(flate.Resetter); !ok || r.Reset(blocks, d.history) != nil {
		d.decompressor = flate.NewReaderDict(blocks, d.history)
	}
	text := make([]byte, size)
	_, err := io.ReadFull(d.decompressor, text)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errMalformed, err)
	}
	if len(d.history) > 2*window {
		d.history = append(d.history[:0], lastWindow(d.history)...)
	}
	d.history = append(d.history, lastWindow(text)...)
	return text, nil
}

func lastWindow(b []byte) []byte { return b[max(0, len(b)-window):] }
