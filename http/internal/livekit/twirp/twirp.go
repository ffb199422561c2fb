// Package twirp serves the methods of LiveKit's server API, in JSON and protobuf.
package twirp

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"mime"
	"net/http"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/audit"
	"github.com/fjord-media/fjord/http/internal/livekit/fields"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

const (
	// maxBody has room for the largest metadata, of which JSON may write each byte as six.
	maxBody = 4 << 20
	// callLimit is below the 10 s after which LiveKit's SDKs give up, so that they get the cause.
	callLimit    = 8 * time.Second
	typeJSON     = "application/json"
	typeProtobuf = "application/protobuf"
)

// Code is the kind of an Error.
type Code struct {
	Name   string
	Status int
}

// The codes.
var (
	BadRoute           = Code{"bad_route", http.StatusNotFound}
	Malformed          = Code{"malformed", http.StatusBadRequest}
	InvalidArgument    = Code{"invalid_argument", http.StatusBadRequest}
	Unauthenticated    = Code{"unauthenticated", http.StatusUnauthorized} // also for a missing grant, as in LiveKit
	PermissionDenied   = Code{"permission_denied", http.StatusForbidden}
	DeadlineExceeded   = Code{"deadline_exceeded", http.StatusRequestTimeout}
	NotFound           = Code{"not_found", http.StatusNotFound}
	FailedPrecondition = Code{"failed_precondition", http.StatusPreconditionFailed}
	ResourceExhausted  = Code{"resource_exhausted", http.StatusTooManyRequests}
	Internal           = Code{"internal", http.StatusInternalServerError}
	Unimplemented      = Code{"unimplemented", http.StatusNotImplemented}
	Unavailable        = Code{"unavailable", http.StatusServiceUnavailable}
)

// Error is a failure with its code.
type Error struct {
	Code    Code
	Message string
	Meta    map[string]string
}

func (e *Error) Error() string { return e.Message }

// Errorf makes an *Error.
func Errorf(code Code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// NeedsGrant refuses a token that lacks a grant.
func NeedsGrant(grant string) error {
	return Errorf(Unauthenticated, "permissions denied: the token needs the grant %s", grant)
}

// CodeOf also knows the errors of package room.
func CodeOf(err error) Code {
	var own *Error
	var input *room.InputError
	is := func(targets ...error) bool {
		for _, target := range targets {
			if errors.Is(err, target) {
				return true
			}
		}
		return false
	}
	switch {
	case errors.As(err, &own):
		return own.Code
	case is(room.ErrUnreachable, room.ErrDraining, room.ErrNotStored, statestore.ErrNotStored, room.ErrReservations, context.DeadlineExceeded, context.Canceled):
		return Unavailable
	case is(room.ErrNotFound, room.ErrPeerNotFound, room.ErrPeerNotConnected, room.ErrTrackNotFound, room.ErrComponentNotFound, room.ErrSourceNotFound):
		return NotFound
	case is(room.ErrProjectLimit):
		return ResourceExhausted
	case is(room.ErrTooLarge), errors.As(err, &input):
		return InvalidArgument
	case is(room.ErrNoModeration, room.ErrNoIdentities, room.ErrNoAgents, room.ErrHiddenViewer, admit.ErrNoHostTools, room.ErrUnsupported):
		return FailedPrecondition
	}
	return Internal
}

// messageOf leaves out the context of a missing room or peer, which depends on the routing mode.
func messageOf(err error) string {
	for _, missing := range []error{room.ErrNotFound, room.ErrPeerNotFound} {
		if errors.Is(err, missing) && CodeOf(err) == NotFound {
			return missing.Error()
		}
	}
	return err.Error()
}

// Mux serves all paths below /twirp/. C is the type of a caller's claims.
type Mux[C Claims] struct {
	Audit *audit.Log // may be nil
	// Allow, if set, counts a request, and reports whether it is within its caller's limit.
	Allow func(C) bool

	authenticate func(*http.Request) (C, error)
	log          *slog.Logger
	warnings     *logx.Repeats
	methods      map[string]method[C]
}

type method[C Claims] struct {
	rule Rule
	call func(context.Context, C, func(proto.Message) error) (proto.Message, error)
}

// New makes one without methods. No body is read before authenticate has accepted the request.
func New[C Claims](authenticate func(*http.Request) (C, error), log *slog.Logger) *Mux[C] {
	return &Mux[C]{authenticate: authenticate, log: log, warnings: logx.NewRepeats(log), methods: map[string]method[C]{}}
}

// Handle adds a method such as "livekit.RoomService/ListRooms", before the Mux serves. call checks the grants.
func Handle[C Claims, In, Out proto.Message](m *Mux[C], name string, rule Rule, call func(context.Context, C, In) (Out, error)) {
	HandleWithin(m, name, rule, callLimit, call)
}

// HandleWithin is Handle for a method for which the SDKs wait longer.
func HandleWithin[C Claims, In, Out proto.Message](m *Mux[C], name string, rule Rule, limit time.Duration, call func(context.Context, C, In) (Out, error)) {
	m.methods[name] = method[C]{rule, func(ctx context.Context, claims C, decode func(proto.Message) error) (proto.Message, error) {
		ctx, cancel := context.WithTimeout(claims.Backend().Narrow(ctx), limit)
		defer cancel()
		var in In
		in, _ = in.ProtoReflect().New().Interface().(In)
		if err := decode(in); err != nil {
			return nil, err
		}
		return call(ctx, claims, in)
	}}
}

// Methods lists the names that Handle has added.
func (m *Mux[C]) Methods() []string { return slices.Sorted(maps.Keys(m.methods)) }

// ServeHTTP implements http.Handler.
func (m *Mux[C]) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	_, name, _ := strings.Cut(r.URL.Path, "/twirp/")
	entry := audit.Entry{Remote: r.RemoteAddr, Method: fmt.Sprintf("%.100s", name), Status: http.StatusInternalServerError}
	defer m.writeAudit(name, &entry) // also after a panic, which may follow a change
	body, err := m.call(w, r, name, kind, &entry)
	status := http.StatusOK
	if err != nil {
		code := CodeOf(err)
		if code == Internal {
			m.log.Error("a request of LiveKit's server API failed", "path", r.URL.Path, "error", err)
		}
		kind, status = typeJSON, code.Status
		object := map[string]any{"code": code.Name, "msg": messageOf(err)}
		if own, ok := errors.AsType[*Error](err); ok && own.Meta != nil {
			object["meta"] = own.Meta
		}
		body, _ = json.Marshal(object) // only strings
	}
	entry.Status = status

	w.Header().Set("Content-Type", kind)
	w.WriteHeader(status)
	_, _ = w.Write(body) // the caller has gone
}

