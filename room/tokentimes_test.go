package room

import (
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/admit"
)

func TestEachRestrictionOutdatesEarlierTokens(t *testing.T) {
	now, before := time.UnixMilli(5000), Peer{Identity: Identity{Attributes: `{"role":"host"}`}}
	for _, field := range before.Permissions.ByName() {
		*field = new(true)
	}
	outdates := func(change Permissions, attributes Attributes) bool {
		var times TokenTimes
		times.Restrict(now, before, change, Identity{Attributes: attributes})
		return PeerConfig{Issued: 5000}.IssuedUntil(times.Changed) && !PeerConfig{Issued: 5001}.IssuedUntil(times.Changed)
	}
	for name := range before.Permissions.ByName() {
		var change Permissions
		if *change.ByName()[name] = new(false); !outdates(change, before.Identity.Attributes) {
			t.Errorf("an earlier token would restore %s", name)
		}
	}
	for attributes, want := range map[Attributes]bool{"": true, `{"role":"guest"}`: true, `{"role":"host","name":"Ana"}`: false} {
		if outdates(Permissions{}, attributes) != want {
			t.Errorf("attributes %s: want outdated = %t", attributes, want)
		}
	}
}

func TestOverridingTokenYieldsToALaterRestriction(t *testing.T) {
	for issued, want := range map[int64]bool{5000: false, 5001: true} {
		var times TokenTimes
		times.Request(time.UnixMilli(5000), Publishing(false), false)
		times.Restrict(time.UnixMilli(5000), Peer{}, Publishing(false), Identity{})
		cfg := PeerConfig{Issued: issued, Permissions: Publishing(true), Entry: admit.Entry{Overrides: true}}
		if cfg = times.Add(cfg, Peer{}, time.UnixMilli(6000)); cfg.Permissions.IsSet() != want {
			t.Errorf("issued at %d: want applied = %t", issued, want)
		}
	}
}

// A client can declare its camera a screen.
func TestScreenFollowsVideoUnlessItIsSet(t *testing.T) {
	for screen, want := range map[*bool]bool{nil: false, new(true): true} {
		if p := (Permissions{PublishVideo: new(false), PublishScreen: screen}); p.Effective().PublishScreen != want {
			t.Errorf("want %t: %+v", want, p.Effective())
		}
	}
}
