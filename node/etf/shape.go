package etf

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"
)

// shape is how a struct type stands for a term: see FromGo.
type shape struct {
	name   Atom // of an Elixir struct, or the first element of a tuple; "" when there is none
	tuple  bool
	fields []shapeField
	keys   map[string]shapeKey
	err    error

	nameKey, nameValue plannedAtom // __struct__ and name
}

type shapeField struct {
	key   plannedAtom
	alias Atom // a second key that ToGo accepts
	index []int
	typ   *goType
	form  form
	twin  int // the nearest earlier field with the same key, or noTwin

	hasOptions bool
	mayRepeat  bool // another field or the name has the same key
}

const noTwin = -1

// shapeKey is what a key of a map means in a struct. The zero value is that of an unknown key.
type shapeKey struct {
	field  int // the last one with that key
	rank   keyRank
	isName bool // the key is __struct__
}

// keyRank orders the keys that name one field.
type keyRank uint8

const (
	noKey keyRank = iota
	aliasKey
	exactKey
)

// asText is the meaning of the key if it is a binary.
func (k shapeKey) asText() shapeKey {
	k.isName = false
	return k
}

func (s *shape) read(t reflect.Type) error {
	if isSealed(t) {
		return &ValueError{Err: fmt.Errorf("%w: %s has no exported field", ErrType, t)}
	}
	if hidesMessage(t) {
		return &ValueError{Err: fmt.Errorf("%w: %s is an error whose fields may lack its message", ErrType, t)}
	}

	for _, f := range reflect.VisibleFields(t) {
		tag, tagged := f.Tag.Lookup("etf")
		name, options, _ := strings.Cut(tag, ",")
		switch {
		case f.Name == "_":
			if len(f.Index) == 1 && tagged {
				s.whole(tag)
			}
			continue
		case !f.IsExported(), tag == "-", f.Anonymous && !tagged && structBelow(f.Type) != nil, hidden(t, f):
			continue
		}
		alias := name
		if name == "" {
			name, alias = snakeCase(f.Name), snakeCase(lowerSuffixedAcronyms(f.Name))
		}
		form, err := parseForm(options, f.Type)
		if err != nil {
			return &ValueError{Err: fmt.Errorf("%w: field %s of %s %w in its tag", ErrType, f.Name, t, err)}
		}
		s.fields = append(s.fields, shapeField{key: planAtom(Atom(name)), alias: Atom(alias), index: f.Index, typ: goTypeOf(f.Type), form: form})
	}
	s.nameKey, s.nameValue = planAtom(structKey), planAtom(s.name)
	s.indexKeys()
	return nil
}

// isSealed reports whether a struct has fields, and exports none of them.
func isSealed(t reflect.Type) bool {
	sealed := false
	for _, f := range reflect.VisibleFields(t) {
		_, tagged := f.Tag.Lookup("etf")
		switch {
		case f.Name == "_", f.Anonymous && !tagged && structBelow(f.Type) != nil:
		case f.IsExported():
			return false
		default:
			sealed = true
		}
	}
	return sealed
}

// hidesMessage reports whether a struct is an error that has no field or an unexported one, as
// context.DeadlineExceeded. A tag says that its author has decided what it sends.
func hidesMessage(t reflect.Type) bool {
	if !implements[error](t) {
		return false
	}

	fields := reflect.VisibleFields(t)
	isTagged := func(f reflect.StructField) bool { return f.Tag.Get("etf") != "" }
	isUnexported := func(f reflect.StructField) bool {
		return !f.IsExported() && (!f.Anonymous || structBelow(f.Type) == nil)
	}
	return !slices.ContainsFunc(fields, isTagged) && (len(fields) == 0 || slices.ContainsFunc(fields, isUnexported))
}

func (s *shape) indexKeys() {
	s.keys = map[string]shapeKey{}
	for i := range s.fields {
		f := &s.fields[i]
		f.twin = noTwin
		if earlier, ok := s.keys[string(f.key.atom)]; ok && !s.tuple {
			f.twin = earlier.field
		}
		s.keys[string(f.key.atom)] = shapeKey{field: i, rank: exactKey}

		f.hasOptions = f.form != form{omitEmpty: f.form.omitEmpty}
		f.mayRepeat = f.twin != noTwin || f.key.atom == structKey
	}

	for i, f := range s.fields {
		if _, taken := s.keys[string(f.alias)]; !taken {
			s.keys[string(f.alias)] = shapeKey{field: i, rank: aliasKey}
		}
	}

	name := s.keys[string(structKey)]
	name.isName = true
	s.keys[string(structKey)] = name
}

// whole reads the tag of a blank field.
func (s *shape) whole(tag string) {
	if inner, ok := strings.CutPrefix(tag, "{"); ok {
		s.tuple = true
		tag = strings.TrimSuffix(inner, "}")
	}
	s.name = Atom(tag)
	if !s.tuple {
		s.name = Module(tag)
	}
}

// structBelow is the struct type of an embedded field; nil when it is none.
func structBelow(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	return t
}

// hidden says whether a field is inside of an embedded one that counts as a whole.
func hidden(t reflect.Type, f reflect.StructField) bool {
	for i := 1; i < len(f.Index); i++ {
		outer := t.FieldByIndex(f.Index[:i])
		if _, tagged := outer.Tag.Lookup("etf"); tagged {
			return true
		}
	}
	return false
}

// Module is the atom of an Elixir module, as which "Elixir.Shop.Cart", "Shop.Cart" and
// "%Shop.Cart{}" are understood. Names that begin with a lower-case letter, as those of
// Erlang do, stay as they are.
func Module(name string) Atom {
	name = strings.TrimSuffix(strings.TrimPrefix(name, "%"), "{}")
	if name == "" || strings.HasPrefix(name, "Elixir.") || name[0] < 'A' || name[0] > 'Z' {
		return Atom(name)
	}
	return Atom("Elixir." + name)
}

// lowerSuffixedAcronyms turns ItemIDs into ItemIds, and IPv4Addr into Ipv4Addr. snakeCase would
// read the last capital of such an acronym as the start of a word.
func lowerSuffixedAcronyms(name string) string {
	runes := []rune(name + " ")
	for i := 2; i < len(runes)-1; i++ {
		plural := runes[i] == 's' && !unicode.IsLower(runes[i+1])
		version := runes[i] == 'v' && unicode.IsDigit(runes[i+1])
		for j := i - 1; (plural || version) && j > 0 && unicode.IsUpper(runes[j]) && unicode.IsUpper(runes[j-1]); j-- {
			runes[j] = unicode.ToLower(runes[j])
		}
	}
	return string(runes[:len(runes)-1])
}

// snakeCase turns MaxPeers into max_peers, and HTTPPort into http_port.
func snakeCase(s string) string {
	var b strings.Builder
	runes := []rune(s)
	for i, r := range runes {
		if unicode.IsUpper(r) {
			begins := i > 0 && (!unicode.IsUpper(runes[i-1]) || i+1 < len(runes) && unicode.IsLower(runes[i+1]))
			if begins && runes[i-1] != '_' {
				b.WriteByte('_')
			}
			r = unicode.ToLower(r)
		}
		b.WriteRune(r)
	}
	return b.String()
}
