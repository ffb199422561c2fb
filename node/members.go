package node

import "github.com/fjord-media/fjord/node/dist"

// Members lists the connected nodes that this one shares process groups with, sorted: the
// visible ones, and the hidden ones if both sides have Options.Mesh. A node with Options.Mesh
// returns them for erlang:nodes(members), which is badarg on all other nodes.
func (n *Node) Members() []string {
	return n.nodes(func(l *link) bool { return !l.hidden() || l.mesh() })
}

// Member reports whether the peer is, or was, one of Node.Members.
func (e NodeEvent) Member() bool { return !e.Hidden || e.Mesh }

// Mesh reports whether the node has Options.Mesh.
func (n *Node) Mesh() bool { return n.opts.Mesh }

// mesh reports whether both sides have Options.Mesh.
func (l *link) mesh() bool { return l.peer.Flags.Has(dist.Mesh) }
