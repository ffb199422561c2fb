package sfu_test

import (
	"maps"
	"testing"
	"testing/synctest"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

func TestFailuresAreCountedByCause(t *testing.T) {
	engine := sfupeer.NewLab(t).Engine
	synctest.Test(t, func(t *testing.T) {
		room, err := engine.NewRoom(sfu.RoomOptions{ID: "r"})
		if err != nil {
			t.Fatal(err)
		}
		defer room.Close()
		r := newResumer(t, room, "a")
		r.write(`{"type":"negotiationFailed","data":{"cause":"answer","detail":"InvalidAccessError"}}`)
		r.write(`{"type":"negotiationFailed","data":{"cause":"made up"}}`)
		// Every attempt to resume carries a connect. It counts only if it takes effect, and only once.
		const connect = `{"fjordExtensions":true,"fjordRejoin":{"cause":"session-lost"}}`
		for _, id := range []string{r.id, "unknown"} {
			r.peer.Reattach(r.socket)
			r.write(`{"type":"ping","data":{"resume":"` + id + `","connect":` + connect + `}}`)
		}
		r.write(`{"type":"connect","data":` + connect + `}`)
	})
	stats := sfu.NewMonitor(engine).Read()
	check := func(got, want map[string]int64) {
		maps.DeleteFunc(got, func(_ string, n int64) bool { return n == 0 })
		if !maps.Equal(got, want) {
			t.Errorf("counted %v, want %v", got, want)
		}
	}
	check(stats.Rejoins, map[string]int64{"session-lost": 1})
	check(stats.FailedNegotiations, map[string]int64{"answer": 1, "other": 1})
}
