package webhook

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// Limits of an attempt.
const (
	usualTimeout  = 30 * time.Second
	dialTimeout   = 8 * time.Second // of that, to connect
	maxRedirects  = 5
	maxAnswer     = 64 << 10 // bytes that are read, for the connection's sake
	maxRetryAfter = 5 * time.Minute
)

// retryAfter reads the header of that name, seconds or a date. It is bounded, for
// the events that wait behind.
func retryAfter(h http.Header) time.Duration {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if at, err := http.ParseTime(text); err == nil {
		return min(max(time.Until(at), 0), maxRetryAfter)
	}
	return 0
}

// follows reports whether a redirect leads to the same receiver. Other temporary redirects lead to login
// and maintenance pages, whose status 200 would count as a delivery.
func follows(code int, from, to *url.URL) bool {
	return code == http.StatusMovedPermanently || code == http.StatusPermanentRedirect ||
		strings.TrimPrefix(from.Hostname(), "www.") == strings.TrimPrefix(to.Hostname(), "www.") &&
			strings.TrimSuffix(from.Path, "/") == strings.TrimSuffix(to.Path, "/")
}

// post makes one attempt and follows redirects without changing the method.
func (w *Sender) post(ctx context.Context, event room.Webhook) error {
	w.Log.AwaitUrgent(ctx)
	to, err := w.targetOf(event)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	next := to.url
	for range maxRedirects {
		next, err = w.postOnce(ctx, next, to, event)
		if err != nil || next == "" {
			return err
		}
	}
	return errRedirectLoop
}

func (w *Sender) targetOf(event room.Webhook) (target, error) {
	if owner := project.Of(event.Room); owner != "" {
		return w.Projects.target(route{owner, event.URL})
	}
	return target{url: event.URL}, nil
}

// clientFor trusts only the host that the operator has named, because the receiver chooses where a redirect leads.
func (w *Sender) clientFor(request *http.Request, to target, event room.Webhook) *client {
	if project.Of(event.Room) == "" {
		return w.client
	}

	named, err := url.Parse(to.url)
	if to.isOperators && err == nil && named.Host == request.URL.Host {
		return w.unguarded
	}
	return w.guarded
}

func (w *Sender) postOnce(ctx context.Context, address string, to target, event room.Webhook) (redirect string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(event.Body))
	if err != nil {
		return "", errNoURL
	}
	if request.URL.Scheme != "http" && request.URL.Scheme != "https" {
		return "", fmt.Errorf("%w: cannot send to %s URLs", errPermanent, request.URL.Scheme)
	}
	if request.URL.Host == "" {
		return "", errNoURL
	}
	if err := w.setHeaders(request, to, event); err != nil {
		return "", err
	}
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	answer, err := w.clientFor(request, to, event).RoundTrip(request.WithContext(httptrace.WithClientTrace(ctx, trace)))
	switch {
	case errors.Is(err, addressrule.ErrForbidden):
		return "", fmt.Errorf("%w: %w", errPermanent, err)
	case err != nil && !connected.Load():
		return "", connectError{err}
	case err != nil:
		return "", err
	}
	defer answer.Body.Close()
	_, _ = io.CopyN(io.Discard, answer.Body, maxAnswer) // for the connection's sake only
	code := answer.StatusCode
	if code/100 == 2 {
		return "", nil
	}
	if to, err := answer.Location(); code/100 == 3 && err == nil && follows(code, request.URL, to) {
		return to.String(), nil
	}
	return "", &statusError{code, retryAfter(answer.Header)}
}

func (w *Sender) setHeaders(request *http.Request, to target, event room.Webhook) error {
	if eventlog.IsVerbatim(event.Body) {
		return w.signTranslated(request.Header, event)
	}

	keys := signingKeys(w.Secrets)
	if project.Of(event.Room) != "" {
		keys = to.signingKeys()
	}
	request.Header.Set("Content-Type", notification.ContentType(event.Body))
	keys.sign(request.Header, event.ID, event.Body, time.Now())
	if user := request.URL.User; user != nil {
		password, _ := user.Password()
		request.SetBasicAuth(user.Username(), password)
	}
	return nil
}

func (w *Sender) signTranslated(h http.Header, event room.Webhook) error {
	err := ErrNoKey
	if w.Translator != nil {
		_, escaped, _ := strings.Cut(event.URL, "#"+OwnFragment)
		key, _ := url.PathUnescape(escaped) // the usual key signs for an unknown name
		err = w.Translator.Sign(event.Room, key, h, event.Body)
	}

	switch {
	case !errors.Is(err, ErrNoKey):
		return err
	case project.Of(event.Room) != "": // it can get a key at any time
		return connectError{err}
	}
	return fmt.Errorf("%w: %w", errPermanent, err)
}

// originOf is a URL's scheme, host and port, for the log: at many services
// whoever knows the path may post.
func originOf(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return "?"
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host}).String()
}
