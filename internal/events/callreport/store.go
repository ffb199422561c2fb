package callreport

import (
	"cmp"
	"container/list"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

const (
	// maxPerRoom bounds a response, and what a client that reconnects in a loop can displace.
	maxPerRoom = 5000
	// overhead is what a record takes beside its JSON, in bytes, if it is the only one of its room.
	overhead = 512
)

// record is a connection that has ended. It is kept encoded, so that its size is known.
type record struct {
	id            string
	room          room.ID
	name, terms   string // see ListedRoom.RoomName and termsOf
	quality       string
	leftAt        time.Time
	own, inferred bool
	json          []byte
	byAge, byRoom *list.Element
}

func (r *record) size() int { return cap(r.json) + len(r.room) + len(r.name) + len(r.terms) + overhead }

// Usage is the state of a node's store.
type Usage struct {
	Bytes, Connections int
	// Evicted counts the connections of this node that were dropped before their retention ended, and
	// EvictedCopies those of other nodes.
	Evicted, EvictedCopies int64
	EvictedUntil           time.Time // when the newest of the former ended
}

// store keeps ended connections within a memory limit. It evicts from the project that has the most, and the rooms
// without a project count as one. Copies from other nodes are evicted first, because their nodes have them too.
type store struct {
	limit     int
	retention time.Duration

	mu       sync.Mutex
	byID     map[string]*record
	rooms    map[room.ID]*list.List
	holdings map[project.ID]*holding
	usage    Usage
	// Usage.EvictedUntil of each project, and of the earlier runs, which counts for all.
	evicted        map[project.ID]time.Time
	evictedEarlier time.Time
}

// holding is the records of one project. It lasts while there are any.
type holding struct {
	own, copies list.List // oldest first
	bytes       int
}

func newStore(limit int, retention time.Duration) *store {
	return &store{
		limit: limit, retention: retention, byID: map[string]*record{}, rooms: map[room.ID]*list.List{},
		holdings: map[project.ID]*holding{}, evicted: map[project.ID]time.Time{},
	}
}

func (h *holding) ages(own bool) *list.List {
	if own {
		return &h.own
	}
	return &h.copies
}

func (s *store) largest() (most *holding) {
	for _, h := range s.holdings {
		if most == nil || h.bytes > most.bytes {
			most = h
		}
	}
	return most
}

func (s *store) evictedUntil(f project.Filter) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f.Only == nil {
		return s.usage.EvictedUntil
	}
	return latest(s.evictedEarlier, s.evicted[*f.Only])
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

func oldest(l *list.List) *record { return l.Front().Value.(*record) }

// add takes the report of an ended connection. Only the real one replaces an inferred one.
func (s *store) add(report room.PeerReport, own bool, now time.Time) {
	text, err := json.Marshal(report)
	if err != nil || report.Connection.LeftAt == nil {
		return
	}
	r := &record{id: report.Connection.ID, room: report.ID, leftAt: *report.Connection.LeftAt, own: own, inferred: report.Inferred, json: text}
	r.name, r.terms, r.quality = report.Connection.RoomName, termsOf(report), connectionRating(report.Connection).Quality
	s.mu.Lock()
	defer s.mu.Unlock()
	if known := s.byID[r.id]; known != nil {
		if !known.inferred || r.inferred {
			return
		}
		s.remove(known)
	}
	if s.rooms[r.room] == nil {
		s.rooms[r.room] = list.New()
	}
	h := cmp.Or(s.holdings[project.Of(r.room)], &holding{})
	s.holdings[project.Of(r.room)] = h
	s.byID[r.id], r.byAge, r.byRoom = r, h.ages(own).PushBack(r), s.rooms[r.room].PushBack(r)
	h.bytes += r.size()
	s.usage.Bytes += r.size()
	if s.rooms[r.room].Len() > maxPerRoom {
		s.evict(oldest(s.rooms[r.room]), now)
	}
	for s.usage.Bytes > s.limit {
		most := s.largest()
		s.evict(oldest(most.ages(most.copies.Len() == 0)), now)
	}
}

func (s *store) evict(r *record, now time.Time) {
	switch s.remove(r); {
	case now.Sub(r.leftAt) >= s.retention:
	case !r.own:
		s.usage.EvictedCopies++
	default:
		owner := project.Of(r.room)
		s.usage.Evicted++
		s.usage.EvictedUntil, s.evicted[owner] = latest(s.usage.EvictedUntil, r.leftAt), latest(s.evicted[owner], r.leftAt)
	}
}

func (s *store) remove(r *record) {
	delete(s.byID, r.id)
	h := s.holdings[project.Of(r.room)]
	h.ages(r.own).Remove(r.byAge)
	if h.bytes -= r.size(); h.bytes == 0 {
		delete(s.holdings, project.Of(r.room))
	}
	if s.rooms[r.room].Remove(r.byRoom); s.rooms[r.room].Len() == 0 {
		delete(s.rooms, r.room)
	}
	s.usage.Bytes -= r.size()
}

func (s *store) expire(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.holdings {
		for _, l := range []*list.List{&h.own, &h.copies} {
			for l.Len() > 0 && now.Sub(oldest(l).leftAt) >= s.retention {
				s.remove(oldest(l))
			}
		}
	}
	maps.DeleteFunc(s.evicted, func(_ project.ID, until time.Time) bool { return now.Sub(until) >= s.retention })
}

func (s *store) has(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byID[id] != nil
}

func (s *store) read() Usage {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.usage.Connections = len(s.byID)
	return s.usage
}

// of returns the connections of a room id. It decodes them outside the lock, which rooms wait for.
func (s *store) of(id room.ID) []room.PeerReport {
	texts := s.encoded(id)
	reports := make([]room.PeerReport, len(texts))
	for i, text := range texts {
		_ = json.Unmarshal(text, &reports[i]) // add has encoded it
	}
	return reports
}

func (s *store) encoded(id room.ID) (texts [][]byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.rooms[id]; l != nil {
		for e := l.Front(); e != nil; e = e.Next() {
			texts = append(texts, e.Value.(*record).json)
		}
	}
	return texts
}

// matching lists the rooms with a connection whose terms contain search, each with the end of its last one.
func (s *store) matching(search string, rooms project.Filter) map[room.ID]ListedRoom {
	s.mu.Lock()
	defer s.mu.Unlock()

	found := map[room.ID]ListedRoom{}
	for id, l := range s.rooms {
		if rooms.Hides(string(id)) {
			continue
		}
		for e := l.Back(); e != nil; e = e.Prev() {
			if r := e.Value.(*record); strings.Contains(r.terms, search) {
				found[id] = ListedRoom{RoomID: id, RoomName: r.name, EndedAt: new(l.Back().Value.(*record).leftAt), Quality: worstIn(l)}
				break
			}
		}
	}
	return found
}

func worstIn(records *list.List) (quality string) {
	for e := records.Front(); e != nil; e = e.Next() {
		quality = overview.WorseQuality(quality, e.Value.(*record).quality)
	}
	return quality
}

// worstOf is the worst quality among the connections of a room id.
func (s *store) worstOf(id room.ID) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if l := s.rooms[id]; l != nil {
		return worstIn(l)
	}
	return ""
}
