//go:build e2e

package compat_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// retryTime is how long a backend retries. It is shorter than the 70 s after which a cluster
// declares a silent node dead, so a cluster that responds only then is too slow.
const retryTime = 45 * time.Second

var (
	// errTemporary marks a failure that a backend retries, such as 503 or a failed connection.
	errTemporary = errors.New("unavailable")
	// errExists can follow a POST /room that got 503 but took effect.
	errExists = fmt.Errorf("%w: the room already exists", errTemporary)
)

// backend is the REST side of an application with meetings. Only the scenario's goroutine uses it.
type backend struct {
	*trial
	// options returns the fields of POST /room for a meeting, other than its id.
	options      func(room string) map[string]any
	addresses    map[string]string // of each room, from POST /room
	participants []participant
}

// participant is a client with an authenticated websocket. It has no tracks.
type participant struct {
	room, peer string
	socket     *sfupeer.Socket
}

func (p participant) connected() bool {
	select {
	case <-p.socket.Done:
		return false
	default:
		return true
	}
}

func newBackend(r *trial, options func(room string) map[string]any) *backend {
	return &backend{trial: r, options: options, addresses: map[string]string{}}
}

// serverFor chooses where a request about a room goes. Without routing, only its own node knows a room.
func (b *backend) serverFor(room string) *server {
	if s := b.at(b.addresses[room]); s != nil && b.layout == routingOff {
		return s
	}
	return b.balance()
}

// request returns an error for any status that is not expected. It decodes the data of a success into result.
func (s *server) request(method, path, body string, result any, expected ...int) (status int, err error) {
	status, text, err := s.Do(method, path, body)
	switch {
	case err != nil:
		return 0, fmt.Errorf("%w: %w", errTemporary, err)
	case status == http.StatusServiceUnavailable:
		return status, fmt.Errorf("%w: %s %s: %d %s", errTemporary, method, path, status, text)
	case status == http.StatusBadRequest && strings.Contains(text, "already exists"):
		return status, errExists
	case !slices.Contains(expected, status):
		return status, fmt.Errorf("%s %s: %d %s", method, path, status, text)
	case result != nil && status < http.StatusMultipleChoices:
		return status, json.Unmarshal([]byte(text), &struct{ Data any }{result})
	}
	return status, nil
}

func (b *backend) retry(operation func() error) (err error) {
	b.await(retryTime, func() bool {
		if err = operation(); err != nil {
			b.t.Log(err)
		}
		return !errors.Is(err, errTemporary)
	})
	return err
}

// each applies an operation to rooms until one fails.
func each(rooms []string, operation func(room string) error) error {
	for _, room := range rooms {
		if err := operation(room); err != nil {
			return err
		}
	}
	return nil
}

// getOrCreate gets a room, and creates it after 404.
func (b *backend) getOrCreate(room string) error {
	s := b.serverFor(room)
	status, err := s.request(http.MethodGet, "/room/"+room, "", nil, http.StatusOK, http.StatusNotFound)
	if err != nil {
		return err
	}
	if status == http.StatusNotFound {
		return b.postRoom(s, room)
	}
	if b.layout == routingOff || b.addresses[room] == "" { // the response to POST /room may have been lost
		b.addresses[room] = s.address
	}
	return nil
}

func (b *backend) ensureRoom(room string) error {
	return b.retry(func() error { return b.getOrCreate(room) })
}

// createRoom creates a room that the backend believes not to exist.
func (b *backend) createRoom(room string) error {
	return b.retry(func() error {
		if err := b.postRoom(b.balance(), room); !errors.Is(err, errExists) {
			return err
		}
		return nil
	})
}

func (b *backend) postRoom(s *server, room string) error {
	fields := map[string]any{"roomId": room}
	if b.options != nil {
		maps.Copy(fields, b.options(room))
	}
	body, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	var created struct {
		Address string `json:"fishjam_address"`
	}
	if _, err = s.request(http.MethodPost, "/room", string(body), &created, http.StatusCreated); err == nil {
		b.addresses[room] = created.Address
	}
	return err
}

// deleteOnce takes 404 for success, as backends do.
func (b *backend) deleteOnce(room string) error {
	_, err := b.serverFor(room).request(http.MethodDelete, "/room/"+room, "", nil, http.StatusNoContent, http.StatusNotFound)
	return err
}

func (b *backend) deleteRoom(room string) error {
	return b.retry(func() error { return b.deleteOnce(room) })
}

// invite creates an invitation, which also makes the room persistent.
func (b *backend) invite(room string) error {
	return b.retry(func() error {
		_, err := b.serverFor(room).request(http.MethodPost, "/room/"+room+"/invitation", "{}", nil, http.StatusCreated)
		return err
	})
}

// join ensures that a room exists, adds a peer, and connects its client.
func (b *backend) join(room string) error {
	return b.retry(func() error {
		if err := b.getOrCreate(room); err != nil {
			return err
		}
		var added struct {
			Token string
			URL   string `json:"peer_websocket_url"`
			Peer  struct{ ID string }
		}
		s := b.serverFor(room)
		status, err := s.request(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc","options":{}}`, &added, http.StatusCreated)
		if status == http.StatusNotFound { // the room has ended since the previous request
			return fmt.Errorf("%w: %w", errTemporary, err)
		}
		if err != nil {
			return err
		}
		address, _, _ := strings.Cut(added.URL, "/")
		if b.layout == spanning { // its clients connect through the load balancer
			address = s.address
		}
		socket, err := sfupeer.Enter("http://"+address, added.Token, sfupeer.Options{}, nil)
		if socket != nil {
			b.t.Cleanup(socket.Leave)
		}
		if err != nil {
			return fmt.Errorf("%w: websocket of a peer in %s: %w", errTemporary, room, err)
		}
		b.participants = append(b.participants, participant{room, added.Peer.ID, socket})
		return nil
	})
}

// joins counts the participants that a room id has ever had.
func (b *backend) joins(room string) (n int) {
	for _, p := range b.participants {
		if p.room == room {
			n++
		}
	}
	return n
}

// connectedPeers returns the ids of the participants whose websocket is open.
func (b *backend) connectedPeers(room string) (peers []string) {
	for _, p := range b.participants {
		if p.room == room && p.connected() {
			peers = append(peers, p.peer)
		}
	}
	return peers
}

// listedPeers returns the peers of a room according to each server that has it. ok is false if a
// server could not tell.
func (b *backend) listedPeers(room string) (lists [][]string, ok bool) {
	for _, s := range b.servers {
		var found struct{ Peers []struct{ ID string } }
		status, err := s.request(http.MethodGet, "/room/"+room, "", &found, http.StatusOK, http.StatusNotFound)
		if err != nil {
			return nil, false
		}
		if status == http.StatusOK {
			var peers []string
			for _, p := range found.Peers {
				peers = append(peers, p.ID)
			}
			lists = append(lists, peers)
		}
	}
	return lists, true
}

// isOneRoom reports whether a room exists, and has all its connected participants on every server that has it.
func (b *backend) isOneRoom(room string) bool {
	lists, _ := b.listedPeers(room)
	for _, listed := range lists {
		if len(without(b.connectedPeers(room), listed)) > 0 {
			return false
		}
	}
	return len(lists) > 0
}

// without returns the elements of all that are not in some.
func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(some, s) })
}

// count returns a function that counts the rooms for which cond holds.
func count(rooms []string, cond func(room string) bool) func() int {
	return func() (n int) {
		for _, room := range rooms {
			if cond(room) {
				n++
			}
		}
		return n
	}
}
