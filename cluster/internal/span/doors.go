package span

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/fjord-media/fjord/room"
)

const (
	// window is how many media events of a client may be on their way to its seat, and windowBytes
	// what one of them may weigh before it counts as several: a flood slows down only its sender.
	window      = 64
	windowBytes = 32 << 10

	seatAnswerWait = time.Second      // after that another seat is tried
	joinWait       = 10 * time.Second // once the seat has answered
	probeWait      = 1500 * time.Millisecond
)

// toSeat is a message from the node with a peer's websocket (its door) to the node with its media (its seat).
type toSeat struct {
	Socket  uint64
	Join    *joining `json:",omitzero"`
	Event   []byte   `json:",omitzero"`
	Answers *bool    `json:",omitzero"` // to Probe
	Gone    bool     `json:",omitzero"`
}

// toDoor is a message in the other direction.
type toDoor struct {
	Socket  uint64
	Joining bool   `json:",omitzero"`
	Joined  bool   `json:",omitzero"`
	Refused string `json:",omitzero"`
	Event   []byte `json:",omitzero"`
	Handled int    `json:",omitzero"` // places in the window
	Probe   bool   `json:",omitzero"`
	Close   int    `json:",omitzero"`
	Reason  string `json:",omitzero"`
}

// refusals cross by these names. After any other failure the door tries another seat.
var refusals = map[string]error{"room": room.ErrNotFound, "peer": room.ErrPeerNotFound, "connected": room.ErrPeerConnected}

func places(mediaEvent []byte) int { return min(window, 1+len(mediaEvent)/windowBytes) }

// socketKey names a websocket by the node at its other end, and its number at the door.
type socketKey struct {
	node   string
	number uint64
}

// doors pass media events between websockets and seats on different nodes.
type doors struct {
	service *Service

	mu      sync.Mutex
	last    uint64
	here    map[socketKey]*remoteSeat   // websockets of this node
	visitor map[socketKey]*remoteSocket // of others, seated here
}

func newDoors(s *Service) *doors {
	return &doors{service: s, here: map[socketKey]*remoteSeat{}, visitor: map[socketKey]*remoteSocket{}}
}

// lose ends all that goes through a node.
func (d *doors) lose(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for key, seat := range d.here {
		if key.node == name {
			seat.close(closeRestart, reasonMoved)
		}
	}
	for key, socket := range d.visitor {
		if key.node == name {
			socket.Close(closeRestart, reasonMoved)
		}
	}
}

// remoteSeat is a seat as its door sees it.
type remoteSeat struct {
	doors    *doors
	key      socketKey
	sink     room.PeerSink
	answers  chan error    // nil for Joining, then the result
	window   chan struct{} // a value for each place in use
	over     chan struct{}
	overOnce sync.Once
	joined   bool // guarded by doors.mu
}

// open joins a websocket of this node at a seat. room.ErrUnreachable when that does not answer.
func (d *doors) open(ctx context.Context, name string, j joining, sink room.PeerSink) (room.PeerSession, error) {
	seat := &remoteSeat{doors: d, sink: sink, answers: make(chan error, 2), window: make(chan struct{}, window), over: make(chan struct{})}
	d.mu.Lock()
	d.last++
	seat.key = socketKey{name, d.last}
	d.here[seat.key] = seat
	d.mu.Unlock()
	seat.send(toSeat{Join: &j})
	for _, limit := range []time.Duration{seatAnswerWait, joinWait} {
		err := room.ErrUnreachable
		select {
		case err = <-seat.answers:
		case <-time.After(limit):
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err != nil {
			seat.Gone(err)
			return nil, err
		}
	}
	return seat, nil
}

func (r *remoteSeat) send(m toSeat) {
	m.Socket = r.key.number
	r.doors.service.links.send(envelope{ToSeat: &m}, r.key.node)
}

// Receive implements room.PeerSession.
func (r *remoteSeat) Receive(mediaEvent []byte) {
	if len(mediaEvent) == 0 {
		return
	}
	for range places(mediaEvent) {
		select {
		case r.window <- struct{}{}:
		case <-r.over:
			return
		}
	}
	r.send(toSeat{Event: mediaEvent})
}

// Gone implements room.PeerSession.
func (r *remoteSeat) Gone(error) {
	r.doors.mu.Lock()
	delete(r.doors.here, r.key)
	r.doors.mu.Unlock()
	r.send(toSeat{Gone: true})
}

// close closes the websocket, or leaves it to the next seat if this one has not taken it yet.
func (r *remoteSeat) close(code int, reason string) {
	r.overOnce.Do(func() {
		close(r.over)
		if offer(r.answers, room.ErrUnreachable); r.joined {
			r.sink.Close(code, reason)
		}
	})
}

func (d *doors) atDoor(from string, m toDoor) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.here[socketKey{from, m.Socket}]
	switch {
	case r == nil:
	case m.Joining || m.Joined:
		r.joined = m.Joined
		offer(r.answers, nil)
	case refusals[m.Refused] != nil:
		offer(r.answers, refusals[m.Refused])
	case m.Refused != "":
		offer(r.answers, room.ErrUnreachable)
	case m.Event != nil:
		r.sink.Send(m.Event)
	case m.Close != 0:
		r.close(m.Close, m.Reason)
	case m.Probe:
		d.service.opts.Group.Go("probe a client", func(ctx context.Context) error {
			r.send(toSeat{Answers: new(room.Answers(ctx, r.sink))})
			return nil
		})
	default:
		for range min(m.Handled, len(r.window)) {
			<-r.window
		}
	}
}

