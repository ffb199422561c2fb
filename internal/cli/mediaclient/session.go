package mediaclient

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/base/run"
	pb "github.com/fjord-media/fjord/proto"
)

const pingPeriod = 2 * time.Second

// SessionOptions say how a Session reaches its room.
type SessionOptions struct {
	Addresses []string // host:port; it tries each in turn until one takes it
	Secure    bool     // they have TLS
	Token     string

	DialLimit, RedialPause time.Duration
	// Redirected, if set, gets each address that a server sends the session to.
	Redirected func(address string)
	// Quiet, if set, holds back the session's acknowledgements while it reports true.
	Quiet func() bool
}

// Session is a client that announces resume and follows moves, as client/src/session.ts does. If the
// server does not resume it, it joins again with the same track ids. Unlike a browser, Pion gives up
// its path when an ICE restart begins, so a move costs it some packets.
type Session struct {
	access    SessionOptions
	clientID  string
	options   Options
	sources   []*Source
	tasks     *run.Group
	addresses []string // the next one is first; of the goroutine that dials

	mu        sync.Mutex
	client    *Client
	socket    *websocket.Conn
	ready     bool     // the socket has joined or resumed
	resumeID  string   // empty: there is nothing to resume
	sent      [][]byte // all media events since connect
	received  int
	history   History
	began     time.Time
	heard     time.Time            // the last event
	positions map[uint64][2]uint64 // of the last message of each stream
	pauses    map[string]*Pause
	shown     []Shown
	failure   error // once no address is left for the first join
}

// History is what has happened to a Session.
type History struct {
	Joins, Resumes int
	Address        string   // of its websocket; empty while it has none
	MediaIP        string   // of the first TURN server in the latest offerData
	Closes         []string // "<code> <reason>" of the websockets that a server has closed
	Messages       []string // as JSON, of all joins
	Gaps           int      // how often a server has said that messages may be missing
	Ended          string   // the close after which it has given up
}

// NewSession connects in the background. The first connection publishes the sources, and later ones copies of them.
func NewSession(access SessionOptions, o Options, sources ...*Source) *Session {
	o.Extensions, o.KeepPath, o.FollowServers = true, true, true
	s := &Session{
		access: access, clientID: rand.Text(), options: o, sources: sources, addresses: slices.Clone(access.Addresses),
		tasks: run.NewGroup(context.Background(), "session", nil), pauses: map[string]*Pause{}, began: time.Now(), positions: map[uint64][2]uint64{},
	}
	s.tasks.Go("websockets", s.keepConnected)
	s.tasks.Go("acknowledgements", s.acknowledge)
	return s
}

// Client is that of the latest join; nil before the first.
func (s *Session) Client() *Client {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.client
}

// History returns a copy.
func (s *Session) History() History {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.history
	h.Closes, h.Messages = slices.Clone(h.Closes), slices.Clone(h.Messages)
	return h
}

// Await returns once the client of the latest join satisfies ok. It fails if no address takes the first join.
func (s *Session) Await(ctx context.Context, ok func(*Client) bool) error {
	const period = 5 * time.Millisecond
	for {
		s.mu.Lock()
		client, failure, ended := s.client, s.failure, s.history.Ended
		s.mu.Unlock()

		switch {
		case ended != "":
			return errors.New("closed with " + ended)
		case client != nil && ok(client):
			return nil
		case client == nil && failure != nil:
			return failure
		case !run.Sleep(ctx, period):
			return ctx.Err()
		}
	}
}

// Leave ends the session as a user does, so that the server does not wait for a resume.
func (s *Session) Leave() {
	s.mu.Lock()
	socket := s.socket
	s.history.Ended = cmp.Or(s.history.Ended, "left")
	s.mu.Unlock()

	if socket != nil {
		_ = socket.Close(websocket.StatusNormalClosure, "") // the server may be gone
	}
	s.Close()
}

// Reset drops the websocket without a close frame.
func (s *Session) Reset() {
	s.mu.Lock()
	socket := s.socket
	s.mu.Unlock()
	if socket != nil {
		_ = socket.CloseNow()
	}
}

