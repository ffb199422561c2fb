package eventlog

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open uses a state file in a folder, or with "" none.
func open(t testing.TB, folder string, o Options) *Log {
	t.Helper()
	var err error
	if folder != "" {
		o.Store, err = statestore.Open(statestore.Options{Base: folder, Logger: slog.New(slog.DiscardHandler)})
		must(t, err)
	}
	l, err := Open(o)
	must(t, err)
	t.Cleanup(func() { stop(l) })
	return l
}

func stop(l *Log) {
	if l.writer.Context().Err() == nil {
		_ = l.Close(context.Background())
		_ = l.opts.Store.Close(context.Background())
	}
}

func all(l *Log) []Record { return slices.Collect(l.Read(Query{})) }

func claimAll(l *Log) (records []Record) {
	var ids []StreamID
	for _, s := range l.Streams() {
		ids = append(ids, s.ID)
	}
	l.Claim(ids, func(r Record) { records = append(records, r) })
	return records
}

func same(t *testing.T, what string, got, want []Record) {
	t.Helper()
	if !slices.EqualFunc(got, want, func(a, b Record) bool { return reflect.DeepEqual(a, b) }) {
		t.Fatalf("%s: %d records differ from the expected %d", what, len(got), len(want))
	}
}

func TestRestartsKeepRecordsAndPendingWebhooks(t *testing.T) {
	folder, random := t.TempDir(), seed.Rand(t)
	synctest.Test(t, func(t *testing.T) {
		var records, pending []Record
		crashed := false
		for range 5 {
			l := open(t, folder, Options{})
			same(t, "after a restart", all(l), records)
			same(t, "pending", claimAll(l), pending)
			if len(claimAll(l)) > 0 || l.Crashed() != crashed {
				t.Errorf("records are claimed twice, or Crashed is not %t", crashed)
			}
			l.CrashReported()
			for i := range 300 {
				r := l.Append(Record{ID: fmt.Sprint(i), Room: fmt.Sprint(random.IntN(30)), URL: "u", Message: make([]byte, 1<<random.IntN(14))})
				records, pending = append(records, r), append(pending, r)
				if n := random.IntN(len(pending)); i%3 > 0 {
					l.Settle(pending[n].Position, nodes.Run{})
					pending = slices.Delete(pending, n, n+1)
				}
				time.Sleep(time.Millisecond)
			}
			same(t, "one room", slices.Collect(l.Read(Query{Room: "7"})), slices.DeleteFunc(slices.Clone(records), func(r Record) bool { return r.Room != "7" }))
			if crashed = !crashed; crashed { // the file ends before the log can write more
				time.Sleep(flushDelay)
				synctest.Wait()
				must(t, l.opts.Store.Close(t.Context()))
				must(t, l.writer.StopAndWait(t.Context()))
			}
			stop(l)
		}
	})
}

func TestCrashIsKeptUntilItIsReported(t *testing.T) {
	folder, at := t.TempDir(), time.UnixMilli(1e12)
	l := open(t, folder, Options{})
	l.Append(Record{Message: []byte("joined")})
	must(t, l.writer.StopAndWait(t.Context()))
	l.Flush()
	must(t, l.opts.Store.Close(t.Context()))
	stop(open(t, folder, Options{})) // a start that fails
	for i := range 3 {
		l = open(t, folder, Options{})
		if got := l.CrashTime(at.Add(time.Duration(i) * time.Hour)); !l.Crashed() || !got.Equal(at) {
			t.Errorf("start %d: crashed %t at %v", i, l.Crashed(), got)
		}
		l.Append(Record{Message: []byte("later")})
		if i == 2 {
			l.CrashReported()
		}
		stop(l)
	}
	if open(t, folder, Options{}).Crashed() {
		t.Error("a reported crash is found again")
	}
}

func TestOnlyTheLastPageStaysInMemory(t *testing.T) {
	l := open(t, t.TempDir(), Options{})
	first := l.Append(Record{Message: []byte("first")})
	for range 1000 {
		l.Append(Record{})
	}
	l.Flush()
	got, _ := l.Get(first.Position)
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := len(l.index.byAge(func(p *page) bool { return p.data != nil })); n != 1 || string(got.Message) != "first" {
		t.Errorf("%d pages; %+v", n, got)
	}
}

