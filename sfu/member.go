package sfu

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/fjord-media/fjord/internal/wire/mediaload"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// Member is an endpoint's place in a room: what it uses to publish. Its
// methods may be called from any goroutine, but not from within Notify.
type Member struct {
	LateAudio *mediaload.Lateness // of the whole node

	room     *Room
	endpoint Endpoint

	// guarded by room.mu
	info    EndpointInfo
	tracks  []*Track
	gone    bool
	retired bool   // it is gone, but may return; see absence
	reason  string // see Peer.SetLeaveReason
	// withheld is TracksUnpublished.Withheld of its last such notice, for other nodes.
	withheld bool
	cache    *dialect.Cache // of info
	// updates wait for budget.Updates, and audiences for budget.Subscriptions.
	updates, audiences waitingUpdates
}

// Publish announces tracks to the others; media may be written at once.
// Errors: ErrClosed, ErrTrackExists, ErrTrackLimit.
func (m *Member) Publish(configs ...TrackConfig) ([]*Track, error) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	if err := m.mayPublish(configs); err != nil {
		return nil, err
	}
	added := make([]*Track, 0, len(configs))
	for _, c := range configs {
		added = append(added, m.room.engine.media.NewTrack(m.info.ID, c, m.isShadow(), m.room.addForwarded))
	}
	m.announce(added)
	return added, nil
}

// publishTracks is Publish for a member without tracks, whose tracks have been made already.
func (m *Member) publishTracks(tracks []*Track) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	if !m.gone {
		m.announce(tracks)
	}
}

func (m *Member) metadata() any {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	return m.info.Metadata
}

func (m *Member) announce(added []*Track) {
	m.flushUpdates()
	m.tracks = append(m.tracks, added...)
	if len(added) > 0 {
		m.continueTaps(added)
		m.room.broadcast(m, TracksPublished{Endpoint: m.info.ID, Tracks: added})
		m.changed()
	}
	for _, t := range added {
		m.report(TrackAdded{Endpoint: m.info.ID, Track: forward.Info(t)})
		m.notePublished(t)
	}
}

func (m *Member) mayPublish(configs []TrackConfig) error {
	if m.gone {
		return fmt.Errorf("publish as %s: %w", m.info.ID, ErrClosed)
	}
	if len(m.tracks)+len(configs) > connection.MaxTracks || m.hidden() {
		return fmt.Errorf("publish as %s: %w", m.info.ID, ErrTrackLimit)
	}
	for i, c := range configs {
		again := slices.ContainsFunc(configs[:i], func(o TrackConfig) bool { return o.ID == c.ID })
		if again || m.track(c.ID) != nil {
			return fmt.Errorf("track %s: %w", c.ID, ErrTrackExists)
		}
	}
	return nil
}

func (m *Member) track(id string) *Track {
	at := slices.IndexFunc(m.tracks, func(t *Track) bool { return t.ID() == id })
	if at < 0 {
		return nil
	}
	return m.tracks[at]
}

// Unpublish takes tracks back; unknown ids are ignored.
func (m *Member) Unpublish(ids ...string) { m.unpublish(false, ids...) }

// unpublish is Unpublish that says whether a permission is the cause.
func (m *Member) unpublish(withheld bool, ids ...string) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	m.flushUpdates()
	var removed []*Track
	for _, id := range ids {
		if t := m.track(id); t != nil {
			removed = append(removed, t)
			m.tracks = slices.DeleteFunc(m.tracks, func(o *Track) bool { return o == t })
		}
	}
	if len(removed) == 0 {
		return
	}
	m.withheld = withheld
	m.room.broadcast(m, TracksUnpublished{Endpoint: m.info.ID, Tracks: removed, Withheld: withheld})
	m.room.removed(m, removed)
	m.changed()
}

// removed closes tracks that nobody knows any more and tells the owner.
func (r *Room) removed(m *Member, tracks []*Track) {
	for _, t := range tracks {
		forward.Close(t)
		m.report(TrackRemoved{Endpoint: m.info.ID, Track: forward.Info(t)})
	}
}

// UpdateMetadata replaces the endpoint's metadata. Nobody is told when nothing
// changed.
func (m *Member) UpdateMetadata(metadata any) { m.updateMetadata(metadata, byClient) }

