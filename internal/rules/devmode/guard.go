// Package devmode keeps the public credentials of a trial on its machine if it has no API
// token, and otherwise on its private network. The connection's address is not enough for that, because
// a proxy or a tunnel connects from nearby.
package devmode

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"

	"github.com/fjord-media/fjord/internal/base/logx"
)

// The refusals must fit into the close frame of a websocket, which has 123 bytes for them.
const (
	// LocalRefusal is that of a server without an API token.
	LocalRefusal    = "The development token is accepted only from this machine: set FJ_SERVER_API_TOKEN to a secret of your own"
	internetRefusal = "The development token is refused from public addresses: set FJ_SERVER_API_TOKEN to a secret of your own"
)

type refusalKey struct{}

// Trial describes a server with the token development.
type Trial struct {
	// OnlyLocal refuses every other machine. Otherwise only those with public addresses are refused.
	OnlyLocal bool
	// PublicKey names a setting whose key is public too, or is empty.
	PublicKey string
}

// Guard has TokenRefusal refuse the requests that come from too far away.
//
// Anyone can sign tokens for most routes with a public key, so Guard then refuses those requests
// itself, except for health checks.
func Guard(next http.Handler, trial Trial, log *slog.Logger) http.Handler {
	evidenceOf, tokenRefusal, served := internetEvidence, internetRefusal, "private addresses"
	if trial.OnlyLocal {
		evidenceOf, tokenRefusal, served = remoteEvidence, LocalRefusal, "this machine"
	}

	warnings := logx.NewRepeats(log)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		evidence := evidenceOf(r)
		if evidence == "" {
			next.ServeHTTP(w, r)
			return
		}

		logged := func(text string) string {
			warnings.Log(slog.LevelWarn, text, text, "evidence", evidence)
			return text
		}
		if trial.PublicKey == "" || r.URL.Path == "/livez" || r.URL.Path == "/readyz" {
			refuse := func() string { return logged(tokenRefusal) }
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), refusalKey{}, refuse)))
			return
		}

		forbid(w, logged("This development server has a public key, and accepts requests only from "+served+": set FJ_SERVER_API_TOKEN and "+
			trial.PublicKey+" to secrets of your own"))
	})
}

// KeepPrivate responds to the requests from public addresses with a refusal. It is for a port without a token.
func KeepPrivate(next http.Handler, refusal string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if internetEvidence(r) != "" {
			forbid(w, refusal)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func forbid(w http.ResponseWriter, text string) {
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.WriteHeader(http.StatusForbidden)
	_ = json.NewEncoder(w).Encode(map[string]string{"errors": text}) // the client may be gone
}

// TokenRefusal takes the context of a request whose API token has matched. It logs and returns why
// that token is refused, or returns "".
func TokenRefusal(ctx context.Context) string {
	if refuse, ok := ctx.Value(refusalKey{}).(func() string); ok {
		return refuse()
	}
	return ""
}
