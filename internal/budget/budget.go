// Package budget bounds the rate at which one client makes a node work. A client that exceeds a budget
// is slowed, so none of its messages is lost. docs/reference/limits.md states the budgets.
package budget

import "time"

// Kind is what a budget counts.
type Kind int

// The signaling node charges the kinds up to AgentBytes, and the media node the others.
const (
	// Messages are those of a websocket, with its pings and pongs.
	Messages Kind = iota
	// Bytes are theirs, and those of the state that a request makes the server send back.
	Bytes
	// Joins include resumes.
	Joins
	// Negotiations are offers and answers, and HTTP requests about a session. Other clients'
	// Publications cause offers, so this rate is far higher.
	Negotiations
	// Publications are requests that make the room's other clients negotiate.
	Publications
	// Subscriptions are requests that choose among the room's tracks.
	Subscriptions
	// AgentBytes replace Messages and Bytes for an agent, which uploads minutes of speech at once.
	AgentBytes
	// Updates are changes of state that the room announces, in thousandths of a second.
	Updates
	// Packets are the messages of data channels.
	Packets
	// Deliveries are the datagrams that carry those to their receivers.
	Deliveries
	kinds
)

var budgets = [kinds]struct {
	name string
	Limit
}{
	Messages:      {"messages", Limit{500, 1000}},
	Bytes:         {"bytes", Limit{2 << 20, 8 << 20}},
	Joins:         {"joins", Limit{2, 60}},
	Negotiations:  {"negotiations", Limit{20, 200}},
	Publications:  {"publications", Limit{2, 128}},
	Subscriptions: {"subscriptions", Limit{50, 600}},
	AgentBytes:    {"agent_bytes", Limit{4 << 20, 32 << 20}},
	Updates:       {"updates", Limit{1000, 5000}},
	Packets:       {"packets", Limit{2000, 4000}},
	Deliveries:    {"deliveries", Limit{3000, 6000}},
}

// String is the label of the metric.
func (k Kind) String() string { return budgets[k].name }

// Limit is a rate per second, and the amount that may come at once after a quiet time.
type Limit struct{ Rate, Burst int }

func (l Limit) duration(n int) time.Duration {
	return time.Duration(n) * time.Second / time.Duration(l.Rate)
}

// Bucket is a token bucket that can be overdrawn, so a cost need not be known in advance or fit into the
// burst. The zero value is full.
type Bucket struct{ fullAt time.Time }

// Charge takes an amount.
func (b *Bucket) Charge(l Limit, n int, now time.Time) {
	if b.fullAt.Before(now) {
		b.fullAt = now
	}
	b.fullAt = b.fullAt.Add(l.duration(n))
}

// Delay is the time until the bucket is no longer overdrawn.
func (b *Bucket) Delay(l Limit, now time.Time) time.Duration {
	if b.fullAt.Before(now) {
		return 0
	}
	return max(0, b.fullAt.Sub(now)-l.duration(l.Burst))
}
