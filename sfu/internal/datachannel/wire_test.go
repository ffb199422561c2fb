package datachannel

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/testkit/nonces"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu/transport"
)

// tap is a proxy between a client and the nodes. Whatever any node sends reaches the client.
type tap struct {
	conn   *net.UDPConn
	nonces nonces.Watcher

	mu           sync.Mutex
	nodes        map[netip.AddrPort]bool
	node, client netip.AddrPort
	records      [][]byte // of the client
}

func (p *tap) run(context.Context) error {
	for b := make([]byte, 2048); ; {
		n, from, err := p.conn.ReadFromUDPAddrPort(b)
		if err != nil {
			return nil
		}
		p.mu.Lock()
		to := p.node
		if p.nodes[from] {
			to = p.client
			p.nonces.WatchDTLS("the client", b[:n])
		} else if p.client = from; b[0] >= 20 {
			p.records = append(p.records, bytes.Clone(b[:n]))
		}
		p.mu.Unlock()
		_, _ = p.conn.WriteToUDPAddrPort(b[:n], to)
	}
}

func (p *tap) route(n *wireNode) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.node, p.nodes[n.address] = n.address, true
}

func (p *tap) replay() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, record := range p.records {
		_, _ = p.conn.WriteToUDPAddrPort(record, p.node)
	}
}

type wireNode struct {
	transport.Handler // no media arrive
	session           *transport.Session
	channels          *Channels
	address           netip.AddrPort
}

func (n *wireNode) Ready()           { n.channels.Start(n.session) }
func (n *wireNode) Confirmed(int)    {}
func (n *wireNode) Tick(int64)       {}
func (n *wireNode) Failed(err error) { n.channels.abort(err) }

func (n *wireNode) close() {
	n.channels.Close()
	n.session.CloseNotify()
	n.session.Close()
}

func newWireNode(w *world) *wireNode {
	socket, err := transport.Listen(transport.Options{ListenIP: netip.MustParseAddr("127.0.0.1")})
	check(w.t, err)
	w.t.Cleanup(func() { _ = socket.Close() })
	n := &wireNode{channels: w.node(nil), address: socket.Candidate()}
	n.channels.config.Opens = both
	n.session, err = socket.NewSession("client", n)
	check(w.t, err)
	n.session.KeepDTLS()
	return n
}

// answer connects a PeerConnection that returns every message on the node's channels.
func answer(t *testing.T, role webrtc.DTLSRole, local transport.Local, port int) transport.Remote {
	settings := webrtc.SettingEngine{LoggerFactory: quiet}
	settings.SetIncludeLoopbackCandidate(true)
	settings.SetIPFilter(func(ip net.IP) bool { return ip.String() == "127.0.0.1" })
	settings.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	settings.SetICETimeouts(time.Minute, time.Minute, 50*time.Millisecond)
	check(t, settings.SetAnsweringDTLSRole(role))
	pc, err := webrtc.NewAPI(webrtc.WithSettingEngine(settings)).NewPeerConnection(webrtc.Configuration{})
	check(t, err)
	t.Cleanup(func() { _ = pc.Close() })
	pc.OnDataChannel(func(d *webrtc.DataChannel) {
		if (*d.ID()%2 == 0) != (role == webrtc.DTLSRoleServer) || d.Ordered() != (d.Label() == "reliable") {
			t.Errorf("%s has the id %d, ordered: %v", d.Label(), *d.ID(), d.Ordered())
		}
		d.OnMessage(func(m webrtc.DataChannelMessage) { _ = d.Send(m.Data) })
	})
	check(t, pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: fmt.Sprintf(`v=0
o=- 1 1 IN IP4 127.0.0.1
s=-
t=0 0
a=ice-lite
a=group:BUNDLE 0
m=application 9 UDP/DTLS/SCTP webrtc-datachannel
a=mid:0
a=setup:actpass
a=ice-ufrag:%s
a=ice-pwd:%s
a=fingerprint:%s
a=candidate:1 1 udp 1 127.0.0.1 %d typ host
`, local.Fragment, local.Password, local.Fingerprint, port)}))
	description, err := pc.CreateAnswer(nil)
	check(t, err)
	check(t, pc.SetLocalDescription(description))
	value := func(name string) string {
		return regexp.MustCompile("a=" + name + ":(.*)\r").FindStringSubmatch(description.SDP)[1]
	}
	return transport.Remote{Fragment: value("ice-ufrag"), Password: value("ice-pwd"), Fingerprint: value("fingerprint"), Passive: value("setup") == "passive"}
}

// TestMovesOnTheWire: no DTLS sequence number is used twice, and no node sends an alert.
func TestMovesOnTheWire(t *testing.T) {
	for _, role := range []webrtc.DTLSRole{webrtc.DTLSRoleClient, webrtc.DTLSRoleServer} {
		t.Run(role.String(), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, 0, 0, 0)
			conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
			check(t, err)
			defer conn.Close()
			p, source := &tap{conn: conn, nodes: map[netip.AddrPort]bool{}}, newWireNode(w)
			p.route(source)
			w.tasks.Go("tap", p.run)
			local, err := source.session.Propose(nil)
			check(t, err)
			remote := answer(t, role, local, conn.LocalAddr().(*net.UDPAddr).Port)
			check(t, source.session.Accept(local, remote))
			sent := 0
			send := func() {
				for range 3 {
					check(t, source.channels.Send(reliably("reliable", numbered(sent))))
					sent++
				}
			}
			for _, outcome := range []string{"moves", "falls back", "moves", "dies after the report"} {
				send()
				wait.For(t, "the echoes before the target "+outcome, func() bool { return w.received.Load() == int64(sent) })
				pause(source.channels)
				target, imported := newWireNode(w), make(chan error)
				source.session.OnMedia(func() { imported <- target.session.Import(source.session.Export()) })
				check(t, <-imported)
				_, err := target.session.Propose(&local)
				check(t, err)
				check(t, target.session.Accept(local, remote))
				p.route(target)
				wait.For(t, "the client reaches the target", func() bool { return target.session.Route() != nil })
				p.replay()
				if send(); outcome == "falls back" {
					target.close()
					p.route(source)
					source.channels.Resume()
					continue
				}
				encoded, err := json.Marshal(source.channels.Stop())
				check(t, err)
				var state State
				check(t, json.Unmarshal(encoded, &state))
				if stranger := newWireNode(w); stranger.channels.Continue(stranger.session, state) == nil || bytes.Contains(state.Sealed, []byte("reliable")) {
					t.Error("the state can be read without the SRTP keys")
				}
				check(t, target.channels.Continue(target.session, state))
				if target.channels.Continue(target.session, state) == nil || source.channels.Continue(source.session, state) == nil {
					t.Error("a state was used twice")
				}
				if outcome != "moves" {
					wait.For(t, "the last echoes", func() bool { return w.received.Load() == int64(sent) })
					target.session.Close()
					p.route(source)
				}
				source.channels.Resume()
				source.session.Records().Send([]byte("a late retransmission"))
				source.close()
				source = target
			}
			p.nonces.Check(t, 200)
		})
	}
}
