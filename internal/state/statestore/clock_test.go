package statestore

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

func TestStepsOfARunningClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Store{clock: clock{log: slog.New(slog.DiscardHandler)}}
		step := func(d time.Duration) { s.clock.Time -= d.Milliseconds() }
		want := func(what string, lag time.Duration, behind bool, correction time.Duration) {
			t.Helper()
			if l, b, c := s.Lag(), s.ClockBehind(), s.TakeCorrection(); l != lag || b != behind || c != correction {
				t.Errorf("%s: lag %s, behind %t, correction %s", what, l, b, c)
			}
		}
		want("at first", 0, false, 0)
		step(time.Hour)
		want("ahead", time.Hour, false, 0)
		time.Sleep(settleTime - time.Second)
		want("still ahead", time.Hour, false, 0)
		step(-time.Hour)
		want("corrected in time", 0, false, 0)

		step(-time.Hour)
		want("behind", 0, true, 0)
		time.Sleep(2 * time.Hour)
		step(time.Hour)
		want("corrected", 0, false, time.Hour)

		step(time.Hour)
		want("ahead again", time.Hour, false, 0)
		time.Sleep(settleTime)
		want("settled", 0, false, 0)
		step(-time.Hour)
		want("corrected too late", 0, true, 0)
		time.Sleep(setBackMemory + time.Second)
		want("a day later", 0, false, 0)
	})
}
