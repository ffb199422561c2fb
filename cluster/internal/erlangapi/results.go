package erlangapi

import (
	"maps"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

// Every key is always present, with nil for no value, so that map.key never raises.
// The structs are for etf.Marshal: their fields' names are keys of the API.

const atomNil = etf.Atom("nil")

func entry(key etf.Atom, value etf.Term) etf.MapEntry { return etf.MapEntry{Key: key, Value: value} }

func stringOrNil(s string) etf.Term {
	if s == "" {
		return atomNil
	}
	return s
}

// atomOrNil is for values of a fixed set. The BEAM never frees an atom, so other text must stay a string.
func atomOrNil(s string) etf.Atom {
	if s == "" {
		return atomNil
	}
	return etf.Atom(s)
}

func listOf[T, R any](all []T, result func(T) R) []R {
	list := make([]R, len(all))
	for i, x := range all {
		list[i] = result(x)
	}
	return list
}

// jsonResult is fishjam.JSONTerm for etf.Marshal, without a copy of a value that needs no conversion.
func jsonResult(v any) any {
	if isPlain(v) {
		return v
	}
	return fishjam.JSONTerm(v)
}

// isPlain is false for numbers and JSON text, which Marshal would not convert as Elixir's JSON libraries do.
func isPlain(v any) bool {
	switch v := v.(type) {
	case nil, bool, string:
		return true
	case map[string]any:
		for _, value := range v {
			if !isPlain(value) {
				return false
			}
		}
		return true
	}
	return false
}

type roomResult struct {
	ID         room.ID
	Config     configResult
	Peers      []peerResult
	Components []componentResult
}

type configResult struct {
	RoomID                  room.ID
	MaxPeers                *int
	VideoCodec              *string `etf:",atom"`
	WebhookURL              *string
	PeerlessPurgeTimeout    *int
	PeerDisconnectedTimeout *int
	Persistent              bool
}

type createdRoom struct {
	roomResult
	Address string
	Warning string `etf:",omitempty"`
}

type locatedRoom struct {
	roomResult
	Node etf.Atom
}

func roomTerm(r room.Room, webhooks room.WebhookDefaults) roomResult {
	c := r.Config
	return roomResult{
		ID: r.ID,
		Config: configResult{
			RoomID:                  r.ID,
			MaxPeers:                c.MaxPeers,
			VideoCodec:              c.VideoCodec,
			WebhookURL:              webhooks.InUse(r),
			PeerlessPurgeTimeout:    c.PeerlessPurgeTimeout,
			PeerDisconnectedTimeout: c.PeerDisconnectedTimeout,
			Persistent:              c.Persistent,
		},
		Peers:      listOf(r.Peers, peerTerm),
		Components: listOf(r.Components, componentTerm),
	}
}

type peerResult struct {
	ID            string
	Type          string `etf:",atom"`
	Status        string `etf:",atom"`
	Metadata      any
	Permissions   permissionsResult
	Tracks        []currentTrack
	Node          string `etf:",atom"`
	SubscribeMode etf.Atom
	Subscriptions *subscriptionsResult
	Identity      string `etf:",nilempty"`
	Attributes    any
	Hidden        bool
}

type subscriptionsResult struct {
	Peers, Tracks, ExceptTracks []string
}

type addedPeer struct {
	peerResult
	RoomID           string
	Token            string
	PeerWebsocketURL string
	URL              string
	Warning          string `etf:",omitempty"`
}

func peerTerm(p room.Peer) peerResult {
	result := peerResult{
		ID:            p.ID,
		Type:          p.Type,
		Status:        p.Status,
		Metadata:      jsonResult(p.Metadata),
		Permissions:   permissionsTerm(p.Permissions),
		Tracks:        listOf(p.Tracks, currentTrackTerm),
		Node:          p.Node,
		SubscribeMode: "auto",
		Identity:      p.Identity.Subject,
		Attributes:    struct{}{}, // the empty map, which most peers have
		Hidden:        p.Identity.Hidden,
	}

	if s := p.Subscriptions; s != nil {
		result.SubscribeMode = "manual"
		result.Subscriptions = &subscriptionsResult{Peers: s.Peers, Tracks: s.Tracks, ExceptTracks: s.Except}
	}
	if attributes := p.Identity.Attributes; attributes != "" {
		result.Attributes = jsonResult(attributes.Map())
	}
	return result
}

type permissionsResult struct {
	PublishAudio, PublishVideo, PublishScreen, Subscribe, SendMessages bool
}

func permissionsTerm(p room.Permissions) permissionsResult {
	e := p.Effective()
	return permissionsResult{
		PublishAudio: e.PublishAudio, PublishVideo: e.PublishVideo, PublishScreen: e.PublishScreen,
		Subscribe: e.Subscribe, SendMessages: e.SendMessages,
	}
}

type componentResult struct {
	ID         string
	Type       string `etf:",atom"`
	Properties map[etf.Atom]etf.Term
	Tracks     []currentTrack
}

func componentTerm(c room.Component) componentResult {
	properties := make(map[etf.Atom]etf.Term, len(c.Properties))
	for name, v := range c.Properties {
		if credentials, ok := v.(map[string]any); ok && name == "registrarCredentials" { // a Fishjam node reports the password
			credentials = maps.Clone(credentials)
			credentials["password"], v = "********", credentials
		}
		properties[atomOf(name)] = fishjam.JSONTerm(v)
	}
	return componentResult{ID: c.ID, Type: c.Type, Properties: properties, Tracks: listOf(c.Tracks, currentTrackTerm)}
}

type trackResult struct {
	ID       string
	Type     string `etf:",atom"`
	Metadata any
	MutedBy  string `etf:",atom"`
}

func trackTerm(t room.Track) trackResult {
	return trackResult{ID: t.ID, Type: t.Type, Metadata: jsonResult(t.Metadata), MutedBy: t.MutedBy}
}

// currentTrack has what notifications do not know.
type currentTrack struct {
	trackResult
	Speaking bool
}

func currentTrackTerm(t room.Track) currentTrack { return currentTrack{trackTerm(t), t.Speaking} }
