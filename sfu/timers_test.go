package sfu

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/directory"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// Each case corrupts the state that one timer reads, and starts that timer.
func TestPanicInATimerEndsOnlyItsRoom(t *testing.T) {
	engine, err := NewEngine(EngineOptions{ListenIP: netip.MustParseAddr("127.0.0.1")})
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	for name, corrupt := range map[string]func(*Room, *directory.Directory){
		"directory": func(r *Room, d *directory.Directory) {
			r.members = []*Member{{room: r, info: EndpointInfo{ID: "a"}, endpoint: &shadow{}}}
			*private[map[string]*dialect.Entry](d, "entries") = nil
			d.Touch("a")
		},
		"speakers": func(_ *Room, d *directory.Directory) {
			d.Enter(&pooledRoster{}, 1) // it has no session to wake
			speaker := engine.media.NewTrack("a", TrackConfig{Kind: Audio}, false, func(int) {})
			(*private[*forward.Speakers](d, "speakers")).SetTracks([]*Track{speaker}, nil)
			speaker.SetSpeech(true)
		},
		"absence": func(r *Room, _ *directory.Directory) {
			r.events = func(Event) { panic("event") }
			r.absent["a"] = &absence{reported: []TrackInfo{{ID: "t"}}}
			r.limitAbsence("a", 0)
		},
	} {
		crashes := make(chan error, 1)
		r := newRoom(engine, RoomOptions{ID: name, Crashed: func(err error) { crashes <- err }})
		r.mu.Lock()
		d, _ := r.enterDirectory(&pooledRoster{})
		clear(*private[map[directory.Pool]struct{}](d, "pools"))
		corrupt(r, d)
		r.mu.Unlock()
		wait.For(t, "the room closes after a panic in the timer of its "+name, func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			return r.closed
		})
		if len(crashes) == 0 || !errors.Is(<-crashes, ErrInternal) {
			t.Errorf("%s: the crash was not reported", name)
		}
	}
}
