// Package roomrecord is one room: its rules, the events that follow from its changes, its timeouts and its
// stored form. It has no lock, goroutine or clock. The actor of a local room owns a Record, and so does
// the replica for each spanning room.
//
// A room is a set of registers that merge, so copies end up equal in whatever order they meet. A rule
// writes registers through an Edit. The Edit derives the events from the difference, and leaves all
// Effects to its caller.
//
// Header, Peer, Update and the types in them go between nodes and to disks as JSON. Their fields may be
// added to, but not renamed. What they point to is never changed in place.
package roomrecord
