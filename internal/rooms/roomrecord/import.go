package roomrecord

import (
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// Import fills an empty record from a room that format state-1 has in its table of local rooms.
func (e *Edit) Import(stored *room.StoredRoom) {
	life := Stamp{stored.Life, Local}
	e.Clock.Witness(life.Time)
	h := Header{ID: stored.Config.RoomID, Life: Register[room.Config]{life, stored.Config}, Home: Register[Node]{life, Local}}
	h.retain(max(0, stored.InvitedUntil.UnixMilli()))
	if stored.Config.Persistent {
		h.retain(forever)
	}
	var peers []storedPeer
	for i := range stored.Peers {
		peers = append(peers, e.importPeer(&stored.Peers[i], life))
		if stored.Peers[i].Keyed {
			h.OnDisks = forever
		}
	}
	for id, at := range stored.Removals.Peers {
		removed := Register[*Removal]{Stamp{at.UnixMicro(), Local}, &Removal{}}
		peers = append(peers, storedPeer{peerForm: formOf(Peer{ID: id, Life: life, Added: life, Removed: removed})})
	}
	for subject, until := range stored.Removals.Identities {
		peers = append(peers, storedPeer{peerForm: formOf(Peer{
			ID: "as " + admit.Conceal(string(h.ID), subject)[1:], Life: life, Added: life, Tokens: room.TokenTimes{Changed: until},
			Identity: Register[room.Identity]{life, room.Identity{Subject: subject}}, Expired: Register[bool]{life, true},
		})})
	}
	u := e.withAttributes(h, stored.Attributes)
	u.Meeting = Meeting{Life: life, State: stored.Meeting}
	if len(stored.Components) > 0 {
		u.Components = write(e, Components{Life: life, Node: Local, Continues: true})
	}
	for _, c := range stored.Components {
		u.Components.Value.List = append(u.Components.Value.List, Component{StoredComponent: c})
	}
	converted := &Stored{Update: u, header: storedHeader{PeerlessSince: max(0, stored.PeerlessSince.UnixMilli()), Tokens: stored.Tokens}}
	for i := range peers {
		converted.addPeer(&peers[i])
	}
	e.Restore(converted)
}

func (e *Edit) importPeer(stored *room.StoredPeer, life Stamp) storedPeer {
	p := e.newPeer(life, stored.ID, stored.Config())
	p.Signed = stored.Signed
	p.Keyed = stored.Keyed
	p.Tokens = stored.Tokens
	p.Session = write(e, stored.Session)
	p.DisconnectedAt = max(0, stored.LostAt.UnixMilli())
	p.Mutes.merge(e.enable(stored.Muted), true) // with its roles, as in a peerForm
	p.Subscriptions.merge(e.enable(stored.Subscribed), true)
	p.summarize()
	return storedPeer{peerForm: formOf(p), Shown: MetadataOf(stored.Shown), Connected: stored.AwaySince.IsZero(), AwaySince: max(0, stored.AwaySince.UnixMilli())}
}
