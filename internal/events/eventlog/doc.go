// Package eventlog keeps a node's notifications, and its copies of other nodes' notifications, in
// the state file. Without a file it keeps them in memory.
//
// Each run of a node appends to a stream of its own, so a crash never causes a position to be used
// twice. A stream is divided into pages of up to 64 records. The page is the unit of disk writes and
// of replication, and only its summary stays in memory.
//
// A record with a webhook URL is pending until some node settles it. A page only gains records and
// settlements, so two copies merge by union, in any order and any number of times.
package eventlog
