package cluster

import (
	"context"
	"slices"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/node/pg"
	"github.com/fjord-media/fjord/node/pubsub"
)

// A node in Fishjam's PubSub, as Fishjam and older releases are, is sent no event of a topic. A node
// that joins Fjord.PubSub gets it in the documented form.
func TestTopicsReachOnlyNodesThatOptIn(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	x := l.fjord(t, "f1@localhost", "")
	subscribe := func(name, server, topic string) chan string {
		n := l.node(t, name, "cookie")
		scope, err := pg.Start(n, pubsub.Scope)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = scope.Stop(context.Background()) })
		p, err := pubsub.Start(scope, pubsub.Options{Name: server})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = p.Stop(context.Background()) })
		got := make(chan string, 1<<16)
		if _, err := p.Subscribe(topic, func(m pubsub.Message) { got <- etf.String(m.Term) }); err != nil {
			t.Fatal(err)
		}
		if _, err := n.Connect(t.Context(), x.name); err != nil {
			t.Fatal(err)
		}
		return got
	}
	old, app := subscribe("old@localhost", "Fishjam.PubSub", "server_notification"), subscribe("app@localhost", "Fjord.PubSub", "recording")
	wait.For(t, "the old node is in the PubSub", func() bool { return x.pubsub.Nodes() == 2 })
	failed := room.RecordingFailed{ID: "r", Component: "c", Type: "hls", Location: "l", NodeAddress: "n", Reason: "why", Retrying: true}
	wait.For(t, "the application is notified", func() bool {
		x.bus.Publish(failed)
		return len(app) > 0
	})
	want := `{recording_failed,#{component_id => <<"c">>,location => <<"l">>,node_address => <<"n">>,reason => <<"why">>,retrying => true,room_id => <<"r">>,type => <<"hls">>}}`
	if got := <-app; got != want {
		t.Errorf("the application got %s, want %s", got, want)
	}
	x.bus.Publish(room.HLSUploaded{ID: "r"})
	wait.For(t, "the old node is notified", func() bool { return len(old) > 0 })
	if got := <-old; got != `{server_notification,{hls_uploaded,<<"r">>}}` {
		t.Errorf("the old node got %s", got)
	}
	queues := x.pubsub.Queues()
	if n := len(slices.DeleteFunc(queues, func(q pubsub.PeerStats) bool { return q.Node != "old@localhost" })); n != 1 {
		t.Errorf("%d PubSub servers have sent to the old node", n)
	}
}
