package etf

import (
	"context"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

type query struct {
	Limit int
	Name  string
	Tags  []string
}

func dateText(name, fields string) string {
	return `#{'__struct__' => 'Elixir.` + name + `', calendar => 'Elixir.Calendar.ISO', ` + fields + `}`
}

const (
	someDay   = `year => 2026, month => 3, day => 4`
	someClock = `hour => 1, minute => 2, second => 3, microsecond => {0, 0}`
)

// eachSource reads a term as it is, and from its bytes.
func eachSource(t *testing.T, text string, to any, check func(got any, fit Fit, err error)) {
	t.Helper()
	for _, term := range []Term{parsed(t, text), received(t, parsed(t, text))} {
		got := reflect.New(reflect.TypeOf(to))
		fit, err := ToGoFit(term, got.Interface())
		check(got.Elem().Interface(), fit, err)
	}
}

func TestWhatWouldChangeIsRefused(t *testing.T) {
	type due struct {
		At time.Time `etf:",date"`
	}
	type opens struct {
		At time.Time `etf:",time"`
	}
	type sealed struct{ n int }
	type below struct{ *base }

	for _, c := range []struct {
		term string
		to   any
		want string
	}{
		{`[{limt, 5}]`, query{}, "list [{limt,5}] has no field of etf.query"},
		{`#{a => 1}`, query{}, "has no field of etf.query"},
		{`#{a => 1}`, struct{}{}, "has no field of struct {}"},
		{dateText("Date", someDay), query{}, "has no field of etf.query"},
		{`#{'__struct__' => 'Elixir.Shop.Item'}`, query{}, "has no field of etf.query"},
		{`#{limit => 1, <<"limit">> => 2}`, query{}, "limit and another key are one in etf.query"},
		{`#{id => 1}`, Pid{}, "want etf.Pid"}, {`[{id, 5}]`, Ref{}, "want etf.Ref"}, {`#{}`, Port{}, "want etf.Port"}, {`nil`, Pid{}, "want etf.Pid"},
		{`[1]`, Tuple{}, "want etf.Tuple"}, {`{1}`, List{}, "want etf.List"}, {`[]`, Map{}, "want etf.Map"}, {`<<1>>`, Opaque{}, "want etf.Opaque"},
		{`#{n => 1}`, sealed{n: 1}, "etf.sealed has no exported field"},
		{`#{user_id => 1}`, below{}, "user_id: Go value is not a term: the embedded *etf.base is nil"},
		{`#{1 => a, 1.0 => b}`, map[float64]string{}, "another key are one in map[float64]string"},
		{`#{a => 1, <<"a">> => 2}`, map[string]int{}, "another key are one"},
		{mapSetText(`a => [], <<"a">> => []`), map[string]bool{}, "another key are one"},
		{`9007199254740993`, 0.0, "9007199254740993 does not fit into float64"},
		{`9223372036854775807`, 0.0, "does not fit into float64"},
		{`16777217`, float32(0), "does not fit into float32"},
		{`#{a => 1.0e39}`, map[Atom]float32{}, "a: 1.0e39 does not fit into float32"},
		{`256`, uint8(0), "does not fit into uint8"}, {`18446744073709551615`, uint32(0), "does not fit into uint32"},
		{`18446744073709551616`, uint64(0), "does not fit into uint64"},
		{dateText("Date", `year => 2026, month => 2, day => 31`), time.Time{}, "want time.Time"},
		{dateText("Date", `month => 2, day => 1`), time.Time{}, "want time.Time"},
		{dateText("Date", `year => nil, month => 2, day => 1`), time.Time{}, "want time.Time"},
		{dateText("Event", someDay), time.Time{}, "want time.Time"},
		{`#{'__struct__' => 'Elixir.Date', calendar => 'Elixir.Calendar.Julian', ` + someDay + `}`, time.Time{}, "want time.Time"},
		{dateText("Date", `year => 4294967296, month => 2, day => 1`), time.Time{}, "want time.Time"},
		{dateText("Date", `year => 2026, month => 2, day => 0`), time.Time{}, "want time.Time"},
		{dateText("Time", `minute => 60`), time.Time{}, "want time.Time"}, {dateText("Time", `second => -1`), time.Time{}, "want time.Time"},
		{dateText("Time", `hour => 24`), time.Time{}, "want time.Time"},
		{dateText("Time", `microsecond => {18446744073709552, 6}`), time.Time{}, "want time.Time"},
		{dateText("Time", `microsecond => {-18446744073709551, 6}`), time.Time{}, "want time.Time"},
		{dateText("DateTime", someDay+`, utc_offset => -86400`), time.Time{}, "want time.Time"},
		{`{{2026, 13, 1}, {0, 0, 0}}`, time.Time{}, "want time.Time"}, {`{{2026, 1, 1}, {0, 0, 0}, x}`, time.Time{}, "want time.Time"},
		{`{{2026, 1, 1}, {0, 0, nil}}`, time.Time{}, "want time.Time"}, {`{{2026, 1, 1}, {0, 0, 0, 0}}`, time.Time{}, "want time.Time"},
		{`{{4294967296, 1, 1}, {0, 0, 0}}`, time.Time{}, "want time.Time"},
		{`#{at => ` + dateText("Time", someClock) + `}`, due{}, "at: Go value is not a term: a Time, want a Date"},
		{`#{at => ` + dateText("Date", someDay) + `}`, opens{}, "a Date, want a Time"},
		{`#{at => <<"2026-03-04">>}`, opens{}, "a Date, want a Time"},
	} {
		eachSource(t, c.term, c.to, func(got any, _ Fit, err error) {
			if _, ok := errors.AsType[*ValueError](err); !ok || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s into %T: got %v, %v, want %q", c.term, c.to, got, err, c.want)
			}
		})
	}
}