// Prefer makes an address the next one. The session must be paused at Dial.
func (s *Session) Prefer(address string) { s.addresses = slices.Insert(s.addresses, 0, address) }

// Close ends the session as a crash does: its websocket is dropped, and its packets stop.
func (s *Session) Close() {
	s.tasks.Stop()
	ctx, cancel := context.WithTimeout(context.Background(), socketLimit)
	defer cancel()
	_ = s.tasks.Wait(ctx) // each task ends with the group
	if c := s.Client(); c != nil {
		c.Close()
	}
}

func (s *Session) keepConnected(ctx context.Context) error {
	for failures := 0; ctx.Err() == nil; {
		s.pass(ctx, Dial)
		err := s.converse(ctx, s.addresses[0])
		var closed websocket.CloseError
		s.mu.Lock()
		wasReady := s.ready
		s.socket, s.ready, s.history.Address = nil, false, ""
		if errors.As(err, &closed) {
			text := fmt.Sprint(int(closed.Code), " ", closed.Reason)
			s.history.Closes = append(s.history.Closes, text)
			// After an outage, the peer that is "already connected" is our own dead websocket.
			if closed.Code == websocket.StatusNormalClosure && closed.Reason != "peer already connected" {
				s.history.Ended = text
			}
		}
		ended := s.history.Ended != ""
		s.mu.Unlock()
		switch host, moved := strings.CutPrefix(closed.Reason, "Moved, connect to "); {
		case ended:
			return nil
		case moved:
			s.addresses = slices.Insert(s.addresses, 0, host)
			if s.access.Redirected != nil {
				s.access.Redirected(host)
			}
		case !wasReady:
			failures++
			if failures == len(s.addresses) {
				s.noteFailure(err)
			}
			s.addresses = append(s.addresses[1:], s.addresses[0])
			time.Sleep(s.access.RedialPause)
		}
	}
	return nil
}

func (s *Session) noteFailure(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client == nil {
		s.failure = err
	}
}

// converse lasts as long as one websocket.
func (s *Session) converse(ctx context.Context, address string) error {
	api := "http://" + address
	if s.access.Secure {
		api = "https://" + address
	}

	dialing, cancel := context.WithTimeout(ctx, s.access.DialLimit)
	defer cancel()
	socket, err := dialSocket(dialing, api, s.options.HTTP)
	if err != nil {
		return err
	}
	defer func() { _ = socket.CloseNow() }()
	s.mu.Lock()
	s.socket = socket
	s.write(&pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: s.access.Token, ClientId: s.clientID}}})
	resuming := s.resumeID != ""
	s.mu.Unlock()
	if resuming {
		s.pass(ctx, Resume)
		s.mu.Lock()
		s.transmit(fmt.Appendf(nil, `{"type":"ping","data":{"resume":%q,"received":%d}}`, s.resumeID, s.received))
		s.mu.Unlock()
	}
	for {
		_, frame, err := socket.Read(ctx)
		if err != nil {
			return err
		}
		var m pb.PeerMessage
		if err := proto.Unmarshal(frame, &m); err != nil {
			return err
		}
		text := []byte(m.GetMediaEvent().GetData())
		e := parseEvent(text)
		switch {
		case resuming && e.Type != "pong":
		case resuming && e.Data.Resumed:
			resuming = false
			s.resume(address, e.Data.Received)
		case resuming || m.GetAuthenticated() != nil:
			resuming = false
			if err := s.join(address); err != nil {
				return err
			}
		case e.Type != "":
			if servers := e.Data.Data.IntegratedTurnServers; len(servers) > 0 {
				s.mu.Lock()
				s.history.MediaIP = servers[0].ServerAddr
				s.mu.Unlock()
			}
			s.pass(ctx, e.Type)
			s.deliver(e, text)
		}
	}
}

// sessionEvent is what a Session reads of the server's media events.
type sessionEvent struct {
	Type string
	Data struct {
		Type     string // of a custom event
		ResumeID string
		Resumed  bool
		Received int
		Position [2]uint64
		Message  json.RawMessage
		Data     struct{ IntegratedTurnServers []struct{ ServerAddr string } }
	}
}