// offer sends a value unless the channel is full.
func offer[T any](c chan T, v T) bool {
	select {
	case c <- v:
		return true
	default:
		return false
	}
}

// remoteSocket is a websocket as its seat sees it.
type remoteSocket struct {
	links    *links
	key      socketKey
	clientID string
	events   chan []byte // holds the door's window, and nil for the end
	answers  chan bool
	end      context.CancelFunc
}

func (d *doors) atSeat(from string, m toSeat) {
	d.mu.Lock()
	defer d.mu.Unlock()
	key := socketKey{from, m.Socket}
	switch r := d.visitor[key]; {
	case m.Join != nil:
		d.accept(key, *m.Join)
	case r == nil:
	case m.Answers != nil:
		offer(r.answers, *m.Answers)
	case !offer(r.events, m.Event):
		r.Close(closeRestart, reasonMoved) // the door ignores the window
	}
}

// accept seats a websocket of another node. d.mu is held.
func (d *doors) accept(key socketKey, j joining) {
	s := d.service
	ctx, end := context.WithCancel(context.Background())
	r := &remoteSocket{links: s.links, key: key, clientID: j.ClientID, events: make(chan []byte, window+1), answers: make(chan bool, 1), end: end}
	d.visitor[key] = r
	r.send(toDoor{Joining: true})
	s.opts.Group.Go("remote socket", func(group context.Context) error {
		defer context.AfterFunc(group, end)()
		r.serve(ctx, s, j)
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.visitor[key] == r {
			delete(d.visitor, key)
		}
		return nil
	})
}

func (r *remoteSocket) serve(ctx context.Context, s *Service, j joining) {
	defer r.end()
	session, err := s.seat(ctx, j, r)
	if err != nil {
		refusal := "other"
		for name, known := range refusals {
			if errors.Is(err, known) {
				refusal = name
			}
		}
		r.send(toDoor{Refused: refusal})
		return
	}
	defer session.Gone(nil)
	r.send(toDoor{Joined: true})
	for {
		select {
		case <-ctx.Done():
			return
		case event := <-r.events:
			if event == nil {
				return
			}
			session.Receive(event)
			r.send(toDoor{Handled: places(event)})
		}
	}
}

func (r *remoteSocket) send(m toDoor) {
	m.Socket = r.key.number
	r.links.send(envelope{ToDoor: &m}, r.key.node)
}

func (r *remoteSocket) Send(mediaEvent []byte) { r.send(toDoor{Event: mediaEvent}) }
func (r *remoteSocket) ClientID() string       { return r.clientID }

func (r *remoteSocket) Close(code int, reason string) {
	r.send(toDoor{Close: code, Reason: reason})
	r.end()
}

// Answers implements room.Prober.
func (r *remoteSocket) Answers(ctx context.Context) bool {
	r.send(toDoor{Probe: true})
	select {
	case answers := <-r.answers:
		return answers
	case <-time.After(probeWait):
		return false
	case <-ctx.Done():
		return true
	}
}
