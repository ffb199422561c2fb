package etf

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

// crossing is a generated Go type, with a model of the manual's table of conversions.
type crossing struct {
	typ     reflect.Type
	options string
	term    func() Term     // makes one that is likely to fit
	back    func(Term) Term // what a term returns as; lost if the table has no row for it
}

// lost is not a term, so nothing that holds it is equal to a result.
type lost struct{}

// inside is back for a field or an element, where nil is the zero value.
func (c crossing) inside(t Term) Term {
	holdsNil := c.typ.Kind() == reflect.Interface || c.typ == reflect.TypeFor[Atom]()
	if !isNil(t) || holdsNil {
		return c.back(t)
	}
	return c.zero()
}

func (c crossing) zero() Term {
	t, _ := FromGo(Tagged(reflect.Zero(c.typ).Interface(), c.options))
	return t
}

type crossings struct {
	*rand.Rand
	awkward List
}

func newCrossings(t *testing.T, seed uint64) crossings {
	awkward := parsed(t, `[nil, undefined, true, a, b, <<"a">>, <<>>, <<255>>, "a", [<<"a">>, [98] | <<"c">>], <<1:3>>, [], {}, #{}, {a, b}, [1, 2], [1 | 2],
		0, 1, 1.0, -1, 128, 256, 0.1, 1.0e39, 16777217, 9007199254740993, 9223372036854775807, 18446744073709551615, -18446744073709551616,
		#{x => 1}, [{x, 1}], [{f0, 1}, {f0, 2}], #{1 => 1, 1.0 => 2}, #{a => 1, <<"a">> => 2}, #{id => 1}, `+
		mapSetText(`1 => [], 1.0 => []`)+`,`+dateText("Time", someClock)+`]`).(List)
	return crossings{rand.New(rand.NewPCG(seed, 0)), append(awkward, Pid{Node: "a@b", ID: 1, Creation: 1})}
}

func oneOf[T any](g crossings, of ...T) T { return of[g.IntN(len(of))] }

// draw makes a term for a type, and at times any other.
func (g crossings) draw(c crossing) Term {
	if g.IntN(8) == 0 {
		return oneOf(g, g.awkward...)
	}
	return c.term()
}

func (g crossings) crossing(depth int) crossing {
	if depth == 0 {
		return oneOf(g, g.scalar, g.scalar, g.scalar, g.other, g.date)()
	}
	return oneOf(g, g.sequence, g.mapping, g.structure, g.structure, g.pointer)(g.IntN(depth))
}

// only is a type that takes terms of the kinds of its samples, and returns them unchanged.
func only[T any](g crossings, samples ...Term) crossing {
	return crossing{typ: reflect.TypeFor[T](), term: func() Term { return oneOf(g, samples...) }, back: func(t Term) Term { return t }}
}

func (g crossings) scalar() crossing {
	integers := []Term{0, 1, 2, 127, 128, -1, 1 << 24, 1<<53 + 1}
	return oneOf(g,
		only[int8](g, integers...), only[uint16](g, integers...), only[int64](g, integers...), only[uint64](g, integers...),
		only[bool](g, True, False), only[Atom](g, Atom("a"), Atom("b"), Nil),
		floatCrossing(only[float64](g, 1, 1.0, 0.1, 1<<53, 1<<53+1), func(f float64) float64 { return f }),
		floatCrossing(only[float32](g, 1, 1.0, 0.1, 1<<24+1, 1e39), func(f float64) float64 { return float64(float32(f)) }),
		textCrossing(only[string](g, "a", "b", "", Atom("a"), Charlist("é"), List{"a", List{"b"}})))
}

func (g crossings) other() crossing {
	bytes := only[[]byte](g, "a", List{1, "b"}, List{255})
	bytes.back = func(t Term) Term {
		if elements, ok := elementsIn(t); ok && !slices.ContainsFunc(elements, func(e Term) bool { _, isInt := e.(int64); return !isInt && !isNil(e) }) {
			t = mapped(elements, only[uint8](g).inside)
		}
		return joined(t, func(n int64) string { return string([]byte{byte(n)}) })
	}

	return oneOf(g, bytes, only[Term](g, g.awkward...), only[big.Int](g, 1, integerOf(20)), only[time.Duration](g, 0, 1500, 1<<62),
		only[Pid](g, g.awkward[len(g.awkward)-1]), only[Tuple](g, Tuple{1}), only[List](g, List{1}), only[Map](g, A("a", 1)))
}

