package mixed

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const largestMetadata = 512 << 10

// metadataLab has LiveKit clients in the room "r", with websockets on both nodes and media on the second.
type metadataLab struct {
	*grantsLab
	clients []rtcSocket
	random  *rand.ChaCha8
}

func startMetadataLab(t *testing.T, clients int, change func(*spanlab.Node)) *metadataLab {
	t.Helper()
	c := startSigningWith(t, 2, "spanning", func(n *spanlab.Node) {
		n.Env["FJ_LIVEKIT_KEYS"], n.Env["FJ_REGION"] = "key: "+grantsSecret, "one"
		change(n)
	})
	c.Nodes[0].Request(http.MethodPost, "/cluster/nodes/"+c.Nodes[0].Name+"/cordon", "", nil)
	l := &metadataLab{grantsLab: &grantsLab{layoutLab: &layoutLab{Cluster: c, t: t}, room: "r"}, random: rand.NewChaCha8([32]byte{})}
	for i := range clients {
		l.enter(c.Nodes[i%2], "")
	}
	return l
}

func (l *metadataLab) enter(n *spanlab.Node, wantMetadata string) {
	l.t.Helper()
	s := dialRTC(l.t, n, l.token(fmt.Sprint("client-", len(l.clients)), ""))
	s.ws.SetReadLimit(-1)
	if got := s.await("join").GetJoin().GetRoom().GetMetadata(); got != wantMetadata {
		l.t.Fatalf("a client joins with %d bytes of other metadata", len(got))
	}
	l.clients = append(l.clients, s)
}

// setMetadata returns when all clients have a text of the largest size, which hardly compresses.
func (l *metadataLab) setMetadata(at *spanlab.Node) string {
	l.t.Helper()
	noise := make([]byte, largestMetadata*3/4)
	_, _ = l.random.Read(noise) // it never fails
	metadata := base64.StdEncoding.EncodeToString(noise)

	body := fmt.Sprintf(`{"room":"r","metadata":%q}`, metadata)
	status, text := l.fetch(at, "/twirp/livekit.RoomService/UpdateRoomMetadata", l.token("backend", `,"roomAdmin":true`), body)
	if status != http.StatusOK {
		l.t.Fatalf("UpdateRoomMetadata: %d %.200s", status, text)
	}
	for _, s := range l.clients {
		for got := ""; got != metadata; {
			got = s.await("room_update").GetRoomUpdate().GetRoom().GetMetadata()
		}
	}
	return metadata
}

// countTCP counts the bytes between two nodes, in both directions.
func countTCP(a, b *spanlab.Node) *atomic.Int64 {
	bytes := new(atomic.Int64)
	for to, from := range map[*simnet.Host]*simnet.Host{a.Host.Simulated: b.Host.Simulated, b.Host.Simulated: a.Host.Simulated} {
		to.Watch(func(p simnet.Packet, _ time.Time) {
			if !p.UDP && p.From.Addr() == from.Addr {
				bytes.Add(int64(p.Size))
			}
		})
	}
	return bytes
}

func TestLargeMetadataCrossOncePerNode(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := startMetadataLab(t, 50, func(*spanlab.Node) {})
		time.Sleep(time.Second)
		crossed := countTCP(l.Nodes[0], l.Nodes[1])
		expect := func(what string, copies int64) {
			t.Helper()
			bytes := crossed.Swap(0)
			t.Logf("%s: %d kB between the nodes", what, bytes/1000)
			if bytes > copies*largestMetadata {
				t.Errorf("%s: %d bytes is more than %d copies", what, bytes, copies)
			}
		}

		var metadata string
		for _, n := range l.Nodes {
			metadata = l.setMetadata(n)
			expect("a change at "+n.Name, 4) // the request to the owner, the room's record, and one event in base64
		}
		for i := range 10 {
			l.enter(l.Nodes[i%2], metadata)
		}
		expect("ten joins", 1)
	})
}
