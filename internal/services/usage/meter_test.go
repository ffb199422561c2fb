package usage

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

const clinic = project.ID("clinic_paaaaaaaaaa")

type alone struct{ nodes.Cluster }

func (alone) Expected() []nodes.Member                             { return nil }
func (alone) Others() []nodes.Run                                  { return nil }
func (alone) Silent() []string                                     { return nil }
func (alone) AskAll(context.Context, string, []byte) []nodes.Reply { return nil }

func withMeter(t *testing.T, test func(_ *testing.T, m *Meter, lasting *[]room.Presence)) {
	synctest.Test(t, func(t *testing.T) {
		var lasting []room.Presence
		m, err := Open(sharedrecord.Options{Nodes: alone{}}, func() []room.Presence { return lasting })
		if err != nil {
			t.Fatal(err)
		}
		test(t, m, &lasting)
	})
}

func expectDays(ctx context.Context, t *testing.T, m *Meter, from, to, want string) {
	t.Helper()
	days := m.Report(ctx, from, to).Days
	if fmt.Sprint(days) != want {
		t.Errorf("the days are %v, want %s", days, want)
	}
}

func TestTimeIsSplitAtMidnightAndKeptFor13Months(t *testing.T) {
	withMeter(t, func(t *testing.T, m *Meter, _ *[]room.Presence) {
		time.Sleep(31*24*time.Hour - time.Minute)
		end, endOther := m.Record(room.ID(clinic.Room("talk"))), m.Record("talk")
		time.Sleep(time.Second)
		endOther()
		time.Sleep(3*time.Minute - time.Second)
		end()

		own, february := project.Only(t.Context(), clinic), "{2000-02-01 "+string(clinic)+" {0s 2m0s}}"
		expectDays(own, t, m, "", "9999", "[{2000-01-31 "+string(clinic)+" {0s 1m0s}} "+february+"]")
		expectDays(project.Only(t.Context(), ""), t, m, "", "9999", "[{2000-01-31  {0s 1s}}]")
		expectDays(t.Context(), t, m, "2000-02-01", "2000-02-01", "["+february+"]")
		expectDays(t.Context(), t, m, "", "2000-01-30", "[]")

		time.Sleep(time.Until(time.Date(2001, 3, 31, 23, 0, 0, 0, time.UTC)))
		expectDays(t.Context(), t, m, "", "9999", "["+february+"]")
	})
}

func TestConnectionCountsOnceAndNotWhileTheClockSteps(t *testing.T) {
	withMeter(t, func(t *testing.T, m *Meter, lasting *[]room.Presence) {
		began := time.Now()
		time.Sleep(time.Minute)
		*lasting = []room.Presence{{ID: "a", Room: "talk", Since: began, Until: time.Now()}}
		m.Write(t.Context())

		time.Sleep(30 * time.Second)
		m.Ended(room.PeerReport{ID: "talk", Connection: room.Connection{ID: "a", JoinedAt: began, LeftAt: new(time.Now())}})
		expectDays(t.Context(), t, m, "", "9999", "[{2000-01-01  {1m30s 0s}}]") // it is still listed

		*lasting = []room.Presence{{ID: "b", Room: "talk", Since: began.AddDate(-30, 0, 0), Until: began.Add(time.Hour)}}
		expectDays(t.Context(), t, m, "", "9999", "[{2000-01-01  {6m30s 0s}}]")
		if len(m.counted) != 1 {
			t.Errorf("it remembers %v", m.counted)
		}
	})
}

func TestCopiesMergeByTheirMaximum(t *testing.T) {
	a, b := record{Connected: []int64{5, 1}}, record{Connected: []int64{2, 3, 4}, Recorded: []int64{1}}
	for _, merged := range []record{a.Merged(b), b.Merged(a)} {
		if got := fmt.Sprint(merged.Connected, merged.Recorded); got != "[5 3 4] [1]" {
			t.Error(got)
		}
	}
}

// BenchmarkIdleMinute is what 13 months of 1,000 projects on two nodes cost an idle node each minute, with a garbage collection.
func BenchmarkIdleMinute(b *testing.B) {
	m, _ := Open(sharedrecord.Options{Nodes: alone{}}, func() []room.Presence { return nil })
	for i := range 1000 * keptMonths * 2 {
		month := time.Now().AddDate(0, -(i/1000)%keptMonths, 0).Format(monthLayout)
		m.records.Put(record{Project: project.ID(fmt.Sprint(i % 1000)), Month: month, Run: fmt.Sprint(i), Connected: make([]int64, 31), Recorded: make([]int64, 31)})
	}
	m.Write(b.Context())

	for b.Loop() {
		m.Write(b.Context())
		m.records.Expire(time.Now())
		runtime.GC()
	}
}
