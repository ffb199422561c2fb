// Package reason keeps what an error adds to a known one as a value, for the layers that have their own words
// for the known error.
package reason

import (
	"errors"
	"fmt"
)

type reasonedError struct{ known, reason error }

func (e *reasonedError) Error() string   { return e.known.Error() + ": " + e.reason.Error() }
func (e *reasonedError) Unwrap() []error { return []error{e.known, e.reason} }

// Errorf adds a reason to a known error. Its text is "known: reason", and it wraps both.
func Errorf(known error, format string, args ...any) error {
	return &reasonedError{known, fmt.Errorf(format, args...)}
}

// For returns the outermost reason that err has for a known error, or "".
func For(err, known error) string {
	switch e := err.(type) { //nolint:errorlint // errors.As would stop at the reason for another error
	case *reasonedError:
		if errors.Is(e.known, known) {
			return e.reason.Error()
		}
		return For(e.reason, known)
	case interface{ Unwrap() error }:
		return For(e.Unwrap(), known)
	case interface{ Unwrap() []error }:
		for _, wrapped := range e.Unwrap() {
			if found := For(wrapped, known); found != "" {
				return found
			}
		}
	}
	return ""
}

// After appends that reason, if there is one, to other words for the known error.
func After(words string, err, known error) string {
	if found := For(err, known); found != "" {
		return words + ": " + found
	}
	return words
}
