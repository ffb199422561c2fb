package server

import (
	"errors"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/node"
)

func TestOtherNodesBeforeTheClusterHasStarted(t *testing.T) {
	var others otherNodes
	others.node.Store(&node.Node{})
	if _, err := others.Ask(t.Context(), "b@host", "request", nil); !errors.Is(err, room.ErrUnreachable) {
		t.Errorf("a request to one node: %v", err)
	}
	if replies := nodes.Replies(t.Context(), &others, "request", nil); replies != nil || others.Others() != nil || others.margin() != 0 {
		t.Errorf("replies %v, others %v, margin %v", replies, others.Others(), others.margin())
	}
	if others.Lost(nodes.Run{Node: "b@host", Creation: 1}) {
		t.Error("a node that has not joined the cluster takes another for lost")
	}
}
