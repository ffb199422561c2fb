package tally

import "sync/atomic"

// shards is how many there are (a power of two): a few for each processor.
const shards = 16

// Set is the counters of a node. The zero value is ready.
type Set struct {
	next   atomic.Uint32
	shards [shards]Shard
}

// Shard picks the counters for somebody who will count.
func (s *Set) Shard() *Shard { return &s.shards[s.next.Add(1)%shards] }

// Shard is a part of the counters. The zero value is ready; all fields only
// grow, and may be changed from any goroutine.
type Shard struct {
	Missing    atomic.Int64 // packets of publishers that had not come when later ones did
	Lost       atomic.Int64 // those of them that never came
	Restored   atomic.Int64 // those that came as retransmissions (RFC 4588)
	Dropped    atomic.Int64 // packets of publishers that were not forwarded: there was too much to do
	Asked      atomic.Int64 // sequence numbers in NACKs to publishers (RFC 4585 §6.2.1)
	Wanted     atomic.Int64 // sequence numbers in NACKs of subscribers
	Repeated   atomic.Int64 // packets that were sent to a subscriber again
	Unreceived atomic.Int64 // packets that subscribers' reports call lost (RFC 3550 §6.4.1)
	Unsent     atomic.Int64 // packets to subscribers that the system did not take
	Unread     atomic.Int64 // packets that a component did not take in time
	KeyFrames  atomic.Int64 // requests of subscribers for key frames (RFC 4585 §6.3.1, RFC 5104 §4.3.1)

	Malformed atomic.Int64 // packets of publishers with a malformed RED payload or dependency descriptor
	Recovered atomic.Int64 // missing audio packets of publishers that RED supplied (RFC 2198)
	Redundant atomic.Int64 // audio packets sent to subscribers with RED
	Refused   atomic.Int64 // retransmissions that exceeded a subscriber's budget or the retry limit
	Paced     atomic.Int64 // video packets that waited in a subscriber's pacer
	Pauses    atomic.Int64 // times that a video was paused for a subscriber's bandwidth

	DataDropped atomic.Int64 // data channel messages that were not sent to a client

	Jitter  Histogram // of publishers' streams (RFC 3550 §6.4.1), once a second each
	Queue   Histogram // how long the oldest packet of a batch waited for its client's goroutine; a sample
	Latency Histogram // from its arrival until all of the batch was sent on; a sample

	_ [64]byte // the neighbour's counters are on another cache line
}

// Sums is what all shards count together.
type Sums struct {
	Missing, Lost, Restored, Dropped, Asked, Wanted, Repeated, Unreceived, Unsent, Unread, KeyFrames int64
	Malformed, Recovered, Redundant, Refused, Paced, Pauses, DataDropped                             int64
	Jitter, Queue, Latency                                                                           Distribution
}

// Sum reads all shards.
func (s *Set) Sum() Sums {
	var t Sums
	for i := range s.shards {
		c := &s.shards[i]
		for total, count := range map[*int64]*atomic.Int64{
			&t.Missing: &c.Missing, &t.Lost: &c.Lost, &t.Restored: &c.Restored, &t.Dropped: &c.Dropped, &t.Asked: &c.Asked,
			&t.Wanted: &c.Wanted, &t.Repeated: &c.Repeated, &t.Unreceived: &c.Unreceived, &t.Unsent: &c.Unsent,
			&t.Unread: &c.Unread, &t.KeyFrames: &c.KeyFrames, &t.Malformed: &c.Malformed, &t.Recovered: &c.Recovered,
			&t.Redundant: &c.Redundant, &t.Refused: &c.Refused, &t.Paced: &c.Paced, &t.Pauses: &c.Pauses, &t.DataDropped: &c.DataDropped,
		} {
			*total += count.Load()
		}
		t.Jitter.add(&c.Jitter)
		t.Queue.add(&c.Queue)
		t.Latency.add(&c.Latency)
	}
	return t
}