func TestFit(t *testing.T) {
	type options struct {
		State string            `etf:",atom,omitempty"`
		By    map[string]string `etf:",atom,omitempty"`
		IDs   []int             `etf:"ids,mapset,omitempty"`
		Set   map[int]bool      `etf:",mapset,omitempty"`
		Count int               `etf:",nilempty,omitempty"`
		Due   time.Time         `etf:",date,omitempty"`
	}
	type ping struct {
		_ struct{} `etf:"{ping}"`
	}
	day := time.Date(2026, 3, 4, 0, 0, 0, 0, time.UTC)

	for _, c := range []struct {
		term string
		want any
		fit  Fit
	}{
		{`#{limit => 1, name => <<"a">>, tags => []}`, query{1, "a", []string{}}, 0},
		{`#{'__struct__' => 'Elixir.Shop.Item', sku => <<>>, price => 1}`, shopItem{Price: 1}, 0},
		{`#{'__struct__' => 'Elixir.Shop.Item', more => 1}`, shopItem{}, FitMissing | FitDropped},
		{`#{}`, query{}, FitMissing}, {`#{}`, struct{}{}, 0}, {`[]`, query{}, FitMissing | FitConverted},
		{`#{<<"limit">> => 1}`, query{Limit: 1}, FitMissing | FitConverted},
		{`#{limit => nil}`, query{}, FitMissing | FitConverted},
		{`[{limit, 1}, {limit, x}]`, query{Limit: 1}, FitMissing | FitConverted},
		{`[{limit, 1}, {limit, x}, {a, 2}]`, map[Atom]int{"limit": 1, "a": 2}, FitConverted},
		{`#{state => paid, by => #{<<"a">> => b}, count => nil, due => nil}`, options{State: "paid", By: map[string]string{"a": "b"}}, 0},
		{`#{state => <<"paid">>}`, options{State: "paid"}, FitConverted},
		{`#{ids => ` + mapSetText(`1 => []`) + `, set => ` + mapSetText(`1 => []`) + `}`, options{IDs: []int{1}, Set: map[int]bool{1: true}}, 0},
		{`#{ids => [1]}`, options{IDs: []int{1}}, FitConverted},
		{`#{due => ` + dateText("Date", someDay) + `}`, options{Due: day}, 0},
		{dateText("Date", someDay), day, FitConverted}, {dateText("DateTime", someDay), day, 0}, {`<<"2026-03-04">>`, day, FitConverted},
		{mapSetText(`1 => []`), []int{1}, FitConverted}, {mapSetText(`1 => []`), map[int]bool{1: true}, FitConverted},
		{`{error, x}`, []Atom{"error", "x"}, FitConverted | FitUnnamed}, {`{}`, []Atom{}, FitConverted},
		{`#{'__struct__' => a, limit => 1}`, query{Limit: 1}, FitMissing | FitUnnamed},
		{`[nil]`, []*int{nil}, 0}, {`nil`, []int(nil), FitConverted}, {`nil`, Tuple(nil), FitConverted},
		{`true`, "true", FitConverted}, {`"ab"`, "ab", FitConverted}, {`[<<"a">>]`, "a", FitConverted | FitFlattened},
		{`<<"a">>`, []byte("a"), 0}, {`<<"a">>`, Shared("a"), 0}, {`{1}`, []byte{1}, FitConverted},
		{`9007199254740992`, float64(1 << 53), FitConverted}, {`0.1`, float32(0.1), 0}, {`1.0e39`, 1e39, 0},
		{`ping`, ping{}, FitConverted}, {`{ping}`, ping{}, 0},
		{`{1}`, Tuple{int64(1)}, 0}, {`[a]`, List{Atom("a")}, 0}, {`#{a => b}`, A("a", Atom("b")), 0}, {`[a | b]`, ImproperList{[]Term{Atom("a")}, Atom("b")}, 0},
	} {
		eachSource(t, c.term, c.want, func(got any, fit Fit, err error) {
			if err != nil || fit != c.fit || !reflect.DeepEqual(got, c.want) {
				t.Errorf("%s into %T: got %v, fit %04b, %v; want %v, fit %04b", c.term, c.want, got, fit, err, c.want, c.fit)
			}
		})
	}
}

