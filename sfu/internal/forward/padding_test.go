package forward

import (
	"bytes"
	"testing"

	prtp "github.com/pion/rtp"
	psrtp "github.com/pion/srtp/v3"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// TestPadding: packets of a frame that differ by a few bytes leave with one size, and
// clients find the payload as it was.
func TestPadding(t *testing.T) {
	track := newTrack("a", TrackConfig{ID: "t", Kind: Video, Codec: "H264", ClockRate: 90000}, func(int) {})
	d := testDownTrack(t, track)
	keys := testKeys(t)
	client, err := psrtp.CreateContext(keys.Key, keys.Salt, psrtp.ProtectionProfileAeadAes128Gcm)
	if err != nil {
		t.Fatal(err)
	}
	var pool rtp.Pool
	var frame []*rtp.Packet
	sizes := []int{1000, 1001, 1003, 1003, 400}
	for i, size := range sizes {
		b, err := (&prtp.Packet{
			Version: 2, SequenceNumber: uint16(i + 1), SSRC: 5, PayloadType: 96, Marker: i == len(sizes)-1,
			Payload: bytes.Repeat([]byte{byte(i + 1)}, size),
		}).Marshal()
		if err != nil {
			t.Fatal(err)
		}
		p := pool.Get()
		if err := p.Set(b); err != nil {
			t.Fatal(err)
		}
		p.Extended = 1<<16 + uint64(i+1)
		frame = append(frame, p)
	}
	d.begun(0, frame[0])
	out := &transport.Batch{Even: largest(frame)}
	out.Begin(&transport.Route{})
	for i, p := range frame {
		before, _ := out.Open(0)
		from := len(before)
		d.add(p, out)
		all, _ := out.Open(0)
		protected := all[from:]
		if want := 20 + 1003 + 16; i < 4 && len(protected) != want {
			t.Errorf("packet %d has %d bytes, not %d", i, len(protected), want)
		}
		plain, err := client.DecryptRTP(nil, protected, nil)
		if err != nil {
			t.Fatal(err)
		}
		var got prtp.Packet
		if err := got.Unmarshal(plain); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got.Payload, p.Payload()) {
			t.Errorf("packet %d: %d bytes of payload, padding %v", i, len(got.Payload), got.Padding)
		}
	}
}
