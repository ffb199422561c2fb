package room

import (
	"cmp"
	"slices"
)

// members are the peers of a room as its actor runs and shows them, in the order of the record.
type members struct {
	byID   map[string]*member
	list   []*member
	shown  []*Peer     // at the same index; never changed in place
	shared *peerCopies // set while a snapshot has shown, too: append only
}

func (ms *members) find(m *member) (int, bool) {
	return slices.BinarySearchFunc(ms.list, m, func(a, b *member) int { return cmp.Or(a.added.Compare(b.added), cmp.Compare(a.id, b.id)) })
}

func (ms *members) has(m *member) bool { return ms.byID[m.id] == m }

// own copies the list of peers if a snapshot has it.
func (ms *members) own() {
	if ms.shared != nil {
		ms.shown, ms.shared = slices.Clone(ms.shown), nil
	}
}

func (ms *members) put(m *member, p Peer) {
	i, found := ms.find(m)
	if i < len(ms.list) {
		ms.own()
	}
	if found {
		ms.shown[i] = &p
		return
	}
	if ms.byID == nil {
		ms.byID = map[string]*member{}
	}
	ms.byID[m.id], ms.list, ms.shown = m, slices.Insert(ms.list, i, m), slices.Insert(ms.shown, i, &p)
}

func (ms *members) remove(m *member) {
	ms.own()
	i, _ := ms.find(m)
	ms.list, ms.shown = slices.Delete(ms.list, i, i+1), slices.Delete(ms.shown, i, i+1)
	delete(ms.byID, m.id)
}

// snapshot shares the peers, so that a large room costs nothing for each peer that comes.
func (ms *members) snapshot(header Room) *snapshot {
	if ms.shared == nil {
		ms.shared = new(peerCopies)
	}
	return &snapshot{header: header, peers: ms.shown, copies: ms.shared}
}
