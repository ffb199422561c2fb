package domain

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/lazy"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/base/textfile"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/services/projects"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

const (
	// maxAdvertised bounds the TURN allocations that each client attempts.
	maxAdvertised = 8
	// maxProbes is more than the records that fit into a DNS response over UDP.
	maxProbes = 128
)

// MediaSocket is the part of sfu.Engine that Media uses.
type MediaSocket interface {
	AdvertiseAll(ips []netip.Addr, name string)
	Probe(ip netip.Addr) (own bool, mapped netip.Addr)
}

// Media keeps the advertised media addresses in line with FJ_WEBRTC_TURN_IP, FJ_DOMAIN or FJ_HOST.
type Media struct {
	// Projects may be nil, and is set before Attach. Their keys count as LiveKit's.
	Projects *projects.Registry

	cfg               config.Config
	log               *slog.Logger
	lookup            Lookup
	own               func() []netip.Addr
	publicCertificate func() bool
	hosts             []string // addresses and names
	socket            MediaSocket

	views    map[string]view // of the names among hosts
	owners   map[netip.Addr]owner
	probed   []netip.Addr
	probedAt time.Time

	mu         sync.Mutex
	advertised []netip.Addr
	problems   []overview.Problem
}

// ResolveMedia makes a first choice, without probes. Attach and Run follow.
func ResolveMedia(ctx context.Context, cfg config.Config, dns Lookup, log *slog.Logger) *Media {
	return resolveMedia(ctx, cfg, orHosts(dns), func() []netip.Addr { return listeningAddresses(ctx, cfg.WebRTC.TurnListenIP) }, log)
}

func resolveMedia(ctx context.Context, cfg config.Config, lookup Lookup, own func() []netip.Addr, log *slog.Logger) *Media {
	m := &Media{
		cfg: cfg, log: log, lookup: lookup, own: own, views: map[string]view{}, hosts: cfg.WebRTC.Hosts(),
		publicCertificate: lazy.Value(func() bool { return hasPublicCertificate(cfg) }),
	}
	m.observe(ctx)
	m.advertised, _ = m.choose()
	return m
}

// listeningAddresses are those of the media socket. Public ones are first, and then that of the default
// route, so that a container bridge is not mistaken for the LAN.
func listeningAddresses(ctx context.Context, bound netip.Addr) []netip.Addr {
	if bound.IsGlobalUnicast() {
		return []netip.Addr{bound}
	}
	all := interfaceAddresses(ctx)
	if len(all) < 2 {
		return all
	}
	conn, err := net.DialUDP("udp", nil, &net.UDPAddr{IP: net.IPv4(203, 0, 113, 1), Port: 9}) // a route lookup; nothing is sent
	if err != nil {
		return all
	}
	source := conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
	_ = conn.Close()
	if i := slices.Index(all, source); i > 0 {
		all = slices.Insert(slices.Delete(all, i, i+1), 0, source)
	}
	return publicFirst(all)
}

// hasPublicCertificate reports whether clients on the Internet are expected. A private CA together with
// an explicit address says that they are not.
func hasPublicCertificate(cfg config.Config) bool {
	if cfg.ACME.Used() {
		return cfg.ACME.CACertPath == "" || cfg.MediaFollowsDomain()
	}

	certFile, _ := textfile.Read(cfg.SSLCertPath) // KeyPair refuses what could not be read
	keyFile, _ := textfile.Read(cfg.SSLKeyPath)
	pair, err := config.KeyPair(certFile, keyFile)
	if err != nil {
		return false
	}
	chain := x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		if cert, err := x509.ParseCertificate(der); err == nil {
			chain.AddCert(cert)
		}
	}
	_, err = pair.Leaf.Verify(x509.VerifyOptions{Intermediates: chain})
	return err == nil
}

