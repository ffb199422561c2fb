package httpapi

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/http/internal/fields"
	"github.com/fjord-media/fjord/http/token"
)

// JoinPolicy refuses correctly signed join tokens that may be meant for another service, or that
// have a misspelled claim, without which they could grant more.
type JoinPolicy struct {
	Audience string // if set, the claim aud must name it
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

	problems := p.problems(j.Raw)
	if len(problems) > 0 {
		return j, token.ClaimError(problems[0])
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
	known.DropUnknownNulls(raw.Claims)

	names := map[string]any{} // without the values, which readJoin checks
	for name := range raw.Claims {
		names[name] = nil
	}
	return append(problems, known.Faults(names, "aud", "iss", "jti", "nbf")...)
}
