package relay

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/messagelog"
)

// Nodes of release 915440e2 and earlier have no message log. They take messages only over a link, for
// which the backend's messages wait.
const (
	// maxHeldMessages bounds those for one node to 1 MiB.
	maxHeldMessages = 64
	// linkWait keeps a link that returns after an outage from delivering outdated messages.
	linkWait = 10 * time.Second
)

// message is one for such a node. Its fields are those of sfu.Message.
type message struct {
	From, To string
	JSON     json.RawMessage
}

// heldMessage waits for the link to a node.
type heldMessage struct {
	message messagelog.Entry
	expires time.Time
}

func (h heldMessage) expired() bool { return time.Now().After(h.expires) }

// sendMessage sends a message to such a node, or holds it if it is the backend's and the link is not up.
func (s *sharedRoom) sendMessage(node string, m messagelog.Entry) {
	if s.relay.hasLog(node) {
		return
	}
	l := s.links[node]
	if l != nil {
		l.send(relayMessage{Message: &message{m.From, m.To, m.JSON}, MessageID: m.ID})
		return
	}
	if m.From != "" {
		return
	}
	held := slices.DeleteFunc(s.held[node], heldMessage.expired)
	if len(held) < maxHeldMessages {
		held = append(held, heldMessage{m, time.Now().Add(linkWait)})
		if len(held) == maxHeldMessages {
			s.room.Log().Warn("dropping further messages for a node that has no media link", "node", node)
		}
	}
	s.held[node] = held
}

// releaseMessages is called when the link to a node is up.
func (s *sharedRoom) releaseMessages(node string) {
	for _, h := range slices.DeleteFunc(s.held[node], heldMessage.expired) {
		s.sendMessage(node, h.message)
	}
	delete(s.held, node)
}
