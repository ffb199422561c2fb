// Package room in internal/rooms/roomtype has the values, events, actions and errors of rooms. The public
// package room has an alias of each, so every exported method and field of these types is public.
//
// The two packages have the same name, because programs print and compare the names of events with %T.
package room
