// Package state is the layer of the state file and its copies on other nodes. Package statestore owns the file,
// and package nodes is the interface through which a feature asks other nodes.
//
// A new kind of record that every node needs is a sharedrecord.Table or a sharedrecord.Set, which its feature
// opens.
package state
