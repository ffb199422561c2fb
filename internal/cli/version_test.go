package cli

import (
	"runtime/debug"
	"testing"
)

func TestVersionFrom(t *testing.T) {
	const unfilled = "$Format:%(describe:tags=true)$\n$Format:%h$\n"
	module := func(version string) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Version: version}}
	}
	for name, c := range map[string]struct {
		linked, archived string
		info             *debug.BuildInfo
		want             string
	}{
		"make build":                       {"v1.2.3-4-gabcdef0", unfilled, module("(devel)"), "v1.2.3-4-gabcdef0"},
		"go install …@v1.2.3":              {"", unfilled, module("v1.2.3"), "v1.2.3"},
		"go build in a clone":              {"", unfilled, module("v1.2.4-0.20261217200700-abcdef012345+dirty"), "v1.2.4-0.20261217200700-abcdef012345+dirty"},
		"go build -buildvcs=false":         {"", unfilled, module("(devel)"), "dev"},
		"archive of a tag":                 {"", "v1.2.3\nabcdef0\n", module("(devel)"), "v1.2.3"},
		"archive below somebody's own git": {"", "v1.2.3\nabcdef0\n", module("v0.0.0-20260101000000-000000000000"), "v1.2.3"},
		"archive of a commit without tags": {"", "\nabcdef0\n", module("(devel)"), "abcdef0"},
		"archive by an old git":            {"", "%(describe:tags=true)\nabcdef0\n", module("(devel)"), "abcdef0"},
		"no build information":             {"", unfilled, nil, "dev"},
	} {
		if got := versionFrom(c.linked, c.archived, c.info); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestUntaggedBuildsReportTheNextVersion(t *testing.T) {
	for version, want := range map[string]string{
		"abcdef0": "v0.5.0-dev.gabcdef0", "1234567-dirty": "v0.5.0-dev.g1234567-dirty",
		"v0.0.0-20261217200700-abcdef012345+dirty": "v0.5.0-dev.gabcdef012345-dirty",
		"v1.2.3": "v1.2.3", "v1.2.3-4-gabcdef0": "v1.2.3-4-gabcdef0", "dev": "dev",
	} {
		if got := Version(version, "", "0.5.0\n"); got != want {
			t.Errorf("%s: %s, want %s", version, got, want)
		}
	}
}
