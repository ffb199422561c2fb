package domain

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// optionalAdvice ends the fix of each problem of a NodeAddress.
const optionalAdvice = "Without it, clients reach this node only through FJ_DOMAIN. To accept that, set FJ_ACME_ADDRESSES=false."

// NodeAddress holds a certificate for this node's public address (FJ_ACME_ADDRESSES), and knows the other
// nodes that have one. Nothing waits for it: without that certificate, the node serves its name as usual.
//
// It has one address, because a client that dials an address sends no SNI, and NAT hides which one it has dialed.
type NodeAddress struct {
	cfg        config.Config
	log        *slog.Logger
	advertised func() []netip.Addr
	own        func() []netip.Addr
	ready      func() error
	newManager func(config.Config, *Addresses, *slog.Logger) (*Manager, error)
	interval   time.Duration // between two looks at this node and the others
	group      *group

	mu       sync.Mutex
	address  netip.Addr // invalid: the node has no public one
	manager  *Manager   // nil: there is an obstacle, or Start has not been called
	obstacle *overview.Problem
	hosts    []string
	changed  chan struct{}
}

// NewNodeAddress follows the advertised media addresses. ready returns why the node takes no clients, or nil.
// Neither function is called before Start.
func NewNodeAddress(ctx context.Context, cfg config.Config, advertised func() []netip.Addr, ready func() error, log *slog.Logger) *NodeAddress {
	return &NodeAddress{
		cfg: cfg, log: log, advertised: advertised, ready: ready,
		own:        func() []netip.Addr { return interfaceAddresses(ctx) },
		newManager: NewManager, interval: pollEvery, group: newGroup(requestHost, cfg), changed: make(chan struct{}),
	}
}

// Start obtains and renews the certificate, and exchanges hosts with the other nodes, until tasks end.
// Its conditions are those of Manager.Run.
func (a *NodeAddress) Start(tasks *run.Group, redirecting bool) {
	tasks.GoRestarting("address certificate", func(ctx context.Context) error { return a.certify(ctx, redirecting) })

	if a.group.cluster != nil {
		// An exchange may wait for a silent node, which must meanwhile leave the list.
		tasks.GoRestarting("own host", func(ctx context.Context) error { return a.repeat(ctx, a.announce) })
		tasks.GoRestarting("other hosts", func(ctx context.Context) error { return a.repeat(ctx, a.listHosts) })
	}
}

func (a *NodeAddress) repeat(ctx context.Context, step func(context.Context)) error {
	for {
		step(ctx)
		if !run.Sleep(ctx, a.interval) {
			return nil
		}
	}
}

// certify runs one Manager after another, each for as long as its address is this node's alone.
func (a *NodeAddress) certify(ctx context.Context, redirecting bool) error {
	for ctx.Err() == nil {
		address, obstacle := a.choose()
		m := a.open(address, obstacle)

		orders := run.NewGroup(ctx, "address", a.log)
		if m != nil {
			orders.GoRestarting("certificate", func(ctx context.Context) error {
				if run.Sleep(ctx, joinWait) { // another node may report the same address
					m.Run(ctx, redirecting)
				}
				return nil
			})
		}

		for run.Sleep(ctx, a.interval) {
			nextAddress, nextObstacle := a.choose()
			if nextAddress != address || nextObstacle != obstacle {
				break
			}
		}

		if err := orders.StopAndWait(context.WithoutCancel(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// choose returns the address to certify, and what prevents that, if anything. The present address stays while
// it is advertised, because each change costs a certificate.
func (a *NodeAddress) choose() (address netip.Addr, obstacle string) {
	advertised := a.advertised()
	public := filter(advertised, isPublic)
	if len(public) == 0 {
		return netip.Addr{}, fmt.Sprintf("CAs certify only public addresses, and it has %s.", joinAddrs(advertised))
	}

	if ipv4 := filter(public, netip.Addr.Is4); len(ipv4) > 0 { // more clients reach it
		public = ipv4
	}
	address, _ = a.current()
	if !slices.Contains(public, address) {
		address = public[0]
	}

	for _, other := range a.others() {
		if slices.Contains(other.Addresses, address) {
			return address, fmt.Sprintf("Another node also advertises %s.", address)
		}
	}
	return address, ""
}

// open replaces the Manager, and returns the new one, or nil.
func (a *NodeAddress) open(address netip.Addr, obstacle string) (m *Manager) {
	f := fault{cause: obstacle, fix: "If it has a public address of its own, set FJ_WEBRTC_TURN_IP to that."}
	if obstacle == "" {
		cfg := addressConfig(a.cfg, address)

		var err error
		m, err = a.newManager(cfg, &Addresses{cfg: cfg, own: a.own}, a.log)
		if err != nil {
			f = fault{cause: err.Error() + ".", fix: "Correct that, and restart Fjord."}
		}
	}

	var problem *overview.Problem
	if m != nil {
		m.optional = true
	} else {
		problem = &overview.Problem{
			Severity: overview.SeverityWarning, Kind: overview.KindAddressCertificate, Since: new(time.Now()),
			Text: "There is no certificate for this node's address. " + f.cause, Fix: f.fix + " " + optionalAdvice,
		}
		a.log.Warn(problem.Text + " " + problem.Fix)
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	a.address = address
	a.manager = m
	a.obstacle = problem
	return m
}

// addressConfig gives an address its own folder, and thereby its own account at the CA. The account of the
// name changes with the cluster's certificate, under a lock that this Manager does not take.
func addressConfig(cfg config.Config, address netip.Addr) config.Config {
	cfg.Domain = address.String()
	cfg.ACME.StoragePath = filepath.Join(cfg.ACME.StoragePath, "addresses", cfg.Domain)
	return cfg
}

func (a *NodeAddress) current() (netip.Addr, *Manager) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.address, a.manager
}

// Certified is this node's address while its certificate is valid, and otherwise invalid.
func (a *NodeAddress) Certified() netip.Addr {
	address, m := a.current()
	if m == nil || m.Ready() != nil {
		return netip.Addr{}
	}
	return address
}

// Extend returns the configuration of the name, with the address's certificate for clients that send no name
// while it is valid. It also responds to the CA's validation of the address.
func (a *NodeAddress) Extend(ofName *tls.Config) *tls.Config {
	extended := ofName.Clone()
	extended.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		_, m := a.current()
		if m == nil {
			return ofName.GetCertificate(hello)
		}

		// Some clients send the address as SNI, although RFC 6066 forbids it.
		dialsAddress := hello.ServerName == "" || isAddress(hello.ServerName)
		if m.isValidation(hello) || (dialsAddress && m.Ready() == nil) {
			return m.get(hello)
		}
		return ofName.GetCertificate(hello)
	}
	return extended
}

// Challenges responds to the CA's HTTP-01 validation of the address, and passes other requests on.
func (a *NodeAddress) Challenges(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, m := a.current()
		if m == nil {
			next.ServeHTTP(w, r)
			return
		}
		m.Challenges(next).ServeHTTP(w, r)
	})
}

// Problems are warnings that say why the certificate is missing or cannot be renewed.
func (a *NodeAddress) Problems() []overview.Problem {
	a.mu.Lock()
	m := a.manager
	obstacle := a.obstacle
	a.mu.Unlock()

	switch {
	case m != nil:
		return m.Problems()
	case obstacle != nil:
		return []overview.Problem{*obstacle}
	}
	return nil
}
