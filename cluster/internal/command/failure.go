package command

import (
	"context"
	"errors"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomerr"
)

// failure is an error as it crosses between nodes.
type failure struct {
	Text   string
	Causes []cause // the declared errors in it, the outermost first
	Input  *room.InputError
}

// cause is a roomerr.Error. Only a node that does not know the code reads Status and Text.
type cause struct {
	Code   string
	Status int
	Text   string
	Reason string // see reason.For
}

func failureOf(err error) *failure {
	f := &failure{Text: err.Error()}
	f.Input, _ = errors.AsType[*room.InputError](err)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		err = errors.Join(err, room.ErrUnreachable) // the client's own request has not ended, so it can retry
	}
	for _, e := range roomerr.In(err) {
		f.Causes = append(f.Causes, cause{e.Code, e.Status, e.Text, reason.For(err, e)})
	}
	return f
}

func (f *failure) refusal() error {
	r := &refusal{text: f.Text}
	for _, c := range f.Causes {
		declared := roomerr.ByCode(c.Code)
		if declared == nil {
			declared = &roomerr.Error{Code: c.Code, Text: c.Text}
			if c.Status >= 400 && c.Status < 600 {
				declared.Status = c.Status
			}
		}
		if c.Reason != "" {
			r.causes = append(r.causes, reason.Errorf(declared, "%s", c.Reason))
		} else {
			r.causes = append(r.causes, declared)
		}
	}
	if f.Input != nil {
		r.causes = append(r.causes, f.Input)
	}
	return r
}

// refusal has the text of another node's error, and wraps the same errors of rooms.
type refusal struct {
	text   string
	causes []error
}

func (r *refusal) Error() string   { return r.text }
func (r *refusal) Unwrap() []error { return r.causes }

// IsRefusal reports whether err is the other node's own error. Some protocols show its text to
// clients, so callers must not add to it.
func IsRefusal(err error) bool {
	_, ok := errors.AsType[*refusal](err)
	return ok
}
