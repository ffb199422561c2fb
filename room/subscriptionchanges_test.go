package room

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

func TestSubscriptionChanges(t *testing.T) {
	peers, tracks := func(id string) Subscriptions { return Subscriptions{Peers: []string{id}} }, func(id string) Subscriptions { return Subscriptions{Tracks: []string{id}} }
	for name, c := range map[string]struct {
		keys   []string
		action Subscribe
		held   int
		want   string
		err    error
	}{
		"a track of a subscribed peer": {keys: []string{"peer ana"}, action: Subscribe{To: tracks("mic"), Remove: true}, want: "[{except mic true}]"},
		"that track again":             {keys: []string{"peer ana", "except mic"}, action: Subscribe{To: tracks("mic")}, want: "[{track mic true} {except mic false}]"},
		"that peer again":              {keys: []string{"peer ana", "except mic"}, action: Subscribe{To: peers("ana")}, want: "[{peer ana true} {except mic false}]"},
		"a peer takes its tracks":      {keys: []string{"track mic"}, action: Subscribe{To: peers("ana"), Remove: true}, want: "[{track mic false}]"},
		"nothing to remove":            {action: Subscribe{To: tracks("mic"), Remove: true}, want: "[]"},
		"a peer that has left":         {keys: []string{"peer gone"}, action: Subscribe{To: peers("gone"), Remove: true}, want: "[{peer gone false}]"},
		"an unknown peer":              {action: Subscribe{To: peers("gone"), Remove: true}, want: "[]", err: ErrSourceNotFound},
		"a track that may return": {
			keys: []string{"peer ana", "track away"}, action: Subscribe{To: tracks("away"), Remove: true}, want: "[{track away false} {except away true}]",
		},
		"at the limit": {
			keys: []string{"peer ana", "peer gone"}, action: Subscribe{To: tracks("mic")}, held: MaxSubscriptions, want: "[{peer ana true} {track mic true}]",
		},
	} {
		r := Room{Peers: []Peer{{ID: "ana", Tracks: []Track{{ID: "mic"}}}, {ID: "ben", Subscriptions: SubscriptionsOf(slices.Clone(c.keys))}}}
		c.action.Peer = "ben"
		if got, err := c.action.Changes(r, c.held); fmt.Sprint(got) != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}
