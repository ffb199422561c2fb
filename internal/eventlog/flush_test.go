package eventlog

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/statestore"
)

// stored reports whether the state file has a record.
func stored(t *testing.T, l *Log, r Record) bool {
	t.Helper()
	synctest.Wait()
	data, err := l.opts.Store.Get(statestore.Events, hex(uint64(l.own)), recordsPrefix+hex(r.page().Page))
	must(t, err)
	records, err := decodePage(r.page(), data, r.slot())
	must(t, err)
	return len(records) == 1
}

func TestOnlyRepeatedUpdatesWaitForTheirWrite(t *testing.T) {
	folder := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		l, update, leave := open(t, folder, Options{}), Record{Subject: "peer a", Message: []byte("x")}, Record{Message: []byte("left")}
		expect := func(what string, r Record, within time.Duration) {
			t.Helper()
			r = l.Append(r)
			if time.Sleep(within); !stored(t, l, r) {
				t.Errorf("%s is not stored within %v", what, within)
			}
		}
		expect("a single update", update, flushDelay)
		expect("the next update", update, updatePeriod)

		before := l.opts.Store.Writes().Attempts
		for range 500 {
			l.Append(update)
			time.Sleep(10 * time.Millisecond)
		}
		if writes := l.opts.Store.Writes().Attempts - before; writes > 6 {
			t.Errorf("5 s of updates have caused %d writes", writes)
		}
		for range 30 {
			l.Append(update)
			time.Sleep(70 * time.Millisecond)
			expect("a leave among updates", leave, flushDelay)
		}
	})
}
