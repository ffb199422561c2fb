// Package discovery finds the names of other nodes: on a list, in DNS, by UDP
// multicast. It links nothing up, and what it no longer finds ends no link.
package discovery

import "context"

// Targets is what a discovery strategy knows at one moment.
type Targets struct {
	// Nodes are full node names, alive@host, in any order. The own name may be
	// among them.
	Nodes []string
	// Complete says that Nodes is all there is. When it is false (a lookup
	// succeeded in part) names published earlier stay wanted.
	Complete bool
	// Prefix, such as "app@", says that the strategy lists every node whose name begins with it.
	// Such a node is gone, not missing, once it is neither listed nor connected.
	Prefix string
}

// Strategy finds nodes. Nothing that it publishes ever ends a link.
type Strategy interface {
	// Name is the strategy's name as in FJ_DIST_STRATEGY_NAME.
	Name() string
	// Run publishes targets until ctx is done or there is nothing more to say;
	// nil means that the last publication stays valid. publish never blocks.
	// An error ends the strategy's actor, whose supervisor starts it again.
	Run(ctx context.Context, publish func(Targets)) error
}
