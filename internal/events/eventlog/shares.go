package eventlog

import (
	"hash/crc32"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/rules/project"
)

// owner is the hash of a project's id, because each page in memory has a list of them. Two projects with one hash
// only share their part of a full log.
type owner uint32

func ownerOf(p project.ID) owner { return owner(crc32.ChecksumIEEE([]byte(p))) }

// share is what one owner has of a page.
type share struct {
	slots        slots
	owner        owner
	all, routine int32 // bytes
}

func (s share) usage() usage { return usage{int(s.all), int(s.routine)} }

// addShare gives a record's owner the growth of the content. It copies the list, because the index still counts the old one.
func (c *content) addShare(r Record, before usage) {
	of := ownerOf(project.Of(r.Room))
	c.shares = slices.Clone(c.shares)
	i := slices.IndexFunc(c.shares, func(s share) bool { return s.owner == of })
	if i < 0 {
		i, c.shares = len(c.shares), append(c.shares, share{owner: of})
	}

	c.shares[i].slots |= r.slot()
	c.shares[i].all += int32(c.size.all - before.all)
	c.shares[i].routine += int32(c.size.routine - before.routine)
}

func (c *content) slotsOf(which func(owner) bool) (set slots) {
	for _, s := range c.shares {
		if which(s.owner) {
			set |= s.slots
		}
	}
	return set
}

func (x *index) replaceShares(before, after []share) {
	if x.sizeOf == nil {
		x.sizeOf = map[owner]usage{}
	}
	change := func(of owner, from, to usage) {
		size := x.sizeOf[of]
		size.replace(from, to)
		if x.sizeOf[of] = size; size.all == 0 {
			delete(x.sizeOf, of)
		}
	}

	for _, s := range after {
		change(s.owner, usage{}, s.usage())
	}
	for _, s := range before {
		change(s.owner, s.usage(), usage{})
	}
}

// fairSize is the size to which the largest owners must shrink, so that all fit into total bytes.
func (l *Log) fairSize(total int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	var sizes []int
	for _, size := range l.index.sizeOf {
		sizes = append(sizes, size.all)
	}
	slices.Sort(sizes)

	for len(sizes) > 1 && sizes[0] <= total/len(sizes) {
		total, sizes = total-sizes[0], sizes[1:]
	}
	return total / max(len(sizes), 1)
}

// EvictedUntil is Usage.EvictedUntil for the records that pass a filter. The evictions of earlier runs count for all.
func (l *Log) EvictedUntil(f project.Filter) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.evictions
	if f.Only == nil || e.untilOf == nil {
		return time.UnixMicro(e.until)
	}
	return time.UnixMicro(max(e.earlier, e.untilOf[ownerOf(*f.Only)]))
}
