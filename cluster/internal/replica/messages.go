package replica

import "github.com/fjord-media/fjord/internal/room"

// These types go between nodes as JSON: their fields may be added to, but not renamed. What they
// point to is never changed in place.

// Report is what a seat tells the home.
type Report struct {
	Room     room.ID
	Peer     string
	Presence Presence
}

// Message goes from one replica to another.
type Message struct {
	Clock  int64
	Update *Update `json:",omitzero"`
	Report *Report `json:",omitzero"`
	// Forwarded marks a Report that another node has passed on.
	Forwarded bool `json:",omitzero"`

	Batch  *Batch `json:",omitzero"`
	Resync bool   `json:",omitzero"` // requests a copy of all rooms
	// Confirm requests a response with Confirmed, which proves that all earlier messages have arrived.
	Confirm   Ticket `json:",omitzero"`
	Confirmed Ticket `json:",omitzero"`
}
