package routing

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/bus"
	"github.com/fjord-media/fjord/cluster/internal/directory"
	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/cluster/internal/members"
	"github.com/fjord-media/fjord/cluster/internal/membership"
	"github.com/fjord-media/fjord/cluster/internal/remoterooms"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

// failingNode fails each call.
type failingNode struct{ fishjam.Node }

func (failingNode) Call(context.Context, string, string, string, ...etf.Term) (etf.Term, error) {
	return nil, node.ErrNoConnection
}

func TestWhichFailingMemberFailsAList(t *testing.T) {
	for name, c := range map[string]struct {
		mode    Locator
		dialect fishjam.Dialect
		fjord   *fishjam.Info
		leaving bool
		want    error
	}{
		"Fjord":                   {mode: transparentRouting{}, fjord: &fishjam.Info{}, want: room.ErrUnreachable},
		"Fjord that stops":        {mode: transparentRouting{}, fjord: &fishjam.Info{}, leaving: true},
		"Fjord with a replica":    {mode: transparentRouting{}, fjord: &fishjam.Info{Spans: true}},
		"by id, Fjord":            {mode: idRouting{}, fjord: &fishjam.Info{}, want: room.ErrUnreachable},
		"by id, Fishjam's main":   {mode: idRouting{}, dialect: fishjam.Main, want: room.ErrUnreachable},
		"by id, released Fishjam": {mode: idRouting{}, dialect: fishjam.Released},
	} {
		log, view := slog.New(slog.DiscardHandler), members.NewView(0, true, nil, nil)
		r := &Router{
			members: view, client: members.NewClient(failingNode{}, view, run.NewGroup(t.Context(), "test", log), log),
			directory: &directory.Directory{Members: view, Others: remoterooms.NewTable(view, 0, bus.PortOf(bus.New()))},
		}
		view.Up("other@h", 0)
		view.Answered("other@h")
		view.RecordProbe("other@h", c.dialect, c.fjord)
		if c.leaving {
			view.Update(func(t *membership.Table, _ time.Time) { t.Leave("other@h", false) })
		}

		if _, err := r.listOthers(t.Context(), c.mode); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

// onePeer finds the same for each request.
type onePeer struct {
	localrooms.Local
	peer room.Peer
	err  error
}

func (l onePeer) AddPeer(context.Context, room.ID, room.PeerConfig) (room.Peer, error) {
	return l.peer, l.err
}

// lostOwner reaches no room.
type lostOwner struct{ ownRooms }

func (lostOwner) at(context.Context, room.ID, func(string) error) error { return room.ErrUnreachable }

func TestWhichAdmissionsNeedTheOwner(t *testing.T) {
	find, guest := room.PeerConfig{Step: admit.Find}, room.PeerConfig{GuestID: "g"}

	for name, c := range map[string]struct {
		cfg   room.PeerConfig
		local onePeer
		want  error
	}{
		"a lookup of a known peer":    {find, onePeer{peer: room.Peer{Status: room.Disconnected}}, nil},
		"a lookup of an unknown peer": {find, onePeer{err: room.ErrNotFound}, room.ErrUnreachable},
		"a connected guest":           {guest, onePeer{peer: room.Peer{Status: room.Connected}}, nil},
		"a disconnected guest":        {guest, onePeer{peer: room.Peer{Status: room.Disconnected}}, room.ErrUnreachable},
	} {
		a := &Anywhere{Forwarder: &Forwarder{local: localrooms.New(localrooms.Options{Local: c.local}), locator: lostOwner{}}}
		if _, err := a.AddPeer(t.Context(), "r", c.cfg); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}
