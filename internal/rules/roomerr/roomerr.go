// Package roomerr declares the errors of rooms. A declaration has all that the layers above need:
// the code between nodes, the REST status and the Elixir atom.
package roomerr

import (
	"maps"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/state/statestore"
)

// Error is a declared error. Errors are compared by identity, with errors.Is.
type Error struct {
	Code   string // never changes, because nodes of different releases exchange it
	Status int    // of REST; 0 if no route has a response for it
	Atom   string // the reason in the Elixir API; without one, the reason follows from the REST response
	Text   string
	kind   error
}

func (e *Error) Error() string { return e.Text }

// Unwrap returns the more general error of Refine, or nil.
func (e *Error) Unwrap() error { return e.kind }

var declared = struct {
	sync.RWMutex
	byCode map[string]*Error
}{byCode: map[string]*Error{}}

// New declares an error, as the value of a package-level variable. It panics if the code is in use.
func New(code string, status int, atom, text string) error {
	return declare(&Error{Code: code, Status: status, Atom: atom, Text: text})
}

// Refine is New for a special case of another error, whose status it has.
func Refine(kind error, code, atom, text string) error {
	return declare(&Error{Code: code, Status: Status(kind), Atom: atom, Text: text, kind: kind})
}

func declare(e *Error) error {
	declared.Lock()
	defer declared.Unlock()
	if declared.byCode[e.Code] != nil {
		panic("roomerr: two errors have the code " + e.Code)
	}
	declared.byCode[e.Code] = e
	return e
}

// ByCode returns nil for a code that this release does not have.
func ByCode(code string) *Error {
	declared.RLock()
	defer declared.RUnlock()
	return declared.byCode[code]
}

// All returns the declared errors in no particular order.
func All() []*Error {
	declared.RLock()
	defer declared.RUnlock()
	return slices.Collect(maps.Values(declared.byCode))
}

// CodeNotStored is that of the declared error which stands for statestore.ErrNotStored.
const CodeNotStored = "not_stored"

// In returns the declared errors that err is or wraps, the outermost first.
func In(err error) (found []*Error) {
	if e := declaredForStore(err); e != nil {
		return In(e)
	}
	if e, ok := err.(*Error); ok { //nolint:errorlint // this is the walk that errors.As would do
		found = append(found, e)
	}
	switch wrapper := err.(type) { //nolint:errorlint // likewise
	case interface{ Unwrap() error }:
		found = append(found, In(wrapper.Unwrap())...)
	case interface{ Unwrap() []error }:
		for _, wrapped := range wrapper.Unwrap() {
			found = append(found, In(wrapped)...)
		}
	}
	return found
}

// declaredForStore gives every failed write of the state file one status and one atom, although the
// store is in a lower layer and cannot declare its error.
func declaredForStore(err error) *Error {
	if err != statestore.ErrNotStored { //nolint:errorlint // In does the walk
		return nil
	}
	return ByCode(CodeNotStored)
}

// Status is the REST status of the first error in err that has one, or 0.
func Status(err error) int {
	for _, e := range In(err) {
		if e.Status != 0 {
			return e.Status
		}
	}
	return 0
}

// Atom is the Elixir reason of the first error in err that has one, or "".
func Atom(err error) string {
	for _, e := range In(err) {
		if e.Atom != "" {
			return e.Atom
		}
	}
	return ""
}
