package httpapi

import (
	"cmp"
	"context"

	"github.com/fjord-media/fjord/internal/room"
)

// roomAddresses finds the address at which clients reach a room.
type roomAddresses struct {
	Host        string
	PeerAddress func(room.ID) string
	NodeOfRoom  func(context.Context, room.ID) (name, address string, found bool)
}

// PeerPlacer is what a room.Service may have besides: it adds a peer and says where that
// connects, so that the room's node is looked for once.
type PeerPlacer interface {
	AddPeerAt(ctx context.Context, id room.ID, cfg room.PeerConfig) (room.AddedPeer, error)
}

func (a roomAddresses) addPeerAt(ctx context.Context, peers room.Service, id room.ID, cfg room.PeerConfig) (room.AddedPeer, error) {
	if placer, ok := peers.(PeerPlacer); ok {
		added, err := placer.AddPeerAt(ctx, id, cfg)
		added.Address = cmp.Or(added.Address, a.Host)
		return added, err
	}
	peer, err := peers.AddPeer(ctx, id, cfg)
	if err != nil {
		return room.AddedPeer{}, err
	}
	return room.AddedPeer{Peer: peer, Address: a.peerAddress(id)}, nil
}

func (a roomAddresses) peerAddress(id room.ID) string {
	if a.PeerAddress == nil {
		return a.Host
	}
	return a.PeerAddress(id)
}

func (a roomAddresses) nodeOf(ctx context.Context, id room.ID) (name, address string, found bool) {
	if a.NodeOfRoom == nil {
		return "", "", false
	}
	return a.NodeOfRoom(ctx, id)
}
