package trunk

import (
	"time"

	"github.com/fjord-media/fjord/sfu/internal/pacer"
	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

const (
	paddingSize = 1000
	probeTick   = 10 * time.Millisecond
	// probeBurst bounds the padding that follows a late tick.
	probeBurst = 40 * time.Millisecond
	// probePollPeriod gives a probe enough reports although it may lose half of its polls.
	probePollPeriod = int64(25 * time.Millisecond)
)

// padder fills the send rate up to that of a probe.
type padder struct {
	bucket  pacer.Bucket
	counted int64 // of the bytes sent
	active  bool
}

// due takes the total of bytes sent, and returns how many packets of padding to send.
func (p *padder) due(rate int, sent, now int64) (packets int) {
	if !p.active || rate == 0 {
		*p = padder{active: rate != 0, counted: sent}
		p.bucket.Refill(now, 0, 0)
		return 0
	}
	p.bucket.Spend(int(sent - p.counted))
	p.bucket.Refill(now, rate, probeBurst)
	for p.counted = sent; p.bucket.Take(paddingSize + packetOverhead); packets++ {
		p.counted += paddingSize + packetOverhead
	}
	return packets
}

// pad sends packets without a tag, which the receiver only counts.
func (t *Trunk) pad(w *writer, packets int) {
	route := t.Route()
	if route == nil || packets == 0 {
		return
	}
	out := transport.NewBatch(false)
	defer out.Release()
	out.Aim(route)
	var zeros [paddingSize]byte
	for range packets {
		h := rtp.Header{PayloadType: typeAudio, Sequence: w.next, SSRC: w.ssrc}
		w.next++
		buffer, from := out.Open(rtp.MaxHeader + paddingSize + srtp.Overhead)
		buffer = h.Append(buffer)
		size := len(buffer) - from
		if out.Add(w.stream.Seal(append(buffer, zeros[:]...), from, size)); out.Full() {
			out.Flush()
		}
	}
	t.extraBytes += int64(packets) * (paddingSize + packetOverhead)
}
