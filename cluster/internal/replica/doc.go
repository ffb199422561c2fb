// Package replica is one node's copy of all spanning rooms, as a state machine without sockets,
// goroutines or a clock.
//
// A room is a set of records that merge: in whatever order and however often copies meet, they
// end up equal. So a takeover needs no vote, and the end of a split no special case.
//
// A room has one home per side of a split. The home runs its timers and writes down what seats
// report; a seat is a node that carries the media of a peer. Every other node is an heir.
//
// Notifications are not sent between replicas. Each derives them from the changes of its own copy,
// so its listeners hear a legal history, each event once. Webhooks come from the node that made the
// change; package outbox delivers them.
package replica
