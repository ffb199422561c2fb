package forward

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/stun/v4"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/tally"
	"github.com/fjord-media/fjord/sfu/transport"
)

// BenchmarkRooms saturates a node that has 1,000 voice calls. An operation is one packet from a
// client's socket to its partner's. The clients share the node's cores, so they skip DTLS and decrypt
// nothing. Compare -cpu 1,2, and find what is serial with -mutexprofile and -blockprofile.
func BenchmarkRooms(b *testing.B) {
	const rooms, drivers, inFlight = 1000, 8, 50
	socket, err := transport.Listen(transport.Options{ListenIP: netip.MustParseAddr("127.0.0.1")})
	if err != nil {
		b.Fatal(err)
	}
	tasks := run.NewGroup(context.Background(), "bench", nil)
	b.Cleanup(func() { tasks.Stop(); _ = socket.Close() })
	node := NewNode(socket, &tally.Set{}, tasks, slog.Default(), false)
	callers := make([]*caller, 2*rooms)
	for i := range callers {
		callers[i] = newCaller(b, node)
	}
	for i, c := range callers {
		c.link.Subscribe(Subscription{Track: callers[i^1].track, SSRC: 2, Format: Format{Name: "opus", PayloadType: opusType, ClockRate: 48000}})
	}
	var lost atomic.Int64
	exchange := func(packets int) {
		var all sync.WaitGroup
		for own := range slices.Chunk(callers, len(callers)/drivers) {
			all.Go(func() {
				for sent := 0; sent < packets/drivers; sent += inFlight {
					lost.Add(exchangeAudio(own[sent%len(own):][:inFlight]))
				}
			})
		}
		all.Wait()
	}
	for until := time.Now().Add(2500 * time.Millisecond); b.N > 1 && time.Now().Before(until); { // the node adds its readers
		exchange(len(callers))
	}
	lost.Store(0)
	b.ResetTimer()
	exchange(b.N)
	b.ReportMetric(float64(int64(b.N)-lost.Load())/b.Elapsed().Seconds(), "packets/s")
	b.ReportMetric(float64(lost.Load()), "lost")
}

const opusType = 111

// caller is a client and its session.
type caller struct {
	Side
	b      *testing.B
	track  *Track
	conn   *net.UDPConn
	stream *srtp.Stream
	sent   uint16
}

func (*caller) Ready()             {}
func (*caller) Confirmed(int)      {}
func (*caller) Media(Event)        {}
func (*caller) Post(func())        {}
func (c *caller) Failed(err error) { c.b.Error(err) }
func (c *caller) Fail(err error)   { c.b.Error(err) }

func newCaller(b *testing.B, node *Node) *caller {
	check := func(err error) {
		if b.Helper(); err != nil {
			b.Fatal(err)
		}
	}
	c := &caller{b: b}
	c.Side = node.NewLink(Options{}, &Meter{}, c).Side
	session, err := node.socket.NewSession("caller", c)
	check(err)
	c.link.Attach(session)

	material := make([]byte, srtp.AEADAES128.MaterialSize())
	keys, _, err := srtp.AEADAES128.Split(material)
	check(err)
	sealer, err := srtp.NewSealer(keys)
	check(err)
	c.stream = sealer.Stream()
	check(session.Import(append([]byte{0, byte(srtp.AEADAES128)}, material...), transport.Inherited{}))
	check(session.StartSending(nil))

	up, inputs := c.link.NewUpTrack("", TrackConfig{ID: "a", Kind: Audio, Codec: "opus", ClockRate: 48000}, RIDMap{}), NewInputs()
	c.track = node.NewTrack("caller", up.Config(), false, func(int) {})
	up.SetTrack(c.track)
	inputs.Add(up, jsep.Line{Mid: "0", SSRC: 1, Extensions: map[string]uint8{jsep.ExtTransport: 3}}, jsep.Codec{Name: "opus", PayloadType: opusType}, 0)
	c.link.Receive(inputs)

	c.conn, err = net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(node.socket.LocalAddr()))
	check(err)
	b.Cleanup(func() { _ = c.conn.Close() })
	check(c.nominate(session))
	return c
}

// nominate sends an ICE check, and responds to the server's.
func (c *caller) nominate(session *transport.Session) error {
	const password = "the-password-of-the-client"
	local, err := session.Answer(transport.Remote{Fragment: "client", Password: password, Fingerprint: "sha-256 AA" + strings.Repeat(":AA", 31)})
	if err != nil {
		return err
	}
	_, _ = c.conn.Write(stun.MustBuild(stun.TransactionID, stun.BindingRequest, stun.NewUsername(local.Fragment+":client"),
		stun.RawAttribute{Type: stun.AttrUseCandidate}, stun.NewShortTermIntegrity(local.Password), stun.Fingerprint).Raw)
	_ = c.conn.SetReadDeadline(time.Now().Add(5 * time.Second))
	request := &stun.Message{Raw: make([]byte, 1500)}
	if _, err = request.ReadFrom(c.conn); err == nil {
		_, err = c.conn.Write(stun.MustBuild(request, stun.BindingSuccess, stun.NewShortTermIntegrity(password), stun.Fingerprint).Raw)
	}
	return err
}

// exchangeAudio has each caller of some rooms send a packet, and waits for those of their partners.
func exchangeAudio(callers []*caller) (lost int64) {
	var buffer [256]byte
	for _, c := range callers {
		c.sent++
		header := rtp.Header{PayloadType: opusType, SSRC: 1, Sequence: c.sent, Timestamp: 960 * uint32(c.sent), TransportID: 3, TransportSequence: c.sent}.Append(buffer[:0])
		_, _ = c.conn.Write(c.stream.Seal(buffer[:len(header)+80], 0, len(header)))
	}
	deadline := time.Now().Add(time.Second)
	for _, c := range callers {
		_ = c.conn.SetReadDeadline(deadline)
		for buffer[1] = 0; buffer[1]&0x7f != opusType; {
			if _, err := c.conn.Read(buffer[:]); err != nil {
				lost++
				break
			}
		}
	}
	return lost
}
