package span

import (
	"errors"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// On a congested connection, heartbeats keep arriving while the record of a new peer is still queued.
func TestOnlyAResponseProvesAbsence(t *testing.T) {
	t.Parallel()
	const other = "b@host"
	s := startService(t, roomrecord.NodeOf("a@host", 1), func(string, []byte) error { return nil })
	s.mu.Lock()
	s.started = s.started.Add(-startWait)
	s.mu.Unlock()
	markReady(s)
	connect(s, other)
	s.exchange.Receive(other, 1, []byte(`{"Hello":true,"Beat":{"Confirms":true},"Replica":{"Batch":{"Last":true}}}`))
	joinWhileReceiving := func(message string) error {
		result := make(chan error, 1)
		go func() {
			_, err := s.startup.awaitPeer(t.Context(), "room", "peer")
			result <- err
		}()
		for {
			s.exchange.Receive(other, 1, []byte(message))
			select {
			case err := <-result:
				return err
			case <-time.After(tickPeriod):
			}
		}
	}
	if err := joinWhileReceiving(`{"Beat":{"Confirms":true}}`); !errors.Is(err, room.ErrUnreachable) {
		t.Errorf("with heartbeats only: got %v, want ErrUnreachable", err)
	}
	wait.For(t, "a response makes the refusal final", func() bool {
		return errors.Is(joinWhileReceiving(`{"Replica":{"Confirmed":1000}}`), room.ErrNotFound)
	})
}
