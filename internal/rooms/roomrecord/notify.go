package roomrecord

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

// Audience is a set of those who hear of events.
type Audience int

const (
	// Listeners are this node's server sockets.
	Listeners Audience = 1 << iota
	// Outside are the nodes without a replica.
	Outside
	// Webhook gets the same events as Outside.
	Webhook
	// Metrics are this node's. To them a room begins and ends when its home comes and goes.
	Metrics
)

// Notification is an event, and who is to hear it.
type Notification struct {
	Event   room.Event
	To      Audience
	Webhook string // of the room; "": none
	Home    Node
	// Attributes and Components are those of the room.
	Attributes map[string]string
	Components []Component
}

var (
	errLastNode = fmt.Errorf("its last node has stopped (%w)", room.NodeLost)
	errPanicked = errors.New("its code has panicked")
)

func audience(authored, home bool) Audience {
	to := Listeners
	if authored {
		to |= Outside | Webhook
	}
	if home {
		to |= Metrics
	}
	return to
}

func (e *Edit) notifier(to Audience) func(room.Event) {
	return func(event room.Event) {
		n := Notification{Event: event, To: to, Webhook: e.webhook(), Home: e.Home.Value, Attributes: e.attributes.values, Components: e.Running().List}
		e.Effects.Notifications = append(e.Effects.Notifications, n)
	}
}

func (s *Record) webhook() string { return s.Config().Webhook() }

func (s *Record) tellStart(tell func(room.Event)) {
	tell(room.RoomCreated{ID: s.ID, Name: roomattr.Name(string(s.ID), s.Attributes()), WebhookURL: s.webhook()})
	for _, p := range s.index.present {
		tellPeer(tell, s.ID, Peer{}, p.Peer)
	}
	tellComponents(tell, s.ID, Components{}, s.Running())
}

// endOf is why a life that is over or purged has ended.
func (h *Header) endOf(life Stamp) room.Disconnect {
	switch {
	case !h.Over(life) && h.Abandoned == h.Purged.At:
		return room.NodeLost
	case !h.Deleted.Value || !h.Over(life):
		return room.RoomEnded
	case h.Faulted == h.Deleted.At:
		return room.Crashed
	}
	return room.NodeLost
}

func (s *Record) tellEnd(tell func(room.Event), reason room.Disconnect) {
	tellComponents(tell, s.ID, s.Running(), Components{})
	for _, p := range s.sorted() {
		if p.Visible() {
			tellTracks(tell, s.ID, room.Endpoint{Peer: p.ID}, p.Presence.Tracks, nil)
			deleted := room.PeerDeleted{ID: s.ID, Peer: p.ID, Identity: p.identity(), Revoked: p.Tokens.Changed}
			if p.Presence.Connected {
				deleted.Reason = reason
			}
			tell(deleted)
		}
	}
	switch reason {
	case room.NodeLost:
		tell(room.RoomCrashed{ID: s.ID, Reason: errLastNode})
	case room.Crashed:
		tell(room.RoomCrashed{ID: s.ID, Reason: errPanicked})
	default:
		tell(room.RoomDeleted{ID: s.ID})
	}
}

