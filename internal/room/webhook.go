package room

// Webhook is an event that is ready to be posted, by whichever node. It goes between nodes as JSON:
// fields may be added, but not renamed.
type Webhook struct {
	ID    string // lets a receiver detect duplicates
	Room  ID
	URL   string
	Body  []byte
	Final bool `json:",omitzero"` // the end of a room, which nodes without an event log drop last
	// Subject is set if a later webhook of the room with the same subject supersedes this one.
	Subject string        `json:",omitzero"`
	Source  WebhookSource `json:",omitzero"`
}

// WebhookSource is a webhook's place in the event log, where the node that delivers it notes that.
type WebhookSource struct {
	Node        string
	Creation    uint32
	Stream, Seq uint64
}

// WebhookState is the progress of a Webhook. It goes between nodes as a number, and only rises.
type WebhookState int

// The states. A webhook may skip the first two.
const (
	// WebhookHeld has failed. Later webhooks of its room may pass it, but only through the same sender.
	WebhookHeld WebhookState = iota + 1
	// WebhookSetAside is retried without an order.
	WebhookSetAside
	// WebhookSettled was delivered, superseded or given up.
	WebhookSettled
)
