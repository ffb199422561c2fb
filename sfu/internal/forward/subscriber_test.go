package forward

import (
	"testing"
	"time"

	prtp "github.com/pion/rtp"
	psrtp "github.com/pion/srtp/v3"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

const ms = int64(time.Millisecond)

// subscriber is a subscription on simulated time. Pion decrypts and parses what it is sent.
type subscriber struct {
	*downTrack
	t         *testing.T
	srtp      *psrtp.Context
	pool      rtp.Pool
	now       int64
	requested []int    // variants of which keyframes were requested
	sealed    [][]byte // the ciphertext of the last call
}

func newSubscriber(t *testing.T, kind Kind, codecName string, rids ...string) *subscriber {
	s := &subscriber{t: t, now: int64(time.Hour)}
	s.downTrack = testDownTrack(t, newTrack("a", TrackConfig{
		ID: "t", Kind: kind, Codec: codecName, ClockRate: 90000, RIDs: rids,
		KeyFrame: func(variant int) { s.requested = append(s.requested, variant) },
	}, func(int) {}))
	s.down.add(s.downTrack)
	s.rtx, s.repair.stream = 8, testDownTrack(t, s.track).stream
	keys := testKeys(t)
	var err error
	if s.srtp, err = psrtp.CreateContext(keys.Key, keys.Salt, psrtp.ProtectionProfileAeadAes128Gcm); err != nil {
		t.Fatal(err)
	}
	return s
}

// packet makes a packet of the publisher that arrives now.
func (s *subscriber) packet(number int, timestamp uint32, marker bool, payload []byte) *rtp.Packet {
	p, err := s.pool.New(rtp.Header{Marker: marker, Sequence: uint16(number), Timestamp: timestamp}, payload)
	if err != nil {
		s.t.Fatal(err)
	}
	p.Extended, p.Arrival, p.Frame = 1<<16+uint64(number), s.now, codec.For(s.track.config.Codec)(payload)
	return p
}

// deliver forwards a packet, and returns what the client receives: that packet, or nil.
func (s *subscriber) deliver(variant int, p *rtp.Packet) *prtp.Packet {
	got := s.receive(func(out *transport.Batch) {
		s.fill(variant, s.track.variants[variant].take([]*rtp.Packet{p}), out)
	})
	if len(got) == 0 {
		return nil
	}
	return got[0]
}

// nack returns the answers to a NACK, which must be of one size.
func (s *subscriber) nack(numbers ...uint16) []*prtp.Packet {
	s.down.refillRepairs(s.now)
	return s.receive(func(out *transport.Batch) { s.resend(numbers, s.now, out) })
}

func (s *subscriber) receive(send func(*transport.Batch)) (packets []*prtp.Packet) {
	var out transport.Batch
	out.Begin(&transport.Route{})
	send(&out)
	all, _ := out.Open(0)
	s.sealed = nil
	for i := range out.Len() {
		sealed := all[i*len(all)/out.Len() : (i+1)*len(all)/out.Len()]
		plain, err := s.srtp.DecryptRTP(nil, sealed, nil)
		p := &prtp.Packet{}
		if err == nil {
			err = p.Unmarshal(plain)
		}
		if err != nil {
			s.t.Fatal(err)
		}
		packets, s.sealed = append(packets, p), append(s.sealed, sealed)
	}
	return packets
}

// vp8Layers is the pattern of libwebrtc: frame n is of layer vp8Layers[n%4].
var vp8Layers = [4]byte{0, 2, 1, 2}

// vp8Payload is a part of frame n. Frame 0 is a keyframe, and frames 1 and 2 of every 8 are sync frames.
func vp8Payload(n int, start bool, size int) []byte {
	b := append([]byte{0x80, 0xe0, 0x80 | byte(n>>8), byte(n), byte(n / 4), vp8Layers[n%4] << 6, byte(min(n, 1)), byte(n)}, make([]byte, size)...)
	if start {
		b[0] |= 0x10
	}
	if n%8 == 1 || n%8 == 2 {
		b[5] |= 0x20
	}
	return b
}
