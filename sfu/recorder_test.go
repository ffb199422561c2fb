package sfu_test

import (
	"testing"

	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

func TestRecorderFollowsTheRules(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		a, b, _ := movingRoom(t)
		ana, bob := travel(t, a, "ana"), travel(t, b, "bob")
		plain := sfu.Rules{Permissions: sfu.DefaultPermissions(), Grants: grant.Known | grant.Default}
		recorder := plain
		recorder.Grants |= grant.Recorder
		hears := func(at *sfupeer.Lab) {
			t.Helper()
			bob.peer.SetRules(recorder)
			at.Until("the track", bob.Client, func() bool { return knows(bob.Client, "s") })
			at.Flows(bob.Client, "s", 10)
		}
		publish(t, ana.Client, audio("s"))
		b.Flows(bob.Client, "s", 10)
		ana.peer.SetAudience("s", only("cleo"))
		b.Until("the audience", bob.Client, func() bool { return !knows(bob.Client, "s") })
		hears(b.Lab)
		bob.peer.SetRules(plain)
		b.Until("the removal", bob.Client, func() bool { return !knows(bob.Client, "s") })
		hears(b.Lab)
		bob.move(a, "b", "a", plain)
		a.Until("the removal after a withdrawal during the move", bob.Client, func() bool { return !knows(bob.Client, "s") })
	})
}
