package recording

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// smallLibrary is the number of parts up to which each list reads all folders, which costs about as much as a page.
const smallLibrary = 64

// PartName is the id of a room, and the name of one of its parts.
type PartName = [2]string

// catalog has the names of all parts in order, so that a page need not read every room's folder.
//
// The disk remains the truth, because operators, Fishjam and other nodes change it too. This node's changes
// and Rescan only name parts that are in doubt, and the next reader looks those up.
type catalog struct {
	scanning sync.Mutex
	folders  map[string]roomFolder // by their paths below the root

	mu      sync.Mutex
	sorted  []Stored // the oldest first, without State and Files
	scanned bool

	doubting sync.Mutex        // is never held during work on the disk
	doubtful map[PartName]bool // nil before the first scan
}

// roomFolder is what a scan has read.
type roomFolder struct {
	modified time.Time
	// confirmed says that two scans have read it with this time. A change just after the first may have had the same.
	confirmed bool
	parts     []string
}

func oldestFirst(a, b Stored) int {
	return cmp.Or(a.Started.Compare(b.Started), strings.Compare(b.Room, a.Room), strings.Compare(b.Part, a.Part))
}

func storedAs(name PartName) Stored {
	return Stored{Room: name[0], Part: name[1], Started: Started(name[1])}
}

// Changed says that this node may have created or deleted the directory of a part. It does not wait for the disk.
func (l *Library) Changed(room, part string) {
	c := &l.catalog
	c.doubting.Lock()
	defer c.doubting.Unlock()
	if c.doubtful != nil {
		c.doubtful[PartName{room, part}] = true
	}
}

func (c *catalog) takeDoubtful() (names map[PartName]bool) {
	c.doubting.Lock()
	defer c.doubting.Unlock()
	names, c.doubtful = c.doubtful, map[PartName]bool{}
	return names
}

// Rescan finds the parts that others have created or deleted. It reads only the folders that have changed.
func (l *Library) Rescan() error { return l.scan(false) }

func (l *Library) scan(readsAll bool) error {
	c := &l.catalog
	c.scanning.Lock()
	defer c.scanning.Unlock()
	l.catchUp() // from here on, Changed counts

	found, folders := map[PartName]bool{}, map[string]roomFolder{}
	for _, top := range []string{KeptFolder, Folder} {
		rooms, err := l.rooms(top, "")
		if err != nil {
			return err
		}
		for _, room := range rooms {
			name := filepath.Join(top, room)
			folders[name] = readRoom(filepath.Join(l.Root, name), c.folders[name], readsAll)
			for _, part := range folders[name].parts {
				found[PartName{room, part}] = true
			}
		}
	}
	c.folders = folders

	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.sorted { // this leaves the differences
		if name := (PartName{s.Room, s.Part}); found[name] {
			delete(found, name)
		} else {
			found[name] = true
		}
	}
	l.settle(found)
	c.scanned = true
	return nil
}

func readRoom(dir string, known roomFolder, always bool) roomFolder {
	info, err := os.Stat(dir)
	if err != nil {
		return roomFolder{}
	}
	isUnchanged := info.ModTime().Equal(known.modified) && !always
	if isUnchanged && known.confirmed {
		return known
	}

	parts, err := partsIn(dir)
	return roomFolder{modified: info.ModTime(), confirmed: isUnchanged && err == nil, parts: parts}
}

// settle makes the catalog agree with the disk about some parts. l.catalog.mu is held.
func (l *Library) settle(names map[PartName]bool) {
	c := &l.catalog
	var added []Stored
	gone := map[PartName]bool{}
	for name := range names {
		s := storedAs(name)
		_, isListed := slices.BinarySearchFunc(c.sorted, s, oldestFirst)
		if exists := l.Has(s.Room, s.Part); exists && !isListed {
			added = append(added, s)
		} else if isListed && !exists {
			gone[name] = true
		}
	}

	const fewChanges = 32 // each of them moves the later parts, which are few for a new one
	if len(added)+len(gone) > fewChanges {
		c.sorted = append(slices.DeleteFunc(c.sorted, func(s Stored) bool { return gone[PartName{s.Room, s.Part}] }), added...)
		slices.SortFunc(c.sorted, oldestFirst)
		return
	}

	for name := range gone {
		i, _ := slices.BinarySearchFunc(c.sorted, storedAs(name), oldestFirst)
		c.sorted = slices.Delete(c.sorted, i, i+1)
	}
	for _, s := range added {
		i, _ := slices.BinarySearchFunc(c.sorted, s, oldestFirst)
		c.sorted = slices.Insert(c.sorted, i, s)
	}
}

// catchUp looks up the parts in doubt, and returns the number of known parts.
func (l *Library) catchUp() int {
	c := &l.catalog
	c.mu.Lock()
	defer c.mu.Unlock()
	l.settle(c.takeDoubtful())
	if !c.scanned {
		return 0
	}
	return len(c.sorted)
}

// refresh precedes a list. It fails if the recordings' folders are unreadable.
func (l *Library) refresh() error {
	if l.catchUp() <= smallLibrary {
		return l.scan(true)
	}
	return l.checkFolders()
}

// Newest returns the names of the newest parts, and of those in also, and counts the others. The limit does not
// count those in also. inRoom selects the rooms, and may be nil.
func (l *Library) Newest(limit int, also map[PartName]bool, inRoom func(string) bool) (list []Stored, omitted int, _ error) {
	if err := l.refresh(); err != nil {
		return nil, 0, err
	}

	c := &l.catalog
	c.mu.Lock()
	defer c.mu.Unlock()
	selected := c.sorted
	if inRoom != nil {
		selected = slices.DeleteFunc(slices.Clone(selected), func(s Stored) bool { return !inRoom(s.Room) })
	}

	vanished := map[PartName]bool{}
	for ; len(selected) > 0 && limit > 0; selected = selected[:len(selected)-1] {
		s := selected[len(selected)-1]
		name := PartName{s.Room, s.Part}
		if !l.Has(s.Room, s.Part) {
			vanished[name] = true
			continue
		}
		if list = append(list, s); !also[name] {
			limit--
		}
	}

	omitted = len(selected)
	for name := range also {
		if i, isOlder := slices.BinarySearchFunc(selected, storedAs(name), oldestFirst); isOlder {
			list, omitted = append(list, selected[i]), omitted-1
		}
	}
	l.settle(vanished)
	return list, omitted, nil
}

// StartedBefore returns the names of the parts that the last scan has found, and that have begun before a time.
func (l *Library) StartedBefore(at time.Time) []Stored {
	c := &l.catalog
	c.mu.Lock()
	defer c.mu.Unlock()
	n, _ := slices.BinarySearchFunc(c.sorted, at, func(s Stored, at time.Time) int { return s.Started.Compare(at) })
	return slices.Clone(c.sorted[:n])
}