type pointerMaker struct{ n int }

func (p *pointerMaker) MakeTerm() (Term, error) { return p.n, nil }

func TestStructsWithoutExportedFields(t *testing.T) {
	type stamp time.Time
	type lowerCase struct {
		_   struct{} `etf:"{price}"`
		sku string
	}
	for want, v := range map[string]any{
		"Go value is not a term: errors.errorString has no exported field": errors.New("disk full"),
		"cause: Go value is not a term: fmt.wrapError has no":              struct{ Cause error }{fmt.Errorf("a: %w", ErrTag)},
		"time.Location has no":                              time.UTC,
		"user: Go value is not a term: url.Userinfo has no": url.URL{User: url.User("ann")},
		"etf.stamp has no":                                  stamp(time.Now()),
		"etf.lowerCase has no":                              lowerCase{sku: "a"},
		"etf.errorsOnly has no":                             errorsOnly{ErrTag},
		"cause: Go value is not a term: context.deadlineExceededError is an error": struct{ Cause error }{context.DeadlineExceeded},
		"etf.codedError is an error": &codedError{7, "disk full"},
	} {
		if got, err := FromGo(v); !errors.Is(err, ErrType) || !strings.Contains(err.Error(), want) {
			t.Errorf("%T is %v, %v, want %q", v, got, err, want)
		}
	}

	type numbers struct {
		N big.Int
		R big.Rat
	}
	type empty struct{}
	for want, v := range map[string]any{
		`#{n => 7,r => <<"1/3">>}`: numbers{*big.NewInt(7), *big.NewRat(1, 3)},
		`[#{n => 0,r => <<"0">>}]`: []numbers{{}},
		`{3}`:                      Tuple{pointerMaker{3}},
		`#{}`:                      struct{ empty }{},
		`{ping}`: struct {
			_ struct{} `etf:"{ping}"`
		}{},
	} {
		if got, err := FromGo(v); err != nil || String(got) != want {
			t.Errorf("%T is %v, %v, want %s", v, got, err, want)
		}
	}
}

