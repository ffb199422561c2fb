package forward

import (
	"testing"
	"time"
)

func TestStandingBacklogAffectsTheVideoOfComponents(t *testing.T) {
	const now = int64(time.Minute)
	o := &overload{socket: loopbackSocket(t)}
	var client, component backlog
	if o.affects(&client, now-2*standing, now) || o.affectsOthers(&component, now) {
		t.Error("one late batch is an overload")
	}
	if !o.affects(&client, now-standing/2, now) || !o.affectsOthers(&component, now) {
		t.Error("a standing backlog is not an overload")
	}
	if o.affectsOthers(&component, now+tooOld) {
		t.Error("the overload outlasts the backlog")
	}
}

// With a small receive buffer, the kernel drops packets before any is old enough to make a backlog.
func TestVideoIsHeldAfterAnOverflow(t *testing.T) {
	const until = int64(time.Minute)
	o := &overload{socket: loopbackSocket(t)}
	for now, want := range map[int64]bool{until - 1: true, until: false} {
		client, component := o.affects(&backlog{heldUntil: until}, now, now), o.affectsOthers(&backlog{heldUntil: until}, now)
		if client != want || component != want {
			t.Errorf("%d ns before the end, a client's video is held: %t; a component's: %t", until-now, client, component)
		}
	}
}
