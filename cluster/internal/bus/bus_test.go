package bus

import (
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

func TestBusAlone(t *testing.T) {
	b := New()
	var heard []Notification
	cancel := b.Subscribe(func(n Notification) { heard = append(heard, n) })
	b.Publish(room.RoomCreated{ID: "1"})
	b.PublishMetrics(map[string]any{"a": 1})
	b.PublishMetrics(nil)
	cancel()
	b.Publish(room.RoomDeleted{ID: "1"})
	if len(heard) != 3 || !heard[0].Own || heard[1].Metrics != `{"a":1}` || heard[2].Metrics != "{}" {
		t.Errorf("heard %+v", heard)
	}
}
