package alwaysheard

import (
	"encoding/json"
	"testing"
)

func TestValues(t *testing.T) {
	for text, want := range map[string][2]bool{
		`true`: {true, true}, `["a"]`: {true, true}, `["microphone"]`: {true, true},
		`false`: {true, false}, `null`: {true, false}, `["screen"]`: {true, false},
		`"true"`: {}, `1`: {}, `[{}]`: {},
	} {
		var value any
		if err := json.Unmarshal([]byte(text), &value); err != nil {
			t.Fatal(err)
		}
		if got := [2]bool{Valid(value), Marks(`{"fjord.alwaysHeard":`+text+`}`, "a", "microphone")}; got != want {
			t.Errorf("%s: valid and marks are %v", text, got)
		}
	}
}
