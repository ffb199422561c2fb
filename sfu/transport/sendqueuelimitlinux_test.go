//go:build linux

package transport

import (
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestFullSendQueueRefusesOnlyVideo(t *testing.T) {
	l := newNarrowLink(t)
	q := &l.at.port.queue
	q.maxWait = int64(wait.Timeout)
	q.bytes.Add(maxQueuedBytes)
	l.send(0, true, 3)
	l.send(0, false, 2)
	q.bytes.Add(-maxQueuedBytes)
	if packets := l.receive(); len(packets) != 2 || packets[0][1] != 'a' || l.unsent() != 3 {
		t.Errorf("%q have arrived, and %d count as unsent", packets, l.unsent())
	}
}
