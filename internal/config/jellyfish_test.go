package config

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"strings"
	"testing"
)

// inImage is the environment of a container that is started with the user's variables.
func inImage(t *testing.T, user env) env {
	t.Helper()
	dockerfile, err := os.ReadFile("../../Dockerfile")
	if err != nil {
		t.Fatal(err)
	}
	all := env{"FJ_SERVER_API_TOKEN": "token", "FJ_DIST_ENABLED": "true"}
	for _, m := range regexp.MustCompile(`(?m)^(?:ENV)? +(FJ\w+)=(\S+)`).FindAllStringSubmatch(string(dockerfile), -1) {
		all[m[1]] = m[2]
	}
	maps.Copy(all, user)
	return all
}

func TestUserOverridesTheImage(t *testing.T) {
	for _, tt := range []struct {
		user env
		want string
	}{
		{nil, "FJ_IP=0.0.0.0 FJ_METRICS_IP=0.0.0.0 FJ_DIST_MIN_PORT=9000 FJ_DIST_MAX_PORT=9000"},
		{env{"JF_IP": "10.0.0.1", "JF_METRICS_IP": "10.0.0.2"}, "FJ_IP=10.0.0.1 FJ_METRICS_IP=10.0.0.2"},
		{env{"JF_RESOURCES_BASE_PATH": "/data", "JF_GIT_COMMIT": "abc"}, "FJ_RESOURCES_BASE_PATH=/data FJ_GIT_COMMIT=abc"},
		{env{"JF_DIST_MIN_PORT": "9100", "JF_DIST_MAX_PORT": "9110"}, "FJ_DIST_MIN_PORT=9100 FJ_DIST_MAX_PORT=9110"},
		{env{"JF_DIST_MIN_PORT": "9100"}, "FJ_DIST_MIN_PORT=9100 FJ_DIST_MAX_PORT=9100"},
		{env{"FJ_DIST_MIN_PORT": "8990"}, "FJ_DIST_MIN_PORT=8990 FJ_DIST_MAX_PORT=9000"},
		{env{"FJ_DIST_MIN_PORT": "8990", "FJ_DIST_EPMD": "off"}, "FJ_DIST_MIN_PORT=8990 FJ_DIST_MAX_PORT=8990"},
		{env{"JF_DIST_MAX_PORT": "9010"}, "FJ_DIST_MIN_PORT=9000 FJ_DIST_MAX_PORT=9010"},
		{env{"JF_DIST_MAX_PORT": "8000"}, "FJ_DIST_MIN_PORT=8000 FJ_DIST_MAX_PORT=8000"},
	} {
		got := mustLoad(t, inImage(t, tt.user)).String()
		for want := range strings.FieldsSeq(tt.want) {
			if !strings.Contains(got, " "+want+" ") {
				t.Errorf("%v: no %s in %s", tt.user, want, got)
			}
		}
	}
}

func TestJellyfishNotes(t *testing.T) {
	for want, user := range map[string]env{
		"it still works, but set FJ_IP":              {"JF_IP": "10.0.0.1"},
		"it is ignored, because FJ_IP overrides":     {"JF_IP": "10.0.0.1", "FJ_IP": "0.0.0.0"},
		"it is ignored, because FJ_DIST_COOKIE_FILE": {"JF_DIST_COOKIE": "x", "FJ_DIST_COOKIE_FILE": "/text/cook"},
	} {
		sys := testSystem(inImage(t, user))
		if _, notes, err := Load(sys, nil); err != nil || !strings.Contains(fmt.Sprint(notes), want) {
			t.Errorf("%v: error %v, no %q in %v", user, err, want, notes)
		}
	}
}

func TestJellyfishCookieOnlyBesideTheDefault(t *testing.T) {
	d := mustLoad(t, env{"JF_DIST_ENABLED": "true"}).Dist
	if d.Cookie != defaultCookie || d.FallbackCookie != jellyfishCookie || !strings.HasPrefix(d.NodeName, "fishjam@") {
		t.Errorf("node %s, cookies %s and %s", d.NodeName, string(d.Cookie), string(d.FallbackCookie))
	}
	for _, e := range []env{{"FJ_DIST_ENABLED": "true"}, {"JF_DIST_COOKIE": "x"}, {"JF_DIST_ENABLED": "true", "FJ_DIST_COOKIE_FILE": "/text/cook"}} {
		if mustLoad(t, e).Dist.FallbackCookie != "" {
			t.Errorf("%v accepts Jellyfish's cookie", e)
		}
	}
}
