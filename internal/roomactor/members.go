package roomactor

import (
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// members are the peers of a room as its actor runs and shows them.
type members struct {
	// byID has the peers with an actor: those that are connected, or that a client is joining.
	byID map[string]*member
	// clientNames keeps member.clientName while a peer has no actor.
	clientNames map[string]string

	shown  shownPeers
	shared *peerCopies // set until a change other than the addition of the youngest peer
}

// shownPeers has each peer of a room in several lists.
type shownPeers struct {
	byAge, byID peerList
	attending   peerList // see room.WithAttendingPeers; by age
}

func (s *shownPeers) find(id string) *shownPeer {
	return s.byID.find(&shownPeer{ID: id}, byID)
}

func (ms *members) has(m *member) bool { return ms.byID[m.id] == m }

func (ms *members) shows(id string) bool { return ms.shown.find(id) != nil }

// put adds or changes a peer. A peer's added never changes.
func (ms *members) put(added roomrecord.Stamp, peer room.Peer) {
	p := &shownPeer{peer, added}
	if !ms.shown.byAge.put(p, byAge) {
		ms.shared = nil
	}
	ms.shown.byID.put(p, byID)
	if p.Status == room.Connected || p.Waiting {
		ms.shown.attending.put(p, byAge)
	} else {
		ms.shown.attending.remove(p, byAge)
	}
}

// remove takes a peer that is shown, and returns its member, which may be nil.
func (ms *members) remove(id string) *member {
	p, m := ms.shown.find(id), ms.byID[id]
	ms.shown.byAge.remove(p, byAge)
	ms.shown.byID.remove(p, byID)
	ms.shown.attending.remove(p, byAge)
	ms.shared = nil
	delete(ms.byID, id)
	delete(ms.clientNames, id)
	return m
}

// activate notes the member of a peer that has had none.
func (ms *members) activate(m *member) {
	if ms.byID == nil {
		ms.byID = map[string]*member{}
	}
	ms.byID[m.id] = m
	delete(ms.clientNames, m.id)
}

// deactivate forgets a member, but not its peer.
func (ms *members) deactivate(m *member) {
	delete(ms.byID, m.id)
	if m.clientName == "" { // only the room's actor writes it
		return
	}
	if ms.clientNames == nil {
		ms.clientNames = map[string]string{}
	}
	ms.clientNames[m.id] = m.clientName
}

// snapshot shares the peers, so that its cost does not depend on the size of the room.
func (ms *members) snapshot(header room.Room) *snapshot {
	if ms.shared == nil {
		ms.shared = new(peerCopies)
	}
	peers := shownPeers{ms.shown.byAge.freeze(), ms.shown.byID.freeze(), ms.shown.attending.freeze()}
	return &snapshot{header: header, peers: peers, copies: ms.shared}
}
