package sfu_test

import (
	"bytes"
	"encoding/json"
	"regexp"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

// signalingNode keeps the checkpoints of a Pion client. That cannot take new keys, so the browser tests
// check that media continue.
type signalingNode struct {
	*sfupeer.Client
	mu         sync.Mutex
	checkpoint []byte
}

func newSignalingNode(t *testing.T, at, standby *relayed, id, origin string) *signalingNode {
	n := &signalingNode{}
	peer, err := at.room.AddPeer(sfu.PeerOptions{ID: id, Standbys: []string{standby.relay.TurnServers()}, Checkpoints: n.keep})
	if err != nil {
		t.Fatal(err)
	}
	n.Client, err = sfupeer.New(sfupeer.Options{Send: func(event []byte) error {
		return peer.Receive(regexp.MustCompile(`(no=- \d+ \d+ IN IP4) 0.0.0.0`).ReplaceAll(event, []byte("$1 "+origin)))
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Close)
	peer.Attach(func(event []byte) {
		if regexp.MustCompile(`"type":"(offerData|sdpAnswer|endpoint\w+|tracks\w+)"`).Match(event) && n.kept() != nil {
			t.Errorf("the checkpoint is not withdrawn before %s", event)
		}
		n.Deliver(event)
	})
	if err := n.Connect(nil); err != nil {
		t.Fatal(err)
	}
	at.Until("connected", n.Client, func() bool { return n.ID() == id })
	return n
}

func (n *signalingNode) keep(checkpoint []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.checkpoint = checkpoint
}

func (n *signalingNode) kept() []byte {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.checkpoint
}

func TestCheckpoint(t *testing.T) {
	t.Parallel()
	a, b, _ := movingRoom(t)
	ana, pion := newSignalingNode(t, a, b, "ana", "127.0.0.1"), newSignalingNode(t, a, b, "pion", "0.0.0.0")
	publish(t, ana.Client, audio("voice"))
	bob := travel(t, b, "bob")
	publish(t, bob.Client, audio("music"))
	a.Flows(ana.Client, "music", 10)
	a.Flows(pion.Client, "music", 10)
	a.Flows(bob.Client, "voice", 10)
	var checkpoint []byte
	wait.For(t, "a checkpoint", func() bool {
		checkpoint = ana.kept()
		return bytes.Contains(checkpoint, []byte(`"music"`))
	})
	t.Logf("a checkpoint with two tracks and three endpoints has %d bytes", len(checkpoint))
	if pion.kept() != nil {
		t.Error("a client that cannot take new keys has a checkpoint")
	}

	before, events := newsOf(bob.Client), make(chan string, 100)
	peer, err := b.room.AddPeer(sfu.PeerOptions{ID: "ana", Checkpoint: checkpoint, Checkpoints: func([]byte) {}})
	if err != nil {
		t.Fatal(err)
	}
	peer.Attach(func(event []byte) {
		var e struct{ Data struct{ Type string } }
		_ = json.Unmarshal(event, &e)
		events <- e.Data.Type
	})
	if first := <-events; first != "offerData" {
		t.Errorf("the first event is %q", first)
	}
	a.Flows(pion.Client, "music", 60) // meanwhile, events would have reached the subscriber
	undisturbed(t, bob.Client, before)
}
