package mesh

import (
	"context"
	"errors"
	"log/slog"

	"github.com/fjord-media/fjord/node"
)

// linkLog writes the lines about links that users look for, in the shape of
// libcluster: "[libcluster:TOPOLOGY] connected to :f1@localhost".
type linkLog struct {
	log      *slog.Logger
	topology string // epmd_cluster or cluster
}

// The topologies as manuals print them for NODES_LIST, and as the original
// prints it for DNS.
const (
	TopologyNodesList = "epmd_cluster"
	TopologyDNS       = "cluster"
)

func (l linkLog) prefix() string { return "[libcluster:" + l.topology + "] " }

func (l linkLog) connected(name string) {
	l.log.Info(l.prefix() + "connected to " + node.InspectName(name))
}

func (l linkLog) accepted(name string) {
	l.log.Info(l.prefix() + "accepted connection from " + node.InspectName(name))
}

// disconnected logs the end of a link. That of a hidden node, such as a tool's,
// is no reason to warn.
func (l linkLog) disconnected(name string, reason error, hidden bool) {
	level := slog.LevelWarn
	if hidden {
		level = slog.LevelInfo
	}
	l.log.Log(context.Background(), level, l.prefix()+"disconnected from "+node.InspectName(name)+": "+linkEnd(name, reason))
}

// linkEnd says why a link has ended.
func linkEnd(name string, reason error) string {
	text := reasonOf(reason).about(name)
	if errors.Is(reason, node.ErrIdle) {
		text += ". Unless it has stopped, set FJ_DIST_NET_TICKTIME to its value"
	}
	return text
}

// otherName logs that a name is another one of a node.
func (l linkLog) otherName(name, owner string) {
	l.log.Info(l.prefix() + node.InspectName(name) + " is another address of " + node.InspectName(owner))
}

func (l linkLog) substituted(name, other string) {
	l.log.Info(l.prefix() + "using " + node.InspectName(other) + " in place of " + node.InspectName(name) + ", which its host does not run")
}

// unsteady logs that links to a node keep ending soon after they came up.
func (l linkLog) unsteady(name string, reason error, ended int) {
	l.log.Warn(l.prefix()+"links with "+node.InspectName(name)+" keep ending soon after they came up: "+linkEnd(name, reason)+
		". Another machine may have this node's FJ_DIST_NODE_NAME: fjord check on the other node then prints both addresses"+
		". BEAM nodes with libcluster's DNS strategy also disconnect a node that DNS does not name, such as a pod that is not ready. This is logged once an hour", "links", ended)
}

// failed logs a dial that failed. A node that nobody listed (learned from
// another one) is no reason to warn.
func (l linkLog) failed(name string, reason Reason, wanted bool) {
	level := slog.LevelInfo
	if wanted {
		level = slog.LevelWarn
	}
	l.log.Log(context.Background(), level, l.prefix()+"unable to connect to "+node.InspectName(name)+": "+reason.about(name))
}
