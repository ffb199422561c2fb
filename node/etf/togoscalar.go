package etf

import (
	"encoding"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"time"
)

func scalarReadRule(kind reflect.Kind) readRule {
	switch kind {
	case reflect.Bool:
		return (*unmarshaler).readBool
	case reflect.String:
		return (*unmarshaler).readString
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return (*unmarshaler).readInt
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return (*unmarshaler).readUint
	case reflect.Float32, reflect.Float64:
		return (*unmarshaler).readFloat
	}
	return (*unmarshaler).misfit
}

func (u *unmarshaler) readBool(v reflect.Value, g *goType, depth int) error {
	a, ok := u.atom()
	switch {
	case !ok:
		return u.misfit(v, g, depth)
	case a != True && a != False:
		return mismatch(a, v)
	}

	v.SetBool(a == True)
	return nil
}

func (u *unmarshaler) readAtom(v reflect.Value, g *goType, depth int) error {
	a, ok := u.atom()
	if !ok {
		return u.misfit(v, g, depth)
	}

	v.SetString(string(a))
	return nil
}

func (u *unmarshaler) readString(v reflect.Value, g *goType, depth int) error {
	if u.tag() == tagBinary { // the usual case, in fewer calls
		u.convertedIf(u.form.atom)
		v.SetString(string(u.view()))
		return nil
	}
	if u.isNil() {
		return mismatch(u.peek(), v)
	}

	text, ok := u.text()
	if !ok {
		return u.misfit(v, g, depth)
	}
	v.SetString(text)
	return nil
}

func (u *unmarshaler) readText(v reflect.Value, g *goType, depth int) error {
	if a, _ := u.peekAtom(); a == Nil {
		return mismatch(a, v)
	}

	text, ok := u.text()
	if !ok { // FromGo encodes a number as such, even if its type has MarshalText
		return scalarReadRule(g.kind)(u, v, g, depth)
	}
	return v.Addr().Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(text))
}

// text reads a binary, an atom, a charlist or chardata.
func (u *unmarshaler) text() (string, bool) {
	if text, ok := u.string(); ok {
		u.convertedIf(u.form.atom)
		return text, true
	}
	if a, ok := u.atom(); ok {
		u.convertedIf(!u.form.atom)
		return string(a), true
	}

	text, ok := u.flatten(true)
	return string(text), ok
}

func (u *unmarshaler) readInt(v reflect.Value, g *goType, depth int) error {
	n, ok := u.int()
	switch {
	case !ok:
		return u.misfit(v, g, depth)
	case v.OverflowInt(n):
		return outOfRange(n, v)
	}

	v.SetInt(n)
	return nil
}

func (u *unmarshaler) readUint(v reflect.Value, g *goType, depth int) error {
	if n, ok := u.int(); ok {
		if n < 0 || v.OverflowUint(uint64(n)) {
			return outOfRange(n, v)
		}
		v.SetUint(uint64(n))
		return nil
	}

	n, ok := u.bigInt()
	switch {
	case !ok:
		return u.misfit(v, g, depth)
	case !n.IsUint64() || v.OverflowUint(n.Uint64()):
		return outOfRange(n, v)
	}
	v.SetUint(n.Uint64())
	return nil
}

func outOfRange(n Term, v reflect.Value) error {
	return &ValueError{Err: fmt.Errorf("%s does not fit into %s", Abbreviate(n, maxDescribed), v.Type())}
}

func (u *unmarshaler) readFloat(v reflect.Value, g *goType, depth int) error {
	if f, ok := u.float(); ok {
		if g.kind == reflect.Float32 && math.IsInf(float64(float32(f)), 0) {
			return outOfRange(f, v)
		}
		v.SetFloat(f)
		return nil
	}

	n, ok := u.int()
	if !ok {
		return u.misfit(v, g, depth)
	}

	u.fit |= FitConverted
	f := float64(n)
	if g.kind == reflect.Float32 {
		f = float64(float32(n))
	}
	if f >= 1<<63 || int64(f) != n { // beyond int64, the conversion depends on the processor
		return outOfRange(n, v)
	}

	v.SetFloat(f)
	return nil
}

func (u *unmarshaler) readBig(v reflect.Value, g *goType, depth int) error {
	n, ok := u.bigInt()
	if !ok {
		return u.misfit(v, g, depth)
	}

	v.Addr().Interface().(*big.Int).Set(n)
	return nil
}

func (u *unmarshaler) readDuration(v reflect.Value, g *goType, depth int) error {
	const limit = math.MaxInt64 / int64(time.Millisecond)
	ms, ok := u.int()
	switch {
	case !ok:
		return u.misfit(v, g, depth)
	case ms < -limit || ms > limit:
		return mismatch(ms, v)
	}

	v.SetInt(ms * int64(time.Millisecond))
	return nil
}

func bigInt(t Term) (*big.Int, bool) {
	if n, ok := AsInt(t); ok {
		return big.NewInt(n), true
	}
	n, ok := t.(*big.Int)
	return n, ok && n != nil
}

func isNil(t Term) bool {
	a, ok := t.(Atom)
	return t == nil || (ok && (a == Nil || a == Undefined))
}
