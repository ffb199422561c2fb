package forward

import (
	"strings"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// The packets of Options.AnnouncesMuted are spread out, because some may be lost or arrive before the
// client has applied its description.
const (
	blankPackets = 10
	blankSpacing = int64(200 * time.Millisecond)

	opusSilence = "\xf8\xff\xfe" // one frame of 20 ms
)

// announceMuted sends the blank packets that are due.
func (d *downlink) announceMuted(route *transport.Route, now int64) {
	for _, t := range *d.list.Load() {
		if route != nil && t.track.MutedBy() != "" {
			out := transport.NewBatch(t.track.Kind() == Video)
			out.Aim(route)
			t.writeBlank(now, out)
			out.Release()
		}
	}
}

// writeBlank protects silence or padding into the batch, unless the stream has begun. The packet takes
// its numbers from the rewriter, so media and successors continue after it and no SRTP index repeats.
func (d *downTrack) writeBlank(now int64, out *transport.Batch) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := &d.rewrite
	if d.superseded || r.count > 0 || d.packets.Load() >= blankPackets || r.any && now-r.lastAt < blankSpacing {
		return
	}
	if r.any {
		r.lastRTP += r.ticks(now - r.lastAt)
	}
	r.last++
	r.any, r.lastAt, d.floor = true, now, r.last
	numbers := rewritten{extended: r.last, timestamp: r.lastRTP}
	h := d.header(numbers)
	payload, padding := opusSilence, ""
	if d.track.config.Encrypted || !strings.EqualFold(d.track.config.Codec, "opus") { // silence would fail to decrypt
		payload, padding, h.Padding = "", rtp.Padding(0, 1), true
	}
	buffer, from := out.Open(rtp.MaxHeader + len(payload) + len(padding) + srtp.Overhead)
	buffer = h.Append(buffer)
	size := len(buffer) - from
	out.Add(d.stream.SealCycle(append(append(buffer, payload...), padding...), from, size, numbers.cycle()))
	d.count(h, size, len(payload))
}
