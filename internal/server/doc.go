// Package server wires rooms, media, the cluster and the HTTP API into one node, and
// starts, drains and stops it.
//
// A subsystem with its own state, which joins several layers, is a package below this folder. Package server only
// constructs the subsystems, and states the order in which they start and stop.
package server
