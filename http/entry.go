package httpapi

import (
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/fjord-media/fjord/internal/base/run"
)

// entry is what every request passes before routing. It wraps the router and
// not the other way round because method override and trailing slashes change
// which route is taken.
func (a *api) entry(routes http.Handler) http.Handler {
	liveKit := a.liveKitAPI()
	clients := a.liveKitClients()
	a.whip.liveKitClients = clients
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		run.GrowStack()

		if serve := a.Sockets.Handler(r.URL.Path); serve != nil {
			defer a.Traffic.Socket()()
			serve(w, r)
			return
		}
		if serve := clients.Route(r); serve != nil {
			serve(w, r)
			return
		}
		if serve := a.liveKitWorkers(r); serve != nil {
			serve(w, r)
			return
		}
		began := time.Now()
		x := &exchange{Context: r.Context(), writer: countingWriter{ResponseWriter: w, status: http.StatusOK, isCall: takesInvitation(r)}}
		a.Traffic.Request(r)
		defer func() { a.Traffic.Answer(x.writer.status, x.writer.Header(), x.writer.body, began) }()
		w = &x.writer
		defer a.recovered(w, r)
		if !a.pageMay(w, r) {
			return
		}
		if !utf8.ValidString(r.URL.Path) {
			writeDetail(w, http.StatusBadRequest)
			return
		}
		if watch, path, ok := a.whip.offerPath(r.URL.Path); ok && a.Sockets != nil {
			values := commonValues(requestID(r))
			setCommonHeaders(w.Header(), values[:])
			a.whip.serveOffer(w, r, watch, path)
			return
		}
		if isTwirp(r) && a.servesLiveKit(r) {
			values := commonValues(requestID(r))
			setCommonHeaders(w.Header(), values[:])
			liveKit.ServeHTTP(w, r)
			return
		}
		x.caller, x.fault = a.credentials.authenticate(r)
		if !a.withinRate(w, r, x.caller) {
			return
		}
		params, err := a.readParams(w, r, x.fault == "")
		if err != nil {
			writeBodyError(w, err)
			return
		}
		normalizePath(r.URL)
		if r.Method == http.MethodOptions && !healthCheck(r) {
			preflight(w, r)
			return
		}
		x.params = params
		x.common = commonValues(requestID(r))
		setCommonHeaders(w.Header(), x.common[:])
		r = r.WithContext(x)
		r.Method = effectiveMethod(r.Method, params)
		routes.ServeHTTP(w, r)
	})
}

// recovered turns a handler's panic into a 500 that costs one request.
func (a *api) recovered(w http.ResponseWriter, r *http.Request) {
	v := recover()
	if v == nil {
		return
	}
	if err, ok := v.(error); ok && errors.Is(err, http.ErrAbortHandler) {
		panic(v)
	}
	a.Logger.LogAttrs(r.Context(), slog.LevelError, "request handler panicked",
		slog.String("request_id", w.Header().Get("X-Request-Id")), slog.String("method", r.Method), slog.String("path", r.URL.Path),
		slog.Any("panic", v), slog.String("stack", string(run.Caught("request", v).Stack)))
	writeDetail(w, http.StatusInternalServerError)
}

// healthCheck says whether OPTIONS is a load balancer's question for this node's
// health, not a browser's for CORS. HAProxy asks so unless it is told another method,
// and asks for / unless it is told a path: that is made /readyz.
func healthCheck(r *http.Request) bool {
	if r.Header.Get("Access-Control-Request-Method") != "" {
		return false
	}
	if r.URL.Path == "/" {
		r.URL.Path = "/readyz"
	}
	return r.URL.Path == "/livez" || r.URL.Path == "/readyz"
}

// effectiveMethod applies a POST body's _method and answers HEAD as GET: the
// server leaves out the body of an answer to HEAD by itself. Of OPTIONS only health
// checks come here.
func effectiveMethod(method string, p params) string {
	if method == http.MethodHead || method == http.MethodOptions {
		return http.MethodGet
	}
	if method != http.MethodPost {
		return method
	}
	override, _ := p.body["_method"].(string)
	switch m := strings.ToUpper(override); m {
	case http.MethodPut, http.MethodPatch, http.MethodDelete:
		return m
	}
	return method
}

// normalizePath makes all spellings of a path one, which is answered, not redirected:
// /room/, //room, /r%6Fom and /room. RawPath, if there is any, is what the router
// matches. Only %2F needs it: that belongs to an id, and / does not.
func normalizePath(u *url.URL) {
	if !strings.Contains(strings.ToUpper(u.RawPath), "%2F") {
		u.Path, u.RawPath = trimSlashes(u.Path), ""
		return
	}
	parts := strings.Split(trimSlashes(u.RawPath), "/")
	for i, part := range parts {
		text, err := url.PathUnescape(part)
		if err != nil {
			return // not from net/http, which has unescaped it before
		}
		// The router unescapes ids as if they were of a query, where + is a space.
		parts[i] = strings.ReplaceAll(url.QueryEscape(text), "+", "%20")
	}
	u.RawPath = strings.Join(parts, "/")
	u.Path, _ = url.PathUnescape(u.RawPath) // it was escaped just now
}

func trimSlashes(path string) string {
	for strings.Contains(path, "//") {
		path = strings.ReplaceAll(path, "//", "/")
	}
	trimmed := strings.TrimRight(path, "/")
	if trimmed == "" {
		return "/"
	}
	return trimmed
}
