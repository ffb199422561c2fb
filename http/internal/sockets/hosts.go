package sockets

import (
	"math/rand/v2"
	"slices"
	"sync"

	pb "github.com/fjord-media/fjord/proto"
)

// maxHosts bounds a client's list, because each host that does not respond delays its own addresses by 2 s.
const maxHosts = 3

// otherHosts tells clients where they can connect if they lose this node. The list is no media event:
// those come from the peer's media node, which may be another, and are resent after a resume.
type otherHosts struct {
	mu          sync.Mutex
	list        []string // sorted
	subscribers map[*socket]struct{}
}

// SetHosts replaces the hosts at which the other nodes accept websockets over TLS, and tells the clients that have asked.
func (s *Sockets) SetHosts(hosts []string) {
	list := slices.Sorted(slices.Values(hosts))

	h := &s.hosts
	h.mu.Lock()
	defer h.mu.Unlock()
	if slices.Equal(list, h.list) {
		return
	}

	h.list = list
	for client := range h.subscribers {
		client.push(hostsFrame(list))
	}
}

func (h *otherHosts) subscribe(client *socket) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.subscribers == nil {
		h.subscribers = map[*socket]struct{}{}
	}
	h.subscribers[client] = struct{}{}

	if len(h.list) > 0 {
		client.push(hostsFrame(h.list))
	}
}

func (h *otherHosts) unsubscribe(client *socket) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.subscribers, client)
}

// hostsFrame has a random choice, so that the clients of a lost node spread over the others.
func hostsFrame(list []string) []byte {
	chosen := slices.Clone(list)
	rand.Shuffle(len(chosen), func(i, j int) { chosen[i], chosen[j] = chosen[j], chosen[i] })

	hosts := &pb.PeerMessage_Hosts{Hosts: chosen[:min(len(chosen), maxHosts)]}
	return frame(encodePeer(&pb.PeerMessage{Content: &pb.PeerMessage_Hosts_{Hosts: hosts}}))
}
