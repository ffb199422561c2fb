package etf

import (
	"errors"
	"log/slog"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"
)

func parsed(t *testing.T, text string) Term {
	t.Helper()
	term, err := Parse(text)
	if err != nil {
		t.Fatal(text, err)
	}
	return term
}

func mapSetText(members string) string {
	return `#{'__struct__' => 'Elixir.MapSet', version => 2, map => #{` + members + `}}`
}

func TestTagOptions(t *testing.T) {
	// In UTC, this is 23:30 of the day before.
	at := time.Date(2026, 1, 2, 0, 30, 5, 678901999, time.FixedZone("CET", 3600))
	const iso = `#{calendar => 'Elixir.Calendar.ISO', '__struct__' => `
	paid := "paid"
	for _, c := range []struct {
		value         any
		options, want string
	}{
		{"paid", " atom ", `paid`},
		{"", "atom", `nil`},
		{[]*string{&paid, nil}, "atom", `[paid, nil]`},
		{map[string]string{"a": "b"}, "atom", `#{<<"a">> => b}`},
		{slog.LevelWarn, "atom", `'WARN'`},
		{0, "nilempty", `nil`},
		{[]int{}, "nilempty", `[]`},
		{nil, "date", `nil`},
		{time.Time{}, "date", `nil`},
		{at, "date", iso + `'Elixir.Date', year => 2026, month => 1, day => 2}`},
		{&at, "precision=2,time", iso + `'Elixir.Time', hour => 0, minute => 30, second => 5, microsecond => {670000, 2}}`},
		{&at, "", `<<"2026-01-02T00:30:05.678901999+01:00">>`},
		{at, "naive", iso + `'Elixir.NaiveDateTime', year => 2026, month => 1, day => 1, hour => 23, minute => 30, second => 5, microsecond => {678901, 6}}`},
		{[]string{"a", "b", "a"}, "mapset,atom", mapSetText(`a => [], b => []`)},
		{map[int]bool{1: true, 2: false}, "mapset", mapSetText(`1 => []`)},
		{[]int(nil), "mapset", mapSetText(``)},
		{(*[]int)(nil), "mapset", `nil`},
	} {
		if got, err := FromGo(Tagged(c.value, c.options)); err != nil || !Equal(got, parsed(t, c.want)) {
			t.Errorf("%v with %q is %s, %v, want %s", c.value, c.options, String(got), err, c.want)
		}
	}
}

func TestInvalidTagOptions(t *testing.T) {
	type nested []nested
	for _, c := range []struct {
		value         any
		options, want string
	}{
		{1, "atom", "is not text"},
		{nested{}, "atom", "is not text"},
		{[]any{"a"}, "atom", "is not text"},
		{time.Time{}, "atom", "is not text"},
		{"2026-01-02", "date", "is not a time.Time"},
		{time.Time{}, "date,naive", "more than one"},
		{time.Time{}, "precision=7", "from 0 to 6"},
		{time.Time{}, "precision=", "from 0 to 6"},
		{map[int]int{}, "mapset", "is not a slice"},
		{[]string{strings.Repeat("a", 256)}, "atom", "[0]: not an atom"},
		{struct {
			Due string `etf:",date"`
		}{}, "", "field Due"},
	} {
		var invalid *ValueError
		if _, err := FromGo(Tagged(c.value, c.options)); !errors.As(err, &invalid) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%T with %q: got %v, want %q", c.value, c.options, err, c.want)
		}
	}
}

type requiredTerm struct{}

func (*requiredTerm) TakeTerm(Term) error { return errors.New("required") }

func TestNilSetsTheZeroValue(t *testing.T) {
	type record struct {
		Note  string
		Count int
		Paid  bool
		At    time.Time
		Addr  netip.Addr
		Item  shopItem
		Kind  Atom
		Raw   Term
	}
	for _, null := range []Atom{Nil, Undefined} {
		got := record{Note: "stale", Count: 1, Paid: true, At: time.Now(), Item: shopItem{SKU: "a"}}
		term := A("note", null, "count", null, "paid", null, "at", null, "addr", null, "item", null, "kind", null, "raw", null)
		if err := ToGo(term, &got); err != nil || !reflect.DeepEqual(got, record{Kind: null, Raw: null}) {
			t.Errorf("%s: got %+v, %v", null, got, err)
		}
	}
	for _, c := range []struct {
		term string
		to   any
	}{
		{`nil`, &shopItem{}}, {`nil`, new(int)}, {`{nil, nil}`, new(time.Time)}, {`[nil]`, new([]requiredTerm)}, {`#{nil => 1}`, new(map[int]int)},
	} {
		if err := ToGo(parsed(t, c.term), c.to); err == nil {
			t.Errorf("%s fits %T", c.term, c.to)
		}
	}
}

func TestToGoOfContainers(t *testing.T) {
	set := mapSetText(`2 => [], 1 => []`)
	for _, c := range []struct {
		term string
		want any
	}{
		{`[1, nil]`, []int{1, 0}},
		{`#{a => nil}`, map[string]string{"a": ""}},
		{`{price, undefined, nil}`, shopQuery{}},
		{set, []int{1, 2}},
		{set, map[int]bool{1: true, 2: true}},
		{set, map[int]struct{}{1: {}, 2: {}}},
		{`#{'__struct__' => 'Elixir.MapSet', map => #{a => []}}`, []string{"a"}},
	} {
		got := reflect.New(reflect.TypeOf(c.want))
		if err := ToGo(parsed(t, c.term), got.Interface()); err != nil || !reflect.DeepEqual(got.Elem().Interface(), c.want) {
			t.Errorf("%s: got %v, %v, want %v", c.term, got.Elem(), err, c.want)
		}
	}
	for text, to := range map[string]any{
		`#{a => 1}`: new([]int), `#{'__struct__' => 'Elixir.MapSet'}`: new([]int), mapSetText(`[1] => []`): new(map[any]bool),
	} {
		if err := ToGo(parsed(t, text), to); !errors.Is(err, ErrType) {
			t.Errorf("%s into %T: got %v, want ErrType", text, to, err)
		}
	}
	var item struct{ Price int }
	if err := ToGo(M("price", 3), &item); err != nil || item.Price != 3 {
		t.Errorf("a map that was never encoded: got %+v, %v", item, err)
	}
}
