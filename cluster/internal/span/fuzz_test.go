package span

import (
	"bytes"
	"context"
	"log/slog"
	"net/netip"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/actor"
	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/room"
	"github.com/fjord-media/fjord/sfu"
)

// stuckWebhooks are never delivered, so nothing that a fuzzer makes up is dialled.
type stuckWebhooks struct{}

func (stuckWebhooks) Send(context.Context, room.Webhook, func()) bool { return true }

func (stuckWebhooks) Prepare(url string, e room.Event) (room.Webhook, bool) {
	return room.Webhook{Room: e.Room(), URL: url}, true
}

// startService starts a node's Service, whose messages go to post.
func startService(t testing.TB, self replica.Node, post func(string, []byte) error) *Service {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	log, loopback := slog.New(slog.DiscardHandler), netip.MustParseAddr("127.0.0.1")
	engine, err := sfu.NewEngine(sfu.EngineOptions{AdvertiseIP: loopback, ListenIP: loopback, Logger: log})
	must(err)
	system, err := actor.Start(context.Background(), "test", nil)
	must(err)
	local, group := room.NewLocal(room.LocalOptions{System: system}), run.NewGroup(context.Background(), "test", log)
	_, err = system.Supervise(local.SupervisorSpec())
	must(err)
	t.Cleanup(func() {
		group.Stop()
		must(group.Wait(context.Background())) // a panic is an error
		must(system.Stop(context.Background()))
		must(engine.Close())
	})
	return New(Options{
		Self: self, Local: local, Relay: engine.NewRelay(), Webhooks: stuckWebhooks{}, Post: post, Group: group, Logger: log,
		Dead: func(string) bool { return true }, Full: func() bool { return false }, Notify: func(replica.Notification) {},
		Cordoned: func(string) bool { return false },
	})
}

// FuzzReceive: whatever another node says before it dies, this one goes on making and listing rooms.
func FuzzReceive(f *testing.F) {
	a, b := replica.NodeOf("a@host", 1), replica.NodeOf("b@host", 1)
	var said []byte
	other := startService(f, b, func(_ string, m []byte) error { said = append(said, m...); return nil })
	other.Receive(a, []byte(`{"Hello":true,"Beat":{}}`))
	_, _ = other.Create(f.Context(), room.Config{RoomID: "r", WebhookURL: new("http://localhost")})
	peer, _ := other.AddPeer(f.Context(), "r", room.PeerConfig{Type: room.PeerWebRTC})
	other.mu.Lock()
	other.replica.Connected("r", peer.ID, other.replica.Stamp())
	seed := string(said)
	other.leaving = true
	other.mu.Unlock()
	f.Add([]byte(seed))
	f.Add([]byte(seed + `{"ToSeat":{"Socket":1,"Join":{"Room":"r","Peer":"` + peer.ID + `"}}}` + "\n" + `{"ToSeat":{"Socket":1,"Event":"e30="}}`))
	f.Add([]byte(seed + `{"ToDoor":{"Handled":-1},"Notice":{"Playable":{"ID":"r"}},"Replica":{}}` + "\n" + `{"Relay":{"Offer":{}},"Goodbye":true}`))
	f.Fuzz(func(t *testing.T, lines []byte) {
		s := startService(t, a, func(string, []byte) error { return nil })
		for line := range bytes.Lines(lines) {
			s.Receive(b, line)
		}
		s.LinkDown(b.Name())
		s.tick(time.Now())
		if _, err := s.Create(t.Context(), room.Config{}); err != nil {
			t.Fatal(err)
		}
		if rooms, err := s.List(t.Context()); len(rooms) == 0 {
			t.Errorf("no rooms: %v", err)
		}
	})
}
