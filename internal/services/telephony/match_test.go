package telephony

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

func TestFailuresAreLimitedForEachKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f failures
		tries := 0
		for range 60 * 10 {
			f.attempt("trunk", func() bool { tries++; return true })
			time.Sleep(100 * time.Millisecond)
		}
		if tries != 59 {
			t.Errorf("%d wrong PINs were tried in a minute", tries)
		}
		if !f.attempt("another", func() bool { return false }) {
			t.Error("another key is limited")
		}
	})
}

// The sample has the rows of format telephony-1, before their encryption. No field may be lost.
func TestStoredRowsOpenWhole(t *testing.T) {
	sample, err := os.ReadFile("../../../testdata/formats/telephony-1/rows.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	rows := []any{&sharedrecord.Row[Trunk]{}, &sharedrecord.Row[Trunk]{}, &sharedrecord.Row[Rule]{}, &sharedrecord.Row[Rule]{}, &sharedrecord.Row[Rule]{}}
	for i, line := range strings.Fields(string(sample)) {
		err := json.Unmarshal([]byte(line), rows[i])
		if again, _ := json.Marshal(rows[i]); err != nil || string(again) != line {
			t.Errorf("%s became %s: %v", line, again, err)
		}
	}
}
