// Package cluster decides who the members are, how loaded they are and where a room lives. It is a
// part of Fjord's server; package beam is the library for Erlang distribution.
//
//   - Membership. Discovery strategies (NODES_LIST, DNS, GOSSIP, KUBERNETES) publish sets of node
//     names; one reconciler dials what is wanted and not linked, learns further
//     nodes from those it meets, and never closes a link: one disconnect can
//     tear a healthy BEAM cluster into pieces.
//   - Placement and routing. Router implements room.Service for the whole cluster. It creates a room
//     on the member with the least load, in the words of Fishjam 0.6.3, and passes other requests on.
//   - Failover. A room is on one node by default. The rooms of a node that is gone are announced as
//     crashed, once, when its end is proved.
//   - Spanning rooms. With Options.Spanning, every node has a replica of each room and serves its peers.
//     Another node takes over the rooms of one that dies, and a node that drains moves its calls.
//   - Gateway. Ergo actors are exposed under the registered names that BEAM nodes call.
//
// This package has the start, the supervisor tree, the discovery actors and the exported API. Each other
// job is a package below cluster/internal; docs/develop/architecture.md lists them.
package cluster
