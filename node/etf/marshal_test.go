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
)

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

	apart = 0
	if _, err := encoder.AppendBody(nil, marshaled(t, make([]byte, apartFrom))); err != nil || apart != apartFrom {
		t.Errorf("a large binary is copied twice: %v", err)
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
		_      struct{} `etf:"Shop.Both"`
		Number int      `etf:"x,omitempty"`
		Any    Term     `etf:"x,omitempty"`
	}

	var got both
	if err := ToGo(received(t, marshaled(t, both{Any: 1})), &got); err != nil || got != (both{Number: 1, Any: int64(1)}) {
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

func TestSizeCountsTheMemoryOfARaw(t *testing.T) {
	// Its term has this atom a thousand times, and its bytes only refer to it.
	names := slices.Repeat([]Atom{Atom(strings.Repeat("a", 100))}, 1000)
	large := strings.Repeat("x", apartFrom)

	if size := Size(Tuple{OK, marshaled(t, Tuple{names, large})}); size < 2000+apartFrom || size > 2100+apartFrom {
		t.Errorf("got %d", size)
	}
}

func TestTermsThatDoNotFit(t *testing.T) {
	type nameless struct {
		_ struct{} `etf:"{}"`
	}
	for _, c := range []struct {
		term Term
		to   any
	}{
		{1 << 44, new(time.Duration)}, {-1 << 44, new(time.Duration)}, {OK, new(fmt.Stringer)}, {1, new(nameless)},
		{Cons(1, 2), new([2]int)},
	} {
		if err := ToGo(received(t, c.term), c.to); !errors.Is(err, ErrType) {
			t.Errorf("%v into %T: %v", c.term, c.to, err)
		}
	}
}

func TestEmbeddedStructs(t *testing.T) {
	type Inner struct{ A int }
	type Pointed struct{ B int }
	type outer struct {
		Inner
		*Pointed
	}

	var got outer
	if err := ToGo(received(t, marshaled(t, outer{Inner: Inner{1}})), &got); err != nil || got.A != 1 || got.Pointed == nil {
		t.Errorf("got %+v, %v", got, err)
	}
}