func tellPeer(tell func(room.Event), id room.ID, before, after Peer) {
	identity := after.identity()
	switch {
	case !after.Visible():
		revoked := after.revoked()
		if after.is(roleEvicted) { // its latest token stays valid
			revoked = after.refused()
		}
		if before.Visible() {
			tellRemoval(tell, id, before, cmp.Or(after.Removed.Value, after.Presence.Crash), revoked)
		}
		return
	case !before.Visible():
		before = Peer{Permissions: after.Permissions, Identity: after.Identity}
		if before.Presence.Metadata = after.Presence.Metadata; after.Presence.Connected {
			before.Presence.Metadata = after.givenMetadata()
		}
		tell(room.PeerAdded{ID: id, Peer: after.ID, Identity: identity, Metadata: before.Presence.Metadata.shown()})
	}
	was, is, owner := before.Presence, after.Presence, room.Endpoint{Peer: after.ID}
	if is.Connected && !was.Connected {
		tell(room.PeerConnected{ID: id, Peer: after.ID, Identity: identity})
	}
	if !is.Metadata.IsZero() && !was.Metadata.equal(is.Metadata) || before.identity() != identity {
		tell(room.PeerMetadataUpdated{ID: id, Peer: after.ID, Metadata: is.Metadata.shown(), Identity: identity})
	}
	if was.Connected && !is.Connected { // after its last metadata, which may have the reason for the leave
		tell(room.PeerDisconnected{ID: id, Peer: after.ID, Identity: identity, Reason: cmp.Or(is.Reason, room.UnknownReason)})
	}
	tellTracks(tell, id, owner, was.Tracks, is.Tracks)
	if permissions := after.Permissions.Value; permissions.Effective() != before.Permissions.Value.Effective() {
		tell(room.PeerPermissionsUpdated{ID: id, Peer: after.ID, Permissions: permissions, Metadata: is.Metadata.shown(), Identity: identity})
	}
}

func tellRemoval(tell func(room.Event), id room.ID, p Peer, why *Removal, revoked int64) {
	tellTracks(tell, id, room.Endpoint{Peer: p.ID}, p.Presence.Tracks, nil)
	if why != nil && why.Crashed {
		tell(room.PeerCrashed{ID: id, Peer: p.ID, Reason: why.Reason, Identity: p.identity()})
		return
	}
	if p.Presence.Connected {
		reason := room.Removed
		if why == nil { // a timer has removed it, on a node that had lost its media node
			reason = room.NodeLost
		} else if why.Superseded {
			reason = room.Replaced
		}
		tell(room.PeerDisconnected{ID: id, Peer: p.ID, Identity: p.identity(), Reason: reason})
	}
	requested := why != nil && !why.Superseded && (!why.Ended || revoked == 0) // or it would revoke all tokens up to then
	tell(room.PeerDeleted{ID: id, Peer: p.ID, Identity: p.identity(), Revoked: revoked, Requested: requested, Undated: p.Tokens.Undated})
}

func tellTracks(tell func(room.Event), id room.ID, owner room.Endpoint, before, after []Track) {
	for _, t := range before {
		if findTrack(after, t.ID) < 0 {
			tell(room.TrackRemoved{ID: id, Endpoint: owner, Track: t.snapshot()})
		}
	}
	for _, t := range after {
		switch i := findTrack(before, t.ID); {
		case i < 0:
			tell(room.TrackAdded{ID: id, Endpoint: owner, Track: t.snapshot()})
		case before[i].MutedBy != t.MutedBy || !before[i].Metadata.equal(t.Metadata):
			tell(room.TrackMetadataUpdated{ID: id, Endpoint: owner, Track: t.snapshot()})
		}
	}
}

func findTrack(tracks []Track, id string) int {
	return slices.IndexFunc(tracks, func(t Track) bool { return t.ID == id })
}

// tellComponents: those of a node that has lost the room have crashed.
func tellComponents(tell func(room.Event), id room.ID, before, after Components) {
	tracks := map[string][]Track{}
	for _, c := range before.List {
		if slices.ContainsFunc(after.List, func(o Component) bool { return o.ID == c.ID }) {
			tracks[c.ID] = c.Tracks
			continue
		}
		tellTracks(tell, id, room.Endpoint{Component: c.ID}, c.Tracks, nil)
		if after.Node != "" && after.Node != before.Node {
			tell(room.ComponentCrashed{ID: id, Component: c.ID})
		}
	}
	for _, c := range after.List {
		tellTracks(tell, id, room.Endpoint{Component: c.ID}, tracks[c.ID], c.Tracks)
	}
}

// Announce notifies of an event that changes no record.
func (e *Edit) Announce(event room.Event, authored bool) {
	e.notifier(audience(authored, authored))(event)
}
