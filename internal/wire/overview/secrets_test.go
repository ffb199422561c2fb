package overview

import (
	"testing"
	"time"
)

// TestReplacedSecrets: what is left to do while a secret is changed, step by step.
func TestReplacedSecrets(t *testing.T) {
	at := time.Unix(1_700_000_000, 0)
	with := func(node string, s Secret) Report {
		s.Name = "FJ_X"
		r := report(node)
		r.Secrets = []Secret{s}
		return r
	}
	for name, c := range map[string]struct {
		reports []Report
		want    string
	}{
		"before":           {[]Report{with("a", Secret{Now: "1"}), with("b", Secret{Now: "1"})}, ""},
		"one is restarted": {[]Report{with("a", Secret{Now: "2", Old: "1"}), with("b", Secret{Now: "1"}), with("c", Secret{Now: "1"})}, "b and c still use the old FJ_X. Start them again with the new one, and the old one in FJ_X_OLD."},
		"seen from behind": {[]Report{with("b", Secret{Now: "1"}), with("a", Secret{Now: "2", Old: "1"})}, "b still uses the old FJ_X. Start it again with the new one, and the old one in FJ_X_OLD."},
		"a client":         {[]Report{with("a", Secret{Now: "2", Old: "1"}), with("b", Secret{Now: "2", Old: "1", Used: &at, By: "10.0.0.9"})}, "A client at 10.0.0.9 has used the old FJ_X. Give it the new one."},
		"tokens are valid": {[]Report{with("a", Secret{Now: "2", Old: "1", Needed: true})}, ""},
		"all have it":      {[]Report{with("a", Secret{Now: "2", Old: "1"}), with("b", Secret{Now: "2"})}, "The old FJ_X isn't used any more, and still accepted. Unset FJ_X_OLD on a."},
		"without a name":   {[]Report{with("", Secret{Now: "2", Old: "1"})}, "The old FJ_X isn't used any more, and still accepted. Unset FJ_X_OLD."},
		"after":            {[]Report{with("a", Secret{Now: "2"}), with("b", Secret{Now: "2"})}, ""},
	} {
		got := ""
		for _, p := range Merge(c.reports).Problems {
			got += p.Text + " " + p.Fix
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestOldKeyWarnsOfLinks(t *testing.T) {
	for _, s := range []Secret{{Name: "FJ_SECRET_KEY_BASE"}, {Name: "FJ_CLUSTER_SECRET"}, {Name: "FJ_DIST_COOKIE", Signs: true}} {
		r := report("a")
		s.Now, s.Old = "2", "1"
		r.Secrets = []Secret{s}
		want := "Unset " + s.Name + "_OLD on a once you no longer need the invitations and stream keys from before the rotation, which then stop working."
		if got := Merge([]Report{r}).Problems; len(got) != 1 || got[0].Fix != want {
			t.Errorf("got %v", got)
		}
	}
}
