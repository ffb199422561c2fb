package cluster

import (
	"errors"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

type dialectSink struct {
	room.PeerSink
	dialect string
}

func (s dialectSink) Client() room.Client { return room.Client{Dialect: s.dialect} }

func TestOnlyNodesWithADialectGetItsRoomsAndClients(t *testing.T) {
	t.Parallel()
	all := newLab(t).fjordsWith(t, 2, func(o *Options) { o.Dialects = []string{"known"} })
	x, other := all[0], all[1]
	wait.For(t, "probed", func() bool { return x.fjordsKnown() == 1 })
	for range 4 {
		if c, err := x.Anywhere().Create(t.Context(), room.Config{Dialect: "newer"}); err != nil || !x.rooms.Has(c.Room.ID) {
			t.Fatalf("%+v %v", c, err)
		}
	}
	c, err := other.creator.CreateHere(t.Context(), room.Config{}, false)
	if err != nil {
		t.Fatal(err)
	}
	for dialect, want := range map[string]error{"newer": admit.ErrNoDialect, "known": room.ErrPeerNotFound, "": room.ErrPeerNotFound} {
		if _, err := x.Anywhere().Join(t.Context(), c.Room.ID, "nobody", dialectSink{dialect: dialect}); !errors.Is(err, want) {
			t.Errorf("%q: %v, want %v", dialect, err, want)
		}
	}
}
