package span

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// After a network partition, the first message on the connection may be a request, not a heartbeat.
func TestRequestAheadOfTheHeartbeatsIsBacklog(t *testing.T) {
	s := startService(t, roomrecord.NodeOf("a@host", 1), func(string, []byte) error { return nil })
	connect(s, "b@host")
	s.exchange.Receive("b@host", 1, []byte(`{"Hello":true,"Beat":{}}`))
	backlog := func(from string) bool {
		s.mu.Lock()
		s.startup.tickedAt = time.Now().Add(time.Hour) // a stall of the test is not the subject
		s.members.resumedAt = time.Time{}
		s.mu.Unlock()
		return s.startup.ReceivesBacklog(from)
	}
	if backlog("b@host") {
		t.Error("the request of a responsive node is refused")
	}
	s.opts.Members.Update(func(table *membership.Table, now time.Time) { table.Tick(now.Add(2*membership.SuspectAfter), now) })
	if !backlog("b@host") {
		t.Error("the request of a silent node is accepted")
	}
	if backlog("erl@host") {
		t.Error("the request of a node that sends no heartbeats is refused")
	}
}
