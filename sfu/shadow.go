package sfu

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/signal"
)

// wishLinger is how long a variant still crosses when nobody gets it: subscribers come and go in bursts.
const wishLinger = int64(2 * time.Second)

// shadow is an endpoint of another node in a room of this one. It is guarded by Relay.mu.
type shadow struct {
	link   *roomLink
	state  remoteEndpoint
	member *Member // nil, or gone, while another endpoint has its id
	tracks map[uint32]*shadowTrack
}

func (m *Member) isShadow() bool {
	_, is := m.endpoint.(*shadow)
	return is
}

// Info implements Endpoint.
func (s *shadow) Info() EndpointInfo {
	return EndpointInfo{ID: s.state.ID, Type: s.state.Type, Metadata: s.metadata(s.state.Metadata), Identity: s.state.Identity}
}

// Notify implements Endpoint. The endpoint itself is told on its own node.
func (s *shadow) Notify(Notice) {}

// Evicted implements Endpoint.
func (s *shadow) Evicted(error) {}

func (s *shadow) metadata(raw json.RawMessage) any { return s.link.room.engine.metadataOf(raw) }

func (e *Engine) metadataOf(raw json.RawMessage) any {
	if len(raw) == 0 || string(raw) == "null" || !e.rawMetadata {
		return signal.Value(raw)
	}
	return raw
}

func (s *shadow) enter() {
	s.leave()
	s.member, _ = s.link.room.join(s) // else it waits, see sharedRoom.fill
	s.follow()
}

func (s *shadow) leave() {
	if s.member != nil {
		s.member.Leave()
	}
	for label := range s.tracks {
		s.forget(label)
	}
}

func (s *shadow) forget(label uint32) {
	n := s.link.node
	if s.tracks[label].wished != 0 {
		n.send(relayMessage{Wish: &wish{Label: label}})
	}
	n.imports.set(label, nil)
	delete(s.tracks, label)
}

// follow brings the member in line with what its node has said last.
func (s *shadow) follow() {
	m := s.member
	if m == nil {
		return
	}
	m.UpdateMetadata(s.metadata(s.state.Metadata))
	m.UpdateIdentity(s.state.Identity)
	for label, t := range s.tracks {
		if !slices.ContainsFunc(s.state.Tracks, func(r remoteTrack) bool { return r.Label == label }) {
			m.unpublish(s.state.Withheld, t.track.id)
			s.forget(label)
		}
	}
	s.publish()
	for _, r := range s.state.Tracks {
		m.UpdateTrackMetadata(r.ID, s.metadata(r.Metadata))
		m.MuteTrack(r.ID, r.MutedBy)
		for _, rid := range r.RIDs {
			m.ToggleEncoding(r.ID, rid, slices.Contains(r.Disabled, rid))
		}
	}
}

// publish publishes the new tracks together, so that clients negotiate once.
func (s *shadow) publish() {
	var added []*shadowTrack
	var configs []TrackConfig
	for _, r := range s.state.Tracks {
		if s.tracks[r.Label] != nil {
			continue
		}
		t := &shadowTrack{node: s.link.node, label: r.Label, frames: frameParser{payload: codec.For(r.Codec)}}
		c := s.link.room.engine.configOf(r)
		c.KeyFrame, c.demand = t.requestKeyFrame, func() { t.requestKeyFrame(none) }
		c.joinKeyFrame = func(variant int) { t.request(variant, true) }
		added, configs = append(added, t), append(configs, c)
	}
	tracks, _ := s.member.Publish(configs...) // none if it has lost its place
	for i, track := range tracks {
		t := added[i]
		t.track, s.tracks[t.label] = track, t
		t.node.imports.set(t.label, t)
	}
}

// shadowTrack is a track into which a trunk writes.
type shadowTrack struct {
	node   *relayNode
	label  uint32
	track  *Track
	frames frameParser

	// guarded by Relay.mu
	wished      uint32
	rank        int
	wantedUntil [maxVariants]int64
}

// selective is a Sink that takes some variants only: those that it gets, or waits for.
type selective interface{ wants() uint32 }

func (d *downTrack) wants() uint32 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return variantBit(d.choice.current) | variantBit(d.choice.pending)
}

func (e *export) wants() uint32 { return e.wanted.Load() }

func (p *Tap) wants() uint32 { return variantBit(p.best()) }

func (t *shadowTrack) requestKeyFrame(variant int) { t.request(variant, false) }

func (t *shadowTrack) request(variant int, joining bool) {
	relay := t.node.relay
	relay.later(nil, func() {
		if t.node.imports.tracks[t.label] == t {
			t.updateWish(relay.engine.socket.Now(), variantBit(variant), joining)
		}
	})
}

// updateWish asks for the variants that subscribers want, and for key frames of some.
func (t *shadowTrack) updateWish(now int64, keyFrames uint32, joining bool) {
	var wanted, wished uint32
	for _, sink := range *t.track.subs.Load() {
		if s, ok := sink.(selective); ok {
			wanted |= s.wants()
		} else {
			wanted = ^uint32(0)
		}
	}
	var from [maxVariants]uint64
	for i, v := range t.track.variants {
		if wanted&variantBit(i) != 0 {
			from[i] = v.needed.Swap(0)
			t.wantedUntil[i] = now + wishLinger
		}
		if now < t.wantedUntil[i] {
			wished |= variantBit(i)
		}
	}
	if rank := t.track.highestRank(); wished != t.wished || rank != t.rank || keyFrames != 0 || from != [maxVariants]uint64{} {
		t.wished, t.rank = wished, rank
		t.node.send(relayMessage{Wish: &wish{
			Label: t.label, Variants: wished, KeyFrames: keyFrames, Joining: joining, Highest: ridOf(rank), Cache: t.track.caches(), From: from,
		}})
	}
}

// takeFacts translates times by one offset for the whole trunk, which keeps sound and picture together.
func (n *relayNode) takeFacts(sent int64, list []trackFacts) {
	offset := n.clock.observe(sent, n.trunk.Now())
	for _, facts := range list {
		s := n.imports.tracks[facts.Label]
		if s == nil || len(facts.Variants) != len(s.track.variants) {
			continue
		}
		if facts.Speech != speechUnknown {
			s.track.SetSpeech(facts.Speech == speechOn)
		}
		s.track.takeFacts(facts.Variants)
		s.track.loudness.takeFacts(facts.Loudness, n.trunk.Now())
		for i, f := range facts.Variants {
			v := s.track.variants[i]
			v.heard.Store(f.Heard) // only compared with each other
			if f.Clock != nil {
				v.SetClock(Clock{Timestamp: f.Clock.Timestamp, At: f.Clock.At + offset, Epoch: f.Clock.Epoch})
			}
		}
	}
}
