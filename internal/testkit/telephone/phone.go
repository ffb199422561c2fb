package telephone

import (
	"context"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/media/sound"
)

// Rate is the number of samples per second.
const Rate = 8000

// Payload types of a Phone.
const (
	PCMU  = 0
	PCMA  = 8
	Event = 96 // telephone-event; it differs from the server's, as it may
)

// Phone sends and receives G.711 over RTP.
type Phone struct {
	// Codec is PCMU, the default, or PCMA. Set it before SDP and Talk.
	Codec uint8

	group         *run.Group
	ip            netip.Addr
	media, report machine.UDPConn
	hertz         atomic.Int64

	mu      sync.Mutex
	packets []rtp.Packet
	watch   func(rtp.Packet)
	reports []rtcp.Packet
}

// versions makes each SDP newer than all before it.
var versions atomic.Int64

// NewPhone makes a phone that listens on the loopback interface until the test ends.
func NewPhone(t testing.TB) *Phone {
	t.Helper()
	return NewPhoneAt(t, netip.MustParseAddr("127.0.0.1"), func(listen func() error) error { return listen() })
}

// NewPhoneAt is NewPhone for an address of another network namespace, in which inside runs a function.
func NewPhoneAt(t testing.TB, ip netip.Addr, inside func(func() error) error) *Phone {
	t.Helper()
	return NewPhoneOn(t, ip, func(at netip.AddrPort) (machine.UDPConn, error) {
		var conn *net.UDPConn
		err := inside(func() (err error) {
			conn, err = net.ListenUDP("udp4", net.UDPAddrFromAddrPort(at))
			return err
		})
		if err == nil {
			_ = conn.SetReadBuffer(1 << 20) // for stalls of the test
		}
		return conn, err
	})
}

// NewPhoneOn is NewPhone for an address of any machine, which may be simulated.
func NewPhoneOn(t testing.TB, ip netip.Addr, open func(netip.AddrPort) (machine.UDPConn, error)) *Phone {
	t.Helper()
	p := &Phone{group: newGroup(t), ip: ip}
	p.media = p.listen(t, open, func(b []byte) {
		var packet rtp.Packet
		if packet.Unmarshal(b) == nil {
			p.packets = append(p.packets, packet)
			if p.watch != nil {
				p.watch(packet)
			}
		}
	})
	p.report = p.listen(t, open, func(b []byte) {
		packets, _ := rtcp.Unmarshal(b)
		p.reports = append(p.reports, packets...)
	})
	return p
}

func (p *Phone) listen(t testing.TB, open func(netip.AddrPort) (machine.UDPConn, error), keep func([]byte)) machine.UDPConn {
	t.Helper()
	conn, err := open(netip.AddrPortFrom(p.ip, 0))
	if err != nil {
		t.Fatal(err)
	}
	context.AfterFunc(p.group.Context(), func() { _ = conn.Close() })
	p.group.Go("read", func(context.Context) error {
		buffer := make([]byte, 1500)
		for {
			n, _, err := conn.ReadFromUDPAddrPort(buffer)
			if err != nil {
				return nil
			}
			p.mu.Lock()
			keep(slices.Clone(buffer[:n]))
			p.mu.Unlock()
		}
	})
	return conn
}

// SDP describes the phone, with further attributes such as "sendonly".
func (p *Phone) SDP(attributes ...string) string {
	port := func(conn machine.UDPConn) int { return conn.LocalAddr().(*net.UDPAddr).Port }
	text := fmt.Sprintf("v=0\r\no=- 7 %d IN IP4 %s\r\ns=-\r\nc=IN IP4 %[2]s\r\nt=0 0\r\nm=audio %d RTP/AVP %d %d\r\n"+
		"a=rtpmap:%[5]d telephone-event/8000\r\na=rtcp:%d\r\n", versions.Add(1), p.ip, port(p.media), p.Codec, Event, port(p.report))
	for _, a := range attributes {
		text += "a=" + a + "\r\n"
	}
	return text
}

// Play sets the tone that Talk sends; 0 is silence.
func (p *Phone) Play(hertz int) { p.hertz.Store(int64(hertz)) }

