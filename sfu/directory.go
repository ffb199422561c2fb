package sfu

import (
	"bytes"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/sfu/signal"
)

// A batch costs a write for each pool, so its delay grows with their number. That bounds the rate of
// writes however fast peers join.
const (
	batchDelay        = 20 * time.Millisecond
	batchDelayPerPool = 500 * time.Microsecond
	longestBatchDelay = time.Second
	// With fewer than smallRoom pools, a client that joins starts from a roster that is up to date.
	smallRoom = 20
)

// directory is the roster of a room as clients with a pool know it. Their sessions share it, and
// keep no state for each endpoint or track. An absent endpoint keeps its entry.
//
// The order of locks is Room.mu, directory.mu.
type directory struct {
	room     *Room
	speakers *speakers

	// guarded by Room.mu
	dirty   []string // endpoints, in the order of their first change
	isDirty map[string]bool
	timer   *time.Timer
	dueAt   time.Time // zero: the timer does not run

	mu      sync.RWMutex // changes hold Room.mu too
	entries map[string]*entry
	order   []string // of arrival
	pools   map[*session]struct{}
}

// entry is never changed.
type entry struct {
	described signal.RosterEntry
	tracks    []*Track
	text      json.RawMessage
	bare      json.RawMessage // without tracks, for the many clients that may receive none of them
}

// rosterBatch is what one flush has changed.
type rosterBatch struct {
	changed []*entry
	removed []string
	text    []byte // the event for a client that receives all tracks
}

// enterDirectory adds a session that joins, and returns the entries that it starts from. r.mu is held.
func (r *Room) enterDirectory(s *session) (*directory, []*entry) {
	d := r.directory
	if d == nil {
		d = &directory{room: r, isDirty: map[string]bool{}, entries: map[string]*entry{}, pools: map[*session]struct{}{}}
		d.speakers = newSpeakers(r.engine.socket.Now, d.wakePools, r.crash)
		r.directory = d
		for _, m := range r.members {
			d.touch(m.info.ID)
		}
	}
	if len(d.pools) < smallRoom {
		d.flush()
	}
	d.speakers.serve(s.pool.size.Audio)
	d.mu.Lock()
	d.pools[s] = struct{}{}
	d.mu.Unlock()
	return d, d.list()
}

// leave removes a session. The directory ends with the last one. Room.mu is held.
func (d *directory) leave(s *session) {
	d.mu.Lock()
	delete(d.pools, s)
	d.mu.Unlock()
	if len(d.pools) > 0 || d.room.directory != d {
		return
	}
	d.room.directory = nil
	for _, t := range d.speakers.ranking.Load().all {
		t.loudness.speakers.Store(nil)
	}
	d.speakers.setTracks(nil)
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
		d.touch(n.Endpoint.ID)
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
		d.touch(n.Track.Owner())
	case EncodingToggled:
		d.touch(n.Track.Owner())
	case TrackMuted:
		d.touch(n.Track.Owner())
	}
}

// introduce has clients know an endpoint before its message. d may be nil. Room.mu is held.
func (d *directory) introduce(id string) {
	if d != nil && d.isDirty[id] && d.entries[id] == nil {
		d.flush()
	}
}

func (d *directory) touch(id string) {
	if !d.isDirty[id] {
		d.isDirty[id], d.dirty = true, append(d.dirty, id)
	}
	d.flushWithin(min(batchDelay+time.Duration(len(d.pools))*batchDelayPerPool, longestBatchDelay))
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
	d.timer = run.Timer(delay, d.room.crash, func() {
		d.room.mu.Lock()
		defer d.room.mu.Unlock()
		if d.room.directory == d {
			d.flush()
		}
	})
}

