package domain

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/config"
)

const (
	lookupLimit = 3 * time.Second
	// The records are read more often while they do not lead to this machine.
	settledEvery   = time.Minute
	unsettledEvery = 5 * time.Second
)

// Lookup returns the A and AAAA records of a name.
type Lookup func(ctx context.Context, name string) ([]netip.Addr, error)

// view compares a domain with this machine at one moment.
type view struct {
	records []netip.Addr // sorted, so IPv4 is first
	own     []netip.Addr // public ones first
}

// foreign are the records that are not addresses of this machine. Behind NAT, all are.
func (v view) foreign() []netip.Addr {
	return slices.DeleteFunc(slices.Clone(v.records), v.isOwn)
}

func (v view) isOwn(a netip.Addr) bool { return slices.Contains(v.own, a) }

// elsewhere are the foreign records that NAT does not explain: this machine has a public
// address of the same family, or it is a private record beside one that is ours.
func (v view) elsewhere() []netip.Addr {
	return slices.DeleteFunc(v.foreign(), func(record netip.Addr) bool {
		return !slices.ContainsFunc(v.own, func(own netip.Addr) bool {
			return own.Is4() == record.Is4() && (isPublic(own) || slices.Contains(v.records, own))
		})
	})
}

func isPublic(a netip.Addr) bool { return ipscope.IsPublic(a) }

func isAddress(name string) bool {
	_, err := netip.ParseAddr(name)
	return err == nil
}

// Addresses follows what a domain resolves to.
type Addresses struct {
	cfg     config.Config
	lookup  Lookup
	own     func() []netip.Addr
	changed chan struct{} // the records have changed
	last    view          // only Run changes it
}

// Resolve looks the domain up once, by DNS and then in /etc/hosts. That order matters:
// many machines map their own name to a loopback or private address there.
func Resolve(ctx context.Context, cfg config.Config, dns Lookup) *Addresses {
	return resolve(ctx, cfg, orHosts(dns), func() []netip.Addr { return interfaceAddresses(ctx) })
}

func resolve(ctx context.Context, cfg config.Config, lookup Lookup, own func() []netip.Addr) *Addresses {
	a := &Addresses{cfg: cfg, lookup: lookup, own: own, changed: make(chan struct{}, 1)}
	a.last = a.observe(ctx)
	return a
}

func orHosts(dns Lookup) Lookup {
	system := func(ctx context.Context, name string) ([]netip.Addr, error) {
		return net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	}
	return func(ctx context.Context, name string) (found []netip.Addr, err error) {
		for _, lookup := range []Lookup{dns, system} {
			limited, cancel := context.WithTimeout(ctx, lookupLimit)
			found, err = lookup(limited, name+".") // without search domains
			cancel()
			if found = usable(found); len(found) > 0 {
				return found, nil
			}
		}
		return nil, err
	}
}

// usable sorts the addresses, and drops those that cannot be reached from another machine.
func usable(addrs []netip.Addr) (list []netip.Addr) {
	for _, a := range addrs {
		if a = a.Unmap(); a.IsGlobalUnicast() {
			list = append(list, a)
		}
	}
	slices.SortFunc(list, netip.Addr.Compare)
	return slices.Compact(list)
}

func interfaceAddresses(ctx context.Context) []netip.Addr {
	all, _ := machine.From(ctx).InterfaceAddrs() // without them, the machine counts as behind NAT
	var public, private []netip.Addr
	for _, prefix := range all {
		if isPublic(prefix.Addr()) {
			public = append(public, prefix.Addr())
		} else {
			private = append(private, prefix.Addr())
		}
	}
	return append(usable(public), usable(private)...)
}

func (a *Addresses) observe(ctx context.Context) view {
	if literal, err := netip.ParseAddr(a.cfg.Domain); err == nil {
		return view{records: []netip.Addr{literal}, own: a.own()}
	}

	records, _ := a.lookup(ctx, a.cfg.Domain) // a name server that fails is a problem of its own
	return view{records: records, own: a.own()}
}

// Run reads the records until ctx ends, so that a failed order is retried as soon as they change.
func (a *Addresses) Run(ctx context.Context) {
	for {
		interval := settledEvery
		if len(a.last.records) == 0 || len(a.last.elsewhere()) > 0 {
			interval = unsettledEvery
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
		}
		v := a.observe(ctx)
		if len(v.records) == 0 || slices.Equal(v.records, a.last.records) {
			continue
		}
		a.last = v
		select {
		case a.changed <- struct{}{}:
		default:
		}
	}
}
