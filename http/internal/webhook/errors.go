package webhook

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

var (
	// errPermanent is a failure that another attempt would not change.
	errPermanent = errors.New("refused")
	// errNoURL replaces the parser's errors, which cite parts of the URL.
	errNoURL = fmt.Errorf("%w: not a valid URL", errPermanent)
	// errUnknownType is for a record that a node of a later release has left.
	errUnknownType  = fmt.Errorf("%w: this release cannot encode the event", errPermanent)
	errRedirectLoop = fmt.Errorf("too many redirects: %w", &statusError{code: http.StatusPermanentRedirect})
)

// Reasons to end an event without a request.
var (
	errNotOurs    = errors.New("the event was withdrawn, evicted or sent by another node")
	errSuperseded = errors.New("a later update supersedes the event")
	errReplaced   = errors.New("the receiver has refused the event, and a new room has its room's id")
	errOvertaken  = errors.New("the receiver has refused the event and accepted a later one, and LiveKit's format is never out of order")
)

// connectError is the failure of a request that had no connection, so no handler has run.
type connectError struct{ error }

func (e connectError) Unwrap() error { return e.error }

// statusError is a response outside 2xx.
type statusError struct {
	code int
	wait time.Duration // that the receiver asks for; 0: it does not say
}

func (e *statusError) Error() string {
	if e.code/100 == 3 {
		return fmt.Sprintf("status %d, a redirect that Fjord does not follow", e.code)
	}
	return fmt.Sprintf("status %d", e.code)
}

// verdict is what a failed attempt says about the receiver.
type verdict int

const (
	refusal     verdict = iota // it is up, and does not take this event
	unavailable                // it takes no event now
	ambiguous                  // it is down, or this event makes its handler hang or crash
	final                      // no retry follows
)

// judge classifies the error of an attempt. status is 0 without a response.
func judge(err error) (v verdict, status statusError) {
	if response, ok := errors.AsType[*statusError](err); ok {
		status = *response
	}
	_, unconnected := errors.AsType[connectError](err)
	_, panicked := errors.AsType[*run.PanicError](err)
	switch code := status.code; {
	case panicked: // the fault of this event, so later ones may pass it
		return refusal, status
	case code == http.StatusGone, errors.Is(err, errPermanent):
		return final, status
	case unconnected, status.wait > 0, code == http.StatusTooManyRequests:
		return unavailable, status
	case code == 0, code == http.StatusRequestTimeout, code == http.StatusTooEarly, code >= http.StatusBadGateway:
		return ambiguous, status
	}
	return refusal, status
}

// causeOf groups errors for the log. The texts of network errors have changing port numbers.
func causeOf(err error) string {
	if status, ok := errors.AsType[*statusError](err); ok {
		return status.Error()
	}
	return "network"
}
