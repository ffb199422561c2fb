package config

import (
	"strings"
	"testing"
)

func TestRestartInPlaceValues(t *testing.T) {
	for text, want := range map[string][2]bool{"false": {}, "TRUE": {true, false}, "all": {true, true}, "All": {true, true}} {
		c := mustLoad(t, env{"FJ_RESTART_IN_PLACE": text})
		if got := [2]bool{c.RestartInPlace, c.RestartNeverWaits}; got != want || showRestartInPlace(c) != strings.ToLower(text) {
			t.Errorf("%s: got %v, shown as %s", text, got, showRestartInPlace(c))
		}
	}
	for flag, want := range map[string]string{"--restart-in-place": "true", "--restart-in-place=all": "all"} {
		if got := showRestartInPlace(mustLoad(t, nil, flag)); got != want {
			t.Errorf("%s: got %s", flag, got)
		}
	}
	_, _, err := Load(testSystem(env{"FJ_RESTART_IN_PLACE": "yes"}), nil)
	if err == nil || !strings.Contains(err.Error(), "true, false or all") {
		t.Errorf("yes: %v", err)
	}
}

func TestRestartWaitsOnlyForTheOperatorsTimeout(t *testing.T) {
	for _, c := range []struct {
		env   env
		waits bool
	}{
		{nil, false},
		{env{"FJORD_DEFAULT_DRAIN_TIMEOUT": "10m"}, false},
		{env{"FJ_DRAIN_TIMEOUT": "0"}, false},
		{env{"FJ_DRAIN_TIMEOUT": "10m", "FJ_RESTART_IN_PLACE": "all"}, false},
		{env{"FJ_DRAIN_TIMEOUT": "10m", "FJORD_DEFAULT_DRAIN_TIMEOUT": "10m"}, true},
	} {
		if got := mustLoad(t, c.env); !got.RestartInPlace || got.RestartWaits() != c.waits {
			t.Errorf("%v: stores its rooms: %t, waits: %t", c.env, got.RestartInPlace, got.RestartWaits())
		}
	}
}
