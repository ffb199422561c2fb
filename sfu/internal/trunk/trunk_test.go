package trunk

import (
	"log/slog"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// connect returns one end of a trunk on loopback. The other one delivers.
func connect(t testing.TB, deliver func(Stream, []*rtp.Packet)) *Trunk {
	return connectOver(t, netip.Addr{}, deliver)
}

// connectOver uses a private address at both ends, if it is valid.
func connectOver(t testing.TB, private netip.Addr, deliver func(Stream, []*rtp.Packet)) *Trunk {
	end := func() (*Trunk, netip.AddrPort) {
		loopback := netip.MustParseAddr("127.0.0.1")
		socket, err := transport.Listen(transport.Options{AdvertiseIP: loopback, ListenIP: loopback, Logger: slog.New(slog.DiscardHandler)})
		must(t, err)
		t.Cleanup(func() { _ = socket.Close() })
		trunk, err := New(socket, "test", &Counters{}, deliver)
		must(t, err)
		if private.IsValid() {
			if err := socket.ListenPrivate(private); err != nil {
				t.Skip("the address is not available:", err)
			}
			return trunk, netip.AddrPortFrom(private, socket.LocalAddr().Port())
		}
		return trunk, socket.LocalAddr()
	}
	near, _ := end()
	far, addr := end()
	offer, err := near.Offer()
	must(t, err)
	answer, err := far.Answer(offer)
	must(t, err)
	must(t, near.Answered(answer.Remote()))
	for began := time.Now(); !near.Connected() || !far.Connected(); time.Sleep(10 * time.Millisecond) {
		if near.Check(addr); time.Since(began) > 30*time.Second {
			t.Fatal("no trunk:", near.Err(), far.Err())
		}
	}
	return near
}

func TestTrunkOverPrivateAddresses(t *testing.T) {
	for _, private := range []string{"::1", "127.0.0.3"} {
		t.Run(private, func(t *testing.T) {
			near := connectOver(t, netip.MustParseAddr(private), func(Stream, []*rtp.Packet) {})
			wait.For(t, "a ping returns", func() bool { return near.counters.RoundTrip.Load() > 0 })
		})
	}
}

// FuzzReceive: decrypted packets from the other node. What is delivered has the number of its tag.
func FuzzReceive(f *testing.F) {
	packet := func(sequence uint16) []byte {
		return append(appendHeader(nil, rtp.Header{PayloadType: typeVideo}, tag{Stream{1, 2}, sequence, 1 << 40}, make([]byte, sequence%40)), "payload"...)
	}
	f.Add(packet(1), packet(9), []byte("\x81\xcd\x00\x03\x00\x00\x00\x00\x00\x00\x00\x01\x00\x01\xff\xff"))
	f.Add(packet(9), packet(40000), []byte("\x80\xcc\x00\x02\x00\x00\x00\x00ping"))
	f.Add(packet(1), packet(2), appendWords([]byte("\x80\xcc\x00\x06\x00\x00\x00\x00poll"), 1, 2))
	f.Add(packet(1), packet(2), appendWords([]byte("\x80\xcc\x00\x0c\x00\x00\x00\x00rprt"), 1, 2, 3, 4, 5))
	connected := connect(f, func(Stream, []*rtp.Packet) {})
	f.Fuzz(func(t *testing.T, first, second, control []byte) {
		end := &Trunk{Session: connected.Session, counters: &Counters{}, workers: newWorkers(testHost{t.Context()}, new(atomic.Int64), func(s Stream, run []*rtp.Packet) {
			if tag, _ := readTag(run[0]); tag.Stream != s || tag.extended != run[0].Extended {
				t.Errorf("%+v came as %+v, %d", tag, s, run[0].Extended)
			}
		}, nil)}
		end.Ready()
		var pool rtp.Pool
		for _, b := range [][]byte{first, second} {
			if p := pool.Get(); p.Set(b) == nil {
				end.RTP([]*rtp.Packet{p})
			}
		}
		end.RTCP(control, 0)
		end.Tick(int64(time.Second))
	})
}