func (m *Member) updateMetadata(metadata any, by author) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	if m.gone || reflect.DeepEqual(m.info.Metadata, metadata) {
		return
	}
	m.info.Metadata, m.cache = metadata, &dialect.Cache{}
	m.update(change{}, by)
}

// UpdateIdentity replaces the endpoint's identity, and notifies all endpoints if it has changed.
func (m *Member) UpdateIdentity(id Identity) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	promoted := m.hidden() && !id.Hidden
	if id.Hidden = id.Hidden && m.hidden(); m.gone || m.info.Identity == id {
		return
	}
	m.flushUpdates()
	m.info.Identity, m.cache = id, &dialect.Cache{}
	if promoted {
		m.promote()
	}
	m.updated()
	m.changed()
}

// UpdateTrackMetadata replaces a track's metadata; an unknown track is ignored.
func (m *Member) UpdateTrackMetadata(id string, metadata any) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	t := m.track(id)
	if t == nil || reflect.DeepEqual(t.Metadata(), metadata) {
		return
	}
	forward.SetMetadata(t, metadata)
	m.update(change{track: t}, byClient)
}

// ToggleEncoding tells the others that a variant is paused or resumed. It only
// informs them: what they are sent follows from the packets that arrive.
// Repetitions and unknown names are ignored.
func (m *Member) ToggleEncoding(id, rid string, disabled bool) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	t := m.track(id)
	if t == nil || !forward.SetDisabled(t, rid, disabled) {
		return
	}
	m.update(change{track: t, rid: rid}, byClient)
}

// report tells the room's owner of a change. What shadows do is told on their own node.
func (m *Member) report(e Event) {
	if !m.isShadow() {
		m.room.events(e)
	}
}

// changed sends the member's present state to the room's other nodes. It follows each change once. Room.mu is held.
func (m *Member) changed() {
	if r := m.room.relay.Load(); r != nil && !m.isShadow() && !m.hidden() {
		r.Changed(m.state())
	}
}

// Leave takes the endpoint out of the room, with all its tracks.
func (m *Member) Leave() { m.leave(nil) }

// Fail is Leave for an endpoint that cannot go on: the room's owner gets an
// EndpointCrashed.
func (m *Member) Fail(err error) {
	if err == nil {
		err = ErrClosed
	}
	m.leave(err)
}

func (m *Member) leave(crash error) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	m.leaveLocked(crash)
}

// remove takes the member off the room's list, and returns the tracks that it had.
func (m *Member) remove() (tracks []*Track) {
	m.gone = true
	m.room.members = slices.DeleteFunc(m.room.members, func(o *Member) bool { return o == m })
	m.room.engine.packets.SetListed(m.room.id, m.info.ID, false)
	tracks, m.tracks = m.tracks, nil
	return tracks
}

func (m *Member) leaveLocked(crash error) {
	r := m.room
	if m.gone {
		return
	}
	if m.flushUpdates(); crash != nil {
		m.reason = cmp.Or(m.reason, reasonCrashed)
	}
	if m.hidden() {
		m.gone = true
		delete(r.viewers, m.info.ID)
	} else {
		tracks := m.remove()
		r.endAbsence(m.info.ID)
		r.broadcast(nil, EndpointRemoved{ID: m.info.ID, Tracks: tracks, reason: m.reason})
		r.removed(m, tracks)
		m.changed()
	}
	if crash != nil {
		m.report(EndpointCrashed{Endpoint: m.info.ID, Err: crash})
	}
	m.endpoint.Evicted(crash)
}

// MuteTrack tells everybody that a track is muted, or no longer. Its publisher writes nothing
// into a muted track. Repetitions and unknown tracks are ignored.
func (m *Member) MuteTrack(id string, by MutedBy) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	t := m.track(id)
	if t == nil || t.MutedBy() == by {
		return
	}
	changedBy := byClient
	if by == forward.MutedByServer || t.MutedBy() == forward.MutedByServer {
		changedBy = byServer
	}
	forward.SetMuted(t, by)
	m.update(change{track: t, muted: true}, changedBy)
}
