package operations

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/base/publicurl"
)

// Runner passes operations to the handlers of the REST API, so that all interfaces have the same
// checks and effects. Its caller has authenticated the client.
type Runner struct {
	*Catalog
	Handler http.Handler
	Token   string
	URLs    publicurl.Policy
}

// Request is one call of an operation.
type Request struct {
	Operation
	Node   string   // the room's node, for an operation with OnNode; "": by the routing mode
	Values []string // of Arguments; none is empty
	Fields map[string]any
}

// Refusal is an error response.
type Refusal struct {
	Status int
	Text   string
	Cause  error // nil if the handler has noted none
}

func (r *Refusal) Error() string { return r.Text }
func (r *Refusal) Unwrap() error { return r.Cause }

type causeKey struct{}

// NoteCause gives a Runner the error behind a response, whose text and status are fixed by Fishjam.
func NoteCause(ctx context.Context, err error) {
	if r, ok := ctx.Value(causeKey{}).(*response); ok {
		r.cause = err
	}
}

// NoteDetail gives a Runner the cause of a refusal in words, where Fishjam's text lacks it. The detail becomes
// part of an error value that programs match, so advice does not belong here.
func NoteDetail(ctx context.Context, text string) {
	if r, ok := ctx.Value(causeKey{}).(*response); ok {
		r.details = append(r.details, text)
	}
}

// Run returns the decoded data of the response, with numbers as json.Number, or a *Refusal.
func (r Runner) Run(ctx context.Context, request Request) (any, error) {
	var body []byte
	if request.InBody {
		var err error
		if body, err = jsonvalue.Encode(request.Fields); err != nil {
			return nil, err
		}
	}
	w := &response{header: http.Header{}}
	in, err := http.NewRequestWithContext(context.WithValue(ctx, causeKey{}, w), request.Method, request.target(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	in.Header = http.Header{"Authorization": {"Bearer " + r.Token}, "Content-Type": {"application/json"}}
	if r.URLs.HTTPS || r.URLs.TLS {
		in.Header.Set("X-Forwarded-Proto", "https")
	}
	r.Handler.ServeHTTP(w, in)
	if w.status >= http.StatusMultipleChoices {
		return nil, w.refusal()
	}
	if request.Result == nil {
		return nil, nil
	}
	return Data(w.Bytes())
}

// Data decodes the field "data" of a response or an event.
func Data(body []byte) (any, error) {
	var envelope struct{ Data any }
	err := jsonvalue.Decode(body, &envelope)
	return envelope.Data, err
}

func (r Request) target() string {
	path, values := r.Path, r.Values
	if r.Node != "" {
		path, values = NodePath+path, append([]string{r.Node}, values...)
	}
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		if strings.HasPrefix(segment, "{") {
			segments[i], values = url.PathEscape(values[0]), values[1:]
		}
	}
	path = strings.Join(segments, "/")
	if r.InBody || len(r.Fields) == 0 {
		return path
	}
	query := url.Values{}
	for name, value := range r.Fields {
		query.Set(name, fmt.Sprint(value))
	}
	return path + "?" + query.Encode()
}

type response struct {
	bytes.Buffer
	header  http.Header
	status  int
	cause   error
	details []string
}

func (r *response) Header() http.Header    { return r.header }
func (r *response) WriteHeader(status int) { r.status = status }

func (r *response) refusal() *Refusal {
	var body struct{ Errors string }
	if json.Unmarshal(r.Bytes(), &body) != nil {
		body.Errors = http.StatusText(r.status)
	}
	for _, text := range r.details {
		if !strings.Contains(body.Errors, text) {
			body.Errors += ": " + text
		}
	}
	return &Refusal{r.status, body.Errors, r.cause}
}