func floatCrossing(c crossing, round func(float64) float64) crossing {
	c.back = func(t Term) Term {
		if f, ok := t.(float64); ok && !math.IsInf(round(f), 0) {
			return round(f)
		}
		if n, ok := t.(int64); ok && big.NewFloat(round(float64(n))).Cmp(new(big.Float).SetInt64(n)) == 0 {
			return float64(n)
		}
		return lost{}
	}
	return c
}

func textCrossing(c crossing) crossing {
	c.back = func(t Term) Term {
		if a, ok := t.(Atom); ok {
			return string(a)
		}
		return joined(t, func(n int64) string { return string(utf8.AppendRune(nil, rune(n))) })
	}
	return c
}

// joined is iodata as a binary.
func joined(t Term, char func(int64) string) Term {
	var parts []Term
	switch t := t.(type) {
	case []byte:
		return string(t)
	case int64:
		return char(t)
	case List:
		parts = t
	case ImproperList:
		parts = append(slices.Clone(t.Head), t.Tail)
	default:
		return lost{}
	}

	var all strings.Builder
	for _, part := range parts {
		text, ok := joined(part, char).(string)
		if !ok {
			return lost{}
		}
		all.WriteString(text)
	}
	return all.String()
}

func (g crossings) date() crossing {
	return crossing{
		typ: reflect.TypeFor[time.Time](), options: "date",
		term: func() Term {
			return A("__struct__", structDate, "calendar", calendarISO, "year", 2023+g.IntN(2), "month", oneOf(g, 0, 2, 2, 12, 13), "day", 28+g.IntN(4))
		},
		back: func(t Term) Term { return t },
	}
}

func (g crossings) pointer(depth int) crossing {
	to := g.crossing(depth)
	return crossing{typ: reflect.PointerTo(to.typ), options: to.options, term: to.term, back: to.back}
}

// elementsIn lists those of a list, a tuple or a MapSet.
func elementsIn(t Term) ([]Term, bool) {
	switch t := t.(type) {
	case List:
		return t, true
	case Tuple:
		return t, true
	case Map:
		set, ok := t.Atom("map").(Map)
		var members []Term
		for _, e := range set {
			members = append(members, e.Key)
		}
		slices.SortStableFunc(members, Compare)
		return members, ok
	}
	return nil, false
}

func mapped(terms []Term, f func(Term) Term) (out List) {
	for _, t := range terms {
		out = append(out, f(t))
	}
	return out
}

func (g crossings) sequence(depth int) crossing {
	of := g.crossing(depth)
	return crossing{
		typ: oneOf(g, reflect.SliceOf(of.typ), reflect.SliceOf(of.typ), reflect.ArrayOf(2, of.typ)), options: of.options,
		term: func() Term {
			elements := mapped(make([]Term, g.IntN(4)), func(Term) Term { return g.draw(of) })
			return oneOf[Term](g, elements, elements, Tuple(elements))
		},
		back: func(t Term) Term {
			if elements, ok := elementsIn(t); ok {
				return mapped(elements, of.inside)
			}
			return lost{}
		},
	}
}

// pairsIn lists the entries of a map, or the first of each key in a keyword list.
func pairsIn(t Term) (Map, bool) {
	list, ok := t.(List)
	if !ok {
		return AsMap(t)
	}

	var pairs Map
	for _, e := range slices.Backward(list) {
		pair, ok := AsTuple(e, 2)
		if !ok {
			return nil, false
		}
		pairs = pairs.Put(pair[0], pair[1])
	}
	return pairs, true
}

// mapOrKeywords has a repeated key only as a list.
func (g crossings) mapOrKeywords(pairs Map) Term {
	var list List
	var unique Map
	for _, e := range pairs {
		list, unique = append(list, Tuple{e.Key, e.Value}), unique.Put(e.Key, e.Value)
	}
	return oneOf[Term](g, list, unique, unique)
}

func (g crossings) mapping(depth int) crossing {
	key, value := g.scalar(), g.crossing(depth)
	return crossing{
		typ: reflect.MapOf(key.typ, value.typ), options: value.options,
		term: func() Term {
			var pairs Map
			for range g.IntN(4) {
				pairs = append(pairs, MapEntry{g.draw(key), g.draw(value)})
			}
			return g.mapOrKeywords(pairs)
		},
		back: func(t Term) Term {
			if name, _ := AsMap(t); isSetMap(reflect.MapOf(key.typ, value.typ)) && name.Atom("map") != nil {
				members, _ := elementsIn(t)
				return Map(slices.Collect(func(yield func(MapEntry) bool) {
					for _, member := range members {
						yield(MapEntry{key.inside(member), True})
					}
				}))
			}

			pairs, ok := pairsIn(t)
			if !ok {
				return lost{}
			}
			out := Map{}
			for _, e := range pairs {
				out = append(out, MapEntry{key.back(e.Key), value.inside(e.Value)})
			}
			return out
		},
	}
}

