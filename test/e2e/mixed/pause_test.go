//go:build e2e

package mixed

import (
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// pauseFor is longer than a client may be silent, and a node, and a peer away.
const pauseFor = 66 * time.Second

// TestNodeThatDidNotRun: a node is stopped for longer than it would bear anybody's
// silence. When it goes on, nobody is dropped who answers: clients keep their sockets
// and hear each other again, the link to the other node stays, and who was about to
// come back gets in.
func TestNodeThatDidNotRun(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	f := w.fjord("f1@localhost", "FJ_DIST_NET_TICKTIME", "40")
	room := f.MustPostRoom(t, `{"peerDisconnectedTimeout":10}`).ID
	other := w.fjord("f2@localhost", "FJ_DIST_NODES", "f1@localhost", "FJ_DIST_NET_TICKTIME", "120")
	testkit.WaitMesh(t, 5*time.Second, f, other)
	join := func(token string) (*sfupeer.Socket, error) {
		p, err := sfupeer.Enter(f.API, token, sfupeer.Options{}, nil)
		if err == nil {
			t.Cleanup(p.Leave)
		}
		return p, err
	}
	var stay [2]*sfupeer.Socket
	for i := range stay {
		var err error
		if stay[i], err = join(addPeer(t, f, room).token); err != nil {
			t.Fatal(err)
		}
	}
	if err := stay[0].Publish(&sfupeer.Source{ID: "voice", Kind: "audio", Codec: "opus"}); err != nil {
		t.Fatal(err)
	}
	hears := func(limit time.Duration) {
		t.Helper()
		have := stay[1].Received("voice").Packets
		testkit.Within(t, limit, "one hears the other", func() bool { return stay[1].Received("voice").Packets > have+20 })
	}
	hears(5 * time.Second)
	away := addPeer(t, f, room)
	linked := peerOf(f, "f2@localhost").Since

	f.Signal(t, syscall.SIGSTOP)
	time.Sleep(pauseFor - 3*time.Second)
	back := make(chan error, 1)
	go func() { // it waits until the node goes on
		_, err := join(away.token)
		back <- err
	}()
	time.Sleep(3 * time.Second)
	f.Signal(t, syscall.SIGCONT)

	if err := <-back; err != nil {
		t.Errorf("who came back meanwhile: %v", err)
	}
	hears(10 * time.Second)
	for i, p := range stay {
		select {
		case <-p.Done:
			t.Errorf("client %d: closed with %d %q", i, p.Code, p.Reason)
		default:
		}
	}
	if since := peerOf(f, "f2@localhost").Since; since == nil || linked == nil || !since.Equal(*linked) {
		t.Errorf("linked since %v, before: %v", since, linked)
	}
}
