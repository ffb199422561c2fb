package forward

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/pacer"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// pacing holds back the video of one subscriber. It is off unless the link needs it, and audio
// never waits in it. Packets are protected when they leave, so that transport-wide sequence
// numbers stay in the order of sending.
//
// The order of locks is downTrack.mu, pacing.mu.
type pacing struct {
	down     *downlink
	rate     atomic.Int64 // bit/s; 0: off
	draining atomic.Bool  // the timer is set or runs; new packets must queue behind its packets

	mu    sync.Mutex
	queue pacer.Pacer[pacedPacket]
	timer *time.Timer
}

type pacedPacket struct {
	track          *downTrack
	packet         *rtp.Packet
	numbers        rewritten
	retransmission bool
}

// class lets a screen share wait. One slide can take seconds on a narrow link, and is worth that.
func (p pacedPacket) class() pacer.Class {
	if p.track.track.screen.Load() && !p.retransmission {
		return pacer.Bulk
	}
	return pacer.Live
}

// backlog is how far the screen shares are behind, in nanoseconds.
func (p *pacing) backlog(now int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.queue.Backlog(now)
}

// hold queues a packet, with a reference of its own. It reports false if the caller must send it now.
func (p *pacing) hold(packet pacedPacket) bool {
	rate := int(p.rate.Load())
	if rate == 0 && !p.draining.Load() {
		return false
	}
	now, size := p.down.transport.Load().Now(), wireSize(packet.packet)
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := !p.draining.Load()
	if idle && (rate == 0 || p.queue.Admit(size, rate, now)) || !p.queue.Push(packet, packet.class(), size, now) {
		return false
	}
	packet.packet.Retain()
	p.down.link.tally.Paced.Add(1)
	if p.draining.Store(true); p.timer == nil {
		p.timer = run.Timer(pacer.Interval, p.down.link.listener.Fail, p.drain)
	} else if idle {
		p.timer.Reset(pacer.Interval)
	}
	return true
}

// drain sends the packets that are due. It runs on the timer, one call at a time, until the
// queue is empty.
func (p *pacing) drain() {
	t := p.down.transport.Load()
	route, out := t.Route(), transport.NewBatch(true)
	if route != nil {
		out.Aim(route)
	}
	for next, ok := p.pop(t.Now()); ok; next, ok = p.pop(t.Now()) {
		if next.retransmission {
			next.track.locked(func() { next.track.retries.dequeued(uint16(next.numbers.extended), t.Now()) })
		}
		if route != nil {
			next.write(out)
		}
		next.packet.Release()
	}
	out.Release()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.draining.Store(p.queue.Len() > 0); p.queue.Len() > 0 {
		p.timer.Reset(pacer.Interval)
	}
}

func (p *pacing) pop(now int64) (pacedPacket, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.queue.Pop(int(p.rate.Load()), now)
}

func (p pacedPacket) write(out *transport.Batch) {
	p.track.mu.Lock()
	defer p.track.mu.Unlock()
	if p.retransmission {
		p.track.repeat(p.packet, p.numbers, out)
	} else {
		p.track.writeVideo(p.packet, p.numbers, out)
	}
}

// discard removes the queued packets of a track that is stopped.
func (p *pacing) discard(track *downTrack) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue.Remove(func(queued pacedPacket) bool {
		if queued.track == track {
			queued.packet.Release()
		}
		return queued.track == track
	})
}

// queued is how many bytes of a track wait.
func (p *pacing) queued(track *downTrack) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return int64(p.queue.Bytes(func(queued pacedPacket) bool { return queued.track == track }))
}
