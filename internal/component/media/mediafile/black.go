package mediafile

import (
	"bytes"
	"encoding/binary"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

// blackH264 is a black IDR frame with its parameter sets, as an MP4 sample. It has the size of the
// video, because converters take their output size from the first frame. The first macroblock is
// uncompressed and the others are predicted from it (ITU-T H.264 §7.3), at about a byte each.
func blackH264(width, height int) []byte {
	columns, rows := (width+15)/16, (height+15)/16

	var sps, pps, slice mp4.BitWriter
	level := 31
	if columns*rows > 3600 {
		level = 52
	}
	sps.Bits(0x6742c000|level, 32) // Constrained Baseline
	sps.Golomb(0, 0, 2, 1)         // ID, 4 bits of frame_num, order as decoded, one reference
	sps.Bits(0, 1)
	sps.Golomb(columns-1, rows-1)
	sps.Bits(0b111, 3) // progressive, direct_8x8_inference, cropped
	sps.Golomb(0, (columns*16-width)/2, 0, (rows*16-height)/2)
	sps.Bits(0, 1)

	pps.Bits(0x68, 8)
	pps.Bits(0b11_00_111_000_111_000, 16) // CAVLC, and all defaults

	slice.Bits(0x65, 8)
	slice.Golomb(0, 7, 0) // first macroblock, I slice, PPS
	slice.Bits(0, 4)
	slice.Golomb(100) // idr_pic_id, which must differ from that of the next frame
	slice.Bits(0, 2)
	slice.Golomb(0, 25) // no QP delta; I_PCM
	slice = mp4.BitWriter{Data: append(append(slice.Data, bytes.Repeat([]byte{16}, 256)...), bytes.Repeat([]byte{128}, 128)...)}
	for block := 1; block < columns*rows; block++ {
		slice.Golomb(3, 0, 0) // DC prediction of luma and chroma, no QP delta
		if block == 1 || block == columns {
			slice.Bits(0b000011, 6) // no coefficients, beside I_PCM
		} else {
			slice.Bits(1, 1)
		}
	}

	// No unit has 22 zero bits in a row, so none needs emulation prevention.
	var sample []byte
	for _, unit := range []mp4.BitWriter{sps, pps, slice} {
		unit.Bits(1, 1)
		sample = append(binary.BigEndian.AppendUint32(sample, uint32(len(unit.Data))), unit.Data...)
	}
	return sample
}
