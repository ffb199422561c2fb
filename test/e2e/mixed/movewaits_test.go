package mixed

// The waits of a stop and of a move that random pauses rarely need.

import (
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// A node that stops stays up for a LiveKit client that has just resumed. It has no target for its moves until then.
func TestStopWaitsForAMoveThatBeginsDuringAResume(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := startBackendLab(t, layout{"spanning", "spanning", 2}, ownRegion)
		source, target := l.Nodes[0], l.Nodes[1]
		target.MustPostRoom(t, `{"roomId":"r"}`)
		witness := l.JoinResuming(target, "r", sparseAudio("witness"))
		slow := l.JoinResuming(source, "r", sparseAudio("slow"))
		slow.Sees("witness")
		resumer := startSDKClient(t, sdkOptions{host: l.Clients, addresses: []string{source.Address}, token: l.token("resumer", "")})
		testkit.Within(t, spanlab.Limit, "the LiveKit client connects", resumer.connected)

		target.Request(http.MethodPost, "/drain", `{"stay":true}`, nil)
		time.Sleep(time.Second) // for its heartbeat
		resumer.dropWebsocket()
		testkit.Within(t, spanlab.Limit, "the LiveKit client resumes", func() bool {
			_, resumes, _ := resumer.state()
			return resumes == 1
		})
		resumer.leave()

		busy := slow.PauseAt("offerData")
		source.Signal(t, syscall.SIGTERM)
		time.Sleep(time.Second)
		target.Request(http.MethodDelete, "/drain", "", nil)
		testkit.Within(t, spanlab.Limit, "the move begins", busy.Reached)
		time.Sleep(5 * time.Second)
		busy.Release()

		source.WaitExit(t, spanlab.Limit)
		testkit.Within(t, spanlab.Limit, "the client is at the target", func() bool { return slow.History().Address == target.Address })
		if h := slow.History(); h.Joins != 1 {
			t.Fatalf("the client has joined again: %+v", h)
		}
		witness.Sees("slow")
	})
}

// Only the sender's former node has the packets that were sent before the move.
func TestStopWaitsUntilAPausedNodeHasItsPackets(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := &dataLab{t: t, Cluster: startSigningWith(t, 3, "spanning", func(n *spanlab.Node) {
			delete(n.Env, "FJ_JOIN_KEY")
			n.Env["FJ_LIVEKIT_KEYS"] = "key: " + dataSecret
		})}
		target, source, paused := l.Nodes[0], l.Nodes[1], l.Nodes[2]
		target.MustPostRoom(t, `{"roomId":"r"}`)
		l.join("witness", 0, 0)
		sender, receiver := l.join("sender", 1, 0), l.join("receiver", 2, 0)
		target.Request(http.MethodPost, "/cluster/nodes/"+paused.Name+"/cordon", "", nil)
		sender.send(sender.reliable, "chat", 100)
		receiver.gets("chat", 1, spanlab.Limit)

		// A node that has really paused does not find these packets in its socket, whose buffer is small.
		source.DropUDP(paused)
		l.Freeze(paused, 5*time.Second)
		restore := time.AfterFunc(5*time.Second, source.Host.Simulated.ClearRules)
		defer restore.Stop()
		for range 5 {
			sender.send(sender.reliable, "chat", 100)
		}
		time.Sleep(100 * time.Millisecond)
		source.Terminate()

		receiver.gets("chat", 6, spanlab.Limit)
	})
}

// A move that began before the trunk is back would fail, and its client would wait for a backoff.
func TestMoveWaitsForTheTrunkOfANodeThatHasPaused(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := startBackendLab(t, layout{"spanning", "spanning", 2}, ownRegion)
		source, target := l.Nodes[0], l.Nodes[1]
		source.MustPostRoom(t, `{"roomId":"r"}`)
		witness := l.JoinResuming(target, "r", sparseAudio("witness"))
		client := l.JoinResuming(source, "r", sparseAudio("client"))
		client.Sees("witness")

		// After a real pause, the target's heartbeats still report the trunk, and only the source has suspended it.
		// The timers of a simulated node run on, so its trunk packets stop earlier than its other messages.
		target.DropUDP(source)
		time.Sleep(2200 * time.Millisecond)
		l.Freeze(target, 1200*time.Millisecond)
		time.Sleep(1100 * time.Millisecond)
		source.BeginMoves()
		time.Sleep(300 * time.Millisecond)
		target.Host.Simulated.ClearRules()

		testkit.Within(t, spanlab.Limit, "the client moves", func() bool { return client.History().Address == target.Address })
		witness.Sees("client")
		if failures := source.Matches("a peer was not moved"); len(failures) > 0 {
			t.Errorf("moves have failed: %v", failures)
		}
	})
}
