package run_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

func TestItemCountsAndNamesAPanic(t *testing.T) {
	before := run.Panics().Total

	err := run.Item("room", "a", func() { panic("bug") })

	p, ok := errors.AsType[*run.PanicError](err)
	if !ok || p.Name != "room a" || run.Panics().Total != before+1 {
		t.Errorf("%v, and %d panics", err, run.Panics().Total-before)
	}
}

func TestItemDoesNotAllocate(t *testing.T) {
	calls := 0
	allocations := testing.AllocsPerRun(10, func() { _ = run.Item("room", "a", func() { calls++ }) })
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func TestObserverNeverFailsItsGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := run.NewGroup(t.Context(), "test", nil).OwnedBy(nil)
		starts := 0
		g.GoObserving("meter", func(context.Context) error {
			starts++
			panic("bug")
		})

		time.Sleep(time.Hour)

		err := g.StopAndWait(t.Context())
		if err != nil || starts < 100 || starts > 150 {
			t.Errorf("%d starts in an hour: %v", starts, err)
		}
	})
}
