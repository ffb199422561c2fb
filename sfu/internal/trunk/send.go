package trunk

import (
	"sync"

	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// remembered is how many packets of a lane can be repeated, as far as their histories have them.
const remembered = 1024

type sending struct {
	lanes  [lanes]outLane
	repair writer // of the media goroutine
}

type outLane struct {
	mu sync.Mutex // never held while sending
	writer
	sent []sent // a ring, made with the first packet
}

type sent struct {
	tag
	history  *rtp.History
	resentAt int64 // 0: never
	video    bool
}

// writer is the one writer of an SSRC.
type writer struct {
	ssrc   uint32
	next   uint16
	stream *srtp.Stream
}

func newSending(sealer *srtp.Sealer) *sending {
	s := &sending{repair: writer{ssrc: repairSSRC, stream: sealer.Stream()}}
	for i := range s.lanes {
		s.lanes[i].writer = writer{ssrc: uint32(i), stream: sealer.Stream()}
	}
	return s
}

func (w *writer) add(p *rtp.Packet, t tag, out *transport.Batch) {
	payload := p.Payload()
	padding := rtp.Padding(len(payload), out.Even)
	h := rtp.Header{PayloadType: typeAudio, Marker: p.Marker, Padding: len(padding) > 0, Sequence: w.next, Timestamp: p.Timestamp, SSRC: w.ssrc}
	if w.next++; out.Video {
		h.PayloadType = typeVideo
	}
	buffer, from := out.Open(maxHeader + len(payload) + len(padding) + srtp.Overhead)
	buffer = appendHeader(buffer, h, t, p.Extension(p.Frame.Descriptor))
	size := len(buffer) - from
	out.Add(w.stream.Seal(append(append(buffer, payload...), padding...), from, size))
}

// Send adds packets to a batch, which the caller flushes. history has them for repetitions. Any
// goroutine may call it.
func (t *Trunk) Send(s Stream, history *rtp.History, packets []*rtp.Packet, out *transport.Batch) {
	sending, route := t.sending.Load(), t.Route()
	if sending == nil || route == nil {
		return
	}
	out.Aim(route)
	lane, bytes := &sending.lanes[s.Label%lanes], 0
	lane.mu.Lock()
	defer lane.mu.Unlock()
	if lane.sent == nil {
		lane.sent = make([]sent, remembered)
	}
	for _, p := range packets {
		tag := tag{s, lane.next, p.Extended}
		lane.sent[tag.sequence%remembered] = sent{tag: tag, history: history, video: out.Video}
		lane.add(p, tag, out)
		bytes += len(p.Payload())
	}
	t.mediaBytes.Add(int64(bytes + len(packets)*packetOverhead))
	t.counters.PacketsSent.Add(int64(len(packets)))
	t.counters.BytesSent.Add(int64(bytes))
}