func TestSizeLimitDropsPendingLeavesLast(t *testing.T) {
	for _, folder := range []string{"", t.TempDir()} {
		synctest.Test(t, func(t *testing.T) {
			var lines strings.Builder
			l := open(t, folder, Options{Limit: 1 << 20, Logger: slog.New(slog.NewTextHandler(&lines, nil))})
			undelivered := 0
			l.OnDrop(func(records []Record) { undelivered += len(records) })
			add := func(count int, r Record) map[string]int {
				for r.Message = make([]byte, 1000); count > 0; count-- {
					l.Append(r)
				}
				time.Sleep(time.Second)
				synctest.Wait()
				kept := map[string]int{}
				for _, r := range all(l) {
					kept[r.ID]++
				}
				return kept
			}
			add(300, Record{ID: "pending", Class: Essential, URL: "u"})
			add(300, Record{ID: "delivered", Class: Essential})
			if kept := add(3000, Record{ID: "flood"}); kept["pending"] != 300 || kept["delivered"] != 300 || l.Usage().EvictedEssential != 0 {
				t.Errorf("after a flood: %v", kept)
			}
			if kept := add(650, Record{ID: "pending", Class: Essential, URL: "u"}); kept["pending"] != 950 || undelivered != 0 {
				t.Errorf("in an outage: %v", kept)
			}
			kept := add(500, Record{ID: "pending", Class: Essential, URL: "u"})
			if u := l.Usage(); u.Bytes > 1<<20 || undelivered != 1450-kept["pending"] || !strings.Contains(lines.String(), "FJ_EVENT_LOG_SIZE") {
				t.Errorf("%+v, %d reported, %v, %s", u, undelivered, kept, &lines)
			}
			records, until := all(l), l.Usage().EvictedUntil
			if stop(l); folder != "" {
				l = open(t, folder, Options{})
				same(t, "after a restart", all(l), records)
				if got := l.Usage().EvictedUntil; !got.Equal(until) {
					t.Errorf("evicted until %s, then %s", until, got)
				}
			}
		})
	}
}

func TestRetention(t *testing.T) {
	folder := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		l := open(t, folder, Options{Retention: time.Hour})
		l.Append(Record{ID: "old"})
		time.Sleep(30 * time.Minute)
		young := l.Append(Record{ID: "young"})
		time.Sleep(31 * time.Minute)
		same(t, "after an hour", all(l), []Record{young})
		time.Sleep(time.Hour)
		stop(l)
		if l = open(t, folder, Options{}); len(l.Streams()) > 0 || l.Usage().Bytes != 0 {
			t.Errorf("the file still has %+v", l.Streams())
		}
	})
}

func FuzzMerge(f *testing.F) {
	f.Add(uint64(0), contentOf([]Record{{ID: "a", URL: "u"}, {Stamp: Stamp{Position{Seq: 3}, 1}, Message: []byte("b")}}).data)
	f.Add(uint64(1), []byte{0xff, 0, 0, 0})
	f.Fuzz(func(t *testing.T, number uint64, data []byte) {
		l := open(t, "", Options{})
		update := Update{PageKey: PageKey{1, number}, Newest: time.Now().UnixMicro(), Records: data}
		_, added, _ := l.Merge([]Update{update, update})
		same(t, "merged twice", all(l), added)
	})
}

func TestRefusalsAreStoredAndCopied(t *testing.T) {
	folder := t.TempDir()
	l := open(t, folder, Options{})
	refused, waiting := l.Append(Record{URL: "u"}), l.Append(Record{URL: "u"})
	l.Refuse(refused.Position)
	stop(l)
	l = open(t, folder, Options{})
	other := open(t, "", Options{})
	_, _, err := other.Merge(l.NewReplica().Next(l.Streams()).Updates)
	must(t, err)
	for _, log := range []*Log{l, other} {
		if !log.Refused(refused.Position) || log.Refused(waiting.Position) {
			t.Error("the wrong record is marked")
		}
	}
}
