package roomrecord

import (
	"log/slog"
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
)

// An id has two rooms if it was created while its first room was out of reach. The two become one, which
// has the later life and continues the earlier one.
//
// Without spanning rooms, the merge omits what the backend has deleted. If only a third node knows of a deletion
// and is down, the deleted peers and links work until it returns (EndAbsorbed). The links that the older
// room's node has issued still work at that node, also with routing off.
//
// With spanning rooms, both rooms can end if the newer one's node has never had the older one, and the
// newer one times out shortly before the nodes reconnect.

// Export returns the records of a room.Absorb, also for a room that is not persistent.
func (e *Edit) Export() map[string][]byte {
	whole := *e.Record
	whole.saved = saved{extent: everything}
	records := whole.records(e.Clock.Node, slices.Collect(maps.Keys(e.peers)))
	records[clockRecord] = encode(e.Clock.Time)
	maps.DeleteFunc(records, func(_ string, value []byte) bool { return value == nil })
	return records
}

// absorbRoom is as room.Absorb says. It ignores a room that this one knows as deleted. room.ErrExists.
func (e *Edit) absorbRoom(a room.Absorb) error {
	older, err := Decode(e.ID, a.Records)
	if err != nil || !older.Visible() || e.Over(older.Life.At) {
		return err
	}
	if older.ID != e.ID || older.Life.At.Compare(e.Life.At) >= 0 {
		return room.ErrExists
	}
	u, own := older.Update, e.Options()
	u.Home, u.Components = e.Home, Register[Components]{}
	for i := range u.Peers {
		if older.times[u.Peers[i].ID].connected {
			u.Peers[i].DisconnectedAt = e.Now.UnixMilli()
		}
	}
	// A backend that has created the room again adds its peers again too. The action may be a retry.
	if !e.Implicit() && !e.Continues(older.Life.At.Time) {
		u.Recreated = Register[room.Config]{Stamp{e.Life.At.Time + 1, e.Life.At.Node}, e.Config()}
	}
	e.Clock.Witness(older.Clock)
	e.Commit(u)
	e.absorb(older.header.Absorbed...)
	e.tokens.Merge(older.header.Tokens)
	e.Effects.Unsaved = true
	e.KeepOlderOptions(own, older.Update)
	e.mergeDuplicates()
	return nil
}

// EndAbsorbed ends the older rooms that this one continues and that began before a time in Unix
// microseconds, with their peers and links. A peer into which another of its identity has merged stays,
// because it has that one's restrictions, unless a peer token or a stream key would stay valid with it.
func EndAbsorbed(e *Edit, before int64) {
	h := e.Header
	for _, life := range e.absorbed {
		if life.Time < before && life.Compare(e.Life.At) < 0 {
			h.Deleted.merge(Register[bool]{At: life})
		}
	}
	if h.Deleted == e.Deleted {
		return
	}
	e.log(slog.LevelWarn, "", "The peers and links of an older room with this id end, because that room was deleted before the two merged")
	for _, p := range e.peers {
		if !h.Over(p.Life) {
			continue
		}
		if p.Visible() && p.Aliases.anyOn() && !p.named() {
			p.Life = e.Life.At
		}
		e.changed(p.ID)
	}
	e.commit(h)
}

// Implicit reports whether the present life has the attribute roomattr.Implicit.
func (s *Record) Implicit() bool {
	mark := s.attributes.records[roomattr.Implicit]
	return mark.Value != "" && mark.Life == s.Life.At
}

// Options are the header and the attributes.
func (s *Record) Options() Update { return Update{Header: s.Header, Attributes: s.attributes.records} }

// KeepOlderOptions follows the merge of two rooms. If the newer one is Implicit, the options and attributes
// of its creation yield to those of the older one.
func (e *Edit) KeepOlderOptions(a, b Update) {
	older := a
	if a.Life.At == e.Life.At {
		older = b
	}
	if !e.Implicit() || older.Life.At == e.Life.At || !older.Visible() || e.Over(older.Life.At) {
		return
	}
	h, cfg := e.Header, withUsableCodec(e, older.Config())
	// The stamp is the next after the life, so every request of the backend is later.
	h.Recreated = Register[room.Config]{h.Life.At.next(), cfg}
	changes := map[string]string{}
	for name, v := range e.attributes.records {
		if v.At == e.attributes.records[roomattr.Implicit].At {
			changes[name] = older.Attributes[name].Value
		}
	}
	e.Commit(e.withAttributes(h, changes))
}
