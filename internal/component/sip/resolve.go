package sip

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	resolveTimeout = 10 * time.Second
	maxHops        = 8
	// unresponsiveFor is how long a server is tried last after it has failed.
	unresponsiveFor = 10 * time.Minute
)

// hop is a server to which requests go.
type hop struct {
	transport string
	address   netip.AddrPort
	// domain is the name that was resolved. The server's certificate must have it, not the target
	// of an SRV record, which anyone who forges DNS could choose (RFC 5922 §4).
	domain string
}

type resolver interface {
	LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// resolve returns the servers of a host in the order in which to try them (RFC 3263 §4.2). Only a
// name without a port is looked up as SRV.
func resolve(ctx context.Context, dns resolver, transport, host string, port int) (hops []hop, err error) {
	service, protocol, usual := "sip", transport, defaultPort
	if transport == overTLS {
		service, protocol, usual = "sips", overTCP, defaultTLSPort
	}
	fallback := uint16(cmp.Or(port, usual))
	if ip, err := netip.ParseAddr(host); err == nil {
		return []hop{{transport, netip.AddrPortFrom(ip, fallback), host}}, nil
	}
	var records []*net.SRV
	if port == 0 {
		limited, cancel := context.WithTimeout(ctx, resolveTimeout/2)
		_, records, _ = dns.LookupSRV(limited, service, protocol, host) // sorted by priority, shuffled by weight
		cancel()
	}
	if len(records) == 0 {
		records = []*net.SRV{{Target: host, Port: fallback}}
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	for _, record := range records[:min(len(records), maxHops)] {
		var ips []netip.Addr
		ips, err = dns.LookupNetIP(ctx, "ip4", record.Target)
		for _, ip := range ips {
			hops = append(hops, hop{transport, netip.AddrPortFrom(ip.Unmap(), record.Port), host})
		}
	}
	if len(hops) == 0 {
		return nil, fmt.Errorf("%s has no IPv4 address: %w", host, err)
	}
	return hops[:min(len(hops), maxHops)], nil
}

// unresponsive has the servers that have not responded to a call, so that they do not delay the next ones.
type unresponsive struct {
	mu    sync.Mutex
	since map[hop]time.Time
}

func (u *unresponsive) add(h hop) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.since == nil {
		u.since = map[hop]time.Time{}
	}
	maps.DeleteFunc(u.since, func(_ hop, at time.Time) bool { return time.Since(at) >= unresponsiveFor })
	u.since[h] = time.Now()
}

// moveBack puts them after the other servers, the latest failure last.
func (u *unresponsive) moveBack(hops []hop) {
	u.mu.Lock()
	defer u.mu.Unlock()
	now := time.Now()
	age := func(h hop) time.Duration { return min(now.Sub(u.since[h]), unresponsiveFor) }
	slices.SortStableFunc(hops, func(a, b hop) int { return cmp.Compare(age(b), age(a)) })
}
