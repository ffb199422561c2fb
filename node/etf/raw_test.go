package etf

import (
	"bytes"
	"errors"
	"fmt"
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

	f.Fuzz(func(t *testing.T, b []byte) {
		for _, limits := range []Limits{{Inflated: 1 << 16}, {Inflated: 1 << 10, Depth: 3, Elements: 20, Bytes: 100}} {
			d := NewDecoder(DecoderOptions{Limits: limits})
			term, rest, err := d.DecodeBody(b, table)
			kept, keptRest, keptErr := d.KeepBody(b, table)
			if fmt.Sprint(err) != fmt.Sprint(keptErr) || len(rest) != len(keptRest) {
				t.Fatalf("decoded: %v and %d bytes left; kept: %v and %d", err, len(rest), keptErr, len(keptRest))
			}
			if err == nil {
				sameFromBytes(t, kept, term)
				sameParts(t, kept, term)
			}
		}
	})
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

func TestFromGoKeepsTheTypesOfBinaries(t *testing.T) {
	large := strings.Repeat("x", apartFrom)
	pid := Pid{Node: "a@b", ID: 1}
	want := Tuple{"a", []byte("b"), Shared("c"), large, []byte(large), pid, big.NewInt(1), Opaque{1}, int64(2)}

	got, err := FromGo(want)
	if err != nil || !reflect.DeepEqual(got, want) || !reflect.DeepEqual(marshaled(t, want).Term(), want) {
		t.Errorf("got %.200v, %v", got, err)
	}
}

func TestMarshalTakesASnapshot(t *testing.T) {
	small, large, n := []byte("a"), bytes.Repeat([]byte("a"), apartFrom), big.NewInt(1)
	want := String(List{small, large, n})

	raw := marshaled(t, []any{small, large, n})
	small[0], large[0] = 'b', 'b'
	n.SetInt64(2)
	marshaled(t, "the buffer is used again")

	if got := String(received(t, raw)); got != want {
		t.Errorf("got %.100s", got)
	}
}

func TestMarshaledBytesAreSentAsTheyAre(t *testing.T) {
	names := make([]Atom, 10_000)
	for i := range names {
		names[i] = Atom(fmt.Sprint("name", i%300))
	}
	raw := marshaled(t, names)
	want := raw.String()

	apart := 0
	atoms := linkAtoms{slices.Clone(raw.Atoms())}
	encoder := Encoder{Atom: atoms.ref, Apart: func(_, large []byte) { apart += len(large) }}
	body, err := encoder.AppendBody(nil, Tuple{OK, raw})
	if err != nil || len(body) > 10 || apart < 2*len(names) {
		t.Errorf("%d bytes are copied and %d are not: %v", len(body), apart, err)
	}

	// Another atom has taken the first position, or the receiver has no atom cache.
	shifted := linkAtoms{AtomTable{OK}}
	for _, hook := range []func([]byte, Atom) ([]byte, bool){shifted.ref, nil} {
		body, _ := (&Encoder{Atom: hook}).AppendBody(nil, raw)
		got, _, err := NewDecoder(DecoderOptions{}).DecodeBody(body, shifted.table)
		if err != nil || String(got) != want {
			t.Errorf("got %.100s, %v", String(got), err)
		}
	}
}

// A BEAM node drops the connection for a map with the same key twice.
func TestMarshalRefusesEqualKeys(t *testing.T) {
	pid := Pid{Node: "a@b", ID: 1}
	for _, v := range []any{
		Map{{pid, 1}, {pid, 2}},
		Map{{"a", 1}, {Shared("a"), 2}},
		map[any]int{1: 1, big.NewInt(1): 2},
		map[time.Duration]int{1: 1, 2: 2},
		struct {
			A int `etf:"x"`
			B int `etf:"x"`
		}{},
		struct {
			_    struct{} `etf:"Shop.Item"`
			Name Atom     `etf:"__struct__"`
		}{},
	} {
		if _, err := Marshal(v); !errors.Is(err, ErrDuplicateKey) {
			t.Errorf("%#v: got %v", v, err)
		}
	}

	set := marshaled(t, Tagged([]any{pid, []byte("a"), pid, "a", "b"}, "mapset"))
	if got := set.Term().(Map).Atom("map"); !reflect.DeepEqual(got, Map{{pid, List(nil)}, {[]byte("a"), List(nil)}, {"b", List(nil)}}) {
		t.Errorf("the set has %#v", got)
	}
}

func TestFieldsThatShareAKey(t *testing.T) {
	type both struct {
		Number int  `etf:"x,omitempty"`
		Any    Term `etf:"x,omitempty"`
	}

	var got both
	if err := ToGo(received(t, marshaled(t, both{Any: 1})), &got); err != nil || got != (both{1, int64(1)}) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestStructsFromBytes(t *testing.T) {
	for text, want := range map[string]string{
		`[{price, 1}, {price, 2}, {'__struct__', 'Elixir.Shop.Item'}]`:               "1 <nil>",
		`#{more => [#{price => 2}], price => 1, '__struct__' => 'Elixir.Shop.Item'}`: "1 <nil>",
		`#{price => x, '__struct__' => 'Elixir.Shop.Item'}`:                          "0 price: the atom x, want int",
		`#{price => x, '__struct__' => other}`:                                       "0 map #{'__struct__' => other,price => x}, want the struct Shop.Item",
		`#{<<"__struct__">> => 'Elixir.Shop.Item'}`:                                  `0 map #{<<"__struct__">> => 'Elixir.Shop.Item'}, want the struct Shop.Item`,
		`[{'__struct__', 'Elixir.Shop.Item'} | x]`:                                   "0 term [{'__struct__','Elixir.Shop.Item'}|x], want etf.shopItem",
	} {
		var item shopItem
		err := ToGo(received(t, parsed(t, text)), &item)
		if got := fmt.Sprint(item.Price, " ", err); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestAKeptFieldDoesNotHoldItsMessage(t *testing.T) {
	kept := received(t, Tuple{[]byte("small"), bytes.Repeat([]byte("x"), 1000)}).(*Raw)

	var got [2][]byte
	if err := ToGo(kept, &got); err != nil {
		t.Fatal(err)
	}
	clear(kept.b)

	if string(got[0]) != "small" || got[1][0] != 0 {
		t.Errorf("only the large binary may share the message's memory: %q and %q", got[0], got[1][0])
	}
}

func TestValuesThatNeverLeftTheNodeFitTheirType(t *testing.T) {
	type color int
	item := shopItem{SKU: "a"}
	for _, v := range []any{item, &item, color(3), float32(1.5), []string{"a"}, map[string]int{"a": 1}, []Term{make(chan int)}} {
		got := reflect.New(reflect.TypeOf(v))
		if err := ToGo(v, got.Interface()); err != nil || !reflect.DeepEqual(got.Elem().Interface(), v) {
			t.Errorf("%#v: got %#v, %v", v, got.Elem(), err)
		}
	}
}

func TestIodata(t *testing.T) {
	const refused = "refused"
	for text, want := range map[string][2]string{ // as []byte, and as string
		`[<<"Zo">>, [[], 235] | <<"!">>]`: {"Zo\xeb!", "Zoë!"},
		`[[<<"a">>], "bc"]`:               {"abc", "abc"},
		`[<<"a">>, 256]`:                  {refused, "aĀ"},
		`[<<"a">>, -1]`:                   {refused, refused},
		`[<<"a">>, 55296]`:                {refused, refused},
		`[<<"a">>, 4294967361]`:           {refused, refused},
		`[<<"a">> | 98]`:                  {refused, refused},
		`[<<"a">>, b]`:                    {refused, refused},
		`[<<"a">>, <<1:3>>]`:              {refused, refused},
	} {
		term := received(t, parsed(t, text))

		var b []byte
		var s string
		if ToGoWithoutIodata(term, &b) == nil || ToGoWithoutIodata(term, &s) == nil {
			t.Errorf("%s fits without iodata", text)
		}
		if ToGo(term, &b) != nil {
			b = []byte(refused)
		}
		if ToGo(term, &s) != nil {
			s = refused
		}

		if got := [2]string{string(b), s}; got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
