package eventlog

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

const (
	// A batch is small, because it shares the connection between two nodes with their heartbeats.
	batchBytes = 128 << 10
	batchPages = 256
	// recent is the age below which a page is sent without asking whether the other node has it.
	recent = 10 * time.Second
	// maxPage keeps sequence numbers from overflowing.
	maxPage = 1 << 48
)

// Update extends another node's copy of a page. It goes between nodes as JSON: fields may be added,
// but not renamed.
type Update struct {
	PageKey
	From    nodes.Run // the stream's origin
	Newest  int64
	Settled slots
	Refused slots  `json:",omitzero"`
	Records []byte `json:",omitzero"`
}

// Merge applies the updates of another node. It returns the marks of their pages, and the records
// that were new. It may wait for the disk.
func (l *Log) Merge(updates []Update) (marks []Marks, added []Record, err error) {
	l.rewrite.Lock()
	defer l.rewrite.Unlock()
	defer l.scheduleFlush()
	for _, u := range updates {
		records, err := decodePage(u.PageKey, u.Records, allSlots)
		if err != nil || u.Stream == 0 || u.Page >= maxPage {
			return nil, added, errMalformed
		}
		m, records := l.merge(u, records)
		marks = append(marks, m)
		added = append(added, records...)
	}
	return marks, added, nil
}

func (l *Log) merge(u Update, records []Record) (Marks, []Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if u.Stream == l.own { // a node that took this one for dead can add only settlements
		if p := l.index.find(u.PageKey); p != nil {
			l.index.settle(p, u.Settled&p.Seen)
			u.Settled |= p.Settled
		}
		return Marks{Seen: allSlots, Settled: u.Settled}, nil
	}
	p := l.index.ensure(u.PageKey, Origin{Run: u.From})
	p.newest = max(p.newest, u.Newest)
	l.index.settle(p, u.Settled)
	l.index.refuse(p, u.Refused)
	records = slices.DeleteFunc(records, func(r Record) bool { return p.Seen&r.slot() != 0 })
	if len(records) > 0 {
		l.index.setContent(p, l.contentWith(p, records))
	}
	return p.Marks, records
}

// contentWith returns a page's content with more records. It releases l.mu, which the caller holds, while it reads the disk.
func (l *Log) contentWith(p *page, records []Record) content {
	l.mu.Unlock()
	defer l.mu.Lock()
	all := append(l.load(p, allSlots), records...)
	slices.SortFunc(all, func(a, b Record) int { return cmp.Compare(a.Seq, b.Seq) })
	return contentOf(all)
}

// Replica is what one run of another node is known to have of a log. Its methods are called one at a
// time. A batch that gets no Acknowledge is retransmitted.
//
// Invariant: a replica gets the records of a stream in order, so a reader there never skips one.
type Replica struct {
	log      *Log
	pages    map[PageKey]Marks
	versions map[StreamID]uint64 // up to which it has all changes
}

// NewReplica returns one of which nothing is known.
func (l *Log) NewReplica() *Replica {
	return &Replica{log: l, pages: map[PageKey]Marks{}, versions: map[StreamID]uint64{}}
}

// Batch is the next updates for a replica.
type Batch struct {
	Updates   []Update
	completes map[StreamID]uint64
	bytes     int
}

// Has reports whether the replica has acknowledged a stream as described.
func (r *Replica) Has(s Stream) bool { return r.versions[s.ID] >= s.Version }

// Next returns a part of what the replica lacks of some streams. It may wait for the disk.
func (r *Replica) Next(streams []Stream) Batch {
	b := Batch{completes: map[StreamID]uint64{}}
	for _, s := range streams {
		if !r.Has(s) && r.fill(&b, s) {
			b.completes[s.ID] = s.Version
		}
	}
	return b
}

// fill reports whether the batch has all that the replica lacks of a stream.
func (r *Replica) fill(b *Batch, s Stream) bool {
	asking := false
	for _, d := range r.differences(s) {
		if len(b.Updates) >= batchPages || b.bytes >= batchBytes {
			return false
		}
		// A node that has restarted has most pages on its disk.
		_, known := r.pages[d.PageKey]
		asking = asking || !known && time.Since(time.UnixMicro(d.Newest)) > recent
		if !asking {
			d.Records = contentOf(r.log.load(d.page, d.missing)).data
		}
		b.Updates = append(b.Updates, d.Update)
		b.bytes += len(d.Records)
	}
	return !asking
}

type difference struct {
	Update
	page    *page
	missing slots
}

// differences returns one more than a batch takes, at most.
func (r *Replica) differences(of Stream) (list []difference) {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	s, acknowledged := r.log.index.streams[of.ID], r.versions[of.ID]
	for i := 0; s != nil && i < len(s.pages) && len(list) <= batchPages; i++ {
		p := s.pages[i]
		if p.version <= acknowledged {
			continue
		}
		theirs := r.pages[p.PageKey]
		if missing := p.present &^ theirs.Seen; missing != 0 || p.Settled&^theirs.Settled != 0 || p.Refused&^theirs.Refused != 0 {
			list = append(list, difference{Update{PageKey: p.PageKey, From: s.Run, Newest: p.newest, Settled: p.Settled, Refused: p.Refused}, p, missing})
		}
	}
	return list
}

// Acknowledge takes the result of the replica's Merge, and its settlements.
func (r *Replica) Acknowledge(b Batch, marks []Marks) error {
	if len(marks) != len(b.Updates) {
		return errors.New("the response does not match the batch of events")
	}
	l := r.log
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.scheduleFlush()
	for i, u := range b.Updates {
		marks[i].Refused |= u.Refused
		r.pages[u.PageKey] = marks[i]
		if p := l.index.find(u.PageKey); p != nil {
			l.index.settle(p, marks[i].Settled&p.Seen)
		}
	}
	maps.Copy(r.versions, b.completes)
	r.forgetRemoved()
	return nil
}

// forgetRemoved is called with the log's mu held.
func (r *Replica) forgetRemoved() {
	x, pages := &r.log.index, 0
	for _, s := range x.streams {
		pages += len(s.pages)
	}
	if len(r.pages) > 2*pages {
		maps.DeleteFunc(r.pages, func(key PageKey, _ Marks) bool { return x.find(key) == nil })
		maps.DeleteFunc(r.versions, func(id StreamID, _ uint64) bool { return x.streams[id] == nil })
	}
}
