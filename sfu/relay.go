package sfu

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/messagelog"
	"github.com/fjord-media/fjord/sfu/internal/relay"
	"github.com/fjord-media/fjord/sfu/internal/turn"
)

// Relay joins rooms of this engine with those of the same id on other nodes. Each endpoint there
// has a shadow here, which clients cannot tell from a local one. Media cross on a trunk, only the
// variants that somebody here gets, and once however many do.
//
// Its methods don't block, except for Move and Admit.
type Relay struct {
	engine *Engine
	links  *relay.Relay
}

// TrunkStatus is the state of the trunk to a node.
type TrunkStatus = relay.TrunkStatus

// NewRelay makes the engine's relay. Other nodes try the hosts given, and then the address that
// clients are told.
func (e *Engine) NewRelay(hosts ...netip.Addr) *Relay {
	return &Relay{engine: e, links: relay.New(relay.Options{
		Rooms: relayRooms{e}, Socket: e.socket, Media: e.media, Messages: &e.messageStore, Packets: e.packets, Tasks: e.tasks, Log: e.log,
	}, hosts)}
}

// Start comes first. post takes a message to the Receive of another node's relay, without blocking.
func (r *Relay) Start(self string, post func(node string, message []byte)) { r.links.Start(self, post) }

// Receive takes a message of another node's relay.
func (r *Relay) Receive(node string, text []byte) { r.links.Receive(node, text) }

// Connect keeps a trunk to a node from now on. It is called again when messages may have been lost.
func (r *Relay) Connect(name string) { r.links.Connect(name) }

// Disconnect ends the trunk to a node for good.
func (r *Relay) Disconnect(name string) { r.links.Disconnect(name) }

// Trunks are sorted by node.
func (r *Relay) Trunks() []TrunkStatus { return r.links.Trunks() }

// Share says with which nodes a room exchanges media. That happens while they say the same of this
// one, and a trunk is up.
func (r *Relay) Share(id string, nodes []string) { r.links.Share(id, nodes) }

// Synced reports whether a room has the endpoints of all nodes with which it is shared.
func (r *Relay) Synced(id string) bool { return r.links.Synced(id) }

// NodesLackingPackets lists the nodes that would lose those packets.
func (r *Relay) NodesLackingPackets() []string { return r.links.NodesLackingPackets() }

// FetchMessages asks all nodes for the messages of a room, which a peer that returns may have missed.
func (r *Relay) FetchMessages(roomID string) { r.links.FetchMessages(roomID) }

// SetLastMetadata gives a peer of another node the metadata with which it has left, for the case that
// Share drops that node before its last updates have arrived. A dialect may have its reason in them.
func (r *Relay) SetLastMetadata(roomID, peer string, metadata json.RawMessage) {
	r.links.SetLastMetadata(roomID, peer, metadata)
}

// Send is Room.Send for a message of the backend whose receiver counts as connected, on any node. The
// channel reports whether the message would outlast this node. It is nil if too many messages wait.
func (r *Relay) Send(roomID, to string, message json.RawMessage) <-chan bool {
	confirmed, accepted := make(chan bool, 1), false
	m, done := Message{To: to, JSON: message}, func(ok bool) { confirmed <- ok }
	if room := r.localRoom(roomID); room != nil {
		_, accepted = room.accept(m, done)
	} else {
		_, accepted = r.engine.messageStore.Accept(roomID, m.entry(), func(messagelog.Entry) bool { return false }, done)
	}
	if !accepted {
		return nil
	}
	return confirmed
}

// TurnServers describes those of this node over UDP and TCP, without credentials, for PeerOptions.Standbys.
func (r *Relay) TurnServers() string {
	return string(forward.RawJSON(r.engine.connections.PlainServers(turn.Credentials{})))
}

// Speakers names the endpoints of a room that share a screen, or have spoken in the last 30 s.
// The most recent speaker is first.
func (r *Relay) Speakers(roomID string) (ids []string) {
	room := r.localRoom(roomID)
	if room == nil {
		return nil
	}
	tracks, speech := room.tracksExcept(""), forward.Recency{}
	for _, t := range tracks {
		speech.Add(t)
	}
	slices.SortStableFunc(tracks, func(a, b *Track) int { return cmp.Compare(speech.Rank(b), speech.Rank(a)) })
	for _, t := range tracks {
		if speech.SpokeWithin(t, 30*time.Second) {
			ids = append(ids, t.Owner())
		}
	}
	return slices.Compact(ids)
}

// openMove finds the room too. The caller closes the link.
func (r *Relay) openMove(roomID, node, id string) (*relay.MoveLink, *Room, error) {
	room := r.localRoom(roomID)
	link, err := r.links.OpenMove(node, id)
	if err != nil {
		return nil, nil, err
	}
	if room == nil {
		link.Close()
		return nil, nil, fmt.Errorf("room %s: %w", roomID, ErrClosed)
	}
	return link, room, nil
}

// localRoom is nil if this node has no such room.
func (r *Relay) localRoom(id string) *Room { return r.engine.room(id) }
