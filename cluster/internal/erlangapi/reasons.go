package erlangapi

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
	"github.com/fjord-media/fjord/internal/wire/operations"
	"github.com/fjord-media/fjord/node/etf"
)

const (
	atomUnreachable = etf.Atom("unreachable")
	atomInternal    = etf.Atom("internal_error")
)

// ErrUnknownOutcome refuses a retry that could add a second peer.
var ErrUnknownOutcome error = &reasonError{etf.Atom("unknown_outcome")}

// reasonError is an error that carries its reason as a term.
type reasonError struct{ reason etf.Term }

func (e *reasonError) Error() string { return etf.String(e.reason) }

func invalid(key etf.Atom, expected string) error {
	return &reasonError{etf.Tuple{etf.Atom("invalid"), key, "must be " + expected}}
}

// invalidAs attributes an error of package room's validation to a key. It passes nil on.
func invalidAs(key etf.Atom, err error) error {
	var bad *room.InputError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &bad):
		return invalid(atomOf(bad.Field[strings.LastIndexByte(bad.Field, '.')+1:]), bad.Expected)
	}
	return &reasonError{etf.Tuple{etf.Atom("invalid"), key, err.Error()}}
}

// reasonOf is the second element of {error, Reason}.
func reasonOf(err error) etf.Term {
	if given, ok := errors.AsType[*reasonError](err); ok {
		return given.reason
	}
	if atom := roomerr.Atom(err); atom != "" {
		return etf.Atom(atom)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return atomUnreachable
	}
	if refusal, ok := errors.AsType[*operations.Refusal](err); ok && refusal.Status != http.StatusInternalServerError {
		return etf.Tuple{classOf(refusal.Status), refusal.Text}
	}
	if errors.Is(err, room.ErrUnsupported) {
		return etf.Tuple{classOf(http.StatusNotImplemented), err.Error()}
	}
	return atomInternal
}

const atomRefused = etf.Atom("refused")

func classOf(status int) etf.Atom {
	switch status {
	case http.StatusNotFound:
		return "not_found"
	case http.StatusNotImplemented:
		return "not_supported"
	case http.StatusServiceUnavailable:
		return "unavailable"
	}
	return atomRefused
}

// nameField attributes a refusal to the field that its cause or its text names.
func nameField(err error, r operations.Request) error {
	refusal, ok := errors.AsType[*operations.Refusal](err)
	if _, hasOwnReason := reasonOf(err).(etf.Atom); !ok || hasOwnReason || refusal.Status != http.StatusBadRequest {
		return err
	}
	if bad, ok := errors.AsType[*room.InputError](err); ok && bad.Expected != "" && bad.Fault != room.FieldUnknown {
		return invalidAs(keyOptions, bad)
	}
	fields := r.Fields
	if nested, ok := fields["options"].(map[string]any); ok {
		fields = nested
	}
	// The texts have "phone number" for phoneNumber. The first name counts, because a text ends with the value.
	text, field := strings.ToLower(strings.ReplaceAll(refusal.Text, " ", "")), ""
	for name := range fields {
		if before, _, found := strings.Cut(text, strings.ToLower(name)); found {
			text, field = before, name
		}
	}
	if field == "" {
		return err
	}
	return &reasonError{etf.Tuple{etf.Atom("invalid"), atomOf(field), refusal.Text}}
}
