// Package rtc serves the websockets of LiveKit's clients. It admits their tokens, and passes their
// messages to the SFU's dialect, which may run on another node.
package rtc

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/fjord-media/fjord/http/internal/audit"
	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/fields"
	"github.com/fjord-media/fjord/http/internal/sockets"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/rules/budget"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// maxMessage is in bytes, as for other peers.
const maxMessage = 1 << 20

// Handler serves /rtc, /rtc/v1 and their validate routes. It never logs a URL, which has the token.
type Handler struct {
	Keys      auth.Keys
	Admission Admission
	Sockets   *sockets.Sockets
	Draining  func() bool
	Log       *slog.Logger
	Refusals  *logx.Repeats
	Audit     *audit.Log // may be nil
	// Joining counts the joins and resumes that have no result yet. It may be nil.
	Joining *atomic.Int64
	// Sessions lets a backend move the clients. It may be nil.
	Sessions *Sessions
}

// Route returns nil for a request of another handler, and if h is nil.
func (h *Handler) Route(r *http.Request) http.HandlerFunc {
	if h == nil {
		return nil
	}
	serve := h.route(r)
	if serve == nil || !h.Keys.Serve(r) {
		return nil
	}
	return serve
}

func (h *Handler) route(r *http.Request) http.HandlerFunc {
	serve := (*Handler).connect
	switch strings.Trim(r.URL.Path, "/") {
	case "rtc", "rtc/v1":
	case "rtc/validate", "rtc/v1/validate":
		serve = (*Handler).validate
	case "":
		if r.Method == http.MethodHead || r.Method == http.MethodGet && !strings.Contains(r.Header.Get("Accept"), "text/html") {
			return reachable
		}
		return nil
	default:
		return nil
	}
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Cache-Control", "no-store")
		if r.Method == http.MethodOptions {
			w.Header().Set("Access-Control-Allow-Headers", "Authorization, *")
			w.WriteHeader(http.StatusNoContent)
			return
		}
		j, err := readJoin(h.Keys, r)
		h.logWarnings(j)
		for _, text := range j.warnings {
			w.Header().Add("Warning", fields.Header("roomConfig: "+text))
		}
		if err == nil {
			err = serve(h, w, r, j)
		}
		if back := j.wayBack(err); back != nil {
			h.Log.Info("moved LiveKit client returns to its room", "room_id", back.room, "identity", j.claims.Subject, "destination", j.room, "reason", err)
			j, err = back, serve(h, w, r, back)
		}
		if err != nil {
			status, text := describe(err)
			h.Refusals.Log(slog.LevelWarn, text, "LiveKit client refused", "room_id", j.room, j.roomName(), "identity", j.peer.Identity.Subject, "reason", err)
			h.auditRefusal(r, j, status)
			http.Error(w, text, status)
		}
	}
}

func (h *Handler) auditRefusal(r *http.Request, j *join, status int) {
	if !audit.IsRefusal(status) {
		return
	}

	c, target := j.claims, r.URL.Path
	if c.Caller.Key != "" {
		target += fmt.Sprintf(" identity=%.150q room=%.150q", c.Subject, c.Video.Room)
	}
	h.Audit.Write(audit.Entry{Key: c.Caller.Key, Project: c.Caller.Project, Remote: r.RemoteAddr, Method: r.Method, Target: target, Status: status})
}

func (h *Handler) logWarnings(j *join) {
	for _, text := range j.warnings {
		h.Refusals.Log(slog.LevelWarn, text, "a token's roomConfig: "+text, "room_id", j.room, j.roomName())
	}
}

// reachable responds to browsers whose network has returned, and to health checks written for LiveKit.
func reachable(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Access-Control-Allow-Origin", "*")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = io.WriteString(w, "OK") // the client may be gone
}

// validate tells a browser why its websocket has failed, because it cannot read that response.
func (h *Handler) validate(w http.ResponseWriter, r *http.Request, j *join) error {
	if err := h.Sockets.Budgets.Client(string(j.room), j.claims.Subject).Admit(r.Context(), budget.Negotiations); err != nil {
		return refusal{http.StatusTooManyRequests, err}
	}
	if !j.request.GetReconnect() { // a resume is refused on its websocket
		if err := h.Admission.validate(r.Context(), j); err != nil {
			return err
		}
	}
	_, _ = io.WriteString(w, "success") // the client may be gone
	return nil
}

func (h *Handler) connect(w http.ResponseWriter, r *http.Request, j *join) error {
	socket, err := h.Sockets.NewBinary(r)
	if err != nil {
		return refusal{http.StatusBadRequest, err}
	}
	// After a close frame, Android's SDK notices the end only when its next ping fails, up to 5 s later.
	socket.OmitsCloseFrame = j.request.ClientInfo.GetSdk() == lkpb.ClientInfo_ANDROID
	socket.Budget = new(h.Sockets.Budgets.Client(string(j.room), j.claims.Subject))
	if err = socket.Budget.Admit(r.Context(), budget.Joins); err != nil {
		return refusal{http.StatusTooManyRequests, err}
	}
	defer h.Sockets.Traffic.Socket()()
	s := newSession(h, j, socket)
	defer s.end()
	if err = s.open(r.Context()); err != nil {
		leave, final := leaveForResume(err)
		if !j.request.GetReconnect() || !final {
			return err
		}
		s.dismiss(leave, causeForResume(err)) // an HTTP error would end the call, or repeat the resume
	}
	if !socket.Accept(w, r, maxMessage) {
		return nil
	}
	defer socket.End()
	defer h.Sessions.add(s)()
	defer h.Keys.Projects.AfterRevocation(j.claims.Caller.Key, func() { run.Timer(0, s.crash, s.revoke) })()
	for ctx := context.WithoutCancel(r.Context()); ; {
		message, err := socket.Read(ctx)
		if err == nil {
			err = s.receive(message)
		}
		if err != nil {
			s.stop(err)
			return nil
		}
	}
}
