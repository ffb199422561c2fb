package sfu

import (
	"cmp"
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

// SendPacket passes binary data of the backend to the peers whose protocol has such packets.
func (r *Room) SendPacket(to []string, reliable, control bool, payload []byte) error {
	return r.sendPacket(dialect.Packet{To: to, Reliable: reliable, Control: control, Payload: payload})
}

func (r *Room) sendPacket(p dialect.Packet) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for m := range r.everyone() {
		s, ok := m.endpoint.(*session)
		if ok && s.join.Packets && m.info.ID != p.From && (len(p.To) == 0 || slices.Contains(p.To, cmp.Or(m.info.Identity.Subject, m.info.ID))) {
			s.post(func() { s.client.Room(p) })
		}
	}
	return nil
}

func (c sessionCommands) SendPacket(p dialect.Packet) error {
	p.From = c.s.peer.id
	return c.s.peer.room.sendPacket(p)
}
