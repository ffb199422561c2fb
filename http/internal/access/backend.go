package access

import (
	"context"
	"errors"

	"github.com/fjord-media/fjord/internal/rules/devmode"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
)

// InvalidToken is the fault of a bearer that is neither the API token nor a valid key.
const InvalidToken = "Invalid token"

// Unverified is the fault of a key that another node may have. It is no refusal, and the request can be retried.
const Unverified = "This node cannot verify the key yet; retry the request"

// Backend returns the caller that has a bearer token, or what is wrong with that. With a fault, the caller has at most a name.
func Backend(ctx context.Context, bearer, client, apiToken string, old OldToken, keys *projects.Registry) (_ project.Caller, fault string) {
	caller := project.Operator()
	switch {
	case SameToken(bearer, apiToken):
	case old.Accepts(bearer, client):
		caller.Key = "old-" + caller.Key
	default:
		key, err := keys.Authenticate(ctx, bearer)
		if errors.Is(err, projects.ErrUnverified) {
			return project.Caller{}, Unverified
		} else if err != nil {
			return project.Caller{Key: keys.RevokedName(project.KeyOfSecret(bearer))}, InvalidToken
		}
		return key.Caller(), ""
	}

	if fault := devmode.TokenRefusal(ctx); fault != "" {
		return project.Caller{}, fault
	}
	return caller, ""
}
