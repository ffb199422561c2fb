// Package budget bounds the rate at which one client makes a node work. docs/reference/limits.md states
// the budgets, and what happens beyond each.
package budget

import (
	"runtime"
	"time"
)

// Kind is what a budget counts.
type Kind int

// Browsers do not slow down when their websocket is read slowly, so a steady excess there would delay
// their pings without end. Therefore the reader of a client's websocket waits only for its total
// volume, and for requests that SDKs send one at a time. The media node applies the other budgets.
const (
	// Messages are those of a websocket, with its pings and pongs.
	Messages Kind = iota
	// Bytes are theirs.
	Bytes
	// Joins include resumes.
	Joins
	// Negotiations are offers and answers, and HTTP requests about a session.
	Negotiations
	// Publications are requests for a new track.
	Publications
	// Subscriptions are announced changes of who may subscribe to a track.
	Subscriptions
	// AgentBytes replace Messages and Bytes for an agent, which uploads minutes of speech at once.
	AgentBytes
	// Updates are announced changes of metadata, mutes and layers.
	Updates
	// Packets are the messages of data channels.
	Packets
	// Deliveries are the datagrams that carry those to their receivers.
	Deliveries
	// RoomUpdates are the announced changes of all of a room's endpoints, once for each receiver. See Ledger.Room.
	RoomUpdates
	kinds
)

// Announcement is what a small change costs of Updates or Subscriptions. A large one costs more, in fractions of this.
const Announcement = 100

// Each rate but that of Joins allows one call for each video frame, at 60 frames a second.
var budgets = [kinds]struct {
	name string
	Limit
	// ofRoom marks a budget that a room's clients share. Its debt lasts maxWait at most; see Ledger.Room.
	ofRoom bool
}{
	Messages:      {name: "messages", Limit: Limit{500, 1000}},
	Bytes:         {name: "bytes", Limit: Limit{2 << 20, 8 << 20}},
	Joins:         {name: "joins", Limit: Limit{2, 60}},
	Negotiations:  {name: "negotiations", Limit: Limit{60, 200}},
	Publications:  {name: "publications", Limit: Limit{60, 300}},
	Subscriptions: {name: "subscriptions", Limit: Limit{60 * Announcement, 300 * Announcement}},
	AgentBytes:    {name: "agent_bytes", Limit: Limit{4 << 20, 32 << 20}},
	Updates:       {name: "updates", Limit: Limit{100 * Announcement, 400 * Announcement}},
	Packets:       {name: "packets", Limit: Limit{10_000, 20_000}},
	// 30,000 a second can take most of a core.
	Deliveries:  {name: "deliveries", Limit: Limit{15_000 * min(runtime.GOMAXPROCS(0), 2), 60_000}},
	RoomUpdates: {name: "room_updates", Limit: Limit{100_000, 300_000}, ofRoom: true},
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

// Forgive reduces the debt to what takes a time to repay.
func (b *Bucket) Forgive(l Limit, longest time.Duration, now time.Time) {
	if excess := b.Delay(l, now) - longest; excess > 0 {
		b.fullAt = b.fullAt.Add(-excess)
	}
}

// Delay is the time until the bucket is no longer overdrawn.
func (b *Bucket) Delay(l Limit, now time.Time) time.Duration {
	if b.fullAt.Before(now) {
		return 0
	}
	return max(0, b.fullAt.Sub(now)-l.duration(l.Burst))
}
