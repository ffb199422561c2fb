//go:build interop

package etf

import "testing"

// Each term and each result passes through a real node, which decodes it and encodes it again.
func TestValuesCrossWholeToOTP(t *testing.T) {
	e := startErlang(t)
	crossSeeds(t, 300, func(term Term) Term {
		sent, err := Encode(term)
		if err != nil {
			t.Fatal(err)
		}
		reply, err := e.ask('e', sent)
		if err != nil {
			t.Fatalf("%s: %v", String(term), err)
		}

		echoed, _, err := Decode(reply)
		if err != nil || !Equal(echoed, term) {
			t.Fatalf("%s came back as %s, %v", String(term), String(echoed), err)
		}
		return echoed
	})
}
