package etf

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

type shopItem struct {
	_     struct{} `etf:"Shop.Item"`
	SKU   string   `etf:"sku"`
	Price int
	Tags  []Atom `etf:",omitempty"`
}

type shopQuery struct {
	_   struct{} `etf:"{price}"`
	SKU string
	Max *float64
}

type Pair struct {
	_    struct{} `etf:"{}"`
	A, B int
}

type base struct{ UserID uint8 }

type everything struct {
	base
	*Pair    `etf:"pair"`
	Items    []shopItem
	ByName   map[string]shopQuery
	Raw      Term
	At       time.Time
	Wait     time.Duration
	Big      *big.Int
	Addr     netip.Addr
	Skipped  string `etf:"-"`
	HTTPPort uint16
	Bytes    []byte
	Limits   [2]int
}

func TestFromGo(t *testing.T) {
	max := 1.5
	for want, v := range map[string]any{
		"nil":                        nil,
		"[true,false]":               []bool{true, false},
		"18446744073709551615":       uint64(math.MaxUint64),
		`<<"a">>`:                    "a",
		`#{<<"a">> => 1}`:            map[string]int{"a": 1},
		`#{a => [nil]}`:              map[Atom][]*int{"a": {nil}},
		`#{1 => {ok,<<"x">>}}`:       map[int]Tuple{1: {OK, "x"}},
		`{price,<<"x">>,1.5}`:        shopQuery{SKU: "x", Max: &max},
		`{call,{price,<<"x">>,nil}}`: Tuple{Atom("call"), &shopQuery{SKU: "x"}},
		`{1,2}`:                      Pair{A: 1, B: 2},
		`[[<<"192.0.2.1">>]|ok]`:     ImproperList{Head: []Term{[]netip.Addr{netip.MustParseAddr("192.0.2.1")}}, Tail: OK},
		`1500`:                       1500 * time.Millisecond,
		`#{user_id => 7}`:            base{7},
		`#{x => [<<1>>]}`:            A("x", [][]byte{{1}}),
		`#{'__struct__' => 'Elixir.Shop.Item',sku => <<"a">>,price => 3}`: shopItem{SKU: "a", Price: 3},
	} {
		got, err := FromGo(v)
		expected, bad := Parse(want)
		if bad != nil {
			t.Fatal(want, bad)
		}
		if err != nil || !Equal(got, expected) {
			t.Errorf("%#v is %s, %v, want %s", v, String(got), err, want)
		}
		if _, err := Encode(got); err != nil {
			t.Errorf("%s: %v", want, err)
		}
	}
	for path, v := range map[string]any{
		"Go value is not a term: chan int":      make(chan int),
		"items[1].price: float is not finite":   map[string]any{"items": []any{1, map[string]float64{"price": math.NaN()}}},
		"[0].f: Go value is not a term: func()": []struct{ F func() }{{func() {}}},
		`Go value is not a term: field X of struct { X int "etf:\"x,sometimes\"" } has the unknown option "sometimes" in its tag`: struct {
			X int `etf:"x,sometimes"`
		}{},
	} {
		if _, err := FromGo(v); err == nil || err.Error() != path {
			t.Errorf("%v, want %s", err, path)
		}
	}
	type loop struct{ Next *loop }
	endless := &loop{}
	endless.Next = endless
	if _, err := FromGo(endless); !errors.Is(err, ErrTooDeep) {
		t.Errorf("a value that holds itself: %.100v", err)
	}
}

func TestToGo(t *testing.T) {
	at := time.Date(2026, 12, 21, 15, 4, 5, 123456000, time.UTC)
	half := 0.5
	want := everything{
		base: base{7}, Pair: &Pair{A: 1, B: 2}, Items: []shopItem{{SKU: "a", Price: 3}, {SKU: "b", Tags: []Atom{"new"}}},
		ByName: map[string]shopQuery{"x": {SKU: "x", Max: &half}}, Raw: Tuple{Atom("a")}, At: at, Wait: 3 * time.Second,
		Big: new(big.Int).Lsh(big.NewInt(1), 80), Addr: netip.MustParseAddr("::1"), HTTPPort: 8080, Bytes: []byte("b"), Limits: [2]int{4, 5},
	}
	term, err := FromGo(want)
	if err != nil {
		t.Fatal(err)
	}
	b, err := Encode(term)
	if err != nil {
		t.Fatal(err)
	}
	back, _, err := Decode(b)
	if err != nil {
		t.Fatal(err)
	}
	var got everything
	if err := ToGo(back, &got); err != nil {
		t.Fatal(err)
	}
	options := cmp.Options{
		cmp.AllowUnexported(everything{}, base{}, Pair{}, shopItem{}, shopQuery{}),
		cmp.Comparer(func(a, b *big.Int) bool { return a.Cmp(b) == 0 }), cmp.Comparer(func(a, b netip.Addr) bool { return a == b }),
	}
	if diff := cmp.Diff(want, got, options); diff != "" {
		t.Error(diff)
	}
}

