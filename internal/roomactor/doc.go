// Package roomactor runs the rooms of one node: an actor for each room, connected peer and component.
// Local is their room.Service. The package knows neither HTTP nor Erlang nor RTP.
package roomactor
