//go:build e2e

package compat_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// maxStarting limits the scenarios that are starting their servers. Starts take most of the test's
// CPU time, and on a busy machine they would otherwise starve the scenarios that already run.
const maxStarting = 2

// scenario is a backend, and the servers and failures with which it runs.
type scenario struct {
	name          string
	play          func(*trial)
	layouts       []layout
	interruptions []interruption
}

// scenarios lists the longest ones first, because they start in this order.
func scenarios() []scenario {
	restarts := []interruption{restart, kill}
	// layouts returns those for CI, or every layout in make soak. Spanning rooms have their own path
	// for webhooks, and the other clusters share that of a single server.
	layouts := func(short ...layout) []layout {
		if testkit.Soak() {
			return []layout{single, routingOff, transparent, spanning}
		}
		return short
	}
	clusters := slices.DeleteFunc(layouts(routingOff, transparent), func(l layout) bool { return l == single })
	return []scenario{
		{"slow receiver", slowReceiver, []layout{single}, restarts},
		{"selective receiver", selectiveReceiver, layouts(single, spanning), restarts},
		{"recreate after room_crashed", recreateAfterCrash, []layout{routingOff, transparent}, restarts},
		{"reused room ids", reusedRoomIDs, layouts(single, spanning), restarts},
		{"delete during an outage", deleteDuringOutage, clusters, restarts},
		{"redirecting receiver", redirectingReceiver, layouts(single), restarts},
		{"plain receiver", plainReceiver, []layout{spanning}, []interruption{upgrade}},
		{"plain receiver", plainReceiver, layouts(single), restarts},
		{"get then create", getThenCreate, []layout{spanning}, []interruption{freeze}},
		{"get then create", getThenCreate, []layout{transparent}, []interruption{upgrade}},
		{"get then create", getThenCreate, layouts(single, transparent, spanning), restarts},
	}
}

// version is a binary in the comparison.
type version struct {
	name string
	path string // empty if this clone lacks the commit
}

// findVersion takes the commit of a release, or the path of a binary.
func findVersion(t *testing.T, name string) version {
	t.Helper()
	if !strings.Contains(name, "/") {
		path, _ := testkit.ReleaseBinary(t, name)
		return version{name, path}
	}
	if !filepath.IsAbs(name) {
		name = filepath.Join(testkit.Root(t), name)
	}
	return version{filepath.Base(name), name}
}

// chosenVersion reports false if the variable is unset.
func chosenVersion(t *testing.T, variable string) (version, bool) {
	t.Helper()
	name := os.Getenv(variable)
	if name == "" {
		return version{}, false
	}
	v := findVersion(t, name)
	if v.path == "" {
		t.Fatalf("%s: this clone lacks commit %s", variable, name)
	}
	return v, true
}

func (v version) supports(l layout) bool {
	return v.path != "" && (l != spanning || v.name != "8772480")
}

// TestBackendConclusions runs simple backends against a release and against this tree, and compares
// what they conclude. FJORD_COMPAT_OLD and FJORD_COMPAT_NEW choose other versions.
func TestBackendConclusions(t *testing.T) {
	newer, chosen := chosenVersion(t, "FJORD_COMPAT_NEW")
	if !chosen {
		newer = version{"this tree", testkit.Binary(t)}
	}
	if older, chosen := chosenVersion(t, "FJORD_COMPAT_OLD"); chosen {
		t.Run(older.name, func(t *testing.T) { compareVersions(t, older, newer) })
		return
	}
	for _, commit := range testkit.Releases() {
		t.Run(commit, func(t *testing.T) {
			older := findVersion(t, commit)
			if older.path == "" {
				t.Logf("this clone lacks commit %s, so only the required conclusions are checked", commit)
			}
			compareVersions(t, older, newer)
		})
	}
}

// compareVersions runs all scenarios concurrently. They mostly wait, so the limit of t.Parallel
// would only multiply the duration.
func compareVersions(t *testing.T, older, newer version) {
	var running sync.WaitGroup
	defer running.Wait()
	starting := make(chan struct{}, maxStarting)
	for _, s := range scenarios() {
		for _, l := range s.layouts {
			for _, i := range s.interruptions {
				if !newer.supports(l) || i == upgrade && !older.supports(l) {
					continue
				}
				starting <- struct{}{}
				started := sync.OnceFunc(func() { <-starting })
				running.Go(func() {
					defer started()
					t.Run(s.name+","+string(l)+","+string(i), func(t *testing.T) { compareTrials(t, s.play, l, i, older, newer, started) })
				})
			}
		}
	}
}

func compareTrials(t *testing.T, play func(*trial), l layout, i interruption, older, newer version, started func()) {
	before, after := &trial{}, &trial{}
	var olderTrial sync.WaitGroup
	defer olderTrial.Wait()
	if older.supports(l) {
		olderTrial.Go(func() {
			t.Run("old", func(t *testing.T) { before.run(newDeployment(t, l, i, older.path, older.path), play) })
		})
	}
	// The verdict is in this subtest, so that a failure prints the logs of the newer nodes.
	t.Run("new", func(t *testing.T) {
		first := newer.path
		if i == upgrade {
			first = older.path
		}
		d := newDeployment(t, l, i, first, newer.path)
		started()
		after.run(d, play)
		if !slices.ContainsFunc(after.conclusions, conclusion.wrong) {
			before.irrelevant.Store(true)
		}
		olderTrial.Wait()
		for _, c := range after.conclusions {
			if text, ok := judge(c, before.conclusions, older.name, newer.name); ok {
				t.Log(text)
			} else {
				t.Error(text)
			}
		}
	})
}
