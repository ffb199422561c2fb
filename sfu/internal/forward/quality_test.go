package forward

import (
	"encoding/json"
	"strings"
	"testing"
	"time"
)

func TestQualityIsUnknownUntilMeasured(t *testing.T) {
	var m Meter
	m.beginSession()
	m.played(Playback{})
	if q := m.Quality(); q != (Quality{}) {
		t.Errorf("%+v", q)
	}
}

func TestQualityAddsUp(t *testing.T) {
	var first, second Meter
	m := &first
	m.played(Playback{AudioMs: 1000, ConcealedMs: 10})
	m.played(Playback{AudioMs: 2000, ConcealedMs: 30})
	m.played(Playback{AudioMs: 3000, ConcealedMs: 0}) // a total has fallen
	m.beginSession()
	m.played(Playback{AudioMs: 500, ConcealedMs: 5})
	m.count(&m.byRR, 100, 1)
	m.count(&m.byFeedback, 100, 30)
	m.count(&m.uplink, 100, -2) // duplicates
	m.roundTrip(10 * time.Millisecond)
	m = &second
	m.count(&m.byRR, 300, 10)
	m.roundTrip(30 * time.Millisecond)
	m.roundTrip(50 * time.Millisecond)
	text, _ := json.Marshal(first.Quality().Then(second.Quality()))
	const want = `"uplink":{"packets":100,"lost":0,"loss":0},"downlink":{"packets":400,"lost":40,"loss":0.1},` +
		`"roundTrip":{"meanMs":30,"maxMs":50,"samples":3},"longestOutage":null,"worstTenSeconds":null,"connectMs":null,"outageSince":null,"audio":{"playedMs":2500,"concealedMs":35},"video":null`
	if !strings.Contains(string(text), want) {
		t.Error(string(text))
	}
}
