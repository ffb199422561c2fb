package sockets

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	pb "github.com/fjord-media/fjord/proto"
)

// Pace of a topic's rounds. With 2,000 listeners a round takes some 60 ms, so
// that what a busy cluster tells costs a bounded number of writes a second,
// and never thousands of goroutines that want to run at once.
const (
	// roundPause is the least time between two rounds: bursts become few
	// large writes.
	roundPause = 2 * time.Millisecond
	// batch is how many listeners are woken at once, batchPause how long the
	// next ones wait.
	batch      = 64
	batchPause = 2 * time.Millisecond
)

// maxBehind is how many bytes of a topic may wait for one listener. All
// listeners share them; one that is further behind is cut off.
const maxBehind = 32 << 20

// topics is who gets what of the server sockets.
type topics struct {
	notifications topic
	reports       topic
	recordings    topic
	calls         topic
	peerReports   topic
}

func newTopics() topics {
	return topics{newTopic(), newTopic(), newTopic(), newTopic(), newTopic()}
}

func newTopic() topic {
	return topic{wake: make(chan struct{}, 1), ended: make(chan struct{}), limit: maxBehind}
}

// byEventType are the topics that a socket can subscribe to.
func (t *topics) byEventType() map[pb.ServerMessage_EventType]*topic {
	return map[pb.ServerMessage_EventType]*topic{
		pb.ServerMessage_EVENT_TYPE_SERVER_NOTIFICATION: &t.notifications,
		pb.ServerMessage_EVENT_TYPE_METRICS:             &t.reports,
		pb.ServerMessage_EVENT_TYPE_RECORDING:           &t.recordings,
		pb.ServerMessage_EVENT_TYPE_SIP:                 &t.calls,
		pb.ServerMessage_EVENT_TYPE_REPORT:              &t.peerReports,
	}
}

func (t *topics) reportGap() {
	for _, topic := range t.byEventType() {
		if topic == &t.reports {
			continue
		}
		for _, f := range topic.all() {
			f.out.close(closeTryLater, "notifications were lost")
		}
	}
}

// of is the topic that carries an event, or nil if sockets cannot subscribe to it.
func (t *topics) of(e room.Event) *topic {
	switch room.TopicOf(e) {
	case "":
		return &t.notifications
	case room.TopicRecording:
		return &t.recordings
	case room.TopicSIP:
		return &t.calls
	case room.TopicReport:
		return &t.peerReports
	}
	return nil
}

// topic is a stream and who listens to it. What sending costs does not depend
// on how many listen: pace has them look for what is new.
type topic struct {
	stream stream
	wake   chan struct{} // has a value when the stream has grown
	ended  chan struct{} // is closed when its last socket has gone
	limit  int64         // maxBehind, but in tests
	paced  sync.Once     // starts pace

	mu   sync.Mutex // held while the list is replaced
	list atomic.Pointer[[]*feed]
}

func (t *topic) all() []*feed {
	if list := t.list.Load(); list != nil {
		return *list
	}
	return nil
}

func (t *topic) empty() bool { return len(t.all()) == 0 }

// send gives a frame to all who listen now.
func (t *topic) send(f []byte) {
	t.stream.append(f)
	select {
	case t.wake <- struct{}{}:
	default: // a round will come already
	}
}

// pace wakes the listeners, in rounds, while there is something new.
func (t *topic) pace(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-t.ended:
			return nil
		case <-t.wake:
		}
		for i, f := range t.all() {
			if i > 0 && i%batch == 0 {
				run.Sleep(ctx, batchPause)
			}
			if f.behind() > t.limit {
				f.drop()
				f.out.closeSlow()
			}
			f.out.signal()
		}
		run.Sleep(ctx, roundPause)
	}
}

// add subscribes; doing so again changes nothing. The answer comes before anything of the
// stream. A client that has read it misses nothing that happens from then on: the topic
// knows of it before.
func (t *topic) add(o *outbox, answer []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := t.all()
	if slices.ContainsFunc(list, func(f *feed) bool { return f.out == o }) {
		o.push(answer)
		return
	}
	f := t.stream.here(o)
	list = append(slices.Clone(list), f)
	t.list.Store(&list)
	o.push(answer)
	o.follow(f)
}

func (t *topic) remove(o *outbox) {
	t.mu.Lock()
	defer t.mu.Unlock()
	list := slices.DeleteFunc(slices.Clone(t.all()), func(f *feed) bool { return f.out == o })
	t.list.Store(&list)
}
