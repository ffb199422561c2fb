package domain

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/internal/overview"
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

// media chooses the address to advertise: IPv4 if there is one, because more clients have
// it; then one of this machine; then the one in use. It is invalid without records.
func (v view) media(inUse netip.Addr) netip.Addr {
	if len(v.records) == 0 {
		return netip.Addr{}
	}
	family := slices.DeleteFunc(slices.Clone(v.records), func(a netip.Addr) bool { return a.Is4() != v.records[0].Is4() })
	if i := slices.IndexFunc(family, v.isOwn); i >= 0 {
		return family[i]
	}
	if slices.Contains(family, inUse) {
		return inUse
	}
	return family[0]
}

func isPublic(a netip.Addr) bool {
	carrierNAT := netip.PrefixFrom(netip.AddrFrom4([4]byte{100, 64}), 10)
	return a.IsGlobalUnicast() && !a.IsPrivate() && !carrierNAT.Contains(a)
}

// Addresses follows what a domain resolves to.
type Addresses struct {
	cfg     config.Config
	log     *slog.Logger
	lookup  Lookup
	own     func() []netip.Addr
	changed chan struct{} // the records have changed

	mu      sync.Mutex
	last    view
	media   netip.Addr
	guessed bool // media is not from a record
}

// Resolve looks the domain up once, by DNS and then in /etc/hosts. That order matters:
// many machines map their own name to a loopback or private address there.
func Resolve(ctx context.Context, cfg config.Config, dns Lookup, log *slog.Logger) *Addresses {
	return resolve(ctx, cfg, orHosts(dns), interfaceAddresses, log)
}

func resolve(ctx context.Context, cfg config.Config, lookup Lookup, own func() []netip.Addr, log *slog.Logger) *Addresses {
	a := &Addresses{cfg: cfg, log: log, lookup: lookup, own: own, changed: make(chan struct{}, 1)}
	a.last = a.observe(ctx)
	if a.media = a.last.media(netip.Addr{}); !a.media.IsValid() {
		a.media, a.guessed = append(slices.Clone(a.last.own), netip.AddrFrom4([4]byte{127, 0, 0, 1}))[0], true
	}
	a.logProblems()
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

func interfaceAddresses() []netip.Addr {
	all, _ := net.InterfaceAddrs() // without them, the machine counts as behind NAT
	var public, private []netip.Addr
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil && isPublic(prefix.Addr()) {
			public = append(public, prefix.Addr())
		} else if err == nil {
			private = append(private, prefix.Addr())
		}
	}
	return append(usable(public), usable(private)...)
}

func (a *Addresses) observe(ctx context.Context) view {
	records, _ := a.lookup(ctx, a.cfg.Domain) // a name server that fails is a problem of its own
	return view{records: records, own: a.own()}
}

// Media is the address to advertise for media.
func (a *Addresses) Media() netip.Addr {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.media
}

// Run reads the records until ctx ends. It calls advertise when the media address should
// change, and again later if that returns false.
func (a *Addresses) Run(ctx context.Context, advertise func(netip.Addr) bool) {
	for {
		interval := settledEvery
		if len(a.Problems()) > 0 {
			interval = unsettledEvery
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
		}
		// A failed lookup changes nothing: calls must survive an outage of the name server.
		if v := a.observe(ctx); len(v.records) > 0 {
			a.update(v, advertise)
		}
	}
}

func (a *Addresses) update(v view, advertise func(netip.Addr) bool) {
	a.mu.Lock()
	same, next := slices.Equal(v.records, a.last.records), v.media(a.media)
	a.last = v
	switch {
	case !a.cfg.MediaFollowsDomain():
	case next == a.media:
		a.guessed = false
	case v.isOwn(a.media) && !v.isOwn(next) && !a.guessed:
		// The name has moved to another server. Clients that still come here need our address.
	case advertise(next):
		a.media, a.guessed = next, false
		a.log.Info(fmt.Sprintf("The media address is now %s, from the DNS records of %s", next, a.cfg.Domain))
	}
	a.mu.Unlock()
	if same {
		return
	}
	a.logProblems()
	select {
	case a.changed <- struct{}{}:
	default:
	}
}

func (a *Addresses) logProblems() {
	for _, p := range a.Problems() {
		a.log.Warn(p.Text + " " + p.Fix)
	}
}

// Problems reports records that do not lead to this machine. An explicit media address means
// that the operator knows the network better.
func (a *Addresses) Problems() []overview.Problem {
	a.mu.Lock()
	defer a.mu.Unlock()
	var f *fault
	switch {
	case !a.cfg.MediaFollowsDomain():
		return nil
	case len(a.last.records) == 0:
		f = unresolvedFault(a.cfg.Domain, a.last)
	case len(a.last.elsewhere()) > 0:
		f = elsewhereFault(a.cfg.Domain, a.last.elsewhere(), a.last)
		f.fix += " If that address is forwarded to this machine, set FJ_WEBRTC_TURN_IP to it."
	case !slices.Contains(a.last.records, a.media):
		f = &fault{
			cause: fmt.Sprintf("%s now resolves to %s.", a.cfg.Domain, joinAddrs(a.last.records)),
			fix:   "Fjord follows the name when its calls have ended. To do so at once, restart it.",
		}
	default:
		return nil
	}
	return []overview.Problem{{
		Severity: overview.SeverityWarning, Kind: overview.KindConfiguration, Text: fmt.Sprintf("%s Clients send media to %s.", f.cause, a.media), Fix: f.fix,
	}}
}
