package eventlog

import (
	"cmp"
	"hash/crc32"
	"slices"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

const (
	pageSlots = 64
	// pageBytes ends a page early, because each flush writes the whole last page again.
	pageBytes = 8 << 10
)

// slots is a set of a page's records.
type slots = uint64

const allSlots = ^slots(0)

// PageKey identifies a page.
type PageKey struct {
	Stream StreamID
	Page   uint64
}

func (p Position) page() PageKey { return PageKey{p.Stream, p.Seq / pageSlots} }
func (p Position) slot() slots   { return 1 << (p.Seq % pageSlots) }

// Marks are the sets of a page that only grow.
type Marks struct {
	Seen    slots // the records that this copy has or has evicted
	Settled slots // those whose webhook was delivered, superseded or given up
	Refused slots `json:",omitzero"` // those whose webhook a receiver has refused
}

type page struct {
	PageKey
	Marks
	content
	claimed slots  // given to this process's webhook sender
	newest  int64  // Time of the last record
	version uint64 // of the last change
}

// content is a page's records and their summary.
type content struct {
	data                     []byte // nil: the state file has it. Bytes are only appended.
	present, hooked, routine slots
	size                     usage
	rooms                    []uint16 // hashes, so that a query for one room skips most pages
	shares                   []share
}

// usage is in bytes.
type usage struct{ all, routine int }

func (u *usage) replace(before, after usage) {
	u.all += after.all - before.all
	u.routine += after.routine - before.routine
}

func roomHash(room string) uint16 { return uint16(crc32.ChecksumIEEE([]byte(room))) }

func (c *content) add(r Record) {
	before := c.size
	c.data = appendRecord(c.data, r)
	c.present |= r.slot()
	if r.URL != "" {
		c.hooked |= r.slot()
	}
	if r.Class == Routine {
		c.routine |= r.slot()
		c.size.routine += len(c.data) - c.size.all
	}
	c.size.all = len(c.data)
	c.addShare(r, before)
	if hash := roomHash(r.Room); !slices.Contains(c.rooms, hash) {
		c.rooms = append(c.rooms, hash)
	}
}

func contentOf(records []Record) (c content) {
	for _, r := range records {
		c.add(r)
	}
	return c
}

func (p *page) pending() slots { return p.hooked &^ p.Settled }

// Origin says who appended a stream. It is stored as JSON.
type Origin struct {
	nodes.Run
	Local bool `json:",omitzero"` // a process with this state file, whatever its node name was
}

type stream struct {
	Origin
	pages   []*page // by number, never empty
	version uint64  // the highest of its pages
}

func (s *stream) search(number uint64) (int, bool) {
	return slices.BinarySearchFunc(s.pages, number, func(p *page, n uint64) int { return cmp.Compare(p.Page, n) })
}

// index has the summaries of all pages, and knows which of them the state file lacks.
type index struct {
	streams map[StreamID]*stream
	size    usage
	sizeOf  map[owner]usage
	version uint64
	unsaved map[PageKey]bool // true: its records have changed, and not only its marks
}

func (x *index) find(key PageKey) *page {
	if s := x.streams[key.Stream]; s != nil {
		if i, found := s.search(key.Page); found {
			return s.pages[i]
		}
	}
	return nil
}

// ensure returns a page, which it adds if necessary.
func (x *index) ensure(key PageKey, origin Origin) *page {
	s := x.streams[key.Stream]
	if s == nil {
		s = &stream{Origin: origin}
		x.streams[key.Stream] = s
	}
	i, found := s.search(key.Page)
	if !found {
		s.pages = slices.Insert(s.pages, i, &page{PageKey: key})
	}
	return s.pages[i]
}

func (x *index) remove(p *page) {
	s := x.streams[p.Stream]
	i, _ := s.search(p.Page)
	s.pages = slices.Delete(s.pages, i, i+1)
	if len(s.pages) == 0 {
		delete(x.streams, p.Stream)
	}
}

func (x *index) setContent(p *page, c content) {
	x.size.replace(p.size, c.size)
	x.replaceShares(p.shares, c.shares)
	p.content = c
	p.Seen |= c.present
	x.touch(p)
	x.unsaved[p.PageKey] = true
}

func (x *index) settle(p *page, settled slots) {
	if settled&^p.Settled != 0 {
		p.Settled |= settled
		x.touch(p)
	}
}

func (x *index) refuse(p *page, refused slots) {
	if refused&^p.Refused != 0 {
		p.Refused |= refused
		x.touch(p)
	}
}

func (x *index) touch(p *page) {
	x.version++
	p.version = x.version
	x.streams[p.Stream].version = x.version
	if !x.unsaved[p.PageKey] {
		x.unsaved[p.PageKey] = false
	}
}

// byAge lists the pages for which want reports true, oldest first.
func (x *index) byAge(want func(*page) bool) (pages []*page) {
	for _, s := range x.streams {
		for _, p := range s.pages {
			if want(p) {
				pages = append(pages, p)
			}
		}
	}
	slices.SortFunc(pages, func(a, b *page) int { return cmp.Compare(a.newest, b.newest) })
	return pages
}
