package roomactor

import (
	"reflect"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

func TestEachRestrictionOutdatesEarlierTokens(t *testing.T) {
	now, before := time.UnixMilli(5000), room.Peer{Identity: room.Identity{Attributes: `{"role":"host"}`}}
	for _, field := range before.Permissions.ByName() {
		*field = new(true)
	}
	outdates := func(change room.Permissions, attributes room.Attributes) bool {
		var times room.TokenTimes
		times.Restrict(now, before, change, room.Identity{Attributes: attributes})
		return room.PeerConfig{Issued: 5000}.IssuedUntil(times.Changed) && !room.PeerConfig{Issued: 5001}.IssuedUntil(times.Changed)
	}
	for name := range before.Permissions.ByName() {
		var change room.Permissions
		if *change.ByName()[name] = new(false); !outdates(change, before.Identity.Attributes) {
			t.Errorf("an earlier token would restore %s", name)
		}
	}
	for attributes, want := range map[room.Attributes]bool{"": true, `{"role":"guest"}`: true, `{"role":"host","name":"Ana"}`: false} {
		if outdates(room.Permissions{}, attributes) != want {
			t.Errorf("attributes %s: want outdated = %t", attributes, want)
		}
	}
}

func TestOverridingTokenYieldsToALaterRestriction(t *testing.T) {
	for issued, want := range map[int64]bool{5000: false, 5001: true} {
		var times room.TokenTimes
		times.Request(time.UnixMilli(5000), room.Publishing(false), false)
		times.Restrict(time.UnixMilli(5000), room.Peer{}, room.Publishing(false), room.Identity{})
		cfg := room.PeerConfig{Issued: issued, Permissions: room.Publishing(true), Entry: admit.Entry{Overrides: true}}
		if cfg = times.Add(cfg, room.Peer{}, time.UnixMilli(6000)); cfg.Permissions.IsSet() != want {
			t.Errorf("issued at %d: want applied = %t", issued, want)
		}
	}
}

// A client can declare its camera a screen.
func TestScreenFollowsVideoUnlessItIsSet(t *testing.T) {
	for screen, want := range map[*bool]bool{nil: false, new(true): true} {
		if p := (room.Permissions{PublishVideo: new(false), PublishScreen: screen}); p.Effective().PublishScreen != want {
			t.Errorf("want %t: %+v", want, p.Effective())
		}
	}
}

func TestOrderOfTokensAndRequests(t *testing.T) {
	// The peer may subscribe by a token of the time 5000. The next AddPeer comes at 6000.
	for name, c := range map[string]struct {
		issued             int64
		subscribe, applies bool
		outdatedUntil      int64
	}{
		"the backend restricts":              {0, false, true, 6000},
		"a newer token restricts":            {5001, false, true, 5000},
		"a token of the same time restricts": {5000, false, true, 4999},
		"an older token restricts":           {4999, false, false, 0},
		"a newer token changes nothing":      {5001, true, true, 0},
	} {
		var times room.TokenTimes
		times.Add(room.PeerConfig{Issued: 5000, Permissions: room.Permissions{Subscribe: new(true)}}, room.Peer{}, time.UnixMilli(5000))
		cfg := times.Add(room.PeerConfig{Issued: c.issued, Permissions: room.Permissions{Subscribe: &c.subscribe}}, room.Peer{ID: "p"}, time.UnixMilli(6000))
		if cfg.Permissions.IsSet() != c.applies || times.Changed != c.outdatedUntil {
			t.Errorf("%s: applies: %t, %+v", name, cfg.Permissions.IsSet(), times)
		}
	}
}

// A replica passes a record on only if it has changed.
func TestMergeReportsEachLaterTime(t *testing.T) {
	for _, later := range []room.TokenTimes{{Issued: 1}, {Ahead: 1}, {Changed: 1}, {Set: map[string]int64{"subscribe": 1}}} {
		var times room.TokenTimes
		if !times.Merge(later) || times.Merge(later) || times.Merge(room.TokenTimes{}) || !reflect.DeepEqual(times, later) {
			t.Errorf("%+v after %+v", times, later)
		}
	}
}
