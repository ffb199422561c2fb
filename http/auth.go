package httpapi

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/http/internal/audit"
	"github.com/fjord-media/fjord/internal/rules/devmode"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
)

// refusalPause slows a client that repeats each refused request at once, which would take the CPU from other projects.
const refusalPause = 10 * time.Millisecond

// credentials check the bearer token of a backend.
type credentials struct {
	Token    string
	OldToken OldToken
	Projects *projects.Registry
}

// authenticate returns the caller of a request, or what is wrong with its token. There must be one
// Authorization header, exactly "Bearer <token>". The scheme is case-sensitive, as in Fishjam.
func (a credentials) authenticate(r *http.Request) (_ project.Caller, fault string) {
	headers := r.Header.Values("Authorization")
	if len(headers) != 1 {
		return project.Caller{}, "Missing token"
	}
	token, ok := strings.CutPrefix(headers[0], "Bearer ")
	if !ok {
		return project.Caller{}, "Missing token"
	}
	return access.Backend(r.Context(), token, r.RemoteAddr, a.Token, a.OldToken, a.Projects)
}

// callerOf is the backend that has sent a request, or what is wrong with its token.
func callerOf(r *http.Request) (_ project.Caller, fault string) {
	if x := exchangeOf(r); x != nil {
		return x.caller, x.fault
	}
	return project.Caller{}, "Missing token"
}

// bearer lets a request pass whose token or key may use its route.
func bearer(c *gin.Context) {
	if _, fault := callerOf(c.Request); fault != "" {
		abortUnauthorized(c, fault)
	} else if refusal := routeRefusal(c); refusal != "" {
		c.Abort()
		writeError(c.Writer, http.StatusForbidden, refusal)
	}
}

// withinRate responds to a project that sends too many requests, before their bodies are read.
func (a *api) withinRate(w http.ResponseWriter, r *http.Request, caller project.Caller) bool {
	if a.Projects.AllowRequest(caller.Project) {
		return true
	}

	p, _ := a.Projects.Get(caller.Project)
	time.Sleep(refusalPause)
	values := commonValues(requestID(r))
	setCommonHeaders(w.Header(), values[:])
	w.Header().Set("Retry-After", "1")
	writeError(w, http.StatusTooManyRequests, fmt.Sprintf("The project may send %d requests per second; its operator can raise maxRequestsPerSecond", p.Rate()))

	route, _, _ := strings.Cut(strings.TrimLeft(r.URL.Path, "/"), "/") // the rest may have a signature
	a.Audit.Write(audit.Entry{Key: caller.Key, Project: caller.Project, Remote: r.RemoteAddr, Method: r.Method, Target: "/" + route, Status: http.StatusTooManyRequests})
	return false
}

func abortUnauthorized(c *gin.Context, text string) {
	c.Abort()
	if text == access.Unverified {
		c.Header("Retry-After", "1")
		writeError(c.Writer, http.StatusServiceUnavailable, text)
		return
	}

	if text == devmode.LocalRefusal {
		advise(c.Writer, defaultPortAdvice)
	} else {
		advise(c.Writer, apiTokenAdvice)
	}
	writeError(c.Writer, http.StatusUnauthorized, text)
}

// pageMay answers requests of pages that may not use this server.
func (a *api) pageMay(w http.ResponseWriter, r *http.Request) bool {
	if a.Pages == nil || a.Pages.Allows(r) {
		return true
	}
	values := commonValues(requestID(r)) // without them the page would not see why
	setCommonHeaders(w.Header(), values[:])
	advise(w, defaultPortAdvice+"; a page on another host then still needs FJ_CHECK_ORIGIN for its websockets")
	writeError(w, http.StatusForbidden, "This web page may not use this server, whose token is known: "+a.Pages.Advice())
	return false
}
