package overview

import "testing"

func TestDifferentSettings(t *testing.T) {
	node := func(name, mark string, secrets ...Secret) Report {
		r := report(name)
		r.Settings, r.Secrets = map[string]string{"FJ_X": mark}, secrets
		return r
	}
	older := func(name string, secrets ...Secret) Report {
		r := report(name)
		r.Secrets = secrets
		return r
	}
	rotating := node("a", "2", Secret{Name: "FJ_X", Now: "2", Old: "1"})
	for name, c := range map[string]struct {
		reports []Report
		want    string
	}{
		"equal":                    {[]Report{node("a", "1"), node("b", "1")}, ""},
		"three values":             {[]Report{node("a", "2"), node("b", "1"), node("c", "1"), node("d", "")}, "one value on b and c; another on a; unset on d"},
		"an older node":            {[]Report{node("a", "1"), older("b")}, ""},
		"an older node's secret":   {[]Report{node("a", ""), older("b", Secret{Name: "FJ_X", Now: "1"})}, "unset on a; one value on b"},
		"its form of the mark":     {[]Report{node("a", "new", Secret{Name: "FJ_X", Now: "1"}), older("b", Secret{Name: "FJ_X", Now: "1"})}, ""},
		"a rotation":               {[]Report{rotating, node("b", "1")}, ""},
		"a rotation and a mistake": {[]Report{rotating, node("b", "1"), node("c", "3")}, "one value on a; another on c"},
	} {
		got := ""
		for _, p := range Merge(c.reports).Problems {
			if p.Severity == SeverityError && p.Setting == "FJ_X" {
				got += p.Text
			}
		}
		if c.want != "" {
			c.want = "FJ_X differs between the nodes: " + c.want + "."
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
