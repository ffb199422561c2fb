package forward

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"testing"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/internal/svc"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// l3t3Table is Chromium's first descriptor in mode L3T3_KEY, with 15 templates and 9 decode targets. It
// ends in a bitmask that activates S0 and S1.
const l3t3Table = "c00001c0081485214eaaaaa8000600004000100002aa80a8000600004000100002a000a800060000400016d549241b552490" +
	"6d54923157e001974ca864330e222396eca8655304224390eca8775300ef008601df010d03bf021b1f80"

type av1Source struct {
	t      *testing.T
	frames frameParser
}

func newAV1Source(t *testing.T) *av1Source {
	return &av1Source{t: t, frames: frameParser{payload: codec.For("AV1")}}
}

func (s *av1Source) packet(extended uint64, descriptor ...byte) *rtp.Packet {
	p := new(rtp.Packet)
	header := rtp.Header{Timestamp: uint32(3000 * extended)}.AppendWith(nil, rtp.HeaderExtension{ID: 1, Data: descriptor})
	p.SetSize(copy(p.Buffer(), append(header, 0x10, 0x30)))
	if err := p.Parse(); err != nil {
		s.t.Fatal(err)
	}
	if p.Extended = extended; !s.frames.parse(p, 0, 1) {
		s.t.Fatalf("% x is malformed", descriptor)
	}
	return p
}

// keyFrame has no bitmask.
func (s *av1Source) keyFrame(extended uint64, offset byte) *rtp.Packet {
	b, _ := hex.DecodeString(l3t3Table)
	b[0], b[3], b[4] = b[0]|offset, 0x80|offset>>3, b[4]|offset<<5
	return s.packet(extended, b[:len(b)-2]...)
}

func sentDescriptor(p *rtp.Packet, out rewritten) []byte {
	return out.edit.Append(nil, p.Extension(1), out.shift.Picture, out.layer)
}

func TestOldKeyFrameKeepsTheTable(t *testing.T) {
	s := newAV1Source(t)
	s.keyFrame(100, 0)
	s.keyFrame(200, 15)
	s.keyFrame(100, 0)
	if now, late := s.packet(201, 0xc0|29, 0, 2), s.packet(199, 0xc0|14, 0, 0); now.Frame.Spatial != 2 || late.Frame.Spatial != 2 {
		t.Errorf("got %+v, and late %+v", now.Frame, late.Frame)
	}
	for i := range uint64(40) {
		if lacks := s.frames.lacksTable(s.packet(300+i, 0xc0|40, 0, 3), 0); lacks != (i >= 30) {
			t.Errorf("after %d unknown templates, a keyframe is requested: %t", i+1, lacks)
		}
	}
}

func TestDescriptorsContinueAcrossSourcesAndCodecs(t *testing.T) {
	var last Sent
	send := func(p *rtp.Packet) rewritten {
		d := &downTrack{track: newTrack("a", TrackConfig{}, nil)}
		d.rewrite.begin(90000)
		d.inherit(Inheritance{Sent: last}, 0)
		d.rewrite.change(0, p, 1)
		out, _ := d.rewrite.packet(p)
		text, _ := json.Marshal(d.supersede(0)) // as in a move
		if last = (Sent{}); json.Unmarshal(text, &last) != nil {
			t.Fatalf("got %s", text)
		}
		return out
	}
	for i := range 6 {
		p := newAV1Source(t).keyFrame(100, 0)
		want := newAV1Source(t).keyFrame(100, byte(15*i%64)).Extension(1)
		binary.BigEndian.PutUint16(want[1:], uint16(1+i))
		if got := sentDescriptor(p, send(p)); !bytes.Equal(got, want) {
			t.Errorf("source %d: got % x, want % x", i, got[:5], want[:5])
		}
		send(&rtp.Packet{Extended: 100, Frame: rtp.Frame{PictureAt: 2, PictureID: 32760}})
	}
}

func TestDroppedLayersAreAnnounced(t *testing.T) {
	s := newAV1Source(t)
	var r rewriter
	r.begin(90000)
	expect := func(p *rtp.Packet, want string) {
		t.Helper()
		out, _ := r.packet(p)
		again, _, _ := r.origin(uint16(out.extended))
		if got, repeated := sentDescriptor(p, out), sentDescriptor(p, again.apply(p)); hex.EncodeToString(got) != want || !bytes.Equal(got, repeated) {
			t.Errorf("got %x, then %x, want %s", got, repeated, want)
		}
	}
	r.target = svc.Layer{Spatial: 1, Temporal: 2}
	key := s.keyFrame(100, 0)
	r.change(0, key, 0)
	expect(key, l3t3Table) // as Chromium announces these layers
	expect(s.packet(101, 0xc1, 0, 2), "c10002")
	r.target = svc.Layer{}
	expect(s.packet(102, 0xc1, 0, 3), "c100034004")
	expect(s.packet(103, 0xc1, 0, 4), "c10004")
	expect(s.packet(104, 0xc1, 0, 5, 0x47, 0xfc), "c100054004") // the publisher activates all
}

func TestMarkerBeforeASkippedLayer(t *testing.T) {
	batch := []*rtp.Packet{{Extended: 1, Frame: rtp.Frame{End: true}}, {Extended: 2, Frame: rtp.Frame{Spatial: 2}}}
	svc.NoteNextLayers(batch)
	for spatial, want := range []bool{true, true, false} {
		if s := (segment{layer: svc.Layer{Spatial: uint8(spatial)}}); s.apply(batch[0]).marker != want {
			t.Errorf("up to S%d, the marker is not %t", spatial, want)
		}
	}
}
