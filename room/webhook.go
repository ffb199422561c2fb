package room

// Webhook is an event that is ready to be posted, by whichever node. It goes between nodes as JSON:
// fields may be added, but not renamed.
type Webhook struct {
	ID    string // lets a receiver detect duplicates
	Room  ID
	URL   string
	Body  []byte
	Final bool `json:",omitzero"` // the end of a room or of a recording: dropped last when queues are full
}
