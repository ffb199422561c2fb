// Package directory keeps the roster that a room's clients with a pool share, and sends them its changes in batches.
package directory

import (
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/rules/alwaysheard"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
	"github.com/fjord-media/fjord/sfu/internal/wakeups"
)

const (
	// batchDelay joins the steps of one action, such as the arrival of an endpoint and of its tracks.
	batchDelay = time.Millisecond
	// With fewer than smallRoom pools, a client that joins starts from a roster that is up to date.
	smallRoom = 20
)

// Room is what a directory reads of its room. Its methods are called with Room.mu held.
type Room interface {
	// Members are in order of arrival. Their lists of tracks are valid only while Room.mu is held.
	Members() iter.Seq[dialect.EndpointState]
	// Member is one of them.
	Member(id string) dialect.EndpointState
	// Absence has the tracks that an endpoint has not published again, if it is absent or has just returned.
	Absence(id string) (tracks []forward.TrackInfo, absent bool)
}

// Pool is a session that reads a directory. Its methods only post to the session's mailbox.
type Pool interface {
	// Announce sends a batch that needs no other slots.
	Announce(*dialect.RosterBatch)
	// Notify sends a batch, and then assigns the slots.
	Notify(*dialect.RosterBatch)
	// Reassign only assigns the slots.
	Reassign()
}

// Options are what a directory shares with its room.
type Options struct {
	Room  Room
	Lock  sync.Locker // Room.mu
	Pace  *wakeups.Pace
	Now   func() int64
	Crash func(error) // takes a panic in a timer
}

// Directory is the roster of a room as clients with a pool know it. Their sessions share it, and
// keep no state for each endpoint or track. An absent endpoint keeps its entry.
//
// The order of locks is Room.mu, Directory.mu.
type Directory struct {
	options  Options
	speakers *forward.Speakers

	// guarded by Room.mu
	dirty   []string // endpoints, in the order of their first change
	isDirty map[string]bool
	updates []*dialect.Entry // the state after each update of those, so that a batch skips none
	timer   *time.Timer
	dueAt   time.Time // zero: the timer does not run
	ended   bool

	mu      sync.RWMutex // changes hold Room.mu too
	entries map[string]*dialect.Entry
	order   []string // of arrival
	pools   map[Pool]struct{}
}

// New returns a directory that has a room's members from its first batch on. Room.mu is held.
func New(o Options) *Directory {
	d := &Directory{options: o, isDirty: map[string]bool{}, entries: map[string]*dialect.Entry{}, pools: map[Pool]struct{}{}}
	d.speakers = forward.NewSpeakers(o.Now, d.wakePools, o.Crash)
	for m := range o.Room.Members() {
		d.Touch(m.ID)
	}
	return d
}

// Enter adds a session that joins, and returns the entries that it starts from. Room.mu is held.
func (d *Directory) Enter(p Pool, audioSlots int) []*dialect.Entry {
	if len(d.pools) < smallRoom {
		d.flush()
	}
	d.speakers.Serve(audioSlots)
	d.mu.Lock()
	d.pools[p] = struct{}{}
	d.mu.Unlock()
	return d.List()
}

// Leave removes a session. The directory ends with the last one. Room.mu is held.
func (d *Directory) Leave(p Pool) (ends bool) {
	d.mu.Lock()
	delete(d.pools, p)
	d.mu.Unlock()
	if len(d.pools) > 0 || d.ended {
		return false
	}
	d.ended = true
	d.speakers.Close()
	return true
}

// NotePublished takes an endpoint's new tracks. Room.mu is held.
func (d *Directory) NotePublished(id string) {
	d.Touch(id)
	if d.absent(id) {
		d.flushWithin(batchDelay) // slots wait for these tracks
	}
}

func (d *Directory) absent(id string) bool {
	_, absent := d.options.Room.Absence(id)
	return absent
}

// Introduce has clients know an endpoint's state before its message. d may be nil. Room.mu is held.
func (d *Directory) Introduce(id string) {
	if d != nil && d.isDirty[id] {
		d.flush()
	}
}

// Touch has the next batch describe an endpoint. Room.mu is held.
func (d *Directory) Touch(id string) {
	if !d.isDirty[id] {
		d.isDirty[id], d.dirty = true, append(d.dirty, id)
	}
	if d.dueAt.IsZero() {
		d.flushWithin(max(batchDelay, d.options.Pace.Wake(len(d.pools), wakeups.NoticeWait(len(d.pools)))))
	}
}

// NoteUpdate takes a change of a member's metadata, mutes or layers.
func (d *Directory) NoteUpdate(id string) {
	d.Touch(id)
	d.updates = append(d.updates, d.describe(d.options.Room.Member(id), d.entries[id]))
}

func (d *Directory) flushWithin(delay time.Duration) {
	at := time.Now().Add(delay)
	if !d.dueAt.IsZero() && d.dueAt.Before(at) {
		return
	}
	if d.dueAt = at; d.timer != nil {
		d.timer.Reset(delay)
		return
	}
	d.timer = run.Timer(delay, d.options.Crash, d.flushDue)
}

// flushDue does nothing for a directory that has ended.
func (d *Directory) flushDue() {
	d.options.Lock.Lock()
	defer d.options.Lock.Unlock()
	if !d.ended {
		d.flush()
	}
}

