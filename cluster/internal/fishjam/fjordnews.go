package fishjam

import (
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

// What Fjord nodes tell each other besides the original's notifications. The topic has no
// subscribers elsewhere. Each is a tuple of three:
const (
	topicFjord = "fjord"

	atomRoom    = etf.Atom("room")    // {room, Id, WebhookUrl}: Listener.Webhook
	atomTold    = etf.Atom("told")    // {told, Node, Ids}: Listener.WebhooksSent
	atomLost    = etf.Atom("lost")    // {lost, Node, Ids}: Listener.RoomsLost
	atomMoved   = etf.Atom("moved")   // {moved, Node, Ids}: Listener.RoomsMoved
	atomLeaves  = etf.Atom("leaves")  // {leaves, Node, true | false}
	atomForget  = etf.Atom("forget")  // {forget, Node, []}
	atomReports = etf.Atom("reports") // {reports, Node, true | false}

	atomNumbered = etf.Atom("numbered") // {numbered, Number, Message}
)

// tell sends a message to the Fjord nodes.
func (s *PubSub) tell(msg etf.Term) {
	for _, name := range s.Fjords() {
		s.direct(s.fishjam, name, topicFjord, msg)
	}
}

// TellWebhooksSent is for Listener.WebhooksSent of the other Fjord nodes.
func (s *PubSub) TellWebhooksSent(node string, ids []room.ID) {
	s.tell(etf.Tuple{atomTold, etf.Atom(node), idsTerm(ids)})
}

// TellRoomsLost is for Listener.RoomsLost.
func (s *PubSub) TellRoomsLost(node string, ids []room.ID) {
	s.tell(etf.Tuple{atomLost, etf.Atom(node), idsTerm(ids)})
}

// TellRoomsMoved is for Listener.RoomsMoved of some Fjord nodes.
func (s *PubSub) TellRoomsMoved(receivers []string, owner string, ids []room.ID) {
	for _, name := range receivers {
		s.direct(s.fishjam, name, topicFjord, etf.Tuple{atomMoved, etf.Atom(owner), idsTerm(ids)})
	}
}

// TellLeaves says that this node stops: Listener.Leaves.
func (s *PubSub) TellLeaves(forGood bool) {
	s.tell(etf.Tuple{atomLeaves, etf.Atom(s.node.Name()), etf.Bool(forGood)})
}

// TellForget is for Listener.Forget.
func (s *PubSub) TellForget(node string) { s.tell(etf.Tuple{atomForget, etf.Atom(node), etf.List{}}) }

// TellReports says whether somebody here wants metrics reports: Listener.Reports.
func (s *PubSub) TellReports(wanted bool) {
	s.tell(etf.Tuple{atomReports, etf.Atom(s.node.Name()), etf.Bool(wanted)})
}

// receiveFjord hands on what another Fjord node tells.
func receiveFjord(l Listener, from string, t etf.Term) {
	tuple, ok := t.(etf.Tuple)
	if !ok || len(tuple) != 3 {
		return
	}
	name, isName := tuple[1].(etf.Atom)
	ids, err := parseIDs(tuple[2])
	about := isName && err == nil // a node and some of its rooms
	switch {
	case isAtom(tuple[0], atomNumbered):
		number, isNumber := tuple[1].(int64)
		message, isMessage := tuple[2].([]byte)
		if isNumber && isMessage {
			l.Numbered(from, number, message)
		}
	case isAtom(tuple[0], atomRoom):
		id, isID := tuple[1].([]byte)
		url, isURL := tuple[2].([]byte)
		if isID && isURL {
			l.Webhook(from, room.ID(id), string(url))
		}
	case isAtom(tuple[0], atomTold) && about:
		l.WebhooksSent(string(name), ids)
	case isAtom(tuple[0], atomLost) && about:
		l.RoomsLost(string(name), ids)
	case isAtom(tuple[0], atomMoved) && about:
		l.RoomsMoved(string(name), ids)
	case isAtom(tuple[0], atomLeaves):
		l.Leaves(from, isAtom(tuple[2], etf.True))
	case isAtom(tuple[0], atomForget) && isName:
		l.Forget(string(name))
	case isAtom(tuple[0], atomReports):
		l.Reports(from, !isAtom(tuple[2], "false") && tuple[2] != etf.Term(false))
	}
}
