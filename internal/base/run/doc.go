// Package run starts every goroutine and timer of Fjord, and decides what a panic in one costs.
// arch_test.go checks that no other package starts one, or recovers a panic without counting it.
//
// The place that starts a goroutine or a timer chooses one of three fates for a panic:
//
//   - It ends its owner: a packet, request, connection, peer, component or room. See Group.GoOwned,
//     Group.OwnedBy, Group.Recover, Item, Parallel, and the handler of a Timer. Code that parses or serves a
//     client's input always has this fate, so that no input can end the node.
//   - It restarts its loop. See Group.GoRestarting. A loop that keeps failing ends the node.
//   - It ends the node. This is the default, because nothing else repairs state that has no smaller
//     owner. See Group.Go, Group.GoCritical and EndNode.
//
// The work for one room, trunk, event or connection always has the first fate, also inside a permanent
// loop and during the start. Items are stored and copied to other nodes, so a bug that depends on one
// would otherwise end every node, after every restart. The failed item stays stored, blocks no other,
// and is retried only after a wait. Scheduling state under a node-wide lock has no smaller owner.
//
// A loop that only observes never ends the node. See Group.GoObserving.
//
// Only the fjord program exits when its node ends (see Supervise). In a program that imports Fjord's
// packages, the failed group stops, and its owner returns errors.
//
// Code that runs for an owner must release node-wide locks and waiting callers with defer.
package run
