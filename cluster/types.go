package cluster

import "github.com/fjord-media/fjord/cluster/internal/gateway"

// What lets other nodes reach the actors of this one.
type (
	Gateway   = gateway.Gateway   // exposes actors under the registered names that BEAM nodes call
	Envelope  = gateway.Envelope  // what came from another node for an exposed actor
	ExitError = gateway.ExitError // ends an exposed actor with a term as its reason
)
