package ledger

import "testing"

func TestOutcomeHasTheProblemsOfAllParts(t *testing.T) {
	known := Manifest{Parts: []Part{{Name: "1", Location: "a", Problem: "slow; no video"}, {Name: "2", Location: "b", Problem: "slow; late audio"}}}
	fromOldNode := Manifest{Parts: []Part{{Name: "1", Location: "a"}, {Name: "2", Location: "b"}}}
	for _, m := range []Manifest{known.merged(fromOldNode), fromOldNode.merged(known)} {
		if o := m.outcome(); o.Err != nil || o.Problem != "slow; no video; late audio" {
			t.Errorf("%+v", o)
		}
	}
}
