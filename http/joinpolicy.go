package httpapi

import (
	"log/slog"
	"slices"
	"time"

	"github.com/fjord-media/fjord/http/internal/fields"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/base/logx"
)

// JoinPolicy handles correctly signed join tokens that may be meant for another service, or that
// have a misspelled claim. The zero value admits them, as earlier releases did.
type JoinPolicy struct {
	Audience string        // if set, the claim aud must name it
	Strict   bool          // refuse a token instead of warning of it
	Warnings *logx.Repeats // nil: none
}

// verify is token.JoinKeys.Verify with the policy's checks. Their errors precede token.ErrExpired,
// so that a token gains nothing by expiring.
func (p JoinPolicy) verify(keys token.JoinKeys, text string) (token.Join, error) {
	j, err := keys.Verify(text, time.Now())
	if j.Raw == nil {
		return j, err
	}
	if p.Audience != "" && !namesAudience(j.Raw.Claims["aud"], p.Audience) {
		return j, token.ClaimError("'aud' must name this server's FJ_JOIN_AUDIENCE")
	}
	for _, problem := range p.problems(j.Raw) {
		if p.Strict {
			return j, token.ClaimError(problem)
		}
		if p.Warnings != nil {
			p.Warnings.Log(slog.LevelWarn, problem, "ignoring part of a join token; FJ_JOIN_STRICT=true would refuse it", "reason", problem)
		}
	}
	return j, err
}

func namesAudience(claim any, audience string) bool {
	list, _ := claim.([]any)
	return claim == audience || slices.Contains(list, any(audience))
}

func (p JoinPolicy) problems(raw *token.RawJoin) []string {
	var problems []string
	if raw.Header["crit"] != nil { // RFC 7515 §4.1.11
		problems = append(problems, "its header has 'crit', and this server supports no extensions")
	}
	if raw.Claims["aud"] != nil && p.Audience == "" { // RFC 7519 §4.1.3
		problems = append(problems, "it has 'aud', and this server has no FJ_JOIN_AUDIENCE")
	}
	known := fields.Of("room", "sub", "iat", "exp", "attributes", "hidden", "replace", "exempt")
	known["permissions"] = describedRoute("POST", "/room/:room_id/peer").Known["permissions"]
	known["create"] = describedRoute("POST", "/room").Known
	names := map[string]any{} // without the values, which readJoin checks
	for name := range raw.Claims {
		names[name] = nil
	}
	return append(problems, known.Warnings(names, "aud", "iss", "jti", "nbf")...)
}
