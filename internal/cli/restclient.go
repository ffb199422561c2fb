package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
)

// responseLimit bounds the wait for a response's headers. A download may take longer.
const responseLimit = time.Minute

// restClient makes a user's requests to the server of this machine, and prints their warnings.
type restClient struct {
	cfg    config.Config
	stderr io.Writer
	// wantsAdvice asks for advice on a missing room too, which is noise for a command that creates it.
	wantsAdvice bool
}

// runWithServer runs a command that uses the REST API, and prints its error.
func runWithServer(c call, name string, do func(restClient) error) int {
	cfg, _, ok := load(c)
	if !ok {
		return exitFailure
	}
	err := do(restClient{cfg: cfg, stderr: c.stderr})
	if err != nil {
		_, _ = fmt.Fprintf(c.stderr, "fjord %s: %v\n", name, err)
		return exitFailure
	}
	return exitOK
}

// request passes a successful response to read. Any other status is an error.
func (r restClient) request(method, path string, body []byte, read func(*http.Response) error) error {
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	request, err := newRequest(ctx, method, serverURL(r.cfg)+path, string(r.cfg.ServerAPIToken), body)
	if err != nil {
		return err
	}
	if r.wantsAdvice {
		request.Header.Set("Prefer", "advice")
	}
	if r.bypassesHTTPSProxy() { // the server takes the scheme of its links from the request
		request.Header.Set("X-Forwarded-Proto", "https")
	}
	stop := run.AfterFunc(responseLimit, cancel, func() { cancel(errors.New("the server has not responded within a minute")) })
	response, err := sendToServer(r.cfg, request)
	stop()
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	for _, header := range response.Header.Values("Warning") {
		// The user cannot set that header, and the error names the flag for the token.
		if response.StatusCode != http.StatusUnauthorized || !strings.Contains(header, "Authorization") {
			r.warn(warningText(header))
		}
	}
	location := response.Header.Get("Location")
	switch {
	case response.StatusCode < http.StatusMultipleChoices:
		return read(response)
	case location != "":
		return fmt.Errorf("the server redirects to %s, which this command does not follow with the API token", location)
	}
	return readRefusal(refusalOf(r.cfg, response))
}

// bypassesHTTPSProxy is false with the development token, which the server refuses from proxies.
func (r restClient) bypassesHTTPSProxy() bool {
	return !r.cfg.TLS() && r.cfg.ServerAPIToken != "development" && strings.HasPrefix(diagnostics.PublicURL(r.cfg, r.cfg.Host), "https:")
}

// ask sends fields as JSON unless they are nil, and decodes the response's data into result unless that is nil.
func (r restClient) ask(method, path string, fields map[string]any, result any) error {
	var body []byte
	if fields != nil {
		body, _ = json.Marshal(fields) // strings, numbers and booleans
	}
	return r.request(method, path, body, func(response *http.Response) error {
		if result == nil {
			return nil
		}
		return json.NewDecoder(response.Body).Decode(&struct{ Data any }{result})
	})
}

func (r restClient) warn(text string) { _, _ = fmt.Fprintln(r.stderr, "warning:", text) }

// warningText is the text of a header such as `299 - "text"`.
func warningText(header string) string {
	text, err := strconv.Unquote(strings.TrimPrefix(header, "299 - "))
	if err != nil {
		return header
	}
	return text
}

// refusalError is an error response of the REST API, as a user reads it.
type refusalError struct {
	status int
	text   string
	node   string // the other node that has the room, if the server does not route requests
}

func (e *refusalError) Error() string {
	text := fmt.Sprintf("%d %s", e.status, http.StatusText(e.status))
	if e.text != "" && e.text != http.StatusText(e.status) {
		text += ": " + e.text
	}
	if e.node != "" {
		text += "; the room is on the node " + e.node + ", so run this command there"
	}
	return text
}

// readRefusal turns a statusError into a refusalError, and returns other errors as they are.
func readRefusal(err error) error {
	refused, ok := err.(*statusError) //nolint:errorlint // an otherSettingsError that wraps one has the better text
	if !ok {
		return err
	}
	var body struct {
		Errors struct{ Detail string }
		Node   string
	}
	_ = json.Unmarshal(refused.body, &body) // fails for the errors that are strings, and still reads the node
	text := refused.message() + body.Errors.Detail
	if text == "" {
		text = string(bytes.TrimSpace(refused.body))
	}
	return &refusalError{status: refused.status, text: text, node: body.Node}
}
