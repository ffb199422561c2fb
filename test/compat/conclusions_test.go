//go:build e2e

package compat_test

import (
	"slices"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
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

// TestBackendConclusions runs simple backends through outages, and checks what they conclude. The
// scenarios run concurrently. They mostly wait, so the limit of t.Parallel would only multiply the duration.
func TestBackendConclusions(t *testing.T) {
	var running sync.WaitGroup
	defer running.Wait()

	starting := make(chan struct{}, maxStarting)
	for _, s := range scenarios() {
		for _, l := range s.layouts {
			for _, i := range s.interruptions {
				starting <- struct{}{}
				started := sync.OnceFunc(func() { <-starting })
				running.Go(func() {
					defer started()
					t.Run(s.name+","+string(l)+","+string(i), func(t *testing.T) {
						d := newDeployment(t, l, i)
						started()
						s.play(&trial{deployment: d, timeout: wait.Timeout})
					})
				})
			}
		}
	}
}
