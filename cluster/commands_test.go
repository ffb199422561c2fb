package cluster

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/cluster/internal/localrooms"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

type echoAction struct {
	room.IsAction
	Text string
}

var _ = room.Register[echoAction]("test_echo", nil)

// echoing refuses each action with an error that describes the request.
type echoing struct{ Local }

func (echoing) Moderate(ctx context.Context, _ room.ID, action room.Action) error {
	_, limited := ctx.Deadline()
	return fmt.Errorf("%s from %s, limited: %t: %w", action.(echoAction).Text, fishjam.Caller(ctx), limited, room.ErrPeerLimit)
}

func TestRegisteredActionReachesTheOwner(t *testing.T) {
	t.Parallel()
	all := newLab(t).fjordsWith(t, 2, func(o *Options) { o.Routing, o.Local = RouteTransparent, echoing{o.Local} })
	created, err := all[1].creator.CreateHere(t.Context(), room.Config{}, false)
	if err != nil {
		t.Fatal(err)
	}
	member, _ := all[0].Member(all[1].name)
	for _, rooms := range []localrooms.Recreating{all[0].Service(), all[0].Anywhere(), member} {
		err := rooms.Moderate(t.Context(), created.Room.ID, echoAction{Text: "hello"})
		if want := "hello from f1@localhost, limited: true: " + room.ErrPeerLimit.Error(); !errors.Is(err, room.ErrPeerLimit) || err.Error() != want {
			t.Errorf("%T: %v, want %s", rooms, err, want)
		}
	}
}

func TestErrorKeepsItsCause(t *testing.T) {
	t.Parallel()
	all := newLab(t).fjordsWith(t, 2, func(o *Options) { o.Routing = RouteTransparent })
	created, err := all[1].creator.CreateHere(t.Context(), room.Config{VideoCodec: new("h264")}, false)
	if err != nil {
		t.Fatal(err)
	}
	add := func(at *labNode) error {
		cfg := room.ComponentConfig{Type: room.ComponentRTSP, Options: map[string]any{"sourceUri": "127.0.0.1/stream"}}
		_, err := at.Service().AddComponent(t.Context(), created.Room.ID, cfg)
		if !errors.Is(err, room.ErrSourceURI) {
			t.Fatalf("at %s: %v", at.name, err)
		}
		return err
	}
	if own, other := add(all[1]).Error(), add(all[0]).Error(); own != other || !strings.HasSuffix(other, "begin with rtsp:// or rtsps://") {
		t.Errorf("the owner has %q, and the other node %q", own, other)
	}
}

// A request has the same effect and the same result through another node as at the owner.
func TestPeerOptionsAreRouted(t *testing.T) {
	t.Parallel()
	all, ids := routingLab(t, RouteTransparent)
	add := func(at *labNode, id room.ID) room.Room {
		rooms, lock := at.Service(), admit.Command{Tool: admit.Configure, Settings: map[string]int{admit.Locked: 1}}
		cfg := room.PeerConfig{
			Type: room.PeerAgent, Identity: room.Identity{Subject: "ann", Attributes: `{"n":1.0}`, Agent: true, Hidden: true}, SampleRate: 24000,
			Permissions: room.Publishing(false), Subscriptions: room.SubscriptionsOf(nil), Metadata: "m", Entry: admit.Entry{Exempt: true},
		}
		err := errors.Join(rooms.Moderate(t.Context(), id, room.HostAction{Command: lock}),
			rooms.Moderate(t.Context(), id, room.SetAttributes{Changes: map[string]string{"a": "b"}}))
		_, added := rooms.AddPeer(t.Context(), id, cfg)
		_, locked := rooms.AddPeer(t.Context(), id, room.PeerConfig{Type: room.PeerWebRTC})
		r, read := rooms.Get(t.Context(), id)
		if err = errors.Join(err, added, read); err != nil || !errors.Is(locked, admit.ErrLocked) || len(r.Peers) != 1 {
			t.Fatalf("%+v, %v; without an exemption: %v", r, err, locked)
		}
		r.Peers[0].ID, r.Peers[0].Tracks = "", nil
		return r
	}
	own, other := add(all[0], ids[0]), add(all[0], ids[1])
	if !reflect.DeepEqual(own.Peers, other.Peers) || other.Attributes["a"] != "b" || !other.Meeting.On(admit.Locked) {
		t.Errorf("at the owner: %+v\nthrough another node: %+v", own, other)
	}
}
