// Package devmode keeps the public credentials of a server without an API token on its machine. A
// loopback listener is not enough for that, because a proxy or a tunnel connects from loopback too.
package devmode

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"

	"github.com/fjord-media/fjord/internal/base/logx"
)

// tokenRefusal must fit into the close frame of a websocket, which has 123 bytes for it.
const tokenRefusal = "The development token is accepted only from this machine: set FJ_SERVER_API_TOKEN to a secret of your own"

type refusalKey struct{}

// Guard has TokenRefusal refuse the requests that come from elsewhere.
//
// publicKey names a setting whose key is public too, or is empty. Anyone can sign tokens for most
// routes with such a key, so Guard then refuses those requests itself, except for health checks.
func Guard(next http.Handler, publicKey string, log *slog.Logger) http.Handler {
	warnings := logx.NewRepeats(log)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		evidence := remoteEvidence(r)
		if evidence == "" {
			next.ServeHTTP(w, r)
			return
		}
		refuse := func(text string) string {
			warnings.Log(slog.LevelWarn, text, text, "evidence", evidence)
			return text
		}
		if publicKey == "" || r.URL.Path == "/livez" || r.URL.Path == "/readyz" {
			next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), refusalKey{}, refuse)))
			return
		}
		text := refuse("This development server has a public key, and accepts requests only from this machine: set FJ_SERVER_API_TOKEN and " +
			publicKey + " to secrets of your own")
		w.Header().Set("Content-Type", "application/json; charset=utf-8")
		w.WriteHeader(http.StatusForbidden)
		_ = json.NewEncoder(w).Encode(map[string]string{"errors": text}) // the client may be gone
	})
}

// TokenRefusal takes the context of a request whose API token has matched. It logs and returns why
// that token is refused, or returns "".
func TokenRefusal(ctx context.Context) string {
	if refuse, ok := ctx.Value(refusalKey{}).(func(string) string); ok {
		return refuse(tokenRefusal)
	}
	return ""
}