// flush brings the entries up to date and notifies the pools. Room.mu is held.
func (d *directory) flush() {
	if d.dueAt = (time.Time{}); len(d.dirty) == 0 {
		return
	}
	batch := d.update()
	var audio []*Track
	for _, e := range d.list() {
		for _, t := range e.tracks {
			if t.Kind() == Audio {
				audio = append(audio, t)
			}
		}
	}
	d.speakers.setTracks(audio)
	if len(batch.changed)+len(batch.removed) > 0 {
		event := signal.Roster{Removed: batch.removed}
		for _, e := range batch.changed {
			event.Endpoints = append(event.Endpoints, e.text)
		}
		batch.text, _ = signal.Encode(event) // its entries are encoded already
	}
	for s := range d.pools {
		s.post(func() { s.pool.takeBatch(batch) })
	}
}

func (d *directory) update() *rosterBatch {
	members := map[string]*Member{}
	for _, m := range d.room.members {
		if d.isDirty[m.info.ID] {
			members[m.info.ID] = m
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	batch := &rosterBatch{}
	for _, id := range d.dirty {
		old, m := d.entries[id], members[id]
		if m == nil {
			if old != nil && d.room.absent[id] == nil {
				delete(d.entries, id)
				batch.removed = append(batch.removed, id)
			}
			continue
		}
		e := d.describe(m, old)
		if d.entries[id] = e; old == nil {
			d.order = append(d.order, id)
		}
		if old == nil || !bytes.Equal(old.text, e.text) {
			batch.changed = append(batch.changed, e)
		}
	}
	if len(batch.removed) > 0 {
		d.order = slices.DeleteFunc(d.order, func(id string) bool { return d.entries[id] == nil })
	}
	d.dirty = nil
	clear(d.isDirty)
	return batch
}

// describe makes the entry of a member. It keeps the former tracks that may still return.
func (d *directory) describe(m *Member, old *entry) *entry {
	info := m.info
	e := &entry{tracks: slices.Clone(m.tracks)}
	if a := d.room.absent[info.ID]; a != nil && old != nil {
		for _, t := range old.tracks {
			if m.track(t.id) == nil && slices.ContainsFunc(a.tracks, func(o TrackInfo) bool { return o.ID == t.id }) {
				e.tracks = append(e.tracks, t)
			}
		}
	}
	e.described = signal.RosterEntry{ID: info.ID, Type: string(info.Type), Metadata: info.Metadata, Identity: info.Identity}
	if len(e.tracks) > 0 {
		e.bare, _ = e.described.Encode() // an error recurs below
		e.described.Tracks = map[string]signal.RosterTrack{}
	}
	for _, t := range e.tracks {
		track := signal.RosterTrack{Kind: string(t.Kind()), Metadata: t.Metadata(), Source: t.config.Source, MutedBy: string(t.MutedBy())}
		if t.Simulcast() {
			track.Simulcast = &signal.Simulcast{Enabled: true, Active: t.config.RIDs, Disabled: append([]string{}, t.Disabled()...)}
		}
		e.described.Tracks[t.id] = track
	}
	var err error
	if e.text, err = e.described.Encode(); err != nil {
		d.room.log.Warn("the endpoint is listed without its metadata and tracks", "endpoint_id", info.ID, "error", err)
		e.tracks, e.described = nil, signal.RosterEntry{ID: info.ID, Type: string(info.Type)}
		e.text, _ = e.described.Encode()
	}
	return e
}

// list has the entries in order of arrival.
func (d *directory) list() []*entry {
	d.mu.RLock()
	defer d.mu.RUnlock()
	list := make([]*entry, len(d.order))
	for i, id := range d.order {
		list[i] = d.entries[id]
	}
	return list
}

// track is nil if there is none. That of an absent endpoint is closed.
func (d *directory) track(ref signal.TrackRef) *Track {
	d.mu.RLock()
	defer d.mu.RUnlock()
	if e := d.entries[ref.EndpointID]; e != nil {
		for _, t := range e.tracks {
			if t.id == ref.TrackID {
				return t
			}
		}
	}
	return nil
}

func (d *directory) wakePools() {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for s := range d.pools {
		s.post(s.pool.assign)
	}
}
