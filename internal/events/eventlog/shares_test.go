package eventlog

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/rules/project"
)

func TestFloodOfOneProjectEvictsOnlyItsOwnRecords(t *testing.T) {
	const loud, quiet = project.ID("loud_paaaaaaaaaa"), project.ID("quiet_paaaaaaaaaa")
	for _, folder := range []string{"", t.TempDir()} {
		synctest.Test(t, func(t *testing.T) {
			l := open(t, folder, Options{Limit: 1 << 20})
			for i := range 3000 {
				if i < 100 { // these share their pages with the flood, and would otherwise go first
					l.Append(Record{Room: quiet.Room("r"), Class: Routine, Message: make([]byte, 1000)})
					l.Append(Record{Room: "r", Class: Routine, Message: make([]byte, 1000)})
				}
				l.Append(Record{Room: loud.Room("r"), Class: Essential, URL: "u", Message: make([]byte, 1000)})
			}
			time.Sleep(time.Second)
			synctest.Wait()

			for _, p := range []project.ID{quiet, "", loud} {
				only := project.Filter{Only: &p}
				kept, hasGap := len(slices.Collect(l.Read(Query{Rooms: only}))), l.EvictedUntil(only).UnixMicro() > 0
				if hasGap != (p == loud) || p != loud && kept != 100 || p == loud && kept < 600 {
					t.Errorf("%q has %d records, and a gap: %t", p, kept, hasGap)
				}
			}
			if l.Usage().Bytes > 1<<20 {
				t.Errorf("%+v", l.Usage())
			}
		})
	}
}
