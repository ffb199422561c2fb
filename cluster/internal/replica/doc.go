// Package replica is one node's copy of all spanning rooms, as a state machine without sockets,
// goroutines or a clock.
//
// A room is a set of records that merge: in whatever order and however often copies meet, they
// end up equal. So a takeover needs no vote, and the end of a network partition no special case.
//
// A room has one owner node per side of a partition. The owner runs its timers and records what the
// media nodes of its peers report. Every other node is a standby. Older names, and the fields that
// cross between nodes, call the owner `Home`, a media node `Seat`, and a standby `heir`.
//
// A Replica has two parts with their own state, Streams and Tombstones. Their files begin with their names.
//
// Notifications are not sent between replicas. Each derives them from the changes of its own copy,
// so its listeners get a valid history, with each event once. Webhooks come from the node that made
// the change; package outbox delivers them.
package replica
