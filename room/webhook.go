package room

// Webhook is an event that is ready to be posted, by whichever node. It goes between nodes as JSON:
// fields may be added, but not renamed.
type Webhook struct {
	ID    string // by which a receiver knows a repeat
	Room  ID
	URL   string
	Body  []byte
	Final bool `json:",omitzero"` // it tells of the room's end
}
