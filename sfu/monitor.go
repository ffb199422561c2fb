package sfu

import (
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/wire/mediaload"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// sampleSpacing is the least time between two readings of the counters.
const sampleSpacing = 200 * time.Millisecond

// Monitor reads the counters of an engine. The media path keeps few of them,
// and none that it would have to share: the Monitor makes running totals of
// what it sees at each reading, so it must be read about once a second. What
// flows before the first and after the last reading of a track is not counted.
type Monitor struct {
	Load   mediaload.Source
	engine *Engine

	mu       sync.Mutex
	at       time.Time // of the newest reading
	last     Stats
	counter  *forward.Counter
	total    Totals
	interval time.Duration // since the reading before
}

// NewMonitor makes a Monitor.
func NewMonitor(e *Engine) *Monitor {
	return &Monitor{Load: loadSource{e}, engine: e, counter: forward.NewCounter()}
}

// Read returns the counts of this moment, or those of a moment ago.
func (m *Monitor) Read() Stats { return m.read(time.Now()) }

func (m *Monitor) read(now time.Time) Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.interval = now.Sub(m.at); m.interval < sampleSpacing {
		return m.last
	}
	if m.at.IsZero() {
		m.interval = 0
	}
	m.at = now
	m.total.Tracks, m.total.Endpoints, m.total.UnmutedPeerTracks = 0, 0, 0
	var s Stats
	for _, r := range m.engine.list() {
		s.Rooms = append(s.Rooms, m.room(r))
	}
	m.counter.Forget()
	media := m.counter.Totals()
	m.total.Received, m.total.Sent, m.total.KeyFrames, m.total.KeyFrameRequests = media.Received, media.Sent, media.KeyFrames, media.KeyFrameRequests
	s.Total, s.Path = m.total, m.engine.tally.Sum()
	s.Rejoins = m.engine.failures.rejoins.read()
	s.FailedNegotiations = m.engine.failures.negotiations.read()
	s.DataLosses, s.DataDropped = m.engine.failures.packets.read(), m.engine.packets.Dropped()
	m.last = s
	return s
}

func (e *Engine) list() []*Room {
	e.mu.Lock()
	defer e.mu.Unlock()
	list := make([]*Room, 0, len(e.rooms))
	for _, r := range e.rooms {
		list = append(list, r)
	}
	return list
}

// present is an endpoint as a room lists it.
type present struct {
	info   EndpointInfo
	link   *forward.Link // nil: no browser
	tracks []*Track
}

// present lists the endpoints of this node, and the tracks of other nodes.
func (r *Room) present() (list []present, relayed []*Track) {
	r.mu.Lock()
	defer r.mu.Unlock()
	list = make([]present, 0, len(r.members))
	for m := range r.everyone() {
		if m.isShadow() {
			relayed = append(relayed, m.tracks...)
			continue
		}
		p := present{info: m.info, tracks: slices.Clone(m.tracks)}
		if s, ok := m.endpoint.(*session); ok {
			p.link = s.connection.Link()
		}
		list = append(list, p)
	}
	return list, relayed
}

func (m *Monitor) room(r *Room) RoomStats {
	members, tracks := r.present()
	stats := RoomStats{ID: r.id, Endpoints: make([]EndpointStats, len(members))}
	place := make(map[*forward.Link]*EndpointStats, len(members))
	for i, p := range members {
		e := &stats.Endpoints[i]
		e.ID, e.Metadata, e.Identity = p.info.ID, p.info.Metadata, p.info.Identity
		if p.link == nil {
			continue
		}
		place[p.link] = e
		link := p.link.Stats()
		e.Bandwidth, e.RoundTrip, e.Path, e.Relayed = link.Bandwidth, link.RoundTrip, link.Protocol, link.Relayed
	}
	m.total.Endpoints += len(members)
	for i, p := range members {
		m.total.Tracks += len(p.tracks)
		before := m.counter.Totals().Received.Packets
		for _, t := range p.tracks {
			stats.Endpoints[i].Published = append(stats.Endpoints[i].Published, m.counter.Published(t, m.interval)...)
			if backup := t.Backup(); backup != nil {
				m.counter.Published(backup, m.interval) // it counts in the totals, but is not another track
			}
			if p.link != nil && t.MutedBy() == "" && len(t.Disabled()) < len(t.Variants()) {
				m.total.UnmutedPeerTracks++
			}
		}
		if p.link != nil {
			m.total.PeerPackets += m.counter.Totals().Received.Packets - before
		}
		tracks = append(tracks, p.tracks...)
	}
	for _, t := range forward.WithBackups(tracks...) {
		for link, received := range m.counter.Received(t) {
			if e := place[link]; e != nil {
				e.Receives = append(e.Receives, received)
			}
		}
	}
	return stats
}
