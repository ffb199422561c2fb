package replica

import (
	"maps"
	"slices"

	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// LastStop describes a stop after which no node runs. Several nodes may be part of it.
type LastStop struct {
	Crashed bool // rooms end with RoomCrashed
	First   bool // of the nodes that stop, this one takes the rooms of those that are dead
}

// Close ends what no disk keeps: the rooms that are not persistent, and the connections in the others.
// Each room's owner makes the changes, so each is reported once. The caller repeats Close while it
// reports that another node of the stop has yet to do its part.
func (r *Replica) Close(stop LastStop) (waits bool) {
	pending := func(n Node) bool { // another call, here or on another node, closes what n has
		_, heard := r.world.Heard()[n]
		return heard || r.world.Dead(n)
	}
	for _, s := range slices.Clone(r.order) {
		if !s.Visible() {
			continue
		}
		owner := s.Home.Value
		ours := owner == r.self || stop.First && r.world.Dead(owner)
		switch {
		case r.Persistent(s.ID):
			r.change(s, (*roomrecord.Edit).Suspend)
			r.closeConnections(s, ours)
			for mediaNode := range s.MediaNodes() {
				waits = waits || pending(s.Home.Value) || pending(mediaNode)
			}
		case ours:
			_ = r.Delete(s.ID, stop.Crashed) // it exists
		default:
			waits = waits || pending(owner)
		}
	}
	return waits
}

// closeConnections leaves those of a running media node to that node, which would refute their end.
func (r *Replica) closeConnections(s *state, ours bool) {
	if ours && s.Home.Value != r.self && len(s.MediaNodes()) > 0 {
		r.moveHome(s, r.self)
	}
	owner := s.Home.Value
	if _, heard := r.world.Heard()[owner]; owner != r.self && (!heard || r.world.Dead(owner)) {
		return
	}
	for _, peer := range slices.Sorted(maps.Keys(s.seated)) {
		if p := s.seated[peer]; p.Connected {
			s.seated[peer] = p.Lost()
			r.report(s, peer)
		}
	}
	for _, p := range slices.Clone(s.Peers()) {
		if owner == r.self && p.Connected() && r.world.Dead(p.Presence.Seat) {
			r.disconnectLost(s, p, r.world.Now())
		}
	}
}
