package fishjam

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/signal"
)

// encodedEntry is an entry of the roster, encoded once for all clients of a room.
type encodedEntry struct {
	described signal.RosterEntry
	text      json.RawMessage
	bare      json.RawMessage // without tracks, for the many clients that may receive none of them
}

// batchEvent is a roster event for a client that receives all tracks.
type batchEvent []byte

// roster takes the updates that only a client with a pool gets.
func (c *call) roster(u dialect.Update) {
	switch u := u.(type) {
	case dialect.PoolJoined:
		c.tell(signal.PoolConnected{Connected: c.connected(u.Self), Others: c.visible(u.Entries), Pool: signal.Pool(u.Size)})
	case dialect.RosterEntries:
		c.tell(signal.Roster{Endpoints: c.visible(u)})
	case dialect.RosterPresent:
		c.tell(signal.Roster{Present: u})
	case *dialect.RosterBatch:
		if slices.ContainsFunc(u.Changed, c.restricts) {
			c.tell(signal.Roster{Endpoints: c.visible(u.Changed), Removed: u.Removed})
			return
		}
		c.socket.tellEncoded(dialect.Cached(&u.Cache, func() batchEvent {
			event := signal.Roster{Removed: u.Removed}
			for _, e := range u.Changed {
				event.Endpoints = append(event.Endpoints, c.encodeEntry(e).text)
			}
			return c.socket.encode(event)
		}))
	}
}

// restricts reports whether another endpoint has a track that the client may not receive.
func (c *call) restricts(e *dialect.Entry) bool {
	return e.Endpoint.ID != c.socket.id && e.Has(func(t *forward.Track) bool { return !c.session.Receives(t) })
}

// visible encodes the entries of other endpoints, without the tracks that the client may not receive.
func (c *call) visible(entries []*dialect.Entry) []json.RawMessage {
	list := make([]json.RawMessage, 0, len(entries))
	for _, e := range entries {
		switch {
		case e.Endpoint.ID == c.socket.id:
		case !c.restricts(e):
			list = append(list, c.encodeEntry(e).text)
		case !e.Has(c.session.Receives):
			list = append(list, c.encodeEntry(e).bare)
		default:
			part := c.encodeEntry(e).described
			part.Tracks = maps.Clone(part.Tracks)
			maps.DeleteFunc(part.Tracks, func(id string, _ signal.RosterTrack) bool { return !c.session.Receives(e.Track(id)) })
			text, _ := part.Encode() // the whole entry could be encoded
			list = append(list, text)
		}
	}
	return list
}

func (c *call) encodeEntry(e *dialect.Entry) *encodedEntry {
	return dialect.Cached(&e.Cache, func() *encodedEntry {
		encoded, err := encodeEntry(e, func(metadata any) any { return metadata })
		if err != nil {
			c.socket.log.Warn("the endpoint is listed without metadata", "endpoint_id", e.Endpoint.ID, "error", err)
			encoded, _ = encodeEntry(e, func(any) any { return nil })
		}
		return encoded
	})
}

func encodeEntry(e *dialect.Entry, metadata func(any) any) (encoded *encodedEntry, err error) {
	info := e.Endpoint
	encoded = &encodedEntry{described: signal.RosterEntry{ID: info.ID, Type: string(info.Type), Metadata: metadata(info.Metadata), Identity: identityOf(info, nil)}}
	if len(e.Tracks) > 0 {
		encoded.bare, _ = encoded.described.Encode() // an error recurs below
		encoded.described.Tracks = map[string]signal.RosterTrack{}
	}
	for _, state := range e.Tracks {
		t := state.Track
		track := signal.RosterTrack{Kind: string(t.Kind()), Metadata: metadata(state.Metadata), Source: t.Config().Source, MutedBy: string(state.MutedBy)}
		if t.Simulcast() {
			track.Simulcast = new(simulcast(t, state.Disabled))
		}
		encoded.described.Tracks[t.ID()] = track
	}
	encoded.text, err = encoded.described.Encode()
	return encoded, err
}
