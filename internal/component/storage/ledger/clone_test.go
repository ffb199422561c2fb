package ledger

import "testing"

func TestSnapshotSharesNoMeeting(t *testing.T) {
	e := &entry{Meeting: &meeting{}}
	if e.clone().Meeting == e.Meeting || (&entry{}).clone().Meeting != nil {
		t.Error("the disk's copy would change with the entry")
	}
}
