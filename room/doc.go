// Package room is the product's domain: rooms, peers, components. It knows
// neither HTTP nor Erlang nor RTP. It is a part of Fjord's server, not of its library.
package room
