package erlangapi

import (
	"maps"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

// Every key is always present, with nil for no value, so that map.key never raises.

const atomNil = etf.Atom("nil")

func entry(key etf.Atom, value etf.Term) etf.MapEntry { return etf.MapEntry{Key: key, Value: value} }

func optional[T any](p *T) etf.Term {
	if p == nil {
		return atomNil
	}
	return *p
}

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

func listOf[T any](all []T, term func(T) etf.Map) etf.List {
	list := make(etf.List, len(all))
	for i, x := range all {
		list[i] = term(x)
	}
	return list
}

func roomTerm(r room.Room) etf.Map {
	c, codec := r.Config, atomNil
	if c.VideoCodec != nil {
		codec = atomOrNil(*c.VideoCodec)
	}
	config := etf.Map{
		entry(keyRoomID, string(r.ID)),
		entry("max_peers", optional(c.MaxPeers)),
		entry("video_codec", codec),
		entry("webhook_url", optional(c.WebhookURL)),
		entry("peerless_purge_timeout", optional(c.PeerlessPurgeTimeout)),
		entry("peer_disconnected_timeout", optional(c.PeerDisconnectedTimeout)),
		entry("persistent", c.Persistent),
	}
	return etf.Map{
		entry("id", string(r.ID)),
		entry("config", config),
		entry("peers", listOf(r.Peers, peerTerm)),
		entry("components", listOf(r.Components, componentTerm)),
	}
}

func peerTerm(p room.Peer) etf.Map {
	mode, subscriptions := etf.Atom("auto"), etf.Term(atomNil)
	if s := p.Subscriptions; s != nil {
		mode, subscriptions = "manual", etf.Map{entry("peers", stringsTerm(s.Peers)), entry("tracks", stringsTerm(s.Tracks)), entry("except_tracks", stringsTerm(s.Except))}
	}
	return etf.Map{
		entry("id", p.ID),
		entry("type", atomOrNil(p.Type)),
		entry("status", atomOrNil(p.Status)),
		entry("metadata", fishjam.JSONTerm(p.Metadata)),
		entry("permissions", permissionsTerm(p.Permissions)),
		entry("tracks", listOf(p.Tracks, currentTrackTerm)),
		entry("node", atomOrNil(p.Node)),
		entry("subscribe_mode", mode),
		entry("subscriptions", subscriptions),
		entry("identity", stringOrNil(p.Identity.Subject)),
		entry("attributes", fishjam.JSONTerm(p.Identity.Attributes.Map())),
		entry("hidden", p.Identity.Hidden),
	}
}

func permissionsTerm(p room.Permissions) etf.Map {
	e := p.Effective()
	return etf.Map{
		entry("publish_audio", e.PublishAudio), entry("publish_video", e.PublishVideo), entry("publish_screen", e.PublishScreen),
		entry("subscribe", e.Subscribe), entry("send_messages", e.SendMessages),
	}
}

func componentTerm(c room.Component) etf.Map {
	properties := make(etf.Map, 0, len(c.Properties))
	for name, v := range c.Properties {
		if credentials, ok := v.(map[string]any); ok && name == "registrarCredentials" { // a Fishjam node reports the password
			credentials = maps.Clone(credentials)
			credentials["password"], v = "********", credentials
		}
		properties = append(properties, entry(etf.Atom(fishjam.SnakeCase(name)), fishjam.JSONTerm(v)))
	}
	return etf.Map{entry("id", c.ID), entry("type", atomOrNil(c.Type)), entry("properties", properties), entry("tracks", listOf(c.Tracks, currentTrackTerm))}
}

func trackTerm(t room.Track) etf.Map {
	return etf.Map{
		entry("id", t.ID), entry("type", atomOrNil(t.Type)), entry("metadata", fishjam.JSONTerm(t.Metadata)), entry("muted_by", atomOrNil(t.MutedBy)),
	}
}

// currentTrackTerm has what notifications do not know.
func currentTrackTerm(t room.Track) etf.Map {
	return append(trackTerm(t), entry("speaking", t.Speaking))
}

func stringsTerm(all []string) etf.List {
	list := make(etf.List, len(all))
	for i, s := range all {
		list[i] = s
	}
	return list
}
