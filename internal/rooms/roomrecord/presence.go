package roomrecord

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// Lost is a media node's next record of a connection that has ended through no fault of its client.
func (p Presence) Lost() Presence {
	p.Connected, p.Interrupted, p.Tracks, p.Reason = false, false, nil, room.NodeLost
	p.Version++
	return p
}

// TakeReport writes down what a peer's media node says. Only the owner does that.
func (e *Edit) TakeReport(peer string, presence Presence) {
	if e.peers[peer] == nil {
		return
	}
	h, p := e.Header, e.peers[peer].Peer
	if p.Removed.Value != nil || presence.Compare(p.Presence) < 0 {
		return
	}
	var trace admit.Meeting
	if presence.Generation != p.Presence.Generation && !e.Part && e.peers[peer].isNewcomer(e.Now) {
		trace = e.meeting.State.Leave(trace, admit.LastNewcomer, e.Now.UnixMilli(), e.Now)
	}

	wasConnected := p.Presence.Connected || presence.Generation != p.Presence.Generation // a short one may have had no report
	if wasConnected && !presence.Connected {
		p.DisconnectedAt = max(e.Now.UnixMilli(), p.Pass.Value.Since) // another node's clock may be ahead
	}
	switch crashes := presence.Crash != nil && presence.Compare(p.Presence) > 0; {
	case crashes && p.isGuest(): // a guest's token names its peer, and must add it again
		p.Expired = write(e, true)
	case crashes:
		p.Removed = write(e, presence.Crash)
	}
	p.Presence = presence
	if p.Presence.Connected && p.Expired.Value {
		p.Expired = write(e, false)
	}
	if p.Presence.Connected && !p.hasEntered() {
		p.Entered = write(e, p.Presence.Since)
	}
	if p.Presence.Connected && h.Purged.Value && !e.Auxiliary(&p) {
		h.Purged = write(e, false)
	}
	e.Commit(Update{Header: h, Peers: []Peer{p}, Meeting: h.meetingOf(trace)})
	e.noteOccupation(&p)
}

// hasEntered is false again for a peer that was gone and has got its record back. It may have waited
// for a host since, or come for another meeting.
func (p *Peer) hasEntered() bool {
	return p.Entered.Value != 0 && p.Entered.At.Compare(p.Expired.At) > 0 && p.Entered.At.Compare(p.Removed.At) > 0
}

// EnteredAt is when the peer first connected, or zero. The room's earlier messages are not for it.
func (p *Peer) EnteredAt() time.Time {
	switch {
	case p.hasEntered():
		return time.UnixMilli(p.Entered.Value)
	case p.Presence.Connected && p.Presence.Since != 0: // the owner has not written it down
		return time.UnixMilli(p.Presence.Since)
	}
	return time.Time{}
}

// Next is the presence of a new connection, whose generation is the Stamp of when its websocket came.
// A peer that still counts as connected keeps its tracks.
func (p Presence) Next(generation Stamp, mediaNode Node, signaling room.Signaling, now time.Time) Presence {
	since := p.Since
	if !p.Connected || since == 0 {
		since = now.UnixMilli()
	}
	if !p.Connected && p.Metadata.shown() == nil { // as on Fishjam, each connection reports that it has none
		p.Metadata = Metadata{}
	}
	return Presence{Generation: generation, Seat: mediaNode, Connected: true, Since: since, Signaling: signaling, Metadata: p.Metadata, Tracks: p.Tracks}
}

// After is the presence after an event of the peer's media. source is the Track.Source of an added track.
func (p Presence) After(e room.Event, source string) Presence {
	switch e := e.(type) {
	case room.PeerDisconnected, room.PeerDeleted:
		p.Connected, p.Tracks, p.Reason = false, nil, room.ReasonOf(e)
	case room.PeerCrashed:
		p.Connected, p.Tracks, p.Crash = false, nil, &Removal{Reason: e.Reason, Crashed: true}
	case room.PeerMetadataUpdated:
		p.Metadata = MetadataOf(e.Metadata)
	default:
		p.Tracks = TracksAfter(p.Tracks, e, source)
	}
	p.Version++
	return p
}

// TracksAfter returns those of a peer or component after an event of its media.
func TracksAfter(tracks []Track, e room.Event, source string) []Track {
	tracks = slices.Clone(tracks)
	switch e := e.(type) {
	case room.TrackAdded:
		if i := findTrack(tracks, e.Track.ID); i >= 0 { // kept by Next
			tracks[i] = TrackOf(e.Track, source)
		} else {
			tracks = append(tracks, TrackOf(e.Track, source))
		}
	case room.TrackRemoved:
		tracks = slices.DeleteFunc(tracks, func(t Track) bool { return t.ID == e.Track.ID })
	case room.TrackMetadataUpdated:
		if i := findTrack(tracks, e.Track.ID); i >= 0 {
			tracks[i].Metadata, tracks[i].MutedBy = MetadataOf(e.Track.Metadata), e.Track.MutedBy
		}
	}
	return tracks
}
