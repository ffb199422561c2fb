// Package rooms is the layer of one room's record: its rules (roomrecord) and its stored form (roomstore).
// A rule of a room exists here once, for every routing mode. Package roomactor runs these records in
// actors, and package cluster replicates them.
package rooms