// Talk sends audio to an address until the test ends.
func (p *Phone) Talk(to netip.AddrPort) { p.TalkThrough(to, nil) }

// TalkThrough is Talk with a network that returns the packets to send in place of each one.
func (p *Phone) TalkThrough(to netip.AddrPort, network func(rtp.Packet) []rtp.Packet) {
	p.group.Go("talk", func(ctx context.Context) error {
		began, pcm := time.Now(), make([]int16, Rate/50)
		for n := 0; ; n++ {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(time.Until(began.Add(time.Duration(n) * 20 * time.Millisecond))):
			}
			for i := range pcm {
				pcm[i] = int16(8000 * math.Sin(2*math.Pi*float64(p.hertz.Load())*float64(n*len(pcm)+i)/Rate))
			}
			packets := []rtp.Packet{{
				Header:  rtp.Header{Version: 2, PayloadType: p.Codec, SequenceNumber: uint16(n), Timestamp: uint32(n * len(pcm)), SSRC: uint32(began.UnixNano())},
				Payload: sound.ToG711(pcm, p.Codec == PCMU),
			}}
			if network != nil {
				packets = network(packets[0])
			}
			for _, packet := range packets {
				b, _ := packet.Marshal()
				_, _ = p.media.WriteToUDPAddrPort(b, to)
			}
		}
	})
}

// Watch shows each later RTP packet to a function when it arrives. The function must not call the phone.
func (p *Phone) Watch(see func(rtp.Packet)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.watch = see
}

// Packets returns the RTP packets received so far.
func (p *Phone) Packets() []rtp.Packet {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.packets)
}

// Forget drops the packets received so far, which bounds the memory of a long call.
func (p *Phone) Forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.packets, p.reports = nil, nil
}

// Reports returns the RTCP packets received so far.
func (p *Phone) Reports() []rtcp.Packet {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.reports)
}

// Heard decodes the audio received so far in the phone's codec. Samples are placed by their RTP
// timestamps, from the first packet on, and gaps are silent.
func (p *Phone) Heard() (pcm []int16) {
	packets := slices.DeleteFunc(p.Packets(), func(packet rtp.Packet) bool { return packet.PayloadType != p.Codec })
	for _, packet := range packets {
		at := int(packet.Timestamp - packets[0].Timestamp)
		if at > 3600*Rate {
			continue
		}
		pcm = append(pcm, make([]int16, max(0, at+len(packet.Payload)-len(pcm)))...)
		copy(pcm[at:], sound.FromG711(packet.Payload, p.Codec == PCMU))
	}
	return pcm
}

// Tone is the share of a frequency in the last second that the phone heard, from 0 to 1.
func (p *Phone) Tone(hertz float64) float64 {
	pcm := p.Heard()
	if len(pcm) < Rate {
		return 0
	}
	return Share(pcm[len(pcm)-Rate:], hertz)
}

// Share is the part of the energy of samples that a frequency has, from 0 to 1. It measures 20 ms
// at a time, so that a shift of phase between packets does not count.
func Share(pcm []int16, hertz float64) float64 {
	var tone, all float64
	for block := range slices.Chunk(pcm, Rate/50) {
		var sin, cos float64
		for i, sample := range block {
			v, x := float64(sample), 2*math.Pi*hertz*float64(i)/Rate
			sin, cos, all = sin+v*math.Sin(x), cos+v*math.Cos(x), all+v*v
		}
		tone += 2 * (sin*sin + cos*cos) / float64(len(block))
	}
	return tone / max(all, 1)
}

// Digits returns the DTMF events (RFC 4733) that have ended so far.
func (p *Phone) Digits() string {
	var digits strings.Builder
	ended := map[uint32]bool{}
	for _, packet := range p.Packets() {
		if b := packet.Payload; packet.PayloadType == Event && len(b) == 4 && b[0] < 16 && b[1]&0x80 != 0 && !ended[packet.Timestamp] {
			ended[packet.Timestamp] = true
			digits.WriteByte("0123456789*#ABCD"[b[0]])
		}
	}
	return digits.String()
}
