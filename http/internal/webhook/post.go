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
	target := event.URL
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	for range maxRedirects {
		next, err := w.postOnce(ctx, target, event)
		if err != nil || next == "" {
			return err
		}
		target = next
	}
	return errRedirectLoop
}

func (w *Sender) postOnce(ctx context.Context, target string, event room.Webhook) (redirect string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, target, bytes.NewReader(event.Body))
	if err != nil {
		return "", errNoURL
	}
	if request.URL.Scheme != "http" && request.URL.Scheme != "https" {
		return "", fmt.Errorf("%w: cannot send to %s URLs", errPermanent, request.URL.Scheme)
	}
	if request.URL.Host == "" {
		return "", errNoURL
	}
	if err := w.setHeaders(request, event); err != nil {
		return "", err
	}
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	answer, err := w.client.RoundTrip(request.WithContext(httptrace.WithClientTrace(ctx, trace)))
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

func (w *Sender) setHeaders(request *http.Request, event room.Webhook) error {
	if eventlog.IsVerbatim(event.Body) {
		if w.Translator == nil {
			return fmt.Errorf("%w: this node has no key for the webhook's format", errPermanent)
		}
		if isOwn(event.URL) {
			_, escaped, _ := strings.Cut(event.URL, "#"+OwnFragment)
			key, _ := url.PathUnescape(escaped) // the first key signs for an unknown name
			return w.Translator.SignWith(key, request.Header, event.Body)
		}
		return w.Translator.Sign(request.Header, event.Body)
	}
	request.Header.Set("Content-Type", notification.ContentType(event.Body))
	signingKeys(w.Secrets).sign(request.Header, event.ID, event.Body, time.Now())
	if user := request.URL.User; user != nil {
		password, _ := user.Password()
		request.SetBasicAuth(user.Username(), password)
	}
	return nil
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
