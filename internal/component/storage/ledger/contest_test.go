package ledger

import "testing"

func TestKeyOfTwoRecordingsIsContested(t *testing.T) {
	for name, c := range map[string]struct {
		first                   Manifest
		key                     string
		firstAvoids, nextAvoids bool
	}{
		"the first runs":        {Manifest{}, "file", true, true},
		"the first uploads":     {Manifest{Last: "part"}, "file", true, false},
		"the first is complete": {Manifest{Last: "part", Reported: true}, "file", false, false},
		"another key":           {Manifest{}, "other", false, false},
	} {
		w := newWorld(t)
		a, b := w.nodes[0], w.nodes[1]
		a.Expect("r", "first", []Part{a.NewPart("part")}, "", "file", "images")
		c.first.Room, c.first.Component, c.first.Parts = "r", "first", []Part{a.NewPart("part")}
		a.receive([]Manifest{c.first})
		a.sync()

		b.restart()
		b.Expect("s", "next", []Part{b.NewPart("part")}, "", c.key)
		b.sync()
		a.restart()

		if first, next := a.Contested("first", "file"), b.Contested("next", c.key); first != c.firstAvoids || next != c.nextAvoids {
			t.Errorf("%s: contested for the first: %t, and for the next: %t", name, first, next)
		}
		if a.Contested("first", "images") {
			t.Errorf("%s: a key of only one recording is contested", name)
		}
	}
}

func TestStoredKeysAreContested(t *testing.T) {
	const contested, free = "0c5f1b7e9a3d42c8b6e1f0a7", "7d21e4c90b8a5f36d1c4e2b9"
	n := newWorld(t).nodes[0]
	if err := n.read("../../../../testdata/formats/names-2/parts.json"); err != nil {
		t.Fatal(err)
	}
	if !n.Contested("c", contested) || n.Contested("c", free) {
		t.Errorf("the manifest is %+v", n.entries["c"].Manifest)
	}

	if n.Expect("s", "next", []Part{n.NewPart("part")}, "", free); !n.Contested("next", free) {
		t.Error("the stored recording has lost its key")
	}
}
