// Package clusterkey derives a cluster's credentials from FJ_CLUSTER_SECRET. Nodes of all
// releases must derive the same values, so the labels and algorithms here never change.
package clusterkey

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
)

// Cookie is the Erlang cookie.
func Cookie(secret string) string { return hex.EncodeToString(derive(secret, "cookie")) }

// SigningKey is the key of peer tokens, invitations and stream keys.
func SigningKey(secret string) string { return hex.EncodeToString(derive(secret, "signing key")) }

// derive reveals neither the secret nor the result for another purpose.
func derive(secret, purpose string) []byte {
	h := hmac.New(sha256.New, []byte(secret))
	h.Write([]byte("fjord cluster " + purpose))
	return h.Sum(nil)
}
