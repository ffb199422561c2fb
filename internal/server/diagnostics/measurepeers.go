package diagnostics

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/sfu"
)

// peerKey names a peer of this node.
type peerKey struct{ room, peer string }

// peerCount is what was counted of a peer at the newest measurement.
type peerCount struct {
	in, out sfu.Flow
	silent  int // measurements in a row without a path for its media
}

// measurePeers compares peers with how they were elapsed seconds ago, and forgets those
// that have gone.
func (m *measurer) measurePeers(rooms []sfu.RoomStats, elapsed float64, first bool) []overview.Peer {
	now, found := map[peerKey]peerCount{}, []overview.Peer{}
	for _, r := range rooms {
		for _, e := range r.Endpoints {
			webRTC := e.Bandwidth > 0 || e.Path != ""
			if !webRTC && !e.Identity.Agent { // a component
				continue
			}
			key := peerKey{r.ID, e.ID}
			count := countOf(e)
			before, known := m.before[key]
			if webRTC && e.Path == "" && len(e.Published)+len(e.Receives) > 0 {
				count.silent = before.silent + 1
			}
			now[key] = count
			if first || !known || elapsed <= 0 {
				continue
			}
			found = append(found, m.judged(key, e, flowed(count.in, before.in), flowed(count.out, before.out), elapsed, count.silent > 1))
		}
	}
	m.before = now
	slices.SortFunc(found, overview.WorstFirst)
	return found
}

// nameRooms gives each peer the name of its room.
func (m *measurer) nameRooms(peers []overview.Peer) {
	names := map[string]string{}
	for i, p := range peers {
		if _, known := names[p.Room]; !known {
			names[p.Room] = roomattr.Name(p.Room, m.s.in.Rooms.Header(room.ID(p.Room)).Attributes)
		}
		peers[i].RoomName = names[p.Room]
	}
}

// countOf adds up the tracks of a peer.
func countOf(e sfu.EndpointStats) (c peerCount) {
	for _, p := range e.Published {
		c.in.Add(p.Flow)
	}
	for _, r := range e.Receives {
		c.out.Add(r.Flow)
	}
	return c
}

func (m *measurer) judged(key peerKey, e sfu.EndpointStats, in, out sfu.Flow, elapsed float64, silent bool) overview.Peer {
	p := overview.Peer{
		Node: m.s.name(), Room: key.room, Peer: key.peer, Path: e.Path, NoMedia: silent, Layers: map[string]int{},
		BitsIn: max(0, float64(in.Bytes)*8/elapsed), BitsOut: max(0, float64(out.Bytes)*8/elapsed), LossIn: lossOf(in), LossOut: lossOf(out),
	}
	p.Name, p.Verified = overview.NameOf(e.Identity.Subject, e.Identity.Attributes.Map(), e.Metadata)
	if e.RoundTrip > 0 {
		p.RoundTrip = secondsOf(e.RoundTrip)
	}
	for _, t := range e.Published {
		p.Jitter = longer(p.Jitter, t.Jitter)
	}
	for _, t := range e.Receives {
		p.Jitter = longer(p.Jitter, t.Jitter)
		if t.Kind == sfu.Video && t.Variant != "" {
			p.Layers[t.Variant]++
		}
	}
	p.Judge()
	return p
}

func secondsOf(d time.Duration) *float64 {
	s := d.Seconds()
	return &s
}

func longer(a *float64, d time.Duration) *float64 {
	if d <= 0 || a != nil && *a >= d.Seconds() {
		return a
	}
	return secondsOf(d)
}
