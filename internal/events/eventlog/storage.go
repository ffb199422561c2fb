package eventlog

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/state/statestore"
)

// The table has a group for each stream, named by its id, and the group logGroup. Marks are apart
// from records, so that a delivery rewrites at most 32 bytes.
const (
	originName    = "about"    // sorts before the others
	marksPrefix   = "marks/"   // and the page's number: Seen, Settled, the newest time, and Refused unless it is empty
	recordsPrefix = "records/" // and the page's number

	logGroup    = statestore.GapGroup
	runningName = "running" // exists until Close; see crash
	noteName    = "note"    // see stopNote
	evictedName = "evicted" // Usage.EvictedUntil in Unix microseconds
	sinceName   = "since"   // Log.since in Unix microseconds
)

func hex(n uint64) string { return fmt.Sprintf("%012x", n) }

func (l *Log) restore() error {
	l.since = l.opened.UnixMicro()
	isNew := true
	err := l.opts.Store.Groups(statestore.Events, func(group string, values []statestore.Record) error {
		if isNew {
			isNew, l.since = false, 0
		}
		if group == logGroup {
			return l.restoreState(values)
		}
		id, err := strconv.ParseUint(group, 16, 64)
		if err != nil {
			return err
		}
		return l.restoreStream(StreamID(id), values)
	})
	clear(l.index.unsaved)
	if err != nil {
		return err
	}
	if isNew {
		l.opts.Store.Put(statestore.Events, logGroup, sinceName, strconv.AppendInt(nil, l.since, 10))
	}
	l.warnOfClock()
	err = l.restoreGap()
	if err == nil && len(l.index.streams) > 0 {
		l.saveState()
	}
	return err
}

// warnOfClock is the only way for a single server to notice a wrong clock.
func (l *Log) warnOfClock() {
	var newest int64
	for _, s := range l.index.streams {
		for _, p := range s.pages {
			newest = max(newest, p.newest)
		}
	}
	if ahead := time.UnixMicro(newest).Sub(l.opened); ahead > time.Minute {
		l.opts.Logger.Warn("The clock is behind the stored events, so it is wrong now or a node's clock was ahead. Synchronize the clocks",
			"behind", ahead.Truncate(time.Second))
	}
}

// restoreGap has readers learn that a backup or a repaired file may lack events up to this start.
func (l *Log) restoreGap() error {
	now := l.opened.UnixMicro()
	l.since = min(l.since, now) // of a clock that was ahead
	gap, err := l.opts.Store.Get(statestore.Events, logGroup, statestore.GapName)
	if gap != nil {
		l.evictions.until = now
		l.opts.Store.Update(statestore.Events, logGroup, map[string][]byte{statestore.GapName: nil, evictedName: strconv.AppendInt(nil, now, 10)})
	}
	return err
}

func (l *Log) restoreState(values []statestore.Record) (err error) {
	for _, v := range values {
		switch v.Name {
		case runningName:
			l.crash.restore(v.Value)
		case noteName:
			l.note.found = string(v.Value)
		case evictedName:
			l.evictions.until, err = strconv.ParseInt(string(v.Value), 10, 64)
		case sinceName:
			l.since, err = strconv.ParseInt(string(v.Value), 10, 64)
		}
	}
	return err
}

func (l *Log) saveState() {
	l.opts.Store.Update(statestore.Events, logGroup, map[string][]byte{
		runningName: []byte("true"), noteName: nil, evictedName: strconv.AppendInt(nil, l.evictions.until, 10),
	})
}

// restoreStream deletes the records whose origin or marks a repair of the file has dropped.
func (l *Log) restoreStream(id StreamID, values []statestore.Record) error {
	if values[0].Name != originName {
		l.opts.Store.Drop(statestore.Events, hex(uint64(id)))
		return nil
	}
	x := &l.index
	var origin Origin
	err := json.Unmarshal(values[0].Value, &origin)
	if err != nil {
		return err
	}
	for _, v := range values[1:] {
		kind, digits, _ := strings.Cut(v.Name, "/")
		number, err := strconv.ParseUint(digits, 16, 64)
		if err != nil {
			return err
		}
		if kind+"/" == recordsPrefix && x.find(PageKey{id, number}) == nil {
			l.opts.Store.Delete(statestore.Events, hex(uint64(id)), v.Name)
			continue
		}
		p := x.ensure(PageKey{id, number}, origin)
		x.touch(p)
		if kind+"/" == marksPrefix {
			err = p.restoreMarks(v.Value)
		} else {
			var records []Record
			records, err = decodePage(p.PageKey, v.Value, allSlots)
			x.setContent(p, contentOf(records))
			p.data = nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (p *page) restoreMarks(value []byte) error {
	if len(value) < 24 {
		return errMalformed
	}
	p.Marks = Marks{Seen: binary.BigEndian.Uint64(value), Settled: binary.BigEndian.Uint64(value[8:])}
	p.newest = int64(binary.BigEndian.Uint64(value[16:]))
	if len(value) >= 32 {
		p.Refused = binary.BigEndian.Uint64(value[24:])
	}
	return nil
}

func (p *page) storedMarks() (value []byte) {
	for _, n := range [...]uint64{p.Seen, p.Settled, uint64(p.newest)} {
		value = binary.BigEndian.AppendUint64(value, n)
	}
	if p.Refused != 0 {
		value = binary.BigEndian.AppendUint64(value, p.Refused)
	}
	return value
}

// Flush queues the changed pages for the state file, which serves them from then on.
func (l *Log) Flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer clear(l.index.unsaved)
	if l.opts.Store == nil || len(l.index.unsaved) == 0 {
		return
	}
	groups := map[StreamID]map[string][]byte{}
	for key, recordsChanged := range l.index.unsaved {
		if groups[key.Stream] == nil {
			groups[key.Stream] = map[string][]byte{}
		}
		var marks, data []byte
		if p := l.index.find(key); p != nil {
			marks, data = p.storedMarks(), p.data
		}
		groups[key.Stream][marksPrefix+hex(key.Page)] = marks
		if recordsChanged {
			groups[key.Stream][recordsPrefix+hex(key.Page)] = data
		}
	}
	l.saveState()
	for id, values := range groups {
		values[originName] = nil
		if s := l.index.streams[id]; s != nil {
			values[originName], _ = json.Marshal(s.Origin) // it has only text and numbers
		}
		l.opts.Store.Update(statestore.Events, hex(uint64(id)), values)
	}
	for key := range l.index.unsaved {
		l.release(key)
		l.release(PageKey{key.Stream, key.Page - 1}) // it may have been the tail at its last flush
	}
}

// release frees the memory of a page that the state file has. mu is held.
func (l *Log) release(key PageKey) {
	if p := l.index.find(key); p != nil && !l.isTail(p) {
		p.data = nil
	}
}

// load returns some records of a page. It may wait for the disk, so mu must not be held.
func (l *Log) load(p *page, want slots) []Record {
	l.mu.Lock()
	data := p.data
	want &= p.present
	l.mu.Unlock()
	if want == 0 {
		return nil
	}
	var records []Record
	var err error
	if data == nil {
		data, err = l.opts.Store.Get(statestore.Events, hex(uint64(p.Stream)), recordsPrefix+hex(p.Page))
	}
	if err == nil {
		records, err = decodePage(p.PageKey, data, want)
	}
	if err != nil {
		l.problems.Log(slog.LevelError, "read", "cannot read events from the state file", "file", l.opts.Store.Path(), "error", err)
	}
	return records
}
