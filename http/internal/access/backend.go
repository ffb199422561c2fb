package access

import (
	"context"

	"github.com/fjord-media/fjord/internal/rules/devmode"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
)

// InvalidToken is the fault of a bearer that is neither the API token nor a valid key.
const InvalidToken = "Invalid token"

// Backend returns the caller that has a bearer token, or what is wrong with that. With a fault, the caller has at most a name.
func Backend(ctx context.Context, bearer, client, apiToken string, old OldToken, keys *projects.Registry) (_ project.Caller, fault string) {
	caller := project.Operator()
	switch {
	case SameToken(bearer, apiToken):
	case old.Accepts(bearer, client):
		caller.Key = "old-" + caller.Key
	default:
		key, isValid := keys.Authenticate(ctx, bearer)
		if !isValid {
			return project.Caller{Key: keys.RevokedName(project.KeyOfSecret(bearer))}, InvalidToken
		}
		return key.Caller(), ""
	}

	if fault := devmode.TokenRefusal(ctx); fault != "" {
		return project.Caller{}, fault
	}
	return caller, ""
}
