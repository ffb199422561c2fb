// Package resend delivers a node's live notifications to the other Fjord nodes once and in order,
// across breaks of their connections.
//
// A Source numbers its messages and keeps the latest. A Receiver delivers only the next number, and
// requests the rest after a gap or a reconnect. Its first request subscribes it. Nodes that never
// subscribe get Fishjam's broadcast instead.
package resend

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// keepFor covers the time until a node is declared dead, with the default tick time and grace period.
	keepFor = 2 * time.Minute
	// A Receiver counts its tokens up from a random one, so a slightly lower token is an earlier one of its own.
	maxTokenAge = 1 << 10
	// In bytes:
	maxKept      = 8 << 20
	overhead     = 64
	responseSize = 256 << 10
)

// Request asks for the messages from a number on. It and Response go between nodes as JSON: fields
// may be added, but not renamed.
type Request struct {
	Node  string
	Token int64 // a new one begins a subscription, which gets no earlier messages
	From  int64
	// Spans says that the node has a replica of spanning rooms, from which it derives their events.
	Spans bool `json:",omitzero"`
}

// Response has consecutive messages.
type Response struct {
	Epoch    int64 // identifies the Source
	First    int64 // above Request.From if the earlier ones are gone
	Messages [][]byte
	More     bool
}

// Continues reports whether the response follows what the receiver has. Otherwise the subscription
// may be new, and the events before it were broadcast.
func (r Response) Continues(request Request) bool { return r.First == request.From }

type subscriber struct{ token, since int64 }

type kept struct {
	message []byte
	at      time.Time
}

// Source is the sending side.
type Source struct {
	epoch int64

	mu          sync.Mutex
	subscribers map[string]subscriber
	first       int64 // the number of kept[0]
	kept        []kept
	bytes       int
}

// NewSource returns one without subscribers.
func NewSource() *Source {
	epoch := time.Now().UnixMicro() // so that the numbers of two runs do not overlap
	return &Source{epoch: epoch, first: epoch, subscribers: map[string]subscriber{}}
}

func (s *Source) next() int64 { return s.first + int64(len(s.kept)) }

// Add numbers a message, and returns the nodes to which the caller sends it. Without any, it does
// not call encode.
func (s *Source) Add(encode func() []byte) (number int64, to []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.subscribers) == 0 {
		return 0, nil
	}
	message := encode()
	s.kept = append(s.kept, kept{message, time.Now()})
	s.bytes += cap(message) + overhead
	s.trim()
	return s.next() - 1, slices.Collect(maps.Keys(s.subscribers))
}

// Subscribers lists the nodes to which Add would send.
func (s *Source) Subscribers() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.subscribers))
}

// Expire frees the old messages of a source that is idle.
func (s *Source) Expire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trim()
}

func (s *Source) trim() {
	for len(s.kept) > 0 && (s.bytes > maxKept || time.Since(s.kept[0].at) > keepFor) {
		s.bytes -= cap(s.kept[0].message) + overhead
		s.kept[0], s.kept = kept{}, s.kept[1:]
		s.first++
	}
}

// Serve responds to a Receiver.
func (s *Source) Serve(r Request) Response {
	s.mu.Lock()
	defer s.mu.Unlock()
	// A late request of an earlier subscription must not move the start of the current one.
	if age := s.subscribers[r.Node].token - r.Token; age < 0 || age > maxTokenAge {
		s.subscribers[r.Node] = subscriber{r.Token, s.next()}
	}
	response := Response{Epoch: s.epoch, First: min(max(r.From, s.subscribers[r.Node].since, s.first), s.next())}
	size := 0
	for _, k := range s.kept[response.First-s.first:] {
		if size >= responseSize {
			response.More = true
			break
		}
		response.Messages = append(response.Messages, k.message)
		size += len(k.message)
	}
	return response
}

// Forget ends a node's subscription, because its successor may be unable to read numbered messages.
func (s *Source) Forget(node string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.subscribers, node)
}
