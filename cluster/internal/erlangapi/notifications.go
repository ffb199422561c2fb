package erlangapi

import (
	"cmp"

	"github.com/fjord-media/fjord/cluster/internal/fishjam"
	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/operations"
	"github.com/fjord-media/fjord/node/etf"
)

const keyComponentID = etf.Atom("component_id")

// notificationTerm is {fjord, Type, Map}, or nil for an event that subscribers do not receive.
// A type that describe lacks is optIn, because it could crash a subscriber that does not expect it.
func notificationTerm(e room.Event, origin string, catalog *operations.Catalog) (term etf.Term, optIn bool) {
	if added, ok := e.(room.PeerAdded); ok { // only the room's node has the metadata, and all nodes must send the same
		added.Metadata = nil
		e = added
	}
	kind, details := describe(e)
	logged, fields := asLogged(e, catalog)
	kind, optIn = cmp.Or(kind, logged), kind == ""
	if kind == "" {
		return nil, false
	}
	details = append(withIdentity(details, room.IdentityOf(e)), entry(keyRoomID, string(e.Room())), entry("node", atomOrNil(origin)))
	for _, field := range fields {
		if _, has := details.Get(field.Key); !has && field.Value != etf.Term(atomNil) {
			details = append(details, field)
		}
	}
	return etf.Tuple{etf.Atom("fjord"), kind, details}, optIn
}

// asLogged converts an event's JSON webhook, so that subscribers get every new type and field.
func asLogged(e room.Event, catalog *operations.Catalog) (kind etf.Atom, fields etf.Map) {
	record, ok := notification.RecordOf(e)
	if !ok || catalog == nil {
		return "", nil
	}
	body, _ := notification.JSON(record)
	name := notification.TypeOf(body)
	data, _ := operations.Data(body) // it was just encoded
	if object, ok := data.(map[string]any); ok && catalog.Events[name] != nil {
		return etf.Atom(name), objectTerm(catalog.Events[name], object)
	}
	return "", nil
}

// describe has the basic types and fields, which take precedence.
func describe(e room.Event) (kind etf.Atom, details etf.Map) {
	switch e := e.(type) {
	case room.RoomCreated:
		return "room_created", nil
	case room.RoomDeleted:
		return "room_deleted", nil
	case room.RoomCrashed:
		return "room_crashed", nil
	case room.PeerAdded:
		return "peer_added", etf.Map{entry(keyPeerID, e.Peer)}
	case room.PeerDeleted:
		return "peer_deleted", etf.Map{entry(keyPeerID, e.Peer)}
	case room.PeerConnected:
		return "peer_connected", etf.Map{entry(keyPeerID, e.Peer)}
	case room.PeerDisconnected:
		return "peer_disconnected", etf.Map{entry(keyPeerID, e.Peer)}
	case room.PeerCrashed:
		return "peer_crashed", etf.Map{entry(keyPeerID, e.Peer), entry("reason", stringOrNil(e.Reason))}
	case room.PeerMetadataUpdated:
		return "peer_metadata_updated", etf.Map{entry(keyPeerID, e.Peer), entry("metadata", fishjam.JSONTerm(e.Metadata))}
	case room.PeerPermissionsUpdated:
		return "peer_permissions_updated", etf.Map{entry(keyPeerID, e.Peer), entry("permissions", permissionsTerm(e.Permissions))}
	case room.TrackAdded:
		return "track_added", trackDetails(e.Endpoint, e.Track)
	case room.TrackRemoved:
		return "track_removed", trackDetails(e.Endpoint, e.Track)
	case room.TrackMetadataUpdated:
		return "track_metadata_updated", trackDetails(e.Endpoint, e.Track)
	case room.ComponentCrashed:
		return "component_crashed", etf.Map{entry(keyComponentID, e.Component)}
	case room.HLSPlayable:
		return "hls_playable", etf.Map{entry(keyComponentID, e.Component)}
	case room.HLSUploaded:
		return "hls_uploaded", nil
	case room.HLSUploadCrashed:
		return "hls_upload_crashed", nil
	case room.CallStateChanged:
		return "call_state_changed", append(fishjam.CallStatusTerm(e.CallStatus), entry(keyComponentID, e.Component))
	case room.RecordingFinished:
		return "recording_finished", append(recordingDetails(e.Recording), fishjam.ExtentTerm(e)...)
	case room.RecordingFailed:
		return "recording_failed", append(recordingDetails(e.Recording), entry("reason", e.Reason), entry("retrying", e.Retrying))
	}
	return "", nil
}

func trackDetails(owner room.Endpoint, t room.Track) etf.Map {
	return etf.Map{entry(keyPeerID, stringOrNil(owner.Peer)), entry(keyComponentID, stringOrNil(owner.Component)), entry("track", trackTerm(t))}
}

func recordingDetails(r room.Recording) etf.Map {
	m := etf.Map{entry(keyComponentID, r.Component), entry("type", atomOrNil(r.Type)), entry("location", r.Location), entry("node_address", r.NodeAddress)}
	if r.PartCount > 0 {
		m = append(m, entry("part_count", r.PartCount))
	}
	if r.Problem != "" {
		m = append(m, entry("problem", r.Problem))
	}
	if r.StreamID != "" {
		m = append(m, entry("stream_id", r.StreamID))
	}
	return m
}

// withIdentity adds keys only for a peer that has an identity or attributes, because subscribers match on the released terms.
func withIdentity(m etf.Map, id room.Identity) etf.Map {
	if id == (room.Identity{}) {
		return m
	}
	if id.Hidden {
		m = append(m, entry("hidden", etf.Bool(true)))
	}
	return append(m, entry("identity", stringOrNil(id.Subject)), entry("attributes", fishjam.JSONTerm(id.Attributes.Map())))
}