func parseEvent(text []byte) (e sessionEvent) {
	if bytes.HasPrefix(text, rosterPrefix) { // it is large, and has nothing for a Session
		return sessionEvent{Type: "roster"}
	}

	_ = json.Unmarshal(text, &e) // the client reports events that are malformed
	if e.Type == "custom" {
		e.Type = e.Data.Type
	}
	return e
}

func (s *Session) deliver(e sessionEvent, text []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.Type == "connected" {
		s.resumeID = e.Data.ResumeID
		s.client.onFishjam.Store(s.resumeID == "")
		if s.shown != nil {
			event, _ := json.Marshal(map[string]any{"type": "showTracks", "data": map[string]any{"tracks": s.shown}}) // only strings
			s.send(event)
		}
	}
	if s.resumeID != "" {
		s.received++
	}
	s.heard = time.Now()
	if e.Type == "messagesMissed" {
		s.history.Gaps++
	}
	if e.Type == "message" {
		s.history.Messages = append(s.history.Messages, string(e.Data.Message))
		s.positions[e.Data.Position[0]] = e.Data.Position
		if e.Data.Position[0] == 0 {
			s.began = time.Now()
		}
	}
	s.client.Deliver(text)
}

func (s *Session) resume(address string, serverHas int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ready, s.history.Address = true, address
	s.history.Resumes++
	for _, event := range s.sent[serverHas:] {
		s.transmit(event)
	}
}

func (s *Session) join(address string) error {
	sources := s.sources
	if old := s.Client(); old != nil {
		old.Close()
		sources = nil
		for _, o := range s.sources {
			sources = append(sources, o.successor())
		}
	}
	var client *Client
	o := s.options
	o.Send = func(event []byte) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if client == s.client {
			s.send(event)
		}
		return nil
	}
	client, err := New(o)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.client, s.ready, s.resumeID, s.sent, s.received = client, true, "", nil, 0
	s.history.Address = address
	s.history.Joins++
	fields := map[string]any{"sinceMs": time.Since(s.began).Milliseconds(), "last": slices.Collect(maps.Values(s.positions))}
	if !s.heard.IsZero() {
		fields["awayMs"] = time.Since(s.heard).Milliseconds()
	}
	data := client.connectData(map[string]any{})
	data["fjordResume"], data["fjordMessages"] = true, fields
	connect, _ := json.Marshal(map[string]any{"type": "connect", "data": data}) // plain data
	s.transmit(connect)
	s.mu.Unlock()
	for _, source := range sources {
		if err := client.Publish(source); err != nil {
			return err
		}
	}
	return nil
}

// acknowledge lets the server forget events. It also drops the websocket of a failed media
// connection, so that the session joins again.
func (s *Session) acknowledge(ctx context.Context) error {
	tick := time.NewTicker(pingPeriod)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		isQuiet := s.access.Quiet != nil && s.access.Quiet()
		s.mu.Lock()
		if s.ready && s.client.State() == webrtc.PeerConnectionStateFailed {
			s.resumeID = ""
			_ = s.socket.CloseNow()
		} else if s.ready && s.resumeID != "" && !isQuiet {
			s.send(fmt.Appendf(nil, `{"type":"ping","data":{"received":%d}}`, s.received))
		}
		s.mu.Unlock()
	}
}

// send, transmit and write are called with s.mu held.
func (s *Session) send(event []byte) {
	if s.sent = append(s.sent, event); s.ready {
		s.transmit(event)
	}
}

func (s *Session) transmit(event []byte) {
	s.write(&pb.PeerMessage{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: &pb.PeerMessage_MediaEvent{Data: string(event)}}})
}

// write leaves errors to the reader of the websocket, which gets them too.
func (s *Session) write(m *pb.PeerMessage) {
	ctx, cancel := context.WithTimeout(context.Background(), socketLimit)
	defer cancel()
	if frame, err := proto.Marshal(m); err == nil {
		_ = s.socket.Write(ctx, websocket.MessageBinary, frame)
	}
}
