package httpapi

import (
	"cmp"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"maps"
	"net/http"
	"slices"

	"github.com/fjord-media/fjord/internal/room"
)

// The JSON of rooms. Fields stand in alphabetical order because the original
// prints them so.
type (
	roomJSON struct {
		Components []componentJSON `json:"components"`
		Config     configJSON      `json:"config"`
		ID         room.ID         `json:"id"`
		Peers      []peerJSON      `json:"peers"`
	}

	configJSON struct {
		MaxPeers                *int    `json:"maxPeers"`
		PeerDisconnectedTimeout *int    `json:"peerDisconnectedTimeout"`
		PeerlessPurgeTimeout    *int    `json:"peerlessPurgeTimeout"`
		Persistent              bool    `json:"persistent,omitempty"`
		RoomID                  room.ID `json:"roomId"`
		VideoCodec              any     `json:"videoCodec,omitempty"` // a *string, which may be null; see forClient
		WebhookURL              *string `json:"webhookUrl"`
	}

	componentJSON struct {
		ID         string         `json:"id"`
		Properties map[string]any `json:"properties"`
		Tracks     []trackJSON    `json:"tracks"`
		Type       string         `json:"type"`
	}

	peerJSON struct {
		Attributes    room.Attributes            `json:"attributes,omitempty"`
		Hidden        bool                       `json:"hidden,omitempty"`
		ID            string                     `json:"id"`
		Identity      string                     `json:"identity,omitempty"`
		Metadata      any                        `json:"metadata"`
		Node          string                     `json:"node,omitempty"`
		Permissions   *room.EffectivePermissions `json:"permissions,omitempty"`
		Status        string                     `json:"status"`
		SubscribeMode string                     `json:"subscribeMode,omitempty"`
		Subscriptions *room.Subscriptions        `json:"subscriptions,omitempty"`
		Tracks        []trackJSON                `json:"tracks"`
		Type          string                     `json:"type"`
	}

	trackJSON struct {
		ID       string `json:"id"`
		Metadata any    `json:"metadata"`
		MutedBy  string `json:"mutedBy,omitempty"`
		Speaking bool   `json:"speaking,omitempty"`
		Type     string `json:"type"`
	}
)

// roomList encodes one room at a time, and moves none of them. Garbage collection and sorting would otherwise
// take a third of a long list's time.
type roomList struct {
	rooms    []room.Room
	client   *http.Request
	webhooks room.WebhookDefaults
}

// MarshalJSONTo orders the rooms by id, so that the list is the same at every node.
func (l roomList) MarshalJSONTo(e *jsontext.Encoder) error {
	sorted := make([]*room.Room, len(l.rooms))
	for i := range l.rooms {
		sorted[i] = &l.rooms[i]
	}
	slices.SortFunc(sorted, func(a, b *room.Room) int { return cmp.Compare(a.ID, b.ID) })

	var j roomJSON
	err := e.WriteToken(jsontext.BeginArray)
	for i := 0; i < len(sorted) && err == nil; i++ {
		j = toJSON(*sorted[i], l.webhooks).forClient(l.client)
		err = jsonv2.MarshalEncode(e, &j) // with the encoder's options
	}
	return cmp.Or(err, e.WriteToken(jsontext.EndArray))
}

// toJSON renders a snapshot; empty lists are [] and never null.
func toJSON(r room.Room, webhooks room.WebhookDefaults) roomJSON {
	j := roomJSON{
		Components: make([]componentJSON, 0, len(r.Components)),
		Config: configJSON{
			MaxPeers:                r.Config.MaxPeers,
			PeerDisconnectedTimeout: r.Config.PeerDisconnectedTimeout,
			PeerlessPurgeTimeout:    r.Config.PeerlessPurgeTimeout,
			Persistent:              r.Config.Persistent,
			RoomID:                  r.ID,
			VideoCodec:              r.Config.VideoCodec,
			WebhookURL:              webhooks.InUse(r),
		},
		ID:    r.ID,
		Peers: make([]peerJSON, 0, len(r.Peers)),
	}
	for _, c := range r.Components {
		j.Components = append(j.Components, componentToJSON(c))
	}
	for _, p := range r.Peers {
		j.Peers = append(j.Peers, peerToJSON(p))
	}
	return j
}

// shownTo leaves out the URLs and credentials that a read-only key may not have.
func (j roomJSON) shownTo(r *http.Request) roomJSON {
	if caller, _ := callerOf(r); !caller.ReadOnly {
		return j
	}

	j.Config.WebhookURL = nil
	for _, c := range j.Components {
		for _, name := range []string{"sourceUri", "registrarCredentials", "s3", "credentials"} {
			if _, has := c.Properties[name]; has {
				c.Properties[name] = nil
			}
		}
	}
	return j
}

func peerToJSON(p room.Peer) peerJSON {
	j := peerJSON{ID: p.ID, Metadata: p.Metadata, Node: p.Node, Status: p.Status, Tracks: tracksToJSON(p.Tracks), Type: p.Type}
	j.Identity, j.Attributes, j.Hidden = p.Identity.Subject, p.Identity.Attributes, p.Identity.Hidden
	if j.Subscriptions = p.Subscriptions; p.Subscriptions != nil {
		j.SubscribeMode = "manual"
	}
	if p.Permissions.IsSet() {
		j.Permissions = new(p.Permissions.Effective())
	}
	return j
}

// componentToJSON shows no password.
func componentToJSON(c room.Component) componentJSON {
	properties := make(map[string]any, len(c.Properties))
	for name, v := range c.Properties {
		if credentials, ok := v.(map[string]any); ok && name == "registrarCredentials" {
			shown := maps.Clone(credentials)
			shown["password"] = "********"
			v = shown
		}
		properties[name] = v
	}
	return componentJSON{c.ID, properties, tracksToJSON(c.Tracks), c.Type}
}

func tracksToJSON(tracks []room.Track) []trackJSON {
	list := make([]trackJSON, 0, len(tracks))
	for _, t := range tracks {
		list = append(list, trackJSON{t.ID, t.Metadata, t.MutedBy, t.Speaking, t.Type})
	}
	return list
}
