package span

import (
	"time"

	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/room"
)

// choiceMemory covers the way of a join to a distant node, and the next heartbeat of that node.
const choiceMemory = time.Second

// choices are the media nodes that this node has just chosen, which neither heartbeats nor the replica
// show yet. The zero value is ready. It is guarded by shared.mu.
type choices struct {
	queue  []*choice // the oldest first
	byNode map[replica.Node]int
	latest map[room.ID]*choice
}

type choice struct {
	room room.ID
	node replica.Node
	at   time.Time
}

func (cs *choices) add(id room.ID, n replica.Node, now time.Time) {
	if cs.byNode == nil {
		cs.byNode, cs.latest = map[replica.Node]int{}, map[room.ID]*choice{}
	}
	c := &choice{id, n, now}
	cs.queue = append(cs.queue, c)
	cs.byNode[n]++
	cs.latest[id] = c
}

func (cs *choices) expire(now time.Time) {
	for len(cs.queue) > 0 && now.Sub(cs.queue[0].at) >= choiceMemory {
		c := cs.queue[0]
		cs.queue = cs.queue[1:]
		cs.byNode[c.node]--
		if cs.byNode[c.node] == 0 {
			delete(cs.byNode, c.node)
		}
		if cs.latest[c.room] == c {
			delete(cs.latest, c.room)
		}
	}
}

// nodeOf is empty for a room without a recent choice.
func (cs *choices) nodeOf(id room.ID) replica.Node {
	if c := cs.latest[id]; c != nil {
		return c.node
	}
	return ""
}

// pendingPeers counts those whose tracks are still to come: they are joining, negotiating, or the only
// peer of their room on this node. Service.mu is held.
func pendingPeers(parts map[room.ID]*part, now time.Time) (peers int) {
	for _, p := range parts {
		peers += len(p.joining)
		for _, c := range p.connections {
			if len(p.connections) == 1 || now.Sub(c.openedAt) < placement.NegotiationTime {
				peers++
			}
		}
	}
	return peers
}
