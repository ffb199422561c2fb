// Package room has the values, events, actions and errors of rooms, and the Service that rooms are reached
// through. Package roomactor runs the rooms of one node, and package cluster those of all.
package room
