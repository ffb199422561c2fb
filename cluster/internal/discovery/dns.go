package discovery

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
)

const (
	// fastPoll is the pace of a DNS strategy that has not found anybody yet,
	// fastPhase how long it may hurry: one node may be all there ever is.
	fastPoll  = time.Second
	fastPhase = 30 * time.Second
	// pollWait bounds one poll: a name may have several search domains whose servers
	// are silent.
	pollWait = 30 * time.Second
	// lookupWait bounds the question for a host by other means.
	lookupWait = 5 * time.Second
)

// maxAtOnce is how many questions a poll asks at once.
const maxAtOnce = 8

// DNSOptions configure a DNS strategy.
type DNSOptions struct {
	Name     string        // of the strategy; default DNS
	Queries  []string      // FJ_DIST_QUERY
	Types    []string      // FJ_DIST_RESOURCE_TYPES: of a, aaaa and srv; default a and aaaa
	SRVHosts bool          // what SRV finds is named by host name, not by address
	Self     string        // full name of this node
	Base     string        // alive name of the nodes; default: that of Self
	Interval time.Duration // FJ_DIST_POLLING_INTERVAL, default 5 s
	Resolver Resolver      // nil: SystemResolver
	Logger   *slog.Logger
	// OwnAddrs lists the addresses of this machine; nil: those of its interfaces.
	OwnAddrs func() ([]netip.Addr, error)
}

// DNS is the strategy DNS: each address that a name has is a node. With SRV
// each target is one.
type DNS struct {
	opts    DNSOptions
	base    string // alive name with @
	trouble *logx.Repeats
	empty   atomic.Pointer[[]string] // see EmptyQueries
}

// NewDNS makes the strategy.
func NewDNS(opts DNSOptions) *DNS {
	if opts.Interval <= 0 {
		opts.Interval = 5 * time.Second
	}
	if len(opts.Types) == 0 {
		opts.Types = []string{"a", "aaaa"}
	}
	if opts.Resolver == nil {
		opts.Resolver = systemResolverFor(opts.Types)
	}
	if opts.OwnAddrs == nil {
		opts.OwnAddrs = interfaceAddrs
	}
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	if opts.Name == "" {
		opts.Name = "DNS"
	}
	if opts.Base == "" {
		opts.Base, _ = splitName(opts.Self)
	}
	return &DNS{opts: opts, base: opts.Base + "@", trouble: logx.NewRepeats(opts.Logger)}
}

// Name is DNS, or what the options say.
func (d *DNS) Name() string { return d.opts.Name }

// Run polls at once, each second until somebody else is found (at most 30 s
// long) and then at the interval. A failed lookup publishes nothing.
func (d *DNS) Run(ctx context.Context, publish func(Targets)) error {
	start := time.Now()
	alone := true
	said := false // that there is nobody yet
	bad := false  // a failure was logged, its end was not
	query := strings.Join(d.opts.Queries, " ")
	d.opts.Logger.Info("asking DNS for nodes", "query", query) // the answer may take pollWait
	for {
		found := d.ask(ctx)
		if ctx.Err() != nil {
			return nil
		}
		switch {
		case found.err != nil:
			what := "DNS query failed, known nodes stay"
			if !found.empty() {
				what = "DNS query failed in part, known nodes stay"
			}
			bad = d.trouble.Log(slog.LevelWarn, found.err.Error(), what, "query", query, "error", found.err) || bad
		case bad:
			bad = false
			d.opts.Logger.Info("DNS query answers again", "query", query)
		}
		if found.err == nil || !found.empty() {
			targets := d.targets(found)
			if alone = alone && len(targets.Nodes) == 0; alone && !said {
				said = true
				d.opts.Logger.Info("DNS query names no other node yet", "query", query)
			}
			publish(targets)
		}
		pause := d.opts.Interval
		if alone && time.Since(start) < fastPhase {
			pause = min(pause, fastPoll)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pause):
		}
	}
}

// targets names what was found, this node left out.
func (d *DNS) targets(found finding) Targets {
	own, err := d.opts.OwnAddrs()
	if err != nil {
		d.opts.Logger.Debug("own addresses unknown", "error", err)
	}
	t := Targets{Complete: found.complete, Prefix: d.base}
	for _, a := range found.addrs {
		// netip prints IPv6 in lower case and compressed (RFC 5952), no brackets.
		if !slices.Contains(own, a) {
			t.Nodes = append(t.Nodes, d.base+a.String())
		}
	}
	for _, host := range found.hosts {
		t.Nodes = append(t.Nodes, d.base+host)
	}
	t.Nodes = slices.DeleteFunc(t.Nodes, func(name string) bool { return name == d.opts.Self })
	slices.Sort(t.Nodes)
	t.Nodes = slices.Compact(t.Nodes)
	return t
}