type errorsOnly struct{ error }

func integerOf(bytes int) *big.Int { return new(big.Int).Lsh(big.NewInt(1), uint(8*bytes-1)) }

// edgeTerms are at the limits of OTP 29, each beside the next one that it does not take.
func edgeTerms() (held, beyond []Term) {
	free := func(n int) Fun { return Fun{Free: slices.Repeat([]Term{Nil}, n)} }
	keys := func(a, b Term) Map { return Map{{a, 1}, {b, 2}} }
	ab, ba, other := A("a", 1, "b", 2), A("b", 2, "a", 1), A("a", 2, "b", 1)
	in := func(t Term) Record { return Record{Fields: []Atom{"a"}, Values: []Term{t}} }

	held = []Term{
		integerOf(524_280), free(255), Record{Flags: 1}, Pid{}, keys(ab, other), keys(Tuple{1}, List{1}), keys(Cons(1, 2), List{1, 2}),
		keys(Fun{Free: []Term{ab}}, Fun{Free: []Term{other}}), keys(in(ab), in(other)),
	}
	beyond = []Term{
		integerOf(524_281), free(256), Fun{OldIndex: 1 << 62}, Fun{OldUniq: 1 << 62}, Record{Flags: 2}, keys(ab, ba), keys(Tuple{ab}, Tuple{ba}),
		keys(List{1, 2}, ImproperList{[]Term{1}, List{2}}), keys(Fun{Free: []Term{ab}}, Fun{Free: []Term{ba}}), keys(in(ab), in(ba)),
	}
	return held, beyond
}

func TestWhatWouldCloseTheConnectionIsNotSent(t *testing.T) {
	held, beyond := edgeTerms()
	for i, term := range slices.Concat(held, beyond) {
		_, encodeErr := Encode(term)
		_, marshalErr := Marshal(term)
		if sent := i < len(held); sent != (encodeErr == nil) || sent != (marshalErr == nil) {
			t.Errorf("%s: Encode: %v; Marshal: %v", Abbreviate(term, 100), encodeErr, marshalErr)
		}
	}

	wide := make(Tuple, maxArity+1)
	_, encodeErr := Encode(wide)
	_, marshalErr := Marshal(wide)
	if !errors.Is(encodeErr, ErrTooLarge) || !errors.Is(marshalErr, ErrTooLarge) {
		t.Errorf("a tuple of 2^24 elements: Encode: %v; Marshal: %v", encodeErr, marshalErr)
	}
}

// wideOrder has 456 bytes.
type wideOrder struct {
	ID   int64
	Rest [56]int64
}

// repeated is a received list of n times one term.
func repeated(t *testing.T, n int, term Term) Term {
	element, _ := AppendBody(nil, term)
	body := append(append(appendListHead(nil, n), slices.Repeat(element, n)...), tagNil)
	kept, _, err := NewDecoder(DecoderOptions{NoCopy: true}).KeepBody(body, nil)
	if err != nil {
		t.Fatal(err)
	}
	return kept
}

func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestRefusingAListAllocatesLittle(t *testing.T) {
	ids, nils := repeated(t, 5_000_000, 2_000_000), repeated(t, 2_000_000, Nil)
	for _, c := range []struct {
		term Term
		to   any
		want string
	}{
		{ids, new([]wideOrder), "[0]: integer 2000000, want etf.wideOrder"},
		{nils, new([]wideOrder), "term is too large: as []etf.wideOrder it takes more than 216 MiB"},
		{ids, new(map[Atom]wideOrder), "want map["}, {ids, new(wideOrder), "want etf.wideOrder"}, {ids, new(string), "want string"},
		{ids, new([]byte), "does not fit"}, {ids, new(uint), "want uint"}, {ids, new(big.Int), "want big.Int"},
		{ids, new(time.Time), "want time.Time"}, {ids, new(Pid), "want etf.Pid"}, {ids, new(Tuple), "want etf.Tuple"},
	} {
		var text string
		allocated := allocatedBy(func() { text = fmt.Sprint(ToGo(c.term, c.to), Abbreviate(c.term, 100)) })
		if !strings.Contains(text, c.want) || allocated > 20<<20 {
			t.Errorf("%T: %s, with %d MiB", c.to, text, allocated>>20)
		}
	}
}

