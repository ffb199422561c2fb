//go:build linux

package transport

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// maxSendWait is how long a packet may wait for room in the socket's send buffer.
	maxSendWait = int64(250 * time.Millisecond)
	// maxQueuedBytes is what a link of 10 Gbit/s carries in 0.1 s.
	maxQueuedBytes = 128 << 20
	// sendRetry is the longest time between two attempts. The kernel reports room only when half of
	// the buffer is free, which takes too long on a slow link.
	sendRetry = time.Millisecond
	// videoLanes is how many goroutines may send queued video, because one cannot fill a fast link.
	videoLanes = 8
)

// sendQueue holds the packets for which a socket's send buffer has no room, so that a burst is delayed
// instead of lost, and no sender waits. Video leaves only while no other packet is waiting.
//
// No sender may wait, because the readers and the trunks send too. A full link does not start the overload
// rule: this queue already protects the audio, and congestion control needs the video to measure the link.
//
// The socket has no IP_RECVERR, with which the kernel would report the drops of an interface's queue. A queue
// for one flow or one destination would then hold up the packets of all other clients. So a queue that is
// shorter than the send buffer drops audio and video alike, until congestion control has reduced the video.
//
// Invariant: while the queue has a packet, every further one goes through it. The video of one route
// has one lane, and so stays in order.
type sendQueue struct {
	maxWait     int64        // 0: maxSendWait
	bytes       atomic.Int64 // in all lanes, until they are sent or dropped
	urgentWaits atomic.Bool  // the socket has refused a packet of the urgent lane
	urgent      sendLane
	video       [videoLanes]sendLane
}

// sendLane has a goroutine while it has packets.
type sendLane struct {
	mu      sync.Mutex
	active  bool
	batches []queuedBatch // oldest first
}

type queuedBatch struct {
	*Batch
	since int64
}

func (q *sendQueue) isEmpty() bool { return q.bytes.Load() == 0 }

// add copies a message.
func (q *sendQueue) add(t *train, buffer []byte, now int64) {
	s, lane, size := t.route.socket, &q.urgent, int64(t.to-t.from)
	if t.video {
		lane = &q.video[t.route.addr.Port()%videoLanes]
		if q.bytes.Load() >= maxQueuedBytes {
			s.countUnsent(t)
			return
		}
	}
	q.bytes.Add(size)
	if lane.add(*t, buffer[t.from:t.to], now) {
		s.tasks.Go("send queue", func(context.Context) error {
			q.drain(lane, s)
			return nil
		})
	}
}

// add reports whether the caller must start the lane's goroutine.
func (l *sendLane) add(t train, message []byte, now int64) (idle bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// The messages of a batch expire together, so a batch covers only a small part of maxSendWait.
	if n := len(l.batches); n == 0 || l.batches[n-1].Full() || now-l.batches[n-1].since > maxSendWait/10 {
		l.batches = append(l.batches, queuedBatch{NewBatch(t.video), now})
	}
	b := l.batches[len(l.batches)-1]
	t.from, t.to = len(b.buffer), len(b.buffer)+len(message)
	b.buffer, b.trains = append(b.buffer, message...), append(b.trains, t)
	idle, l.active = !l.active, true
	return idle
}

// next reports false if the lane is empty, and its goroutine must then end.
func (l *sendLane) next() (b queuedBatch, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.batches) == 0 {
		l.batches, l.active = nil, false
		return b, false
	}
	b, l.batches[0] = l.batches[0], b
	l.batches = l.batches[1:]
	return b, true
}

func (q *sendQueue) drain(lane *sendLane, s *Socket) {
	o := takeOutbox()
	defer outboxes.Put(o)
	for b, ok := lane.next(); ok; b, ok = lane.next() {
		o.batch = b.Batch
		for i := range b.trains {
			o.add(&b.trains[i])
		}
		q.send(o, b)
		for _, t := range o.trains[o.sent:o.count] {
			s.countUnsent(t)
		}
		o.reset()
		o.batch = nil
		q.bytes.Add(-int64(len(b.buffer)))
		b.reset()
		b.Release()
	}
}

// send repeats its attempts until the outbox with a batch is empty, or the batch is too old.
func (q *sendQueue) send(o *outbox, b queuedBatch) {
	if !b.Video {
		defer q.urgentWaits.Store(false)
	}
	for s := o.socket; s.Now()-b.since < cmp.Or(q.maxWait, maxSendWait) && s.Context().Err() == nil; {
		if b.Video && q.urgentWaits.Load() {
			time.Sleep(sendRetry)
			continue
		}
		err := o.port.raw.Control(o.transmit)
		if err != nil || o.sent == o.count {
			return
		}
		if !b.Video {
			q.urgentWaits.Store(true)
		}
		_ = o.port.raw.Control(awaitRoom) // the next attempt notices a closed socket
	}
}

func awaitRoom(fd uintptr) {
	room := [1]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}
	_, _ = unix.Poll(room[:], int(sendRetry/time.Millisecond)) // the caller retries in any case
}
