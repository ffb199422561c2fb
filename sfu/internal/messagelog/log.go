// Package messagelog keeps the recent messages of rooms, for clients that join again, and copies them
// between nodes. It has no clock, lock or socket.
//
// The messages that one node accepts for one room are a stream, numbered from 1. Every log takes a
// stream in order, so one number for each stream describes what a node or a client has.
package messagelog

import (
	"encoding/json"
	"maps"
	"slices"
	"time"
)

const (
	// Retention covers an absence of two minutes, and the time to notice it and to join again.
	Retention = 3 * time.Minute
	// maxRoomBytes lets a whole log fit into the send queue of a websocket.
	maxRoomBytes = 3 << 20
	// Above maxNodeBytes, each room keeps only minRoomBytes.
	maxNodeBytes  = 64 << 20
	minRoomBytes  = 32 << 10
	entryOverhead = 768
	maxStreams    = 64
)

// Position is a stream and a number in it.
type Position = [2]uint64

// Cursor has the last position of each stream, with the most recent stream last.
type Cursor []Position

func (c Cursor) last(stream uint64) uint64 {
	for _, p := range c {
		if p[0] == stream {
			return p[1]
		}
	}
	return 0
}

// Lacks reports whether a position follows the last of its stream.
func (c Cursor) Lacks(p Position) bool { return p[1] > c.last(p[0]) }

// Advance reports whether a position is new.
func (c *Cursor) Advance(to Position) bool {
	if !c.Lacks(to) {
		return false
	}
	others := slices.DeleteFunc(*c, func(p Position) bool { return p[0] == to[0] })
	*c = append(others[max(0, len(others)+1-maxStreams):], to)
	return true
}

// Entry is a message. It crosses between nodes as JSON: fields may be added, but not renamed.
type Entry struct {
	Position Position // zero for a message of a node without a log
	ID       uint64
	// Order sorts the messages of all streams alike on every node. It is the time in Unix microseconds, or
	// more, so that it exceeds that of every message which the accepting node had.
	Order    int64  `json:",omitzero"`
	From, To string `json:",omitzero"`
	JSON     json.RawMessage
	// At is when it was accepted, by this node's clock. It crosses as Age, so clocks may differ.
	At  time.Time     `json:"-"`
	Age time.Duration `json:",omitzero"`
}

func (e Entry) size() int { return len(e.JSON) + entryOverhead }

// Log has the messages of all rooms on one node. It outlasts the node's part of a room.
type Log struct {
	newStream func() uint64
	rooms     map[string]*roomLog
	bytes     int
	nodes     []string // see SetNodes
	outgoing  []Packet
}

type roomLog struct {
	id      string
	entries []Entry
	bytes   int
	have    Cursor
	order   int64 // the greatest Entry.Order so far
	usedAt  time.Time
	// The last entries that were dropped for space, here or before this node had them, and the latest Entry.At of those.
	evicted   Cursor
	evictedAt time.Time

	stream, last uint64 // of this node
	followers    map[string]*follower
	waiting      []confirmation
}

// New takes a source of ids that are unique in the cluster, and not 0.
func New(newStream func() uint64) *Log {
	return &Log{newStream: newStream, rooms: map[string]*roomLog{}}
}

func (l *Log) room(id string, now time.Time) *roomLog {
	if l.rooms[id] == nil {
		l.rooms[id] = &roomLog{id: id, stream: l.newStream(), followers: map[string]*follower{}}
	}
	l.rooms[id].usedAt = now
	return l.rooms[id]
}

// excess returns the entries that must go for a new one to fit.
func (l *Log) excess(r *roomLog, e Entry) []Entry {
	limit := maxRoomBytes
	if l.bytes > maxNodeBytes {
		limit = minRoomBytes
	}
	n := 0
	for size := r.bytes + e.size(); size > limit && n < len(r.entries); n++ {
		size -= r.entries[n].size()
	}
	return r.entries[:n]
}

func (l *Log) add(r *roomLog, e Entry) {
	for range l.excess(r, e) {
		r.noteEviction(r.entries[0].Position, r.entries[0].At)
		l.dropOldest(r)
	}
	r.entries, r.order = append(r.entries, e), max(r.order, e.Order)
	r.bytes += e.size()
	l.bytes += e.size()
}

// noteEviction reports whether the position is new.
func (r *roomLog) noteEviction(last Position, at time.Time) bool {
	if at.After(r.evictedAt) { // entries of several nodes are not in the order of their times
		r.evictedAt = at
	}
	return r.evicted.Advance(last)
}

func (l *Log) dropOldest(r *roomLog) {
	r.bytes -= r.entries[0].size()
	l.bytes -= r.entries[0].size()
	r.entries[0] = Entry{}
	r.entries = r.entries[1:]
}

// Append numbers a message of this node. It refuses one that would displace an entry which a node of
// the room lacks, or for which awaited is true. Otherwise done is called once: with true when another
// node has the message or there is none, and with false after confirmLimit.
func (l *Log) Append(room string, e Entry, awaited func(Entry) bool, done func(confirmed bool)) (Entry, bool) {
	r := l.room(room, e.At)
	if slices.ContainsFunc(l.excess(r, e), func(old Entry) bool { return r.undelivered(old) || awaited(old) }) {
		return e, false
	}
	r.last++
	e.Position, e.Order = Position{r.stream, r.last}, max(e.At.UnixMicro(), r.order+1)
	r.have.Advance(e.Position)
	l.add(r, e)
	r.waiting = append(r.waiting, confirmation{number: r.last, since: e.At, done: done})
	l.settle(r, e.At)
	return e, true
}

// Since lists a room's messages from a time on.
func (l *Log) Since(room string, since time.Time) (entries []Entry) {
	r := l.rooms[room]
	if r == nil {
		return nil
	}
	for _, e := range r.entries {
		if !e.At.Before(since) {
			entries = append(entries, e)
		}
	}
	return entries
}

// Rooms lists the ids of the rooms, with the time of the latest message that each has dropped for space.
func (l *Log) Rooms() map[string]time.Time {
	rooms := make(map[string]time.Time, len(l.rooms))
	for id, r := range l.rooms {
		rooms[id] = r.evictedAt
	}
	return rooms
}

// Evicted reports whether messages from a time on may have been dropped for space that a cursor lacks.
func (l *Log) Evicted(room string, since time.Time, has Cursor) bool {
	r := l.rooms[room]
	return r != nil && !r.evictedAt.Before(since) && slices.ContainsFunc(r.evicted, has.Lacks)
}

// Tick expires and repeats. It is due every RetryPeriod, for as long as it reports true.
func (l *Log) Tick(now time.Time) bool {
	maps.DeleteFunc(l.rooms, func(_ string, r *roomLog) bool {
		for len(r.entries) > 0 && now.Sub(r.entries[0].At) > Retention {
			l.dropOldest(r)
		}
		l.settle(r, now)
		l.retry(r, now)
		return now.Sub(r.usedAt) > 2*Retention // its cursor outlasts the copies on other nodes
	})
	return len(l.rooms) > 0
}
