package fishjam

import (
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

// Numbering is the sending side of package resend.
type Numbering interface {
	Add(encode func() []byte) (number int64, to []string)
	Subscribers() []string
}

// sendNumbered sends an event to the Fjord nodes that have subscribed, and returns them. The events
// of all topics travel in topicFjord, which keeps their order.
func (s *PubSub) sendNumbered(e room.Event) []string {
	served := s.sendThrough(s.Numbering, e)
	if room.OutlivesRoom(e) {
		return append(served, s.sendThrough(s.Replicas, e)...)
	}
	return append(served, s.Replicas.Subscribers()...)
}

func (s *PubSub) sendThrough(numbering Numbering, e room.Event) []string {
	var message []byte
	number, names := numbering.Add(func() []byte {
		topic := room.TopicOf(e)
		var term etf.Term
		if topic != "" {
			term = topicTerm(e)
		} else if topic, term = topicEvents, eventTerm(productFishjam, e); s.extended(e) {
			term = withIdentity(term, e)
		}
		var err error
		message, err = etf.Encode(etf.Tuple{[]byte(topic), term})
		if err != nil {
			s.log.Warn("notification not sent", "topic", topic, "error", err)
		}
		return message
	})
	for _, name := range names {
		s.direct(s.fishjam, name, topicFjord, etf.Tuple{atomNumbered, number, message})
	}
	return names
}

// DeliverNumbered passes a message of Listener.Numbered to Listener.Event.
func (s *PubSub) DeliverNumbered(from string, message []byte) {
	term, _, err := etf.Decode(message)
	pair, _ := term.(etf.Tuple)
	if len(pair) != 2 {
		s.log.Debug("notification of another node not understood", "node", from, "error", err)
		return
	}
	if topic, _ := pair[0].([]byte); string(topic) != topicFjord {
		s.receive(from, string(topic), pair[1])
	}
}

// drainMarker follows the queued messages of a topic. It never leaves this node.
type drainMarker chan struct{}

// DrainBroadcasts waits until the listener has the events that have arrived without a number. Each
// topic has its own queue, so numbered events would overtake them. It reports false after limit.
func (s *PubSub) DrainBroadcasts(limit time.Duration) bool {
	timeout := time.After(limit)
	for _, topic := range append([]string{topicEvents}, room.Topics()...) {
		server, reached := s.fjord, make(drainMarker)
		if topic == topicEvents {
			server = s.fishjam
		}
		if server.LocalBroadcast(topic, reached) != nil {
			break // the node stops
		}
		select {
		case <-reached:
		case <-timeout:
			return false
		}
	}
	return true
}
