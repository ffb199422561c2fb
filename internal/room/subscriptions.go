package room

import (
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/rules/roomerr"
	"github.com/fjord-media/fjord/sfu"
)

// Subscriptions are those of a peer whose subscribeMode is manual.
type Subscriptions = sfu.Subscriptions

// MaxSubscriptions is how many peers and tracks a peer subscribes to. One more replaces one that has
// left the room, or else the oldest.
const MaxSubscriptions = 256

// Errors of Subscribe.
var (
	ErrNotManual      = roomerr.New("not_manual", 400, "", "the peer's subscribeMode is not manual")
	ErrSourceNotFound = roomerr.New("source_not_found", 404, "", "the room has no such publisher or track")
)

// Subscribe is the Action that gives a peer the tracks of peers and components, and single tracks, or
// takes them away. For each track, the latest action that covers it counts. ErrNotManual,
// ErrSourceNotFound.
type Subscribe struct {
	Peer   string
	To     Subscriptions
	Remove bool
}

// Nodes exchange keys, so the prefixes never change.
const (
	peerPrefix   = "peer "
	trackPrefix  = "track "
	exceptPrefix = "except "
)

// SubscriptionChange sets or clears one key of a peer's subscriptions.
type SubscriptionChange struct {
	Key string
	Set bool
}

// Changes are what the action does in a room, in order. held is how many keys the caller stores. If it
// will have to drop its oldest, the changes begin by renewing those that are still in effect.
func (a Subscribe) Changes(r Room, held int) ([]SubscriptionChange, error) {
	at := slices.IndexFunc(r.Peers, func(p Peer) bool { return p.ID == a.Peer })
	if at < 0 {
		return nil, ErrPeerNotFound
	}
	if r.Peers[at].Subscriptions == nil {
		return nil, ErrNotManual
	}
	e := subscriptionEdit{sources: sourcesOf(r), keys: KeysOf(*r.Peers[at].Subscriptions)}
	for _, key := range KeysOf(Subscriptions{Peers: a.To.Peers, Tracks: a.To.Tracks}) {
		if !e.present(key) && (!a.Remove || !slices.Contains(e.keys, key)) {
			return nil, ErrSourceNotFound
		}
	}
	for _, id := range a.To.Peers {
		e.change(peerPrefix+id, !a.Remove)
		for _, t := range e.sources.tracks[id] {
			if e.change(exceptPrefix+t.ID, false); a.Remove {
				e.change(trackPrefix+t.ID, false)
			}
		}
	}
	for _, id := range a.To.Tracks {
		e.change(trackPrefix+id, !a.Remove)
		e.change(exceptPrefix+id, a.Remove && e.coveredByPeer(id))
	}
	var renewed []SubscriptionChange
	for _, key := range e.keys {
		if held+len(e.changes) > MaxSubscriptions && (e.present(key) || strings.HasPrefix(key, exceptPrefix)) {
			renewed = append(renewed, SubscriptionChange{key, true})
		}
	}
	return append(renewed, e.changes...), nil
}

// sources are the peers and components of a room.
type sources struct {
	tracks map[string][]Track // by owner
	owners map[string]string  // by track
}

func sourcesOf(r Room) sources {
	s := sources{map[string][]Track{}, map[string]string{}}
	note := func(id string, tracks []Track) {
		s.tracks[id] = tracks
		for _, t := range tracks {
			s.owners[t.ID] = id
		}
	}
	for _, p := range r.Peers {
		note(p.ID, p.Tracks)
	}
	for _, c := range r.Components {
		note(c.ID, c.Tracks)
	}
	return s
}

type subscriptionEdit struct {
	sources sources
	keys    []string // before the action
	changes []SubscriptionChange
}

// present reports whether the room has what a key names.
func (e *subscriptionEdit) present(key string) bool {
	_, id, _ := strings.Cut(key, " ")
	if _, found := e.sources.tracks[id]; strings.HasPrefix(key, peerPrefix) {
		return found
	}
	return e.sources.owners[id] != ""
}

// coveredByPeer reports whether a subscription to a peer includes a track. One that is not in the room
// may return with any peer.
func (e *subscriptionEdit) coveredByPeer(track string) bool {
	owner := e.sources.owners[track]
	return slices.ContainsFunc(e.keys, func(key string) bool {
		return key == peerPrefix+owner || owner == "" && strings.HasPrefix(key, peerPrefix)
	})
}

func (e *subscriptionEdit) change(key string, set bool) {
	if set || slices.Contains(e.keys, key) {
		e.changes = append(e.changes, SubscriptionChange{key, set})
	}
}

// KeysOf is the inverse of SubscriptionsOf.
func KeysOf(s Subscriptions) (keys []string) {
	add := func(prefix string, ids []string) {
		for _, id := range ids {
			keys = append(keys, prefix+id)
		}
	}
	add(peerPrefix, s.Peers)
	add(trackPrefix, s.Tracks)
	add(exceptPrefix, s.Except) // last, so that the key of its peer is dropped before it
	return keys
}

// SubscriptionsOf reads the keys that are set.
func SubscriptionsOf(keys []string) *Subscriptions {
	s := &Subscriptions{Peers: []string{}, Tracks: []string{}}
	for _, key := range keys {
		if id, ok := strings.CutPrefix(key, peerPrefix); ok {
			s.Peers = append(s.Peers, id)
		} else if id, ok := strings.CutPrefix(key, trackPrefix); ok {
			s.Tracks = append(s.Tracks, id)
		} else if id, ok := strings.CutPrefix(key, exceptPrefix); ok {
			s.Except = append(s.Except, id)
		}
	}
	return s
}
