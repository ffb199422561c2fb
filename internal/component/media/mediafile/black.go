package mediafile

import (
	"bytes"
	"encoding/binary"
	"math/bits"
)

// blackH264 is a black IDR frame with its parameter sets, as an MP4 sample. It has the size of the
// video, because converters take their output size from the first frame. The first macroblock is
// uncompressed and the others are predicted from it (ITU-T H.264 §7.3), at about a byte each.
func blackH264(width, height int) []byte {
	columns, rows := (width+15)/16, (height+15)/16

	var sps, pps, slice bitWriter
	level := 31
	if columns*rows > 3600 {
		level = 52
	}
	sps.write(0x6742c000|level, 32) // Constrained Baseline
	sps.golomb(0, 0, 2, 1)          // ID, 4 bits of frame_num, order as decoded, one reference
	sps.write(0, 1)
	sps.golomb(columns-1, rows-1)
	sps.write(0b111, 3) // progressive, direct_8x8_inference, cropped
	sps.golomb(0, (columns*16-width)/2, 0, (rows*16-height)/2)
	sps.write(0, 1)

	pps.write(0x68, 8)
	pps.write(0b11_00_111_000_111_000, 16) // CAVLC, and all defaults

	slice.write(0x65, 8)
	slice.golomb(0, 7, 0) // first macroblock, I slice, PPS
	slice.write(0, 4)
	slice.golomb(100) // idr_pic_id, which must differ from that of the next frame
	slice.write(0, 2)
	slice.golomb(0, 25) // no QP delta; I_PCM
	slice.data = append(append(slice.data, bytes.Repeat([]byte{16}, 256)...), bytes.Repeat([]byte{128}, 128)...)
	slice.used = 0
	for block := 1; block < columns*rows; block++ {
		slice.golomb(3, 0, 0) // DC prediction of luma and chroma, no QP delta
		if block == 1 || block == columns {
			slice.write(0b000011, 6) // no coefficients, beside I_PCM
		} else {
			slice.write(1, 1)
		}
	}

	// No unit has 22 zero bits in a row, so none needs emulation prevention.
	var sample []byte
	for _, unit := range []bitWriter{sps, pps, slice} {
		unit.write(1, 1)
		sample = append(binary.BigEndian.AppendUint32(sample, uint32(len(unit.data))), unit.data...)
	}
	return sample
}

type bitWriter struct {
	data []byte
	used int // bits of the last byte; 0: all
}

func (w *bitWriter) write(value, count int) {
	for i := count - 1; i >= 0; i-- {
		if w.used == 0 {
			w.data = append(w.data, 0)
		}
		w.data[len(w.data)-1] |= byte(value>>i&1) << (7 - w.used)
		w.used = (w.used + 1) % 8
	}
}

// golomb writes unsigned Exp-Golomb codes.
func (w *bitWriter) golomb(values ...int) {
	for _, v := range values {
		w.write(v+1, 2*bits.Len(uint(v+1))-1)
	}
}
