package bus

import (
	"testing"
	"time"
)

func TestAudience(t *testing.T) {
	now := time.Now()
	var a Reports
	a.Set("f", false, now)
	if !a.Refuses("f", now) || a.Refuses("other", now) || a.Refuses("f", now.Add(refusedFor)) {
		t.Error("wrong about who refuses")
	}
	a.Set("f", true, now)
	if a.Refuses("f", now) {
		t.Error("still refuses")
	}
	if _, tell := a.local(now); !tell {
		t.Error("says nothing at first")
	}
	if _, tell := a.local(now.Add(repeatEvery - 1)); tell {
		t.Error("repeats itself too soon")
	}
	if _, tell := a.local(now.Add(repeatEvery)); !tell {
		t.Error("does not repeat itself")
	}
}
