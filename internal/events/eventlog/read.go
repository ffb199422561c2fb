package eventlog

import (
	"cmp"
	"iter"
	"math/bits"
	"slices"

	"github.com/fjord-media/fjord/internal/rules/project"
)

// Get returns a record. It may wait for the disk.
func (l *Log) Get(at Position) (Record, bool) {
	p := l.pageAt(at)
	if p != nil {
		if records := l.load(p, at.slot()); len(records) > 0 {
			return records[0], true
		}
	}
	return Record{}, false
}

func (l *Log) pageAt(at Position) *page {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.index.find(at.page())
}

// Query selects records. It goes between nodes as JSON: fields may be added, but not renamed.
type Query struct {
	From      map[StreamID]uint64 `json:",omitzero"` // the first sequence number; 0 for other streams
	Stream    StreamID            `json:",omitzero"` // 0: all
	Room      string              `json:",omitzero"` // empty: all
	Essential bool                `json:",omitzero"` // only that class
	Pending   bool                `json:",omitzero"` // only those whose webhook is not settled
	Rooms     project.Filter      `json:",omitzero"`
}

// Read returns records in the order of their stamps. It holds one page of each stream in memory, and
// may wait for the disk.
func (l *Log) Read(q Query) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		var heads [][]Record // sorted by their first records
		add := func(records []Record) {
			if len(records) > 0 {
				i, _ := slices.BinarySearchFunc(heads, records[0].Stamp, func(h []Record, s Stamp) int { return h[0].Compare(s) })
				heads = slices.Insert(heads, i, records)
			}
		}
		for _, s := range l.Streams() {
			if q.Stream == 0 || q.Stream == s.ID {
				add(l.firstMatches(q, Position{s.ID, q.From[s.ID]}))
			}
		}
		for len(heads) > 0 {
			first, rest := heads[0][0], heads[0][1:]
			if !yield(first) {
				return
			}
			if len(rest) == 0 {
				rest = l.firstMatches(q, Position{first.Stream, first.Seq + 1})
			}
			heads = slices.Delete(heads, 0, 1)
			add(rest)
		}
	}
}

// firstMatches returns the matching records of the first page that has any from a position on.
func (l *Log) firstMatches(q Query, from Position) []Record {
	for {
		p, want := l.firstCandidate(q, from)
		if p == nil {
			return nil
		}
		records := slices.DeleteFunc(l.load(p, want), func(r Record) bool { return q.Room != "" && r.Room != q.Room || q.Rooms.Hides(r.Room) })
		if len(records) > 0 {
			return records
		}
		// The page may have grown meanwhile, so only the slots that were read are passed.
		from.Seq = p.Page * pageSlots
		for ; want != 0; want >>= 1 {
			from.Seq++
		}
	}
}

func (l *Log) firstCandidate(q Query, from Position) (*page, slots) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.index.streams[from.Stream]
	if s == nil {
		return nil, 0
	}
	i, _ := s.search(from.page().Page)
	hash, only := roomHash(q.Room), ownerOf(*cmp.Or(q.Rooms.Only, new(project.ID)))
	for _, p := range s.pages[i:] {
		want := p.present
		if p.PageKey == from.page() {
			want &^= from.slot() - 1
		}
		if q.Rooms.Only != nil {
			want &= p.slotsOf(func(o owner) bool { return o == only })
		}
		if q.Essential {
			want &^= p.routine
		}
		if q.Pending {
			want &= p.pending()
		}
		if want != 0 && (q.Room == "" || slices.Contains(p.rooms, hash)) {
			return p, want
		}
	}
	return nil, 0
}

// Ends returns the Query.From after the last record of each stream.
func (l *Log) Ends() map[StreamID]uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	ends := map[StreamID]uint64{}
	for id, s := range l.index.streams {
		for _, p := range slices.Backward(s.pages) {
			if p.present != 0 {
				ends[id] = p.Page*pageSlots + uint64(bits.Len64(p.present))
				break
			}
		}
	}
	return ends
}

// Stream describes a stream of which the log has pages.
type Stream struct {
	ID StreamID
	Origin
	Version uint64 // rises with each change in this process
}

// Streams lists them in no order.
func (l *Log) Streams() []Stream {
	l.mu.Lock()
	defer l.mu.Unlock()
	streams := make([]Stream, 0, len(l.index.streams))
	for id, s := range l.index.streams {
		streams = append(streams, Stream{id, s.Origin, s.version})
	}
	return streams
}

// Unclaimed reports whether Claim would return a record of a stream.
func (l *Log) Unclaimed(id StreamID) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.index.streams[id]
	return s != nil && slices.ContainsFunc(s.pages, func(p *page) bool { return p.pending()&^p.claimed != 0 })
}

// Claim passes on the pending records of some streams, each once in a process. The caller sends
// their webhooks.
func (l *Log) Claim(streams []StreamID, send func(Record)) {
	pages := l.pagesByAge(func(p *page) bool { return p.pending()&^p.claimed != 0 && slices.Contains(streams, p.Stream) })
	for _, p := range pages {
		want := l.claimPending(p)
		for _, r := range l.load(p, want) {
			send(r)
		}
	}
}

// pagesByAge calls selected with l.mu held.
func (l *Log) pagesByAge(selected func(*page) bool) []*page {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.index.byAge(selected)
}

// claimPending claims the pending slots of a page, and returns those that were not claimed before.
func (l *Log) claimPending(p *page) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	want := p.pending() &^ p.claimed
	p.claimed |= want
	return want
}