func TestEachAllocationIsCharged(t *testing.T) {
	type Large struct {
		ID   int
		Rest [1 << 20]byte
	}
	one := A("id", 1)
	for _, c := range []struct {
		element Term
		to      any
	}{
		{one, new([]*Large)}, {one, new([]struct{ *Large })}, {List{Nil}, new([][]Large)}, {A("a", Nil), new([]map[Atom]Large)},
	} {
		for _, term := range []Term{repeated(t, 100, c.element), List(slices.Repeat([]Term{c.element}, 100))} {
			if err := ToGo(term, c.to); !errors.Is(err, ErrTooLarge) {
				t.Errorf("%T: got %v", c.to, err)
			}
		}
	}
}

func TestALongMapIsChargedBeforeItGrows(t *testing.T) {
	entries := make(Map, 2000)
	for i := range entries {
		entries[i] = MapEntry{i, Nil}
	}

	var err error
	allocated := allocatedBy(func() { err = ToGo(entries, new(map[int][1 << 16]byte)) })
	if !errors.Is(err, ErrTooLarge) || allocated > 5<<20 {
		t.Errorf("%v, with %d MiB", err, allocated>>20)
	}
}

func TestLongListsAreReadWhole(t *testing.T) {
	const n = 160_000 // more than the budget of a small term
	ids := make([]struct{ ID int }, n)
	for i := range ids {
		ids[i].ID = i
	}

	var got []wideOrder
	if err := ToGo(marshaled(t, ids), &got); err != nil || len(got) != n || cap(got) != n {
		t.Fatalf("got %d of %d, %v", len(got), cap(got), err)
	}
	for i := range got {
		if got[i].ID != int64(i) {
			t.Fatalf("element %d is %d", i, got[i].ID)
		}
	}
}

func TestADeepErrorCostsInProportion(t *testing.T) {
	const depth = 4990
	var term Term = 1
	for range depth {
		term = A("a", List{term})
	}
	kept := received(t, term)

	var err error
	allocated := allocatedBy(func() { err = ToGo(kept, new(recursive)) })
	at, ok := errors.AsType[*ValueError](err)
	if !ok || at.Path != strings.Repeat(".a[0]", depth)[1:] || allocated > 5<<20 {
		t.Errorf("%.100v, with %d MiB", err, allocated>>20)
	}
}

func TestKeepBodyIsSafe(t *testing.T) {
	body, _ := AppendBody(nil, Tuple{Fun{Module: "m"}})
	if _, _, err := NewDecoder(DecoderOptions{Safe: true}).KeepBody(body, nil); !errors.Is(err, ErrUnsafe) {
		t.Errorf("got %v", err)
	}
}

func TestIodataIsCopiedOnce(t *testing.T) {
	parts := repeated(t, 1000, "part")
	var text string
	allocations := testing.AllocsPerRun(1, func() { _ = ToGo(parts, &text) })
	if len(text) != 4000 || allocations > 50 {
		t.Errorf("%d bytes with %v allocations", len(text), allocations)
	}
}

type (
	codedError struct {
		Code    int
		message string
	}
	openError   struct{ Code int }
	taggedError struct {
		_ struct{} `etf:"Elixir.NotFound"`
	}
)

func (e *codedError) Error() string { return e.message }
func (openError) Error() string     { return "open" }
func (taggedError) Error() string   { return "not found" }

func TestErrorThatShowsItsFieldsIsSent(t *testing.T) {
	for want, v := range map[string]error{"#{code => 7}": openError{7}, "#{'__struct__' => 'Elixir.NotFound'}": taggedError{}} {
		if got, err := FromGo(v); err != nil || String(got) != want {
			t.Errorf("%T is %v, %v", v, got, err)
		}
	}
}
