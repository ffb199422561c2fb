package cluster

import (
	"context"
	"testing"

	"github.com/fjord-media/fjord/node"
	"github.com/fjord-media/fjord/node/etf"
)

func TestChooseSecret(t *testing.T) {
	base := SecretInput{Random: "random", Clustered: true, APIToken: "token", Cookie: "cookie"}
	with := func(change func(*SecretInput)) SecretInput {
		in := base
		change(&in)
		return in
	}
	// HKDF-SHA256(IKM = "token" 00 "cookie", salt = "fjord", info = "peer tokens", 48 bytes), by another implementation.
	const derived = "OoVjIfiQz+FNUKjvt9GITwxmDJ97QO2FTH0W+aYAyiQAJ2NWHvKrgSdYtIAFgoT0"
	const stretched = "Ae3r57t24lyP95F9WQOK9DGpDMsXWvcX2PiLxhE52bJ2z+1UVp5wtXX9pYBXNFDM" // Argon2id of the same: 2 passes, 19 MiB, 1 lane, salt = "fjord peer tokens", by libargon2
	for name, tt := range map[string]struct {
		in     SecretInput
		key    string
		source SecretSource
	}{
		"configured":         {with(func(in *SecretInput) { in.Configured = "mine" }), "mine", SecretConfigured},
		"standalone":         {with(func(in *SecretInput) { in.Clustered = false }), "random", SecretRandom},
		"derived":            {base, derived, SecretDerived},
		"known cookie":       {with(func(in *SecretInput) { in.Cookie = "fishjam_cookie" }), "random", SecretAlone},
		"Jellyfish's cookie": {with(func(in *SecretInput) { in.Cookie = "jellyfish_cookie" }), "random", SecretAlone},
		"known token":        {with(func(in *SecretInput) { in.APIToken = "development" }), "random", SecretAlone},
		"no cookie":          {with(func(in *SecretInput) { in.Cookie = "" }), "random", SecretAlone},
	} {
		if key, source := ChooseSecret(tt.in); key != tt.key || source != tt.source {
			t.Errorf("%s: %q, %v", name, key, source)
		}
	}
	if key := StretchSecret(base); key != stretched {
		t.Errorf("stretched: %q", key)
	}
	in := with(func(in *SecretInput) { in.Development, in.APIToken, in.Cookie = true, "development", "fishjam_cookie" })
	if key, source := ChooseSecret(in); source != SecretDerived || key == derived || key == "random" {
		t.Errorf("development: %q, %v", key, source)
	}
	if key := StretchSecret(in); key != "" {
		t.Errorf("nothing is secret, but it takes its time for %q", key)
	}
	in.Cookie = "cookie"
	if key := StretchSecret(in); key == "" || key == stretched {
		t.Errorf("development with a cookie: %q", key)
	}
}

// TestKeysOfMembers: tokens are signed with the new key when every linked Fjord node is
// known to accept it, in whatever order nodes are upgraded.
func TestKeysOfMembers(t *testing.T) {
	f := newFakeNet()
	own, a, b := f.addMember(t, "own@x"), f.addMember(t, "a@x"), f.addMember(t, "b@x")
	f.add("shell@x")
	upgrade := func(m *fakeMember) {
		m.Handle("fjord", "info", 0, func(context.Context, node.Caller, []etf.Term) (etf.Term, error) {
			return term(t, `#{version => <<"new">>, address => <<>>, abilities => [key_old, key_new]}`), nil
		})
	}
	is := func(want bool, when string) {
		t.Helper()
		if got := own.members.AllAcceptKey("new", true); got != want {
			t.Errorf("%s: %v", when, got)
		}
	}
	is(true, "alone")
	f.link("own@x", "a@x")
	is(false, "a node that has not said what it is")
	own.probeAll(t)
	is(false, "an older node") // it answers as releases without abilities do
	upgrade(b)
	f.link("own@x", "b@x")
	f.link("own@x", "shell@x")
	own.probeAll(t)
	is(false, "an older node and a new one")
	f.unlink("own@x", "a@x", nil)
	is(true, "the older one has gone")
	upgrade(a)
	f.link("own@x", "a@x")
	own.probeAll(t)
	is(true, "all are new")
}
