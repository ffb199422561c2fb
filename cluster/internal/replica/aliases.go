package replica

import "github.com/fjord-media/fjord/internal/rooms/roomrecord"

// The types of package roomrecord that the methods of a Replica take and return.
type (
	// Node is one run of a node.
	Node = roomrecord.Node
	// Stamp is a reading of the logical clock.
	Stamp = roomrecord.Stamp
	// Header is a room without its members.
	Header = roomrecord.Header
	// Peer is the record of a peer.
	Peer = roomrecord.Peer
	// Presence is the record of a peer's connection.
	Presence = roomrecord.Presence
	// Track is the record of a track.
	Track = roomrecord.Track
	// Components are those that run on one node.
	Components = roomrecord.Components
	// Component is the record of a component.
	Component = roomrecord.Component
	// Update is some or all records of a room.
	Update = roomrecord.Update
	// Notification is an event with its audience.
	Notification = roomrecord.Notification
)
