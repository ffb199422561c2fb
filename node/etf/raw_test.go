package etf

import (
	"fmt"
	"math"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// linkAtoms lists atoms as a link does, which begins with those of an encoded payload.
type linkAtoms struct{ table AtomTable }

func (l *linkAtoms) ref(dst []byte, a Atom) ([]byte, bool) {
	i := slices.Index(l.table, Term(a))
	if i < 0 && len(l.table) < 255 {
		i, l.table = len(l.table), append(l.table, a)
	}
	if i < 0 {
		return dst, false
	}
	return AppendAtomRef(dst, uint8(i)), true
}

type fataler interface{ Fatal(args ...any) }

func withAtomList(t fataler, term Term) ([]byte, AtomTable) {
	var atoms linkAtoms
	if raw := RawIn(term); raw != nil {
		atoms.table = slices.Clone(raw.Atoms())
	}

	body, err := (&Encoder{Atom: atoms.ref}).AppendBody(nil, term)
	if err != nil {
		t.Fatal(err)
	}
	return body, atoms.table
}

// received is a term as a service gets it from another node.
func received(t fataler, term Term) Term {
	kept, _, err := NewDecoder(DecoderOptions{}).KeepBody(withAtomList(t, term))
	if err != nil {
		t.Fatal(err)
	}
	return kept
}

func marshaled(t fataler, v any) *Raw {
	raw, err := Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

type recursive struct {
	A    []recursive
	Node *recursive `etf:"node@host"`
	Rest map[Atom]Term
}

func targets() []any {
	return []any{
		new(everything), new(shopQuery), new([]shopItem), new(recursive), new(map[string]any), new(map[any]any),
		new(map[int]bool), new([]string), new([][]byte), new([2]float64), new([]uint8), new([]*uint64), new(string),
		new([]time.Time), new([]Pid), new(Tuple), new([]big.Int), new(Term),
	}
}

// sameFromBytes checks that ToGo gives the same values and errors for a Raw as for its term.
func sameFromBytes(t fataler, kept, term Term) {
	fromTerm := targets()
	for i, fromBytes := range targets() {
		errBytes, errTerm := ToGo(kept, fromBytes), ToGo(term, fromTerm[i])

		// Only bytes can reveal the end of a list after its elements, so an improper one has other words.
		sameWords := fmt.Sprint(errBytes) == fmt.Sprint(errTerm) || (errBytes != nil && errTerm != nil && hasImproper(term))
		if !sameWords || (errTerm == nil && !reflect.DeepEqual(fromBytes, fromTerm[i])) {
			t.Fatal(fmt.Sprintf("%s into %T: from bytes %v, %v; from the term %v, %v", String(term), fromBytes, fromBytes, errBytes, fromTerm[i], errTerm))
		}
	}
}

func hasImproper(term Term) bool { return strings.Contains(String(term), "|") }

// FuzzKeepBody: it accepts and refuses what DecodeBody does, and ToGo reads both results alike.
func FuzzKeepBody(f *testing.F) {
	for _, g := range readGolden(f) {
		if len(g.bytes) < 500 {
			f.Add(g.bytes[1:])
		}
	}

	full := marshaled(f, everything{Items: []shopItem{{SKU: "a"}}, Raw: Tagged([]int{1}, "mapset"), Bytes: []byte("b")})
	body, table := withAtomList(f, Tuple{full, Atom("a"), Atom("node@host")})
	f.Add(body[2:])
	f.Add([]byte{tagList, 0, 0, 0, 1, tagSmallInt, 1, tagList, 0, 0, 0, 1, tagSmallInt, 2, tagNil})
	f.Add([]byte{tagList, 0, 0, 0, 0, tagSmallInt, 1})
	f.Add(append([]byte{tagLocal}, make([]byte, 100)...))
	f.Add([]byte{tagHeld, 0, 0, 0, 0})

	f.Fuzz(func(t *testing.T, b []byte) { keptAsDecoded(t, b, table) })
}

func keptAsDecoded(t fataler, b []byte, table AtomTable) {
	for _, limits := range []Limits{{Inflated: 1 << 16}, {Inflated: 1 << 10, Depth: 3, Elements: 20, Bytes: 100}} {
		d := NewDecoder(DecoderOptions{Limits: limits})
		term, rest, err := d.DecodeBody(b, table)
		kept, keptRest, keptErr := d.KeepBody(b, table)
		if fmt.Sprint(err) != fmt.Sprint(keptErr) || len(rest) != len(keptRest) {
			t.Fatal(fmt.Sprintf("%v decoded: %v and %d bytes left; kept: %v and %d", b, err, len(rest), keptErr, len(keptRest)))
		}
		if err == nil {
			sameFromBytes(t, kept, term)
			sameParts(t, kept, term)
		}
	}
}

// Each frequent term is cut at each length, and has each byte replaced by tags and extreme values.
func TestKeepBodyOfDamagedTerms(t *testing.T) {
	table := AtomTable{Atom("a"), Atom("node@host")}
	pid, ref := Pid{Node: "node@host", ID: 1}, MakeRef("node@host", 1, 2, 3, 4)
	for _, term := range []Term{
		Atom("a"), Atom("inline"), 1, 1000, 1 << 40, 1.5, math.MaxFloat64 / 1.5, 0x1p1023, "text", pid, ref, Charlist("ab"),
		Tuple{1000, List{Atom("a")}}, Cons(1000, ref), A("a", 1.5), List{List{List{List{1000}}}}, make(Map, 0),
	} {
		body, _ := (&Encoder{Atom: func(dst []byte, a Atom) ([]byte, bool) {
			if i := slices.Index(table, Term(a)); i >= 0 {
				return AppendAtomRef(dst, uint8(i)), true
			}
			return dst, false
		}}).AppendBody(nil, term)

		for i := range body {
			keptAsDecoded(t, body[:i:i], table)
			for _, c := range []byte{0, 1, 2, 6, 0xf0, 0xff, tagSmallInt, tagAtomCacheRef, tagNil, tagList} {
				damaged := slices.Clone(body)
				damaged[i] = c
				keptAsDecoded(t, damaged, table)
			}
		}
	}
}

func sameParts(t fataler, kept, term Term) {
	keptTuple, _ := AsTuple(kept, -1)
	tuple, _ := AsTuple(term, -1)
	keptList, _ := AsList(kept)
	list, _ := AsList(term)
	if String(keptTuple) != String(tuple) || String(keptList) != String(list) {
		t.Fatal(fmt.Sprintf("%s opens as %s and %s", String(term), keptTuple, keptList))
	}
}

func TestAnyTermConvertsAlikeFromBytes(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		sent := genTerm().Draw(r, "term")
		kept := received(r, Tuple{OK, marshaled(r, sent)})
		reply, _ := AsTagged(kept, OK, 2)

		term := Decoded(reply[1])
		if !Equal(term, sent) {
			r.Fatalf("%s arrives as %s", String(sent), String(term))
		}
		sameFromBytes(r, reply[1], term)
		sameParts(r, reply[1], term)
	})
}
