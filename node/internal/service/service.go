// Package service connects the node's services in other packages, such as pg, to the node's supervision.
package service

import (
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/node"
)

// Fail returns the function that stops n after a failure of a service. See node.Node.Failed.
func Fail(n *node.Node) func(error) { return run.GroupOf(n).Fail }
