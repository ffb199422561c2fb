package trunk

import (
	"context"
	"runtime/debug"
	"sync/atomic"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// workerQueue is how many packets may wait for a lane. Beyond it the media goroutine waits, so that
// overload drops packets in the session's queue, where they are counted and retransmitted.
const workerQueue = 256

// workers forward what a trunk receives with one goroutine per lane, because forwarding to many
// subscribers costs far more than decryption.
type workers struct {
	deliver func(Stream, []*rtp.Packet)
	failed  func(error)
	group   *run.Group
	lanes   [lanes]worker
}

type worker struct {
	queue   chan queued  // nil until the lane needs its goroutine
	pending atomic.Int32 // packets that are queued or being delivered
}

type queued struct {
	stream Stream
	packet *rtp.Packet
}

// newWorkers makes ones that end with ctx.
func newWorkers(ctx context.Context, deliver func(Stream, []*rtp.Packet), failed func(error)) *workers {
	return &workers{deliver: deliver, failed: failed, group: run.NewGroup(ctx, "trunk lanes", nil)}
}

// dispatch is called by the media goroutine, which delivers the last run of a batch itself if that
// keeps the order. While the trunk keeps up, a batch has one run and no goroutine is woken.
func (ws *workers) dispatch(s Stream, packets []*rtp.Packet, last bool) {
	w := &ws.lanes[s.Label%lanes]
	if last && w.pending.Load() == 0 {
		ws.deliver(s, packets)
		return
	}
	if w.queue == nil {
		w.queue = make(chan queued, workerQueue)
		ws.group.Go("lane", func(ctx context.Context) error { return ws.work(ctx, w) })
	}
	for _, p := range packets {
		p.Retain()
		w.pending.Add(1)
		select {
		case w.queue <- queued{s, p}:
		case <-ws.group.Context().Done():
			p.Release()
		}
	}
}

// work leaves the packets that are queued at the end to the garbage collector.
func (ws *workers) work(ctx context.Context, w *worker) error {
	defer func() {
		if v := recover(); v != nil {
			ws.failed(&run.PanicError{Name: "trunk lane", Value: v, Stack: debug.Stack()})
		}
	}()
	var packets []*rtp.Packet
	var current Stream
	flush := func() {
		ws.deliver(current, packets)
		for _, p := range packets {
			p.Release()
		}
		w.pending.Add(-int32(len(packets)))
		packets = packets[:0]
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case next := <-w.queue:
			if len(packets) > 0 && next.stream != current {
				flush()
			}
			if current, packets = next.stream, append(packets, next.packet); len(w.queue) == 0 || len(packets) == workerQueue {
				flush()
			}
		}
	}
}