// What Erlang and Elixir send where Go has one type.
func TestToGoIsGenerous(t *testing.T) {
	at := time.Date(2026, 12, 21, 15, 4, 5, 0, time.UTC)
	for _, c := range []struct {
		term string
		to   any
		want any
	}{
		{`"abc"`, new(string), "abc"}, {`abc`, new(string), "abc"}, {`[]`, new(string), ""}, {`[{a, 1}, {b, 2}]`, new(map[string]int), map[string]int{"a": 1, "b": 2}},
		{`[{sku, <<"a">>}, {'__struct__', 'Elixir.Shop.Item'}]`, new(shopItem), shopItem{SKU: "a"}},
		{`#{<<"sku">> => <<"a">>, more => 1, '__struct__' => 'Elixir.Shop.Item'}`, new(shopItem), shopItem{SKU: "a"}},
		{`nil`, new(*int), (*int)(nil)}, {`undefined`, new([]int), []int(nil)}, {`{1, 2}`, new([]int), []int{1, 2}}, {`3`, new(float64), 3.0},
		{`{{2026,12,21},{15,4,5}}`, new(time.Time), at}, {`<<"2026-12-21T15:04:05Z">>`, new(time.Time), at}, {`<<"2026-12-21 15:04:05">>`, new(time.Time), at},
		{`#{'__struct__' => 'Elixir.NaiveDateTime', calendar => 'Elixir.Calendar.ISO', year => 2026, month => 12, day => 21, hour => 15, minute => 4, second => 5, microsecond => {0, 0}}`, new(time.Time), at},
		{`#{'__struct__' => 'Elixir.Date', calendar => 'Elixir.Calendar.ISO', year => 2026, month => 12, day => 21}`, new(time.Time), at.Truncate(24 * time.Hour)},
		{`{a, [1]}`, new(Term), Tuple{Atom("a"), List{int64(1)}}}, {`true`, new(bool), true},
	} {
		term, err := Parse(c.term)
		if err != nil {
			t.Fatal(c.term, err)
		}
		if err := ToGo(term, c.to); err != nil {
			t.Errorf("%s: %v", c.term, err)
			continue
		}
		got := fmt.Sprintf("%v", deref(c.to))
		if want := fmt.Sprintf("%v", c.want); got != want {
			t.Errorf("%s is read as %s, want %s", c.term, got, want)
		}
	}
}

func deref(p any) any {
	switch p := p.(type) {
	case *string:
		return *p
	case *map[string]int:
		return *p
	case *shopItem:
		return *p
	case **int:
		return *p
	case *[]int:
		return *p
	case *float64:
		return *p
	case *time.Time:
		return *p
	case *bool:
		return *p
	}
	return *p.(*Term)
}

func TestErrorsOfToGoNameThePlace(t *testing.T) {
	for _, c := range []struct {
		term string
		to   any
		want string
	}{
		{`#{items => [#{price => 1}, #{price => 3.5}]}`, &struct{ Items []struct{ Price int } }{}, "items[1].price: float 3.5, want int"},
		{`#{a => #{b => {x}}}`, &map[string]map[string]string{}, "a.b: tuple {x}, want string"},
		{`300`, new(uint8), "300 does not fit into uint8"}, {`-1`, new(uint), "-1 does not fit into uint"},
		{`#{'__struct__' => 'Elixir.Shop.Cart'}`, &shopItem{}, "map #{'__struct__' => 'Elixir.Shop.Cart'}, want the struct Shop.Item"},
		{`{cost, 1, 2}`, &shopQuery{}, "tuple {cost,1,2}, want {price, …}"}, {`{price, 1}`, &shopQuery{}, "1 elements, want 2"},
		{`nil`, new(string), "the atom nil, want string"}, {`[1, 2, 3]`, new([2]int), "3 elements, want 2"},
		{`#{[1] => 1}`, &map[int]int{}, `key [[1]]: list [1], want int`},
	} {
		term, err := Parse(c.term)
		if err != nil {
			t.Fatal(c.term, err)
		}
		err = ToGo(term, c.to)
		if err == nil || err.Error() != c.want {
			t.Errorf("%s: %v, want %s", c.term, err, c.want)
		}
	}
	for _, to := range []any{"no pointer", (*Atom)(nil)} {
		if err := ToGo(OK, to); !errors.Is(err, ErrType) {
			t.Errorf("%#v: %v", to, err)
		}
	}
}

// Any term fits or is an error, and never a panic.
func TestToGoOfAnyTerm(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		term := genTerm().Draw(r, "term")
		for _, to := range []any{&everything{}, &shopQuery{}, new(map[string]any), new([]string), new(time.Time), new(map[any]any), new([]shopItem)} {
			if err := ToGo(term, to); err != nil && strings.TrimSpace(err.Error()) == "" {
				r.Errorf("an error without words for %s", String(term))
			}
		}
		if again, err := FromGo(term); err != nil || !Equal(term, again) {
			r.Errorf("%s became %s, %v", String(term), String(again), err)
		}
	})
}

func TestTermsPrintThemselves(t *testing.T) {
	if got := fmt.Sprint(Tuple{OK, []byte("a1"), List{int64(1), A("x", Nil)}}); got != `{ok,<<"a1">>,[1,#{x => nil}]}` {
		t.Error(got)
	}
}
