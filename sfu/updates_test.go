package sfu_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// signalingPeer has no media. It notes each event as its type and its metadata or message.
type signalingPeer struct {
	*sfu.Peer
	t *testing.T

	mu     sync.Mutex
	events []string
	wakes  map[time.Time]bool
}

func joinSignaling(t *testing.T, room *sfu.Room, id string) *signalingPeer {
	peer, err := room.AddPeer(sfu.PeerOptions{ID: id})
	if err != nil {
		t.Fatal(err)
	}
	p := &signalingPeer{Peer: peer, t: t, wakes: map[time.Time]bool{}}
	peer.SetRules(sfu.Rules{Permissions: sfu.Permissions{SendMessages: true}})
	peer.Attach(func(event []byte) {
		var e struct {
			Type string
			Data struct{ Metadata, Message json.RawMessage }
		}
		_ = json.Unmarshal(event, &e) // other shapes have neither
		p.mu.Lock()
		defer p.mu.Unlock()
		p.events, p.wakes[time.Now()] = append(p.events, fmt.Sprintf("%s %s%s", e.Type, e.Data.Metadata, e.Data.Message)), true
	})
	p.say(`{"type":"connect","data":{"fjordExtensions":true}}`)
	return p
}

func (p *signalingPeer) say(format string, args ...any) {
	if err := p.Receive(fmt.Appendf(nil, format, args...)); err != nil {
		p.t.Fatal(err)
	}
	synctest.Wait()
}

func (p *signalingPeer) set(n int) {
	p.say(`{"type":"updateEndpointMetadata","data":{"metadata":%d}}`, n)
}

// take returns the events since the last call, and at how many different times they came.
func (p *signalingPeer) take() (events []string, wakes int) {
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	events, wakes = p.events, len(p.wakes)
	p.events, p.wakes = nil, map[time.Time]bool{}
	return events, wakes
}

func (p *signalingPeer) gets(want ...string) {
	p.t.Helper()
	if got, _ := p.take(); !slices.Equal(got, want) {
		p.t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyTheNewestUpdateIsAnnounced(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		room := sfupeer.NewLab(t).Room(sfu.RoomOptions{})
		ana, ben := joinSignaling(t, room, "ana"), joinSignaling(t, room, "ben")
		ben.take()
		for n := 1; n <= 51; n++ {
			ana.set(n)
			ben.gets(fmt.Sprint("endpointUpdated ", n))
		}
		ana.set(52)
		ana.set(53)
		ben.gets()
		time.Sleep(100 * time.Millisecond)
		ben.gets("endpointUpdated 53")

		ana.set(54)
		ana.set(55)
		ana.say(`{"type":"sendMessage","data":{"message":"hi"}}`)
		ben.gets("endpointUpdated 55", `message "hi"`)

		ana.set(56)
		ana.say(`{"type":"disconnect"}`)
		time.Sleep(time.Second)
		ben.gets("endpointUpdated 56", "endpointRemoved ")
	})
}

func TestBusyRoomWakesItsClientsInBatches(t *testing.T) {
	sfupeer.Simulate(t, func(t *testing.T) {
		room := sfupeer.NewLab(t).Room(sfu.RoomOptions{})
		var peers []*signalingPeer
		for i := range 100 {
			peers = append(peers, joinSignaling(t, room, fmt.Sprint("p", i)))
		}
		time.Sleep(5 * time.Second)
		observer, want := peers[0], []string(nil)
		observer.take()
		for n, p := range peers[1:] {
			p.set(n)
			want = append(want, fmt.Sprint("endpointUpdated ", n))
			time.Sleep(5 * time.Millisecond)
		}
		for n := range 3 {
			peers[1].set(100 + n)
		}
		peers[1].say(`{"type":"sendMessage","data":{"message":"hi"}}`)
		want = append(want, "endpointUpdated 102", `message "hi"`)
		if got, wakes := observer.take(); !slices.Equal(got, want) || wakes > 6 {
			t.Errorf("got %q at %d times", got, wakes)
		}
		peers[2].set(999)
		time.Sleep(2 * time.Second)
		observer.gets("endpointUpdated 999")
		time.Sleep(2 * time.Second)
		peers[1].set(1000)
		observer.gets("endpointUpdated 1000")
	})
}