// writeAudit writes the line of a change or a refusal.
func (m *Mux[C]) writeAudit(name string, entry *audit.Entry) {
	known, exists := m.methods[name]
	if audit.IsRefusal(entry.Status) || exists && !known.rule.reads() {
		m.Audit.Write(*entry)
	}
}

// call completes the entry with the caller and the target.
func (m *Mux[C]) call(w http.ResponseWriter, r *http.Request, name, kind string, entry *audit.Entry) ([]byte, error) {
	claims, err := m.authenticate(r)
	caller, method := claims.Backend(), m.methods[name]
	entry.Key, entry.Project = caller.Key, caller.Project
	switch {
	case errors.Is(err, room.ErrUnreachable):
		return nil, Errorf(Unavailable, "%v", err)
	case err != nil:
		return nil, Errorf(Unauthenticated, "%v", err)
	case m.Allow != nil && !m.Allow(claims):
		w.Header().Set("Retry-After", "1")
		return nil, Errorf(ResourceExhausted, "the project has exceeded its limit of requests per second")
	case method.call == nil:
		return nil, Errorf(Unimplemented, "Fjord does not implement %.100s", name)
	case r.Method != http.MethodPost:
		return nil, Errorf(BadRoute, "the method must be POST")
	case kind != typeJSON && kind != typeProtobuf:
		return nil, Errorf(BadRoute, "the Content-Type must be %s or %s", typeJSON, typeProtobuf)
	}
	if err := method.rule.check(caller); err != nil {
		return nil, err
	}

	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if err != nil {
		return nil, Errorf(Malformed, "cannot read the request, which may have %d bytes: %v", maxBody, err)
	}

	read, encode := fields.ReadProtobuf, proto.Marshal
	if kind == typeJSON {
		read, encode = fields.ReadJSON, protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true}.Marshal
	}
	var named target
	defer func() { entry.Target = named.String() }()
	out, err := method.call(r.Context(), claims, func(in proto.Message) error {
		warnings, err := read(body, in)
		named.add(in)
		for _, text := range warnings {
			w.Header().Add("Warning", fields.Header(text))
			m.warnings.Log(slog.LevelWarn, name+" "+text, name+": "+text)
		}
		return decodingError(err)
	})
	if err != nil {
		return nil, err
	}
	if !method.rule.reads() {
		named.add(out) // the id of a new item
	}
	return encode(out)
}

func decodingError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fields.ErrUnsupported):
		return Errorf(Unimplemented, "%v", err)
	}
	return Errorf(Malformed, "the request cannot be decoded: %.200s", err)
}
