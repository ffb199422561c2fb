package etf

import (
	"errors"
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strings"
)

// ValueError says where in a value something does not fit, and why.
type ValueError struct {
	Path string // such as items[3].price; "" for the whole
	Err  error
}

// Error has both.
func (e *ValueError) Error() string {
	if e.Path == "" {
		return e.Err.Error()
	}
	return e.Path + ": " + e.Err.Error()
}

// Unwrap gives the reason.
func (e *ValueError) Unwrap() error { return e.Err }

// pathError collects the steps to an error. located makes its path once, at the end.
type pathError struct {
	steps []string // the innermost is the first
	err   error
}

func (e *pathError) Error() string { return located(e).Error() }

// within puts a step in front of the path of err: a field's name or [index].
func within(step string, err error) error {
	path, ok := err.(*pathError) //nolint:errorlint // it is never wrapped
	if !ok {
		path = &pathError{err: err}
	}

	path.steps = append(path.steps, step)
	return path
}

func stepsOf(err error) int {
	if path, ok := errors.AsType[*pathError](err); ok {
		return len(path.steps)
	}
	return 0
}

// located turns a pathError into a *ValueError, and returns any other error as it is.
func located(err error) error {
	path, ok := err.(*pathError) //nolint:errorlint // it is never wrapped
	if !ok {
		return err
	}

	inner, ok := errors.AsType[*ValueError](path.err)
	if !ok {
		inner = &ValueError{Err: path.err}
	}

	var b strings.Builder
	add := func(step string) {
		if b.Len() > 0 && step != "" && step[0] != '[' {
			b.WriteByte('.')
		}
		b.WriteString(step)
	}
	for _, step := range slices.Backward(path.steps) {
		add(step)
	}
	add(inner.Path)
	return &ValueError{Path: b.String(), Err: inner.Err}
}

// withinIndex is within for an element of a list or tuple.
func withinIndex(i int, err error) error { return within(fmt.Sprintf("[%d]", i), err) }

// keyText is a key in the path of an error.
func keyText(key Term) string {
	key = abridged(key)
	text, ok := AsString(key)
	if a, is := AsAtom(key); is {
		text, ok = string(a), true
	}
	if ok && len(text) < maxDescribed {
		return text
	}
	return "[" + Abbreviate(key, maxDescribed) + "]"
}

// maxDescribed is how many bytes of a term are in an error.
const maxDescribed = 60

func tooDeep() error { return &ValueError{Err: ErrTooDeep} }

func wrongCount(got, want int) error {
	return &ValueError{Err: fmt.Errorf("%d elements, want %d", got, want)}
}

func otherName(t Term, want *shape) error {
	return mismatchError{got: t, shape: want}.asValueError()
}

// mismatch says what a term is and what was wanted. errors.Is finds ErrType.
func mismatch(t Term, v reflect.Value) error {
	return mismatchError{got: t, want: v.Type()}.asValueError()
}

// mismatchError makes its text on demand, because a service tries one type after the other.
type mismatchError struct {
	got   Term
	want  reflect.Type
	shape *shape // in place of want, if the name of a struct or the tag of a tuple differs
	noKey bool   // no key names a field of want
}

// asValueError allocates both errors at once.
func (e mismatchError) asValueError() error {
	both := &struct {
		outer ValueError
		inner mismatchError
	}{inner: e}
	both.outer.Err = &both.inner
	return &both.outer
}

func (e *mismatchError) Error() string {
	switch {
	case e.noKey:
		return describe(e.got) + " has no field of " + e.want.String()
	case e.shape == nil:
		return describe(e.got) + ", want " + e.want.String()
	case e.shape.tuple:
		return describe(e.got) + ", want {" + String(e.shape.name) + ", …}"
	}
	return describe(e.got) + ", want the struct " + InspectAtom(e.shape.name)
}

func (e *mismatchError) Is(err error) bool { return err == ErrType }

// describe names the kind of a term, and small ones.
func describe(t Term) string {
	t, kind := abridged(t), "term"
	switch plain(t).(type) {
	case Atom:
		return "the atom " + Abbreviate(t, maxDescribed)
	case int64, *big.Int:
		kind = "integer"
	case float64:
		kind = "float"
	case []byte:
		kind = "binary"
	case List:
		kind = "list"
	case Tuple:
		kind = "tuple"
	case Map:
		kind = "map"
	}
	return kind + " " + Abbreviate(t, maxDescribed)
}