// finding is what questions have brought.
type finding struct {
	addrs    []netip.Addr
	hosts    []string
	complete bool  // there is no more
	err      error // the first failure; something may have been found all the same
}

func (f finding) empty() bool { return len(f.addrs) == 0 && len(f.hosts) == 0 }

// ask looks all queries up once.
func (d *DNS) ask(ctx context.Context) finding {
	ctx, cancel := context.WithTimeout(ctx, pollWait)
	defer cancel()
	var questions []func() finding
	for _, query := range d.opts.Queries {
		questions = append(questions, func() finding { return d.query(ctx, query) })
	}
	findings := atOnce(questions)

	var empty []string
	for i, f := range findings {
		isAnswered := f.err == nil || errors.Is(f.err, ErrNoSuchName)
		if isAnswered && f.empty() {
			empty = append(empty, d.opts.Queries[i])
		}
	}
	d.empty.Store(&empty)

	return join(findings)
}

// EmptyQueries are those for which the name server had no record of the configured types at the last poll.
func (d *DNS) EmptyQueries() []string {
	if empty := d.empty.Load(); empty != nil {
		return *empty
	}
	return nil
}

// query looks one name up, for addresses, SRV records or both.
func (d *DNS) query(ctx context.Context, name string) finding {
	var questions []func() finding
	if d.asks("a") || d.asks("aaaa") {
		questions = append(questions, func() finding { return d.addresses(ctx, name) })
	}
	if d.asks("srv") {
		questions = append(questions, func() finding { return d.services(ctx, name) })
	}
	answers := atOnce(questions)
	known := slices.DeleteFunc(slices.Clone(answers), func(f finding) bool { return errors.Is(f.err, ErrNoSuchName) })
	if len(known) > 0 {
		answers = known // a name may have records of one kind only
	}
	return join(answers)
}

// join puts findings together. What does not exist leaves the rest complete.
func join(all []finding) finding {
	sum := finding{complete: true}
	for _, f := range all {
		sum.addrs = append(sum.addrs, f.addrs...)
		sum.hosts = append(sum.hosts, f.hosts...)
		sum.complete = sum.complete && (f.complete || errors.Is(f.err, ErrNoSuchName))
		if sum.err == nil || errors.Is(sum.err, ErrNoSuchName) && f.err != nil {
			sum.err = f.err
		}
	}
	return sum
}

// atOnce asks all questions, some at a time.
func atOnce(questions []func() finding) []finding {
	var g run.Parallel
	g.SetLimit(maxAtOnce)
	findings := make([]finding, len(questions))
	for i, ask := range questions {
		g.Go(func() error {
			findings[i] = ask()
			return nil
		})
	}
	_ = g.Wait() // never fails: errors are in findings
	return findings
}

func (d *DNS) asks(kind string) bool { return slices.Contains(d.opts.Types, kind) }

// addresses looks a name's addresses up: of both families when SRV records alone are
// asked for.
func (d *DNS) addresses(ctx context.Context, name string) (f finding) {
	f.addrs, f.complete, f.err = d.opts.Resolver.Lookup(ctx, name)
	if d.asks("a") || d.asks("aaaa") {
		f.addrs = slices.DeleteFunc(f.addrs, func(a netip.Addr) bool { return a.Is4() && !d.asks("a") || a.Is6() && !d.asks("aaaa") })
	}
	return f
}

// services looks a name's SRV records up, and their targets' addresses unless
// nodes are named by host.
func (d *DNS) services(ctx context.Context, name string) finding {
	hosts, err := d.opts.Resolver.LookupSRV(ctx, name)
	switch {
	case err != nil:
		return finding{err: err}
	case d.opts.SRVHosts:
		return finding{hosts: hosts, complete: true}
	}
	var questions []func() finding
	for _, host := range hosts {
		questions = append(questions, func() finding { return d.addresses(ctx, host+".") }) // targets are complete names
	}
	return join(atOnce(questions))
}

// interfaceAddrs lists the addresses of this machine's interfaces in their order.
func interfaceAddrs() ([]netip.Addr, error) {
	list, err := machine.System{}.InterfaceAddrs()
	if err != nil {
		return nil, errors.Join(errors.New("list interface addresses"), err)
	}
	var addrs []netip.Addr
	for _, p := range list {
		addrs = append(addrs, p.Addr())
	}
	return addrs, nil
}
