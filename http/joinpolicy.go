package httpapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/http/internal/fields"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
)

// JoinPolicy refuses correctly signed join tokens that may be meant for another service, or that
// have a misspelled claim, without which they could grant more.
type JoinPolicy struct {
	Audience string // if set, the claim aud must name it
	optional bool   // unless a token has no such claim
}

// verify reads a token that FJ_JOIN_KEY has signed, or the key of a project that it names.
func (a *Admission) verify(ctx context.Context, text string) (token.Join, error) {
	var id string
	if token.IsJoin(text) {
		id = project.KeyOfToken(text)
	}
	if id == "" && len(a.Keys) == 0 && a.Projects.Any() {
		return token.Join{}, token.ClaimError("'iss' must be the id of a project's key; this server has no FJ_JOIN_KEY")
	} else if id == "" {
		return a.Policy.verify(a.Keys, text)
	}

	key, err := a.Projects.Key(ctx, id)
	if errors.Is(err, projects.ErrUnverified) {
		return token.Join{}, err
	} else if err != nil {
		return token.Join{}, token.ClaimError("the key of 'iss' is revoked, or does not exist")
	}

	// No other service has a project's key, so its tokens need no audience.
	policy := a.Policy
	policy.optional = true
	j, err := policy.verify(token.JoinKeys{[]byte(key.Secret)}, text)
	switch {
	case j.Raw == nil:
		return j, token.ClaimError("it is not signed with HS256 and the secret of the key of 'iss'")
	case key.ReadOnly:
		return token.Join{}, token.ClaimError("the key of 'iss' is read-only")
	case j.Room != "":
		j.Room = key.Project.Room(j.Room)
	}

	if create, isObject := j.Create.(map[string]any); isObject && create["roomId"] != nil {
		create["roomId"] = key.Project.Room(fmt.Sprint(create["roomId"]))
	}
	return j, err
}

// verify is token.JoinKeys.Verify with the policy's checks. Their errors precede token.ErrExpired,
// so that a token gains nothing by expiring.
func (p JoinPolicy) verify(keys token.JoinKeys, text string) (token.Join, error) {
	j, err := keys.Verify(text, time.Now())
	if j.Raw == nil {
		return j, err
	}
	needsAudience := p.Audience != "" && (!p.optional || j.Raw.Claims["aud"] != nil)
	if needsAudience && !namesAudience(j.Raw.Claims["aud"], p.Audience) {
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
