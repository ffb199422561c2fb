package roomactor

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

func TestSubscriptionChanges(t *testing.T) {
	peers, tracks := func(id string) room.Subscriptions { return room.Subscriptions{Peers: []string{id}} }, func(id string) room.Subscriptions { return room.Subscriptions{Tracks: []string{id}} }
	for name, c := range map[string]struct {
		keys   []string
		action room.Subscribe
		held   int
		want   string
		err    error
	}{
		"a track of a subscribed peer": {keys: []string{"peer ana"}, action: room.Subscribe{To: tracks("mic"), Remove: true}, want: "[{except mic true}]"},
		"that track again":             {keys: []string{"peer ana", "except mic"}, action: room.Subscribe{To: tracks("mic")}, want: "[{track mic true} {except mic false}]"},
		"that peer again":              {keys: []string{"peer ana", "except mic"}, action: room.Subscribe{To: peers("ana")}, want: "[{peer ana true} {except mic false}]"},
		"a peer takes its tracks":      {keys: []string{"track mic"}, action: room.Subscribe{To: peers("ana"), Remove: true}, want: "[{track mic false}]"},
		"nothing to remove":            {action: room.Subscribe{To: tracks("mic"), Remove: true}, want: "[]"},
		"a peer that has left":         {keys: []string{"peer gone"}, action: room.Subscribe{To: peers("gone"), Remove: true}, want: "[{peer gone false}]"},
		"an unknown peer":              {action: room.Subscribe{To: peers("gone"), Remove: true}, want: "[]", err: room.ErrSourceNotFound},
		"a track that may return": {
			keys: []string{"peer ana", "track away"}, action: room.Subscribe{To: tracks("away"), Remove: true}, want: "[{track away false} {except away true}]",
		},
		"at the limit": {
			keys: []string{"peer ana", "peer gone"}, action: room.Subscribe{To: tracks("mic")}, held: room.MaxSubscriptions, want: "[{peer ana true} {track mic true}]",
		},
	} {
		r := room.Room{Peers: []room.Peer{{ID: "ana", Tracks: []room.Track{{ID: "mic"}}}, {ID: "ben", Subscriptions: room.SubscriptionsOf(slices.Clone(c.keys))}}}
		c.action.Peer = "ben"
		if got, err := c.action.Changes(r, c.held); fmt.Sprint(got) != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}
