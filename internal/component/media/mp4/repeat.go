package mp4

import (
	"math/bits"

	mbits "github.com/bluenviron/mediacommon/v2/pkg/bits"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
)

// repeater makes frames that show the previous frame again, without decoding it.
//
// A repeat is a P frame whose macroblocks are all skipped. It is not a reference frame, so the
// source's later frames decode exactly as they would without it. Section numbers are those of
// ITU-T H.264.
type repeater struct {
	sps h264.SPS
	pps ppsFields

	last      [][]byte // slices of the previous frame
	reference bool     // whether that is a reference frame
}

// ppsFields are those of a PPS (§7.3.2.2) that decide the syntax of a P slice.
type ppsFields struct {
	id, initialQP                                          int
	cabac, bottomFieldOrder, weighted, deblocks, redundant bool
}

func (p *ppsFields) read(nal []byte) {
	in := newBitReader(nal)
	p.id = in.golomb()
	in.golomb() // SPS ID
	p.cabac, p.bottomFieldOrder = in.bits(1) == 1, in.bits(1) == 1
	in.golomb() // slice groups: players support only one
	in.golomb() // default sizes of the two reference lists
	in.golomb()
	p.weighted = in.bits(1) == 1
	in.bits(2) // weighted_bipred_idc
	p.initialQP = 26 + in.signed()
	in.signed() // pic_init_qs_minus26
	in.signed() // chroma_qp_index_offset
	p.deblocks = in.bits(1) == 1
	in.bits(1) // constrained_intra_pred_flag
	p.redundant = in.bits(1) == 1
}

// follow takes each frame of the source.
func (r *repeater) follow(unit [][]byte) {
	for i, nal := range unit {
		switch h264.NALUType(nal[0] & 0x1f) {
		case h264.NALUTypeSPS:
			r.sps = h264.SPS{}
			_ = r.sps.Unmarshal(nal) // the init segment was made of it
		case h264.NALUTypePPS:
			r.pps.read(nal)
		case h264.NALUTypeIDR, h264.NALUTypeNonIDR:
			r.last, r.reference = unit[i:], nal[0]&0x60 != 0
			return
		}
	}
}

// repeat returns the access unit of a repeat.
func (r *repeater) repeat() [][]byte {
	if !r.reference { // a skipped frame would show an older one, and decoding this one changes no state
		return r.last
	}
	sps, pps := &r.sps, &r.pps
	numberBits, orderBits := int(min(sps.Log2MaxFrameNumMinus4, 12))+4, int(min(sps.Log2MaxPicOrderCntLsbMinus4, 12))+4
	number, order := r.position(numberBits, orderBits)

	var w BitWriter // §7.3.3
	w.Golomb(0, 5, pps.id)
	w.Bits(number+1, numberBits)
	if !sps.FrameMbsOnlyFlag {
		w.Bits(0, 1) // a frame, not a field
	}
	if sps.PicOrderCntType == 0 {
		w.Bits(order+1, orderBits)
	} else if sps.PicOrderCntType == 1 && !sps.DeltaPicOrderAlwaysZeroFlag {
		w.Golomb(0)
	}
	if pps.bottomFieldOrder && (sps.PicOrderCntType == 0 || sps.PicOrderCntType == 1 && !sps.DeltaPicOrderAlwaysZeroFlag) {
		w.Golomb(0)
	}
	if pps.redundant {
		w.Golomb(0)
	}
	w.Bits(0b110, 3) // one reference frame, in the default order
	if pps.weighted {
		w.Bits(0b1100, 4) // denominators of 1, and no weights
	}
	if pps.cabac {
		w.Golomb(2) // cabac_init_idc
	}
	w.signed(51 - pps.initialQP)
	if pps.deblocks {
		w.Golomb(1) // off
	}
	macroblocks := int(min(sps.PicWidthInMbsMinus1+1, MaxSide/16) * min(sps.PicHeightInMapUnitsMinus1+1, MaxSide/16))
	if !sps.FrameMbsOnlyFlag {
		macroblocks *= 2
	}
	if pps.cabac {
		w.skipWithCABAC(macroblocks, sps.MbAdaptiveFrameFieldFlag)
	} else {
		w.Golomb(macroblocks)
		w.Bits(1, 1)
	}
	return [][]byte{w.nal(byte(h264.NALUTypeNonIDR))}
}

