package diagnostics

import (
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu"
)

func TestTLSFallback(t *testing.T) {
	var f tlsFallback
	now := time.Unix(1e9, 0)
	for i, step := range []struct {
		after         time.Duration
		peers         string
		began, active bool
	}{
		{peers: "a=tls camera="},
		{peers: "a=tls"},
		{peers: "b=tls", began: true, active: true},
		{after: time.Minute, active: true},
		{peers: "a=tls b=tls c=udp"},
		{after: time.Minute, peers: "a=tls b=tls"},
		{after: fallbackWindow, peers: "a=tls b=tls", began: true, active: true},
		{after: fallbackWindow, peers: "a=tls"},
	} {
		var room sfu.RoomStats
		for peer := range strings.FieldsSeq(step.peers) {
			id, path, _ := strings.Cut(peer, "=")
			room.Endpoints = append(room.Endpoints, sfu.EndpointStats{ID: id, Path: path})
		}
		now = now.Add(step.after)
		if began := f.observe(now, []sfu.RoomStats{room}); began != step.began || f.active.Load() != step.active {
			t.Errorf("step %d: began %v, active %v", i, began, f.active.Load())
		}
	}
}

func TestTestCallIsNoTLSFallback(t *testing.T) {
	var f tlsFallback
	now := time.Unix(1e9, 0)
	overTLS := []sfu.EndpointStats{{ID: "a", Path: "tls"}, {ID: "b", Path: "tls"}}
	testCall := sfu.RoomStats{ID: TestCallPrefix + "1", Endpoints: overTLS}

	if f.observe(now, []sfu.RoomStats{testCall}) {
		t.Error("a test call has caused the warning")
	}
	if !f.observe(now, []sfu.RoomStats{testCall, {ID: "standup", Endpoints: overTLS}}) {
		t.Error("a test call has hidden the warning about other peers")
	}
}

func TestFallbackCountsTCPOnTheHTTPSPort(t *testing.T) {
	room := sfu.RoomStats{Endpoints: []sfu.EndpointStats{{ID: "a", Path: "tcp"}, {ID: "b", Path: "tls"}}}
	for _, shared := range []bool{false, true} {
		f := tlsFallback{withTCP: shared}
		if f.observe(time.Now(), []sfu.RoomStats{room}) != shared {
			t.Errorf("with TCP on the HTTPS port: %v", shared)
		}
	}
}
