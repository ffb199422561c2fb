package history

import (
	"context"
	"maps"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/fjord-media/fjord/internal/base/run"
)

// TestRing: whatever the clock does, the history is what a map of all values that were
// recorded says of the last half hour.
func TestRing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		h := New("a", "b")
		all := map[int64]float64{}
		number := rapid.Int64Range(100_000, 200_000_000).Draw(t, "start")
		oldest := number
		for i := range rapid.IntRange(1, 3*Length).Draw(t, "rows") {
			previous := number
			if i > 0 {
				number += rapid.OneOf(rapid.Just(int64(1)), rapid.Int64Range(-Length-5, Length+5)).Draw(t, "step")
			}
			late := rapid.Int64Range(-4999, 4999).Draw(t, "late")
			h.Record(timeOf(number).Add(time.Duration(late)*time.Millisecond), map[string]float64{"a": float64(i)})
			all[number] = float64(i)
			maps.DeleteFunc(all, func(n int64, _ float64) bool { return n > number || n <= number-Length })
			if number < oldest || number-previous >= Length {
				oldest = number // nothing else is left
			}
			oldest = max(oldest, number-Length+1)
		}
		after := number - rapid.Int64Range(-2, Length+2).Draw(t, "after")
		r := h.After(timeOf(after))
		if want := max(number-max(oldest, after+1)+1, 0); int64(len(r.Series["a"])) != want || int64(len(r.Series["b"])) != want {
			t.Fatalf("%d and %d values, want %d", len(r.Series["a"]), len(r.Series["b"]), want)
		}
		for i, got := range r.Series["a"] {
			if r.Series["b"][i] != nil {
				t.Fatal("a value that nobody recorded")
			}
			want, known := all[r.Start.Unix()/seconds+int64(i)]
			if known != (got != nil) || known && *got != want {
				t.Fatalf("value %d is %v, want %v (%v)", i, got, want, known)
			}
		}
	})
}

// TestNumbersThatJSONLacks are unknown.
func TestNumbersThatJSONLacks(t *testing.T) {
	h := New("a")
	h.Record(time.Now(), map[string]float64{"a": math.Inf(1)})
	if got := h.After(time.Time{}).Series["a"]; len(got) != 1 || got[0] != nil {
		t.Errorf("%v", got)
	}
}

// TestRun: a value every ten seconds for half an hour, however long it runs, and nothing
// runs on when it is over.
func TestRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := New("n")
		group := run.NewGroup(context.Background(), "test", nil)
		n := 0
		group.Go("history", func(ctx context.Context) error {
			return h.Run(ctx, func(time.Time) map[string]float64 { n++; return map[string]float64{"n": float64(n)} })
		})
		h.Mark("started")
		time.Sleep(time.Minute + time.Second)
		if r := h.After(time.Time{}); len(r.Series["n"]) != 6 || len(r.Marks) != 1 {
			t.Errorf("%d values after a minute, marks %v", len(r.Series["n"]), r.Marks)
		}
		time.Sleep(time.Hour)
		for range 2 * maxMarks {
			h.Mark("draining")
		}
		r := h.After(time.Time{})
		list := r.Series["n"]
		if len(list) != Length || *list[Length-1] != 366 || *list[0] != 366-Length+1 || len(r.Marks) != maxMarks {
			t.Errorf("%d values, %d marks", len(list), len(r.Marks))
		}
		if age := time.Since(r.Start); age > Length*Step || age < (Length-1)*Step {
			t.Errorf("begins %v ago", age)
		}
		if err := group.StopAndWait(context.Background()); err != nil {
			t.Error(err)
		}
	})
}
