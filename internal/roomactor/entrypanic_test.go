package roomactor

import (
	"testing"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
)

func TestPanicFreesRoomID(t *testing.T) {
	for name, panics := range map[string]func(*Local){
		"in the start": func(l *Local) { _, _ = l.Create(t.Context(), room.Config{RoomID: "r"}) }, // there is no actor system
		"in the end": func(l *Local) {
			e := &entry{local: l, id: "r", created: true}
			must(t, l.admit(e))
			e.end(actor.ErrNormal)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLocal(LocalOptions{Events: func(room.Event) { panic("bug") }})
			defer func() {
				if recover() == nil {
					t.Error("nothing panicked")
				}
				if _, taken := l.rooms.get("r"); taken || l.count.Load() != 0 {
					t.Errorf("ID taken: %v, rooms counted: %d", taken, l.count.Load())
				}
			}()
			panics(l)
		})
	}
}
