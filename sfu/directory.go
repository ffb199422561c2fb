package sfu

import (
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

// directory is the roster of a room as clients with a pool know it. Their sessions share it, and
// keep no state for each endpoint or track. An absent endpoint keeps its entry.
//
// The order of locks is Room.mu, directory.mu.
type directory struct {
	room     *Room
	speakers *forward.Speakers

	// guarded by Room.mu
	dirty   []string // endpoints, in the order of their first change
	isDirty map[string]bool
	updates []*dialect.Entry // the state after each update of those, so that a batch skips none
	timer   *time.Timer
	dueAt   time.Time // zero: the timer does not run

	mu      sync.RWMutex // changes hold Room.mu too
	entries map[string]*dialect.Entry
	order   []string // of arrival
	pools   map[*pooledRoster]struct{}
}

// enterDirectory adds a session that joins, and returns the entries that it starts from. r.mu is held.
func (r *Room) enterDirectory(p *pooledRoster) (*directory, []*dialect.Entry) {
	d := r.directory
	if d == nil {
		d = &directory{room: r, isDirty: map[string]bool{}, entries: map[string]*dialect.Entry{}, pools: map[*pooledRoster]struct{}{}}
		d.speakers = forward.NewSpeakers(r.engine.socket.Now, d.wakePools, r.crash)
		r.directory = d
		for _, m := range r.members {
			d.touch(m.info.ID)
		}
	}
	if len(d.pools) < smallRoom {
		d.flush()
	}
	d.speakers.Serve(p.size.Audio)
	d.mu.Lock()
	d.pools[p] = struct{}{}
	d.mu.Unlock()
	return d, d.list()
}

// leave removes a session. The directory ends with the last one. Room.mu is held.
func (d *directory) leave(p *pooledRoster) {
	d.mu.Lock()
	delete(d.pools, p)
	d.mu.Unlock()
	if len(d.pools) > 0 || d.room.directory != d {
		return
	}
	d.room.directory = nil
	d.speakers.Close()
}

// note takes a notice for the whole room. d may be nil. Room.mu is held.
func (d *directory) note(n Notice) {
	if d == nil {
		return
	}
	switch n := n.(type) {
	case EndpointAdded:
		d.touch(n.Endpoint.ID)
	case EndpointUpdated:
		d.noteUpdate(n.Endpoint.ID)
	case EndpointRemoved:
		d.touch(n.ID)
	case absenceEnded:
		d.touch(n.ID)
	case TracksPublished:
		if d.touch(n.Endpoint); d.room.absent[n.Endpoint] != nil {
			d.flushWithin(batchDelay) // slots wait for these tracks
		}
	case TracksUnpublished:
		d.touch(n.Endpoint)
	case TrackUpdated:
		d.noteUpdate(n.Track.Owner())
	case EncodingToggled:
		d.noteUpdate(n.Track.Owner())
	case AudienceChanged:
		d.touch(n.Track.Owner())
	case TrackMuted:
		d.noteUpdate(n.Track.Owner())
	}
}

// introduce has clients know an endpoint's state before its message. d may be nil. Room.mu is held.
func (d *directory) introduce(id string) {
	if d != nil && d.isDirty[id] {
		d.flush()
	}
}

func (d *directory) touch(id string) {
	if !d.isDirty[id] {
		d.isDirty[id], d.dirty = true, append(d.dirty, id)
	}
	if d.dueAt.IsZero() {
		d.flushWithin(max(batchDelay, d.room.runner.pace.Wake(len(d.pools), wakeups.NoticeWait(len(d.pools)))))
	}
}

// noteUpdate takes a change of a member's metadata, mutes or layers.
func (d *directory) noteUpdate(id string) {
	d.touch(id)
	d.updates = append(d.updates, d.describe(d.room.member(id), d.entries[id]))
}

func (d *directory) flushWithin(delay time.Duration) {
	at := time.Now().Add(delay)
	if !d.dueAt.IsZero() && d.dueAt.Before(at) {
		return
	}
	if d.dueAt = at; d.timer != nil {
		d.timer.Reset(delay)
		return
	}
	d.timer = run.Timer(delay, d.room.crash, func() { d.room.flushDirectory(d) })
}

// flush brings the entries up to date and notifies the pools. Room.mu is held.
func (d *directory) flush() {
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
	var audio, alwaysHeard []*Track
	for _, e := range d.list() {
		for _, state := range e.Tracks {
			if state.Track.Kind() == Audio {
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
			p.session.post(func() { p.notify(batch) })
		} else { // a track may have been replaced by an equal one
			p.session.post(p.reassign)
		}
	}
}

// publishes reports whether an endpoint's entry has tracks. Room.mu is held.
func (d *directory) publishes(id string) bool {
	e := d.entries[id]
	return e != nil && len(e.Tracks) > 0
}

// announce sends a batch that needs no other slots. It assigns no slots, because each pool with an empty
// audio slot would search all tracks of the room. Room.mu is held.
func (d *directory) announce(batch *dialect.RosterBatch) {
	if len(batch.Changed)+len(batch.Removed) == 0 {
		return
	}
	for p := range d.pools {
		p.session.post(func() { p.session.client.Room(batch) })
	}
}

// takeUpdates is a batch of its own, because clients apply the removals of a batch before its entries.
func (d *directory) takeUpdates() *dialect.RosterBatch {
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
func (d *directory) put(e *dialect.Entry, batch *dialect.RosterBatch) {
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

func (d *directory) update() *dialect.RosterBatch {
	members := map[string]*Member{}
	for _, m := range d.room.members {
		if d.isDirty[m.info.ID] {
			members[m.info.ID] = m
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	batch := &dialect.RosterBatch{}
	for _, id := range d.dirty {
		old, m := d.entries[id], members[id]
		if m == nil {
			if old != nil && d.room.absent[id] == nil {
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

// list has the entries in order of arrival.
func (d *directory) list() []*dialect.Entry {
	d.mu.RLock()
	defer d.mu.RUnlock()
	list := make([]*dialect.Entry, len(d.order))
	for i, id := range d.order {
		list[i] = d.entries[id]
	}
	return list
}

// find returns the entries of those endpoints that are still present.
func (d *directory) find(ids []string) (found []*dialect.Entry) {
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
func (d *directory) Track(ref subscription.Ref) *Track {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if e := d.entries[ref.EndpointID]; e != nil {
		return e.Track(ref.TrackID)
	}
	return nil
}

func (d *directory) wakePools() {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for p := range d.pools {
		p.session.post(p.reassign)
	}
}

// describe makes the entry of a member. It keeps the former tracks that may still return.
func (d *directory) describe(m *Member, old *dialect.Entry) *dialect.Entry {
	e := &dialect.Entry{Endpoint: m.info}
	for _, t := range m.tracks {
		e.Tracks = append(e.Tracks, dialect.StateOf(t))
	}
	if a := d.room.absent[m.info.ID]; a != nil && old != nil {
		for _, state := range old.Tracks {
			id := state.Track.ID()
			if m.track(id) == nil && slices.ContainsFunc(a.tracks, func(o TrackInfo) bool { return o.ID == id }) {
				e.Tracks = append(e.Tracks, dialect.StateOf(state.Track))
			}
		}
	}
	return e
}

// Ranking implements subscription.Catalog.
func (d *directory) Ranking() *forward.Ranking { return d.speakers.Ranking() }

// flushDirectory does nothing for a directory that has ended.
func (r *Room) flushDirectory(d *directory) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.directory == d {
		d.flush()
	}
}