// position reads frame_num and pic_order_cnt_lsb of the previous frame.
func (r *repeater) position(numberBits, orderBits int) (number, order int) {
	in := newBitReader(r.last[0])
	in.golomb() // first macroblock
	in.golomb() // slice type
	in.golomb() // PPS ID
	number = in.bits(numberBits)
	if !r.sps.FrameMbsOnlyFlag && in.bits(1) == 1 {
		in.bits(1) // which field
	}
	if h264.NALUType(r.last[0][0]&0x1f) == h264.NALUTypeIDR {
		in.golomb() // idr_pic_id
	}
	return number, in.bits(orderBits)
}

// rangeLPS is the end of table 9-44, from state 44 on. That is the initial state of mb_skip_flag
// with cabac_init_idc 2 and QP 51, where "skipped" is the more probable symbol.
var rangeLPS = [...][4]int{
	{14, 18, 21, 24}, {14, 17, 20, 23}, {13, 16, 19, 22}, {12, 15, 18, 21}, {12, 14, 17, 20}, {11, 14, 16, 19}, {11, 13, 15, 18},
	{10, 12, 15, 17}, {10, 12, 14, 16}, {9, 11, 13, 15}, {9, 11, 12, 14}, {8, 10, 12, 14}, {8, 9, 11, 13}, {7, 9, 11, 12},
	{7, 9, 10, 12}, {7, 8, 10, 11}, {6, 8, 9, 11}, {6, 7, 9, 10}, {6, 7, 8, 9},
}

// skipWithCABAC writes slice data in which all macroblocks are skipped (§9.3.4). With only more
// probable symbols, the coder's interval starts at 0 until the slice ends, so it shifts out zeros.
func (w *BitWriter) skipWithCABAC(macroblocks int, inPairs bool) {
	for w.used != 0 {
		w.Bits(1, 1)
	}
	width, state := 510, 0
	narrow := func(by int) {
		if width -= by; width < 256 {
			width *= 2
			w.Bits(0, 1)
		}
	}
	for i := range macroblocks {
		narrow(rangeLPS[state][width>>6&3])
		state = min(state+1, len(rangeLPS)-1)
		if i < macroblocks-1 && (!inPairs || i%2 == 1) {
			narrow(2) // end_of_slice_flag is 0
		}
	}
	w.Bits((width-2)|1, 9) // end_of_slice_flag is 1; the last bit is also the stop bit
}

// bitReader reads the start of a NAL unit, and zeros beyond its end.
type bitReader struct {
	data []byte
	at   int
}

func newBitReader(nal []byte) *bitReader {
	return &bitReader{data: h264.EmulationPreventionRemove(nal[1:min(len(nal), 64)])}
}

func (r *bitReader) bits(n int) int {
	v, _ := mbits.ReadBits(r.data, &r.at, n)
	return int(v)
}

func (r *bitReader) golomb() int {
	v, _ := mbits.ReadGolombUnsigned(r.data, &r.at)
	return int(v)
}

func (r *bitReader) signed() int {
	v, _ := mbits.ReadGolombSigned(r.data, &r.at)
	return int(v)
}

// BitWriter appends bits to Data, the most significant first. They begin with a new byte.
type BitWriter struct {
	Data []byte
	used int // bits of the last byte; 0: all
}

// Bits writes the lowest n bits of v.
func (w *BitWriter) Bits(v, n int) {
	for i := n - 1; i >= 0; i-- {
		if w.used == 0 {
			w.Data = append(w.Data, 0)
		}
		w.Data[len(w.Data)-1] |= byte(v>>i&1) << (7 - w.used)
		w.used = (w.used + 1) % 8
	}
}

// Golomb writes unsigned Exp-Golomb codes.
func (w *BitWriter) Golomb(values ...int) {
	for _, v := range values {
		w.Bits(v+1, 2*bits.Len(uint(v+1))-1)
	}
}

func (w *BitWriter) signed(v int) { w.Golomb(max(2*v-1, -2*v)) }

// nal returns what was written, with a header and emulation prevention.
func (w *BitWriter) nal(header byte) []byte {
	out, zeros := []byte{header}, 0
	for _, b := range w.Data {
		if zeros == 2 && b <= 3 {
			out, zeros = append(out, 3), 0
		}
		if out, zeros = append(out, b), zeros+1; b != 0 {
			zeros = 0
		}
	}
	return out
}
