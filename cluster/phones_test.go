package cluster

import (
	"errors"
	"testing"

	"github.com/fjord-media/fjord/room"
)

func TestOlderNodeHasNoCallStates(t *testing.T) {
	t.Parallel()
	all := newLab(t).fjordsWith(t, 2, func(o *Options) { o.Routing = RouteTransparent })
	created, err := all[1].creator.CreateHere(t.Context(), room.Config{}, false)
	if err != nil {
		t.Fatal(err)
	}
	withoutCommands(t, all)
	phones := room.PhonesOf(all[0].Service())
	for _, want := range []error{room.ErrComponentNotFound, room.ErrNoPhones} {
		_, err := phones.Call(t.Context(), created.Room.ID, "c")
		if dtmf := phones.SendDTMF(t.Context(), created.Room.ID, "c", "1"); !errors.Is(err, want) || !errors.Is(dtmf, want) {
			t.Errorf("%v and %v, want %v", err, dtmf, want)
		}
		all[1].erl.Handle("fjord", "call_status", 2, nil)
		all[1].erl.Handle("fjord", "send_dtmf", 3, nil)
	}
}
