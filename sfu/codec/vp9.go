package codec

import "github.com/fjord-media/fjord/sfu/rtp"

// ParseVP9 reads the payload descriptor's flags (RFC 9628 §4.2): a key frame
// is one that is not predicted from another frame (P is 0) nor from a lower
// layer.
func ParseVP9(b []byte) rtp.Frame {
	if len(b) == 0 {
		return rtp.Frame{}
	}
	f := rtp.Frame{Start: b[0]&0x08 != 0, End: b[0]&0x04 != 0} // B, E
	predicted, layered, flexible := b[0]&0x40 != 0, b[0]&0x20 != 0, b[0]&0x10 != 0
	at := 1
	if b[0]&0x80 != 0 { // I
		var ok bool
		if at, ok = readPictureID(b, at, &f); !ok {
			return rtp.Frame{}
		}
	}
	if layered {
		if len(b) <= at {
			return rtp.Frame{}
		}
		f.Temporal, f.SwitchUp, f.Spatial = b[at]>>5, b[at]&0x10 != 0, b[at]>>1&0x07
		predicted = predicted || b[at]&0x01 != 0 || f.Spatial != 0 // D
		if !flexible && len(b) > at+1 {
			f.TL0At, f.TL0 = uint8(at+1), b[at+1]
		}
	}
	f.KeyFrame = f.Start && !predicted
	return f
}

// ParseAV1 reads the aggregation header (AV1 RTP payload §4.4): a coded video
// sequence begins where N is set.
func ParseAV1(b []byte) rtp.Frame {
	if len(b) < 2 {
		return rtp.Frame{}
	}
	start := b[0]&0x80 == 0 // Z: continues an OBU of the packet before
	return rtp.Frame{Start: start, KeyFrame: start && b[0]&0x08 != 0}
}
