// Package room is the product's domain: rooms, peers, components. It knows
// neither HTTP nor Erlang nor RTP.
package room
