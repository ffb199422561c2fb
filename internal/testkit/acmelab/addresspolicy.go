package acmelab

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"slices"
)

const addressProfile = "shortlived"

// addressPolicy adds a rule of Let's Encrypt that Pebble lacks: an order for an address must name addressProfile.
// It also rejects the refused addresses.
func addressPolicy(refused []string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // Pebble rejects what is incomplete or malformed
		r.Body = io.NopCloser(bytes.NewReader(body))

		var signed struct{ Payload string }
		_ = json.Unmarshal(body, &signed)
		payload, _ := base64.RawURLEncoding.DecodeString(signed.Payload)

		var order struct {
			Profile     string
			Identifiers []struct{ Type, Value string }
		}
		_ = json.Unmarshal(payload, &order)

		for _, id := range order.Identifiers {
			if id.Type == "ip" && (order.Profile != addressProfile || slices.Contains(refused, id.Value)) {
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusBadRequest)
				_, _ = io.WriteString(w, `{"type":"urn:ietf:params:acme:error:rejectedIdentifier","detail":"The policy forbids this address"}`)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}