// Attach probes the records, and gives the socket its addresses.
func (m *Media) Attach(ctx context.Context, socket MediaSocket) {
	m.socket = socket
	m.probe(ctx)
	m.publish(m.followsName() || m.cfg.WebRTC.TurnHosts != "" || len(m.Advertised()) > 1)
}

// Run follows the records and the interfaces until ctx ends.
func (m *Media) Run(ctx context.Context) error {
	if len(m.views) == 0 && m.Projects != nil && m.Projects.AwaitUse(ctx) {
		m.publish(false)
	}

	for len(m.views) > 0 {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(unsettledEvery):
		}
		m.observe(ctx)
		m.probe(ctx)
		m.publish(false)
	}
	return nil
}

func (m *Media) observe(ctx context.Context) {
	for _, host := range m.hosts {
		if _, err := netip.ParseAddr(host); err == nil {
			continue
		}
		records, _ := m.lookup(ctx, host)
		if len(records) == 0 { // calls must survive an outage of the name server
			records = m.views[host].records
		}
		if bound := m.cfg.WebRTC.TurnListenIP; bound.IsGlobalUnicast() {
			records = filter(records, func(a netip.Addr) bool { return a.Is4() == bound.Is4() })
		}
		m.views[host] = view{records: records, own: m.own()}
	}
}

func (m *Media) choice(name string) choice {
	return choice{view: m.views[name], owners: m.owners, inUse: m.Advertised(), shared: m.cfg.Dist.Enabled, explicit: !m.followsName()}
}

// followsName reports whether the addresses are those of the name for requests, which may lead to a proxy.
func (m *Media) followsName() bool { return m.cfg.WebRTC.TurnName != "" }

// probe finds the owners of records. A record is ours if a request to it arrives here, or if another
// node sees our request come from it. A timeout changes nothing.
func (m *Media) probe(ctx context.Context) {
	var records []netip.Addr
	for name := range m.views {
		records = append(records, m.choice(name).doubtful()...)
	}
	records = usable(records)
	records = records[:min(len(records), maxProbes)]
	if len(records) == 0 || slices.Equal(records, m.probed) && len(m.Problems()) == 0 && time.Since(m.probedAt) < settledEvery {
		return
	}
	own, mapped := make([]bool, len(records)), make([]netip.Addr, len(records))
	probes := run.NewGroup(ctx, "probes", m.log)
	defer probes.Stop()
	for i, record := range records {
		probes.GoOwned("probe", nil, func(context.Context) error {
			own[i], mapped[i] = m.socket.Probe(record)
			return nil
		})
	}
	if probes.Wait(ctx) != nil {
		return
	}
	owners := map[netip.Addr]owner{}
	for i, record := range records {
		switch {
		case own[i], !mapped[i].IsValid() && slices.Contains(mapped, record):
			owners[record] = thisNode
		case mapped[i].IsValid():
			owners[record] = otherNode
		default:
			owners[record] = m.owners[record]
		}
	}
	m.owners, m.probed, m.probedAt = owners, records, time.Now()
}

