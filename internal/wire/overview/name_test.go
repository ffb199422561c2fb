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

func TestNameOf(t *testing.T) {
	for _, c := range []struct {
		identity  string
		attribute any
		want      string
		verified  bool
	}{
		{"user-1", " Ana ", "Ana", true}, {"", "Ana", "Ana", true}, {"user-1", nil, "user-1", true}, {"user-1", " ", "user-1", true},
		{"user-1", 7, "user-1", true}, {"", nil, "Teacher", false}, {strings.Repeat("é", 100), nil, strings.Repeat("é", maxName), true},
	} {
		name, verified := NameOf(c.identity, map[string]any{"name": c.attribute}, json.RawMessage(`{"name":"Teacher","verified":true}`))
		if name != c.want || verified != c.verified {
			t.Errorf("%+v: got %q, %t", c, name, verified)
		}
	}
}
