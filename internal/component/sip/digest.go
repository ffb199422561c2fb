package sip

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/emiago/sipgo/sip"
	"github.com/icholy/digest"
)

// maxChallenges allows for a proxy, a server behind it, and a stale nonce at each.
const maxChallenges = 4

// authenticate retries the request if the response has a challenge that it can answer (RFC 3261 §22).
func (t *transaction) authenticate(r *sip.Response) bool {
	challenged := r.StatusCode == sip.StatusUnauthorized || r.StatusCode == sip.StatusProxyAuthRequired
	permitted := t.authenticates == nil || slices.Contains(t.authenticates, t.request.method)
	if !challenged || !permitted || t.abandoned || t.request.method == sip.CANCEL || t.retries == maxChallenges || !t.learnChallenges(r) {
		return false
	}
	t.retries++
	t.request.credentials = nil
	for key, challenge := range t.challenges {
		t.uses[challenge.Nonce]++
		answer, err := digest.Digest(challenge, digest.Options{
			Method: string(t.request.method), URI: t.request.target.String(), Count: t.uses[challenge.Nonce],
			Username: cmp.Or(t.account.authUsername, t.account.username), Password: t.account.password,
			GetBody: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(t.request.sdp)), nil },
		})
		if err != nil {
			return false
		}
		name, _, _ := strings.Cut(key, " ")
		t.request.credentials = append(t.request.credentials, sip.NewHeader(name, answer.String()))
	}
	t.send()
	return true
}

// learnChallenges keeps the first supported challenge of each realm. It reports whether one is
// new or stale: any other repetition means that the password is wrong.
func (t *transaction) learnChallenges(r *sip.Response) (retry bool) {
	seen := map[string]bool{}
	for name, answer := range map[string]string{"WWW-Authenticate": "Authorization", "Proxy-Authenticate": "Proxy-Authorization"} {
		for _, h := range r.GetHeaders(name) {
			challenge, err := digest.ParseChallenge(h.Value())
			if err != nil || !digest.CanDigest(challenge) || len(seen) == maxChallenges {
				continue
			}
			for i, qop := range challenge.QOP { // as in "auth-int, auth"
				challenge.QOP[i] = strings.TrimSpace(qop)
			}
			if key := answer + " " + challenge.Realm; !seen[key] {
				retry = retry || t.challenges[key] == nil || challenge.Stale
				seen[key], t.challenges[key] = true, challenge
			}
		}
	}
	return retry
}