// flush brings the entries up to date and notifies the pools. Room.mu is held.
func (d *Directory) flush() {
	if d.dueAt = (time.Time{}); len(d.dirty) == 0 {
		return
	}
	dirty, hadTracks := d.dirty, slices.ContainsFunc(d.dirty, d.publishes)
	d.announce(d.takeUpdates())
	batch := d.update()
	if !hadTracks && !slices.ContainsFunc(dirty, d.publishes) {
		d.announce(batch)
		return
	}
	var audio, alwaysHeard []*forward.Track
	for _, e := range d.List() {
		for _, state := range e.Tracks {
			if state.Track.Kind() == forward.Audio {
				audio = append(audio, state.Track)
				if alwaysheard.Marks(string(e.Endpoint.Identity.Attributes), state.Track.ID(), state.Track.Config().Source) {
					alwaysHeard = append(alwaysHeard, state.Track)
				}
			}
		}
	}
	d.speakers.SetTracks(audio, alwaysHeard)
	for p := range d.pools {
		if len(batch.Changed)+len(batch.Removed) > 0 {
			p.Notify(batch)
		} else { // a track may have been replaced by an equal one
			p.Reassign()
		}
	}
}

// publishes reports whether an endpoint's entry has tracks. Room.mu is held.
func (d *Directory) publishes(id string) bool {
	e := d.entries[id]
	return e != nil && len(e.Tracks) > 0
}

// announce sends a batch that needs no other slots. It assigns no slots, because each pool with an empty
// audio slot would search all tracks of the room. Room.mu is held.
func (d *Directory) announce(batch *dialect.RosterBatch) {
	if len(batch.Changed)+len(batch.Removed) == 0 {
		return
	}
	for p := range d.pools {
		p.Announce(batch)
	}
}

// takeUpdates is a batch of its own, because clients apply the removals of a batch before its entries.
func (d *Directory) takeUpdates() *dialect.RosterBatch {
	d.mu.Lock()
	defer d.mu.Unlock()
	batch := &dialect.RosterBatch{}
	for _, e := range d.updates {
		d.put(e, batch)
	}
	d.updates = nil
	return batch
}

// put replaces an entry, and adds it to a batch if clients can tell the difference. d.mu is held.
func (d *Directory) put(e *dialect.Entry, batch *dialect.RosterBatch) {
	id := e.Endpoint.ID
	old := d.entries[id]
	d.entries[id] = e
	if old == nil {
		d.order = append(d.order, id)
	}
	if old == nil || !old.Equal(e) {
		batch.Changed = append(batch.Changed, e)
	}
}

func (d *Directory) update() *dialect.RosterBatch {
	members := map[string]dialect.EndpointState{}
	for m := range d.options.Room.Members() {
		if d.isDirty[m.ID] {
			members[m.ID] = m
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	batch := &dialect.RosterBatch{}
	for _, id := range d.dirty {
		old := d.entries[id]
		m, present := members[id]
		if !present {
			if old != nil && !d.absent(id) {
				delete(d.entries, id)
				batch.Removed = append(batch.Removed, id)
			}
			continue
		}
		d.put(d.describe(m, old), batch)
	}
	if len(batch.Removed) > 0 {
		d.order = slices.DeleteFunc(d.order, func(id string) bool { return d.entries[id] == nil })
	}
	d.dirty = nil
	clear(d.isDirty)
	return batch
}

// List has the entries in order of arrival.
func (d *Directory) List() []*dialect.Entry {
	d.mu.RLock()
	defer d.mu.RUnlock()
	list := make([]*dialect.Entry, len(d.order))
	for i, id := range d.order {
		list[i] = d.entries[id]
	}
	return list
}

// Find returns the entries of those endpoints that are still present.
func (d *Directory) Find(ids []string) (found []*dialect.Entry) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, id := range ids {
		if e := d.entries[id]; e != nil {
			found = append(found, e)
		}
	}
	return found
}

// Track implements subscription.Catalog.
func (d *Directory) Track(ref subscription.Ref) *forward.Track {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if e := d.entries[ref.EndpointID]; e != nil {
		return e.Track(ref.TrackID)
	}
	return nil
}

func (d *Directory) wakePools() {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for p := range d.pools {
		p.Reassign()
	}
}

// describe makes the entry of a member. It keeps the former tracks that may still return.
func (d *Directory) describe(m dialect.EndpointState, old *dialect.Entry) *dialect.Entry {
	e := &dialect.Entry{Endpoint: m.EndpointInfo}
	for _, t := range m.Tracks {
		e.Tracks = append(e.Tracks, dialect.StateOf(t))
	}
	if former, absent := d.options.Room.Absence(m.ID); absent && old != nil {
		for _, state := range old.Tracks {
			id := state.Track.ID()
			published := slices.ContainsFunc(m.Tracks, func(t *forward.Track) bool { return t.ID() == id })
			if !published && slices.ContainsFunc(former, func(o forward.TrackInfo) bool { return o.ID == id }) {
				e.Tracks = append(e.Tracks, dialect.StateOf(state.Track))
			}
		}
	}
	return e
}

// Ranking implements subscription.Catalog.
func (d *Directory) Ranking() *forward.Ranking { return d.speakers.Ranking() }