func (g crossings) structure(depth int) crossing {
	parts, fields := make([]crossing, 1+g.IntN(3)), []reflect.StructField(nil)
	for i := range parts {
		parts[i] = g.crossing(g.IntN(depth + 1))
		fields = append(fields, reflect.StructField{Name: fmt.Sprint("F", i), Type: parts[i].typ, Tag: reflect.StructTag(`etf:",` + parts[i].options + `"`)})
	}
	if g.IntN(3) == 0 {
		return g.record(parts, fields)
	}

	return crossing{
		typ: reflect.StructOf(fields),
		term: func() Term {
			var pairs Map
			for range g.IntN(5) {
				i := g.IntN(len(parts))
				key := fmt.Sprint("f", i)
				pairs = append(pairs, MapEntry{oneOf[Term](g, Atom(key), Atom(key), Atom(key), key, Atom("other")), g.draw(parts[i])})
			}
			return g.mapOrKeywords(pairs)
		},
		back: func(t Term) Term { return structBack(parts, t) },
	}
}

func structBack(parts []crossing, t Term) Term {
	pairs, ok := pairsIn(t)
	out, known := Map{}, 0
	for i, part := range parts {
		key, before := Atom(fmt.Sprint("f", i)), len(out)
		for _, e := range pairs {
			if Equal(e.Key, key) || Equal(e.Key, string(key)) {
				out, known = append(out, MapEntry{key, part.inside(e.Value)}), known+1
			}
		}
		if len(out) == before {
			out = append(out, MapEntry{key, part.zero()})
		}
	}

	if !ok || (known == 0 && len(pairs) > 0) {
		return lost{}
	}
	return out
}

// record is a struct that stands for a tuple.
func (g crossings) record(parts []crossing, fields []reflect.StructField) crossing {
	name := reflect.StructField{Name: "_", PkgPath: "etf", Type: reflect.TypeFor[struct{}](), Tag: `etf:"{a}"`}
	return crossing{
		typ: reflect.StructOf(append(fields, name)),
		term: func() Term {
			t := Tuple{Atom("a")}
			for _, part := range parts {
				t = append(t, g.draw(part))
			}
			return t
		},
		back: func(t Term) Term {
			in, ok := AsTagged(t, "a", 1+len(parts))
			if !ok {
				return lost{}
			}
			out := Tuple{in[0]}
			for i, part := range parts {
				out = append(out, part.inside(in[1+i]))
			}
			return out
		},
	}
}

// cross sends terms into the type of a seed and back, over a wire in each direction. It returns how many have fitted.
func cross(t *testing.T, seed uint64, wire func(Term) Term) (accepted int) {
	g := newCrossings(t, seed)
	whole := g.crossing(g.IntN(4))
	c := g.record([]crossing{whole}, []reflect.StructField{{Name: "F", Type: whole.typ, Tag: reflect.StructTag(`etf:",` + whole.options + `"`)}})

	for range termsPerType {
		sent := wire(c.term())
		value, fromTerm := reflect.New(c.typ), reflect.New(c.typ)
		fit, err := ToGoFit(received(t, sent), value.Interface())
		termFit, termErr := ToGoFit(sent, fromTerm.Interface())
		if (err == nil) != (termErr == nil) || (err == nil && fit != termFit) {
			t.Fatalf("seed %d: %s into %s: from bytes %d, %v; from the term %d, %v", seed, sent, c.typ, fit, err, termFit, termErr)
		}
		if err != nil {
			continue
		}

		accepted++
		want := c.back(sent)
		for _, v := range []reflect.Value{value, fromTerm.Elem()} {
			if got := wire(marshaled(t, v.Interface())); !Equal(got, want) || !Equal(want, got) {
				t.Fatalf("seed %d: %s into %s returns as %s, want %s", seed, sent, c.typ, got, want)
			}
		}
	}
	return accepted
}

const termsPerType = 10

func crossSeeds(t *testing.T, seeds int, wire func(Term) Term) {
	accepted := 0
	for seed := range seeds {
		accepted += cross(t, uint64(seed), wire)
	}

	all := seeds * termsPerType
	t.Logf("%d of %d terms have fitted", accepted, all)
	if accepted < all/4 || accepted > all*9/10 {
		t.Error("the generator does not test both outcomes")
	}
}

func overBytes(t *testing.T) func(Term) Term {
	return func(term Term) Term { return Decoded(received(t, term)) }
}

// What ToGo accepts, FromGo returns equal, except for the conversions that the manual lists.
func TestValuesCrossWhole(t *testing.T) { crossSeeds(t, 3000, overBytes(t)) }
