package overview

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestNameIn(t *testing.T) {
	for metadata, want := range map[string]string{
		`{"name":" Ana <b> "}`: "Ana <b>", `{"name":{"first":"Ana"}}`: "", `{"name":7}`: "", `["Ana"]`: "", `null`: "",
		`{"name":"` + strings.Repeat("é", 500) + `"}`: strings.Repeat("é", maxName),
	} {
		var decoded any
		if err := json.Unmarshal([]byte(metadata), &decoded); err != nil {
			t.Fatal(err)
		}
		if raw, other := NameIn(json.RawMessage(metadata)), NameIn(decoded); raw != want || other != want {
			t.Errorf("%s: %q and %q, want %q", metadata, raw, other, want)
		}
	}
}
