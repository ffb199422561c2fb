package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"syscall"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// moveTargets are those to which calls may move.
func moveTargets(r httpapi.ClusterReport) []httpapi.ClusterNode {
	return slices.DeleteFunc(slices.Clone(r.Nodes), func(n httpapi.ClusterNode) bool {
		return !slices.ContainsFunc(r.Trunks, func(t overview.Trunk) bool { return t.To == n.Node && t.State == overview.LinkUp })
	})
}

// whyNoTarget explains a report in which no trunk is up.
func whyNoTarget(r httpapi.ClusterReport) string {
	for _, n := range r.Nodes {
		switch at := slices.IndexFunc(r.Trunks, func(t overview.Trunk) bool { return t.To == n.Node }); {
		case n.State != overview.LinkUp || n.Kind != "fjord":
		case at < 0:
			return n.Node + " does not run with FJ_ROOM_ROUTING=spanning"
		default:
			return fmt.Sprintf("the trunk to %s is down: %s", n.Node, r.Trunks[at].Reason)
		}
	}
	return "no other Fjord node is connected"
}

// stalledPolls is how many polls without progress outlast a move and its first retry.
const stalledPolls = int(8 * time.Second / drainPause)

// whyStalled explains a drain with moves that makes no progress.
func whyStalled(r httpapi.ClusterReport) string {
	cause := "The remaining peers cannot move, or their moves fail; the server's log names each failure."
	switch {
	case len(moveTargets(r)) == 0:
		cause = "No room can move: " + whyNoTarget(r) + "."
	case r.Peers == 0:
		cause = "A phone call keeps its room here, no other node can continue the components (compare releases and FJ_COMPONENTS_USED), or all other nodes are draining too."
	}
	return cause + " To limit the wait, run this command again with --timeout."
}

// checkMoveAddresses refuses to send clients to addresses on which nothing listens: the old node would
// exit before any of them finds that out. Only a refused connection counts, since this machine may
// not reach what clients do.
func checkMoveAddresses(ctx context.Context, r httpapi.ClusterReport) error {
	var refusing []string
	for _, n := range moveTargets(r) {
		address, _, _ := strings.Cut(n.Address, "/")
		conn, err := (&net.Dialer{Timeout: 300 * time.Millisecond}).DialContext(ctx, "tcp", address)
		if err == nil {
			_ = conn.Close()
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return nil
		}
		refusing = append(refusing, fmt.Sprintf("%s (%s)", n.Address, n.Node))
	}
	if refusing == nil {
		return nil
	}
	return fmt.Errorf("the server does not drain: clients would reconnect to %s, where nothing listens. Correct FJ_HOST there, or set FJ_PEER_HOST",
		strings.Join(refusing, " or "))
}
