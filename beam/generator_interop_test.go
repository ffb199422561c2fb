//go:build interop

package beam

import (
	"bytes"
	"fmt"
	"log/slog"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/node/etf"
)

// generator makes Go types and values that lose nothing as terms.
type generator struct{ *rand.Rand }

// kind is a type, the options that its field's tag needs, and a source of its values.
type kind struct {
	typ     reflect.Type
	options string
	value   func() reflect.Value
}

func kindOf[T any](options string, value func() T) kind {
	return kind{reflect.TypeFor[T](), options, func() reflect.Value { return reflect.ValueOf(value()) }}
}

func oneOf[T any](g generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func several[T any](count int, value func() T) []T {
	values := make([]T, count)
	for i := range values {
		values[i] = value()
	}
	return values
}

// integer favours the limits of the encodings.
func (g generator) integer() int64 {
	limit := oneOf[int64](g, 0, 255, math.MaxInt32, math.MinInt32, math.MaxInt64, math.MinInt64, g.Int64()>>g.IntN(64))
	return limit + g.Int64N(3) - 1
}

func (g generator) bigInteger() *big.Int {
	n := big.NewInt(g.integer())
	return n.Lsh(n, oneOf[uint](g, 0, 1, 64, 2100))
}

func (g generator) text() string {
	return strings.Join(several(g.IntN(5), func() string { return oneOf(g, "a", "Zoë", "€", "😀", " ", "\x00", "nil") }), "")
}

func (g generator) atom() string {
	return oneOf(g, "a", "é", "Elixir.A", "with space ", strings.Repeat("€", 250)) + fmt.Sprint(g.IntN(10_000))
}

func (g generator) bytes(count int) []byte {
	return several(count, func() byte { return byte(g.Uint32()) })
}

// instant has that many fractional digits.
func (g generator) instant(precision int) time.Time {
	return time.Unix(g.Int64N(8e9)-2e9, g.Int64N(1e9)).UTC().Truncate(time.Duration(math.Pow10(9 - precision)))
}

func (g generator) plainKind() kind {
	return oneOf(g,
		kindOf("", func() bool { return g.IntN(2) == 0 }),
		kindOf("", g.integer),
		kindOf("", func() int8 { return int8(g.integer()) }),
		kindOf("", func() uint16 { return uint16(g.integer()) }),
		kindOf("", func() uint64 { return uint64(g.integer()) }),
		kindOf("", func() float32 { return float32(g.NormFloat64()) }),
		kindOf("", func() float64 { return math.Ldexp(g.NormFloat64(), g.IntN(2000)-1000) }),
		kindOf("", g.bigInteger),
		kindOf("", g.text),
		kindOf("", func() []byte { return g.bytes(g.IntN(80)) }),
		kindOf("", func() [3]byte { return [3]byte(g.bytes(3)) }),
		kindOf("", func() etf.Atom { return etf.Atom(g.atom()) }),
		kindOf("", func() time.Time { return g.instant(6) }),
		kindOf("", func() time.Duration { return time.Duration(g.Int32()) * time.Millisecond }),
		kindOf("", func() slog.Level { return slog.Level(g.IntN(12) - 4) }),
		kindOf("", g.address),
	)
}

func (g generator) address() netip.Addr { return netip.AddrFrom4([4]byte(g.bytes(4))) }

// optionKind has options that also apply to the elements of containers.
func (g generator) optionKind() kind {
	precision := g.IntN(7)
	digits := fmt.Sprint("precision=", precision)
	instant := func() time.Time { return g.instant(precision) }

	return oneOf(g,
		kindOf("atom", g.atom),
		kindOf("atom", g.address),
		kindOf(oneOf(g, "datetime", "naive", digits, "naive,"+digits), instant),
		kindOf("date", func() time.Time { return instant().Truncate(24 * time.Hour) }),
		kindOf("time,"+digits, func() time.Time {
			at := instant()
			return time.Date(0, 1, 1, at.Hour(), at.Minute(), at.Second(), at.Nanosecond(), time.UTC)
		}),
	)
}

// setKind has up to 40 members, because a BEAM node orders maps of more than 32 keys differently.
func (g generator) setKind() kind {
	return oneOf(g,
		kindOf("mapset", func() []int64 { return slices.Compact(slices.Sorted(slices.Values(several(g.IntN(41), g.integer)))) }),
		kindOf("mapset,atom", func() []string { return slices.Compact(slices.Sorted(slices.Values(several(g.IntN(41), g.atom)))) }),
		g.mapKind("mapset", kindOf("", g.text), kindOf("", func() struct{} { return struct{}{} }), 40),
		g.mapKind("mapset", kindOf("", g.integer), kindOf("", func() bool { return true }), 40),
	)
}

func (g generator) mapKind(options string, key, element kind, most int) kind {
	typ := reflect.MapOf(key.typ, element.typ)
	return kind{typ, options, func() reflect.Value {
		v := reflect.MakeMap(typ)
		for range g.IntN(most + 1) {
			v.SetMapIndex(key.value(), element.value())
		}
		return v
	}}
}

// container is a slice, an array, a map or a pointer.
func (g generator) container(element kind) kind {
	filled := func(v reflect.Value) reflect.Value {
		for i := range v.Len() {
			v.Index(i).Set(element.value())
		}
		return v
	}

	switch choice := g.IntN(4); {
	case choice == 0:
		typ := reflect.ArrayOf(g.IntN(3), element.typ)
		return kind{typ, element.options, func() reflect.Value { return filled(reflect.New(typ).Elem()) }}
	case choice == 1:
		key := oneOf(g, kindOf("", g.text), kindOf("", g.integer), kindOf("", func() etf.Atom { return etf.Atom(g.atom()) }))
		return g.mapKind(element.options, key, element, 4)
	case choice == 2 && element.typ.Kind() != reflect.Pointer: // one nil cannot stand for two pointers
		return g.pointer(element)
	}

	typ := reflect.SliceOf(element.typ)
	return kind{typ, element.options, func() reflect.Value {
		count := g.IntN(5)
		return filled(reflect.MakeSlice(typ, count, count))
	}}
}

func (g generator) pointer(element kind) kind {
	typ := reflect.PointerTo(element.typ)
	return kind{typ, element.options, func() reflect.Value {
		if g.IntN(4) == 0 {
			return reflect.Zero(typ)
		}

		v := reflect.New(element.typ)
		v.Elem().Set(element.value())
		return v
	}}
}

// kind needs no options.
func (g generator) kind(depth int) kind {
	switch choice := g.IntN(4); {
	case depth == 0 || choice == 0:
		return g.plainKind()
	case choice == 1:
		return g.structKind(depth - 1)
	}
	return g.container(g.kind(depth - 1))
}

func (g generator) fieldKind(depth int, inTuple bool) kind {
	var k kind
	switch g.IntN(8) {
	case 0:
		k = g.setKind()
	case 1:
		k = g.optionKind()
	case 2:
		k = g.container(g.optionKind())
	default:
		k = g.kind(depth)
	}

	if g.IntN(3) > 0 || k.typ == reflect.TypeFor[etf.Atom]() { // an Atom holds nil itself
		return k
	}
	empty := "nilempty"
	if !inTuple {
		empty = oneOf(g, empty, "omitempty")
	}
	return kind{k.typ, k.options + "," + empty, func() reflect.Value { return oneOf(g, k.value(), reflect.Zero(k.typ)) }}
}

// structKind stands for a map, an Elixir struct, or a tuple with or without a tag.
func (g generator) structKind(depth int) kind {
	whole := oneOf(g, "", "", "Values.Random", "{random}", "{}")
	kinds := several(oneOf(g, 0, 1, 2, 3, 5, 8, 35/(depth+1)), func() kind { return g.fieldKind(depth, strings.HasPrefix(whole, "{")) })

	var fields []reflect.StructField
	for i, k := range kinds {
		key := oneOf(g, "", "", fmt.Sprint("clé_", i))
		name := fmt.Sprint(oneOf(g, "Field", "MaxPeers", "ItemIDs", "HTTPPort"), i)
		fields = append(fields, reflect.StructField{Name: name, Type: k.typ, Tag: reflect.StructTag(fmt.Sprintf(`etf:"%s,%s"`, key, k.options))})
	}
	fields = append(fields, reflect.StructField{Name: "Skipped", Type: reflect.TypeFor[int](), Tag: `etf:"-"`})
	if whole != "" {
		fields = append(fields, reflect.StructField{Name: "_", PkgPath: "beam", Type: reflect.TypeFor[struct{}](), Tag: reflect.StructTag(`etf:"` + whole + `"`)})
	}

	typ := reflect.StructOf(fields)
	return kind{typ, "", func() reflect.Value {
		v := reflect.New(typ).Elem()
		for i, k := range kinds {
			v.Field(i).Set(k.value())
		}
		return v
	}}
}

// randomCatalog is large: it has more atoms than one message's atom cache, and needs fragments.
type randomCatalog struct {
	_      struct{} `etf:"{catalog}"`
	Labels []string `etf:",atom"`
	Stock  map[etf.Atom]int64
	Image  []byte
	Text   string
	Counts []uint16 // OTP sends a list of bytes in another way
	Total  *big.Int
	Root   randomCategory
}

func (g generator) catalog() randomCatalog {
	c := randomCatalog{
		Labels: several(300, g.atom),
		Stock:  map[etf.Atom]int64{},
		Image:  bytes.Repeat(g.bytes(1+g.IntN(1000)), 1000),
		Text:   strings.Repeat(g.text(), 20_000),
		Counts: several(oneOf(g, 300, 65_535, 65_536), func() uint16 { return uint16(g.IntN(256)) }),
		Total:  g.bigInteger(),
		Root:   g.category(1),
	}
	for range 300 {
		c.Stock[etf.Atom(g.atom())] = g.integer()
	}
	return c
}

type randomAudit struct {
	Author    string
	UpdatedAt time.Time `etf:",naive,precision=3"`
}

// randomCategory has what reflect.StructOf cannot make: recursion and an unexported embedded struct.
type randomCategory struct {
	_ struct{} `etf:"Values.Category"`
	randomAudit
	Tags     map[string]bool `etf:",mapset,atom"`
	Closed   time.Time       `etf:",date"`
	Meta     etf.Term
	Featured *randomCategory
	Children []randomCategory
}

func (g generator) category(depth int) randomCategory {
	c := randomCategory{
		randomAudit: randomAudit{g.text(), g.instant(3)},
		Tags:        map[string]bool{g.atom(): true, g.atom(): true},
		Meta:        etf.T(etf.Atom(g.atom()), g.bigInteger(), etf.ImproperList{Head: etf.L(g.integer()), Tail: g.bytes(2)}),
	}
	if depth > 0 {
		c.Featured = new(g.category(depth - 1))
		c.Children = several(g.IntN(4), func() randomCategory { return g.category(depth - 1) })
	}
	return c
}

// sameValue is reflect.DeepEqual, except that nil and empty are the same, as are equal times, numbers and terms.
func sameValue(a, b reflect.Value) bool {
	switch a.Type() {
	case reflect.TypeFor[time.Time]():
		return a.Interface().(time.Time).Equal(b.Interface().(time.Time))
	case reflect.TypeFor[big.Int]():
		return a.Addr().Interface().(*big.Int).Cmp(b.Addr().Interface().(*big.Int)) == 0
	case reflect.TypeFor[netip.Addr]():
		return a.Equal(b)
	case reflect.TypeFor[[]byte]():
		return bytes.Equal(a.Bytes(), b.Bytes())
	case reflect.TypeFor[etf.Term]():
		return etf.Equal(a.Interface(), b.Interface())
	}

	switch a.Kind() {
	case reflect.Pointer:
		return a.IsNil() == b.IsNil() && (a.IsNil() || sameValue(a.Elem(), b.Elem()))
	case reflect.Slice, reflect.Array:
		return a.Len() == b.Len() && sameParts(a.Len(), a.Index, b.Index)
	case reflect.Struct:
		return sameParts(a.NumField(), a.Field, b.Field)
	case reflect.Map:
		differs := func(key reflect.Value) bool {
			return !b.MapIndex(key).IsValid() || !sameValue(a.MapIndex(key), b.MapIndex(key))
		}
		return a.Len() == b.Len() && !slices.ContainsFunc(a.MapKeys(), differs)
	}
	return a.Equal(b)
}

func sameParts(count int, a, b func(int) reflect.Value) bool {
	for i := range count {
		if !sameValue(a(i), b(i)) {
			return false
		}
	}
	return true
}
