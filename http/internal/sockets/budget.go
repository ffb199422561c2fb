package sockets

import (
	"bytes"
	"encoding/json"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fjord-media/fjord/internal/rules/budget"
)

// These budgets of a client are enforced by reading its websocket more slowly. That protects the parsers and
// the links to other nodes too.

// agentMessageCost is added to the size of each message of an agent.
const agentMessageCost = 1 << 10

// readBudget slows the reader of a socket. It is nil for a backend's, and its methods then do nothing.
type readBudget struct {
	client budget.Client
	agent  bool
	closed <-chan struct{}
}

func (s *socket) setBudget(client budget.Client, agent bool) {
	s.conn.budget.Store(&readBudget{client: client, agent: agent, closed: s.done})
}

func (b *readBudget) spend(k budget.Kind, n int) {
	if b != nil && n > 0 {
		b.client.Spend(k, n, b.closed)
	}
}

func (b *readBudget) spendBytes(n int) {
	if b != nil && b.agent {
		b.spend(budget.AgentBytes, n)
	} else {
		b.spend(budget.Bytes, n)
	}
}

func (b *readBudget) spendMessage() {
	if b != nil && b.agent {
		b.spend(budget.AgentBytes, agentMessageCost)
	} else {
		b.spend(budget.Messages, 1)
	}
}

// spendEvent charges a media event that costs more than other messages. It follows the event, so that
// a disconnect delays the next connect instead of itself.
func (b *readBudget) spendEvent(event []byte) {
	var e struct {
		Type string
		Data struct{ Type string }
	}
	_ = json.Unmarshal(bytes.TrimPrefix(event, []byte("\ufeff")), &e) // the dialect reports what is malformed
	if e.Type == "custom" {
		e.Type = e.Data.Type
	}
	switch e.Type {
	case "disconnect":
		b.spend(budget.Joins, 1)
	case "sdpOffer", "pathRestored":
		b.spend(budget.Negotiations, 1)
	}
}

// spendAgentRequest charges each addTrack, without decoding the audio of other requests.
func (b *readBudget) spendAgentRequest(request []byte) {
	const addTrack = 2
	for len(request) > 0 {
		field, _, size := protowire.ConsumeField(request)
		if size < 0 {
			return
		}
		if field == addTrack {
			b.spend(budget.Publications, 1)
			return
		}
		request = request[size:]
	}
}