// choose returns at least one address.
func (m *Media) choose() (list []netip.Addr, faults []*fault) {
	add := func(addrs ...netip.Addr) {
		list = append(list, filter(addrs, func(a netip.Addr) bool { return !slices.Contains(list, a) })...)
	}
	for _, host := range m.hosts {
		if addr, err := netip.ParseAddr(host); err == nil {
			add(m.reachable(addr)...)
			continue
		}
		add(m.choice(host).addresses()...)
		if f := m.choice(host).fault(host); f != nil {
			faults = append(faults, f)
		}
	}
	add(m.behindNAT(list)...)
	switch bound := m.cfg.WebRTC.TurnListenIP; {
	case len(list) == 0:
		add(append(slices.Clone(m.own()), netip.AddrFrom4([4]byte{127, 0, 0, 1}))[0])
	case len(list) > maxAdvertised:
		list = list[:maxAdvertised]
		faults = append(faults, &fault{
			cause: fmt.Sprintf("Fjord advertises only %d media addresses.", maxAdvertised), fix: "Set FJ_WEBRTC_TURN_IP to those that clients need.",
		})
	case bound.IsGlobalUnicast() && slices.ContainsFunc(list, netip.Addr.Is4) && slices.ContainsFunc(list, netip.Addr.Is6):
		faults = append(faults, &fault{
			cause: fmt.Sprintf("The media port is open on %s only.", bound), fix: "Set FJ_WEBRTC_TURN_LISTEN_IP to 0.0.0.0, which serves IPv4 and IPv6.",
		})
	case len(faults) == 0 && list[0].IsGlobalUnicast() && onlyPrivate(list) && m.publicCertificate():
		faults = append(faults, &fault{
			cause: "The certificate is public, but the media address is private, so clients on the Internet may have no UDP path.",
			fix:   "If there are such clients, set FJ_WEBRTC_TURN_IP to the public address and the private one, separated by a comma.",
		})
	}
	return list, faults
}

// reachable replaces 0.0.0.0, which leads nowhere, by this machine's address. Loopback follows for the
// host of a container, which may reach only its published ports.
func (m *Media) reachable(addr netip.Addr) []netip.Addr {
	if !addr.IsUnspecified() {
		return []netip.Addr{addr}
	}

	own := m.own()
	return append(slices.Clone(own[:min(1, len(own))]), netip.AddrFrom4([4]byte{127, 0, 0, 1}))
}

// behindNAT is the private address, if none of those in FJ_WEBRTC_TURN_IP is on an interface. Agents
// on the same network reach livekit-server without it, because that sends its own connectivity checks.
// Without LiveKit's keys, clients get only the configured addresses, as from Fishjam.
func (m *Media) behindNAT(list []netip.Addr) []netip.Addr {
	hasKeys := len(m.cfg.LiveKit.Keys) > 0 || m.Projects.Used()
	if !hasKeys || m.followsName() || m.cfg.WebRTC.TurnListenIP.IsLoopback() || len(list) >= maxAdvertised {
		return nil
	}
	c := choice{records: usable(list), own: m.own()}
	for _, f := range c.families() {
		if len(f.records) > 0 && len(f.own) > 0 && !isPublic(f.own[0]) && !slices.ContainsFunc(f.records, f.isOwn) {
			return f.own[:1]
		}
	}
	return nil
}

// publish puts the current choice in force. It logs the addresses if they have changed, or with announce.
func (m *Media) publish(announce bool) {
	list, faults := m.choose()
	name := ""
	for _, host := range m.hosts {
		// With split DNS, outside clients resolve the name to a public address that this node never sees.
		if v, ok := m.views[host]; ok && onlyPrivate(v.records) {
			name = cmp.Or(name, host)
		}
	}
	m.socket.AdvertiseAll(list, name)
	m.mu.Lock()
	defer m.mu.Unlock()
	if announce || !slices.Equal(list, m.advertised) {
		m.log.Info(fmt.Sprintf("The media address is now %s, from %s", joinAddrs(list), strings.Join(m.hosts, ", ")))
	}
	var problems []overview.Problem
	for _, f := range faults {
		text := fmt.Sprintf("%s Clients send media to %s.", f.cause, joinAddrs(list))
		problems = append(problems, overview.Problem{Severity: overview.SeverityWarning, Kind: overview.KindConfiguration, Text: text, Fix: f.fix})
		if !slices.ContainsFunc(m.problems, func(p overview.Problem) bool { return p.Text == text }) {
			m.log.Warn(text + " " + f.fix)
		}
	}
	m.advertised, m.problems = list, problems
}

// Advertised are the current addresses, the preferred one first. There is at least one.
func (m *Media) Advertised() []netip.Addr {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.advertised)
}

// Problems says why some clients may not reach the addresses.
func (m *Media) Problems() []overview.Problem {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.problems)
}
