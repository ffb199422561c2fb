package discovery

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// addressesFor is how long the addresses of this machine are taken to be as they were
// read: packets may come by the thousand.
const addressesFor = 5 * time.Second

// reach says from how far packets are taken.
type reach int

const (
	reachAll      reach = iota
	reachAttached       // networks that this machine is attached to
	reachSelf           // this machine
)

// senders tells by its address whether a packet comes from near enough.
type senders struct {
	reach     reach
	addresses func() ([]netip.Prefix, error)
	log       *slog.Logger

	own  []netip.Prefix
	read time.Time
	bad  bool // the addresses could not be read, which was logged
}

// allow says whether packets of a sender are taken. Without the addresses of this
// machine they are, since the cluster shall find itself all the same.
func (s *senders) allow(from netip.Addr, now time.Time) bool {
	if s.reach == reachAll || from.IsLoopback() {
		return true
	}
	s.refresh(now)
	return s.own == nil || s.isOwn(from) || s.reach == reachAttached &&
		slices.ContainsFunc(s.own, func(p netip.Prefix) bool { return p.Contains(from) })
}

// isOwn says whether an address is one of this machine.
func (s *senders) isOwn(addr netip.Addr) bool { return isAddressOf(s.own, addr) }

func isAddressOf(own []netip.Prefix, addr netip.Addr) bool {
	return addr.IsLoopback() || slices.ContainsFunc(own, func(p netip.Prefix) bool { return p.Addr() == addr })
}

// alike says which addresses lead to the same machine as addr: that one, and when it
// is of this machine, all that this machine has.
func (s *senders) alike(addr netip.Addr, now time.Time) func(netip.Addr) bool {
	s.refresh(now)
	own, here := s.own, s.isOwn(addr)
	return func(a netip.Addr) bool { return a.Unmap() == addr || here && isAddressOf(own, a.Unmap()) }
}

func (s *senders) refresh(now time.Time) {
	if !s.read.IsZero() && now.Sub(s.read) < addressesFor {
		return
	}
	s.read = now
	own, err := s.addresses()
	if err == nil {
		s.own, s.bad = own, false
		return
	}
	if !s.bad {
		s.bad = true
		s.log.Warn("gossip packets are taken from everywhere: this machine's addresses cannot be read", "error", err)
	}
}

// Bounds of looking up who has sent a packet: anybody can send names.
const (
	maxLookups = 16
	// lookupRest is how long a look-up counts at least.
	lookupRest = time.Second
)

// origins finds out whether names belong to the senders of their packets.
type origins struct {
	lookup  func(ctx context.Context, host string) ([]netip.Addr, error)
	group   *run.Group
	running map[string]bool // by name; guarded by Gossip.mu
}

// check looks the host of a node up and confirms the node when it is where its packet
// came from. It does not wait.
func (g *Gossip) check(o *origins, name string, here func(netip.Addr) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if o.running[name] || len(o.running) >= maxLookups {
		return // it will be heard again
	}
	_, host, _ := strings.Cut(name, "@")
	if o.group.GoOwned("look-up", nil, func(ctx context.Context) error {
		defer func() {
			g.mu.Lock()
			defer g.mu.Unlock()
			delete(o.running, name)
		}()
		rest := time.NewTimer(lookupRest)
		defer rest.Stop()
		limit, cancel := context.WithTimeout(ctx, lookupWait)
		defer cancel()
		if addrs, err := o.lookup(limit, host); err == nil && slices.ContainsFunc(addrs, here) {
			g.confirm(name)
		} else {
			g.opts.Logger.Debug("a gossip packet names a node on another host", "node", name, "addresses", addrs, "error", err)
		}
		select {
		case <-rest.C:
		case <-ctx.Done():
		}
		return nil
	}) {
		o.running[name] = true
	}
}

// resolveHost finds a host's addresses as dialling it does, /etc/hosts included.
func resolveHost(ctx context.Context, host string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a}, nil
	}
	return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
}
