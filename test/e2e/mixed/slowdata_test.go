package mixed

import (
	"fmt"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// filePackets make 6 MB, which is more than a client can move with, or 200 MB.
func filePackets() int {
	if testkit.Soak() {
		return 13_334
	}
	return 400
}

func (l *dataLab) losses(cause string) (n float64) {
	for _, node := range l.Nodes {
		n += node.Metric("fjord_sfu_data_losses_total" + cause)
	}
	return n
}

// Two files go to a receiver with 2 Mbit/s, and one of them to a fast one as well. The node of that
// receiver and of one sender drains meanwhile.
func TestFilesToASlowReceiver(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := startDataLab(t, 250)
		far, chat, fast := l.join("far", 0, 0), l.join("chat", 0, 0), l.join("fast", 0, 0)
		near, slow := l.join("near", 1, 0), l.join("slow", 1, 2000)
		far.sendFile(filePackets(), "slow", "fast")
		near.sendFile(200, "slow")
		for n := range uint32(20) {
			chat.send(chat.reliable, "chat", 100, "slow")
			l.sendData(n, "slow")
			time.Sleep(300 * time.Millisecond)
		}
		for _, topic := range []string{"chat", "backend"} {
			if median, most := slow.gets(topic, 20, time.Second); median > 500*time.Millisecond || most > time.Second {
				t.Errorf("%s has waited for the files", topic)
			}
		}
		l.Nodes[1].BeginMoves()
		slow.gets("far", filePackets(), time.Duration(filePackets()+200)*75*time.Millisecond)
		slow.gets("near", 200, time.Second)
		fast.gets("far", filePackets(), time.Second)
		for _, c := range []*dataClient{near, slow} {
			if _, left, resumes := c.state(""); left != nil || resumes == 0 {
				t.Errorf("%s has resumed %d times; leave: %v", c.name, resumes, left)
			}
		}
		if peers := l.Nodes[1].Metric("fjord_sfu_peers"); peers != 0 || l.losses("") != 0 {
			t.Errorf("%v peers have not moved, and %v have lost packets", peers, l.losses(""))
		}
	})
}

func TestOnlyAStalledReceiverIsDisconnected(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := startDataLab(t, 10)
		sender, fast, slow := l.join("sender", 0, 0), l.join("fast", 0, 0), l.join("slow", 1, 4000)
		sender.sendFile(100, "slow")
		slow.gets("sender", 10, spanlab.Limit)
		slow.setDownlink(netem.Shape{Loss: 100})
		time.Sleep(19 * time.Second)
		slow.setDownlink(netem.Shape{Kbps: 4000, Queue: 200})
		slow.gets("sender", 100, spanlab.Limit)

		slow.setDownlink(netem.Shape{Kbps: 16, Queue: 2000})
		fast.sendFile(400)
		sender.gets("fast", 250, spanlab.Limit)
		sender.gets("fast", 400, time.Minute)
		if _, left, _ := slow.state(""); left.GetAction() != lkpb.LeaveRequest_RECONNECT || l.losses(`{cause="stalled-receiver"}`) != 1 {
			t.Errorf("leave: %v; %v losses", left, l.losses(""))
		}
	})
}

func TestLastPacketsOfASlowedSenderArrive(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := startDataLab(t, 10)
		sender, slow := l.join("sender", 0, 0), l.join("slow", 0, 500)
		for range 50 {
			sender.send(sender.reliable, "file", 15_000)
		}
		testkit.Within(t, spanlab.Limit, "the node acknowledges all", func() bool { return sender.reliable.BufferedAmount() == 0 })
		if status, text, err := l.Nodes[0].As(dataToken("backend", "roomAdmin")).Do("POST", "/twirp/livekit.RoomService/RemoveParticipant", `{"room":"r","identity":"sender"}`); status != 200 {
			t.Fatal(status, text, err)
		}
		slow.gets("file", 50, 20*time.Second)
	})
}

func TestLossyPacketsOnANarrowLink(t *testing.T) {
	for node := range 2 {
		t.Run(fmt.Sprint("node ", node), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := startDataLab(t, 250)
				sender, slow := l.join("sender", 0, 0), l.join("slow", node, 200)
				for n := range 1000 {
					if sender.send(sender.lossy, "lossy", 1000); n%25 == 0 {
						sender.send(sender.reliable, "reliable", 50)
					}
					time.Sleep(20 * time.Millisecond)
				}
				if _, most := slow.gets("lossy", 300, time.Second); most > 500*time.Millisecond {
					t.Error("a lossy packet is late")
				}
				if median, most := slow.gets("reliable", 40, time.Second); median > 400*time.Millisecond || most > time.Second {
					t.Error("reliable packets are late")
				}
				if dropped := l.Nodes[node].Metric("fjord_sfu_data_messages_dropped_total"); dropped < 500 {
					t.Errorf("%v drops are counted", dropped)
				}
			})
		})
	}
}

// Pion sends ABORT and close_notify. As on LiveKit, the websocket decides about the session.
func TestClosedConnectionKeepsItsSession(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := startDataLab(t, 10)
		sender, closing := l.join("sender", 0, 0), l.join("closing", 0, 0)
		closing.check(closing.pc.Close())
		time.Sleep(time.Second)
		sender.send(sender.reliable, "chat", 100)
		time.Sleep(spanlab.Limit)
		if _, left, _ := closing.state(""); left != nil || l.Nodes[0].Metric("fjord_sfu_data_messages_dropped_total") != 1 || len(l.Nodes[0].Matches("reliable data messages are dropped")) != 1 {
			t.Errorf("leave: %v, or the drop is not visible", left)
		}
	})
}
