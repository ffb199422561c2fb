package httpapi

import (
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/internal/rules/devmode"
)

// apiToken checks the bearer token of the backend.
type apiToken struct {
	Token    string
	OldToken OldToken
}

// bearer lets a request pass that has the token.
func (a apiToken) bearer(c *gin.Context) {
	if fault := a.tokenFault(c.Request); fault != "" {
		abortUnauthorized(c, fault)
	}
}

// tokenFault is what is wrong with the token of a request; empty: nothing. There
// must be one Authorization header, exactly "Bearer <token>". The scheme is
// case-sensitive, as in the original.
func (a apiToken) tokenFault(r *http.Request) string {
	headers := r.Header.Values("Authorization")
	if len(headers) != 1 {
		return "Missing token"
	}
	token, ok := strings.CutPrefix(headers[0], "Bearer ")
	if !ok {
		return "Missing token"
	}
	if !access.SameToken(token, a.Token) && !a.OldToken.Accepts(token, r.RemoteAddr) {
		return "Invalid token"
	}
	return devmode.TokenRefusal(r.Context())
}

func abortUnauthorized(c *gin.Context, text string) {
	c.Abort()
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
