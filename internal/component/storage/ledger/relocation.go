package ledger

import "slices"

// Relocate records that another node has a copy of one of this node's parts, and is to serve it.
func (l *Ledger) Relocate(room, part, node, address string) {
	defer l.Flush()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.byRoom[room] {
		at := slices.IndexFunc(e.Parts, func(p Part) bool { return p.Name == part })
		if at < 0 || e.ordinary() || e.Parts[at].Node == node {
			continue
		}
		p := e.Parts[at]
		p.Node, p.Address, p.Relocations = node, address, p.Relocations+1
		l.merge(Manifest{Room: room, Component: e.Component, Parts: []Part{p}})
		l.publish(e)
	}
}

// Owed lists the rooms of the recordings whose meeting file or final notification is this node's duty.
// A component that still runs does not count.
func (l *Ledger) Owed() (rooms []string) {
	busy := l.busy()
	defer l.Flush()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.entries {
		if e.notifies() && (e.Last != "" || !slices.Contains(busy, e.Component)) {
			rooms = append(rooms, e.Room)
		}
	}
	slices.Sort(rooms)
	return rooms
}
