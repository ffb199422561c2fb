package room

import (
	"strings"
	"testing"
)

func TestClientDetailsAreBounded(t *testing.T) {
	d := NewClientDetails("a\r\n"+strings.Repeat("é", 200)+"\xff", map[string]string{
		"avatar": strings.Repeat("x", MaxAttributes), "customer": "acme", "kind": "forged",
	})
	if want := "a " + strings.Repeat("é", 127); d.UserAgent != want {
		t.Errorf("user agent %q", d.UserAgent)
	}
	if got := string(d.With(`{"kind":9007199254740993}`)); got != `{"customer":"acme","kind":9007199254740993}` {
		t.Errorf("attributes %s", got)
	}
}

func TestResolveTakesIDsAndNames(t *testing.T) {
	id := IDOfName("", "acme:Maths 5b")
	for text, want := range map[string]ID{"": "", "plain": "plain", "acme:Maths 5b": id, string(id): id} {
		if got := Resolve(text); got != want {
			t.Errorf("%q is %q, want %q", text, got, want)
		}
	}
}
