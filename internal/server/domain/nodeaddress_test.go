package domain

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// bucket is a rate limit of Let's Encrypt, which forgives one use per refill.
type bucket struct {
	capacity int
	refill   time.Duration
	emptyAt  time.Time
}

func (b *bucket) take() (allowed bool) {
	if now := time.Now(); b.emptyAt.Before(now) {
		b.emptyAt = now
	}
	b.emptyAt = b.emptyAt.Add(b.refill)
	return time.Until(b.emptyAt) <= time.Duration(b.capacity)*b.refill
}

// addressLimits are those of one address. No renewal is exempt, although the CA exempts some.
type addressLimits struct {
	certificates, failures, failuresInARow bucket
	issued                                 int
}

// addressFleet is a fleet whose nodes certify their addresses at a CA with Let's Encrypt's lifetime and limits.
type addressFleet struct {
	*fleet
	interval time.Duration
	limits   map[string]*addressLimits // world.mu guards it
}

type addressNode struct {
	*member
	*NodeAddress

	// world.mu guards these.
	media   []netip.Addr
	unready error
}

func simulateAddresses(t *testing.T, interval time.Duration, f func(*addressFleet)) {
	t.Helper()
	simulate(t, func(w *world) {
		w.lifetime = 160 * time.Hour
		cluster := &fleet{world: w, random: rand.New(rand.NewPCG(1, 0)), live: map[string]*member{}}
		f(&addressFleet{fleet: cluster, interval: interval, limits: map[string]*addressLimits{}})
	})
}

func (f *addressFleet) issue(ctx context.Context, o order) ([]byte, error) {
	chain, err := f.world.issue(ctx, o)
	address := o.request.IPAddresses[0].String()

	f.mu.Lock()
	defer f.mu.Unlock()
	if f.limits[address] == nil {
		f.limits[address] = &addressLimits{
			certificates:   bucket{capacity: 5, refill: 34 * time.Hour},
			failures:       bucket{capacity: 5, refill: 12 * time.Minute},
			failuresInARow: bucket{capacity: 1152, refill: day},
		}
	}

	limits := f.limits[address]
	allowed := true
	if err == nil {
		limits.issued++
		limits.failuresInARow.emptyAt = time.Time{}
		allowed = limits.certificates.take()
	} else if failedValidation(err) {
		allowed = limits.failures.take() && limits.failuresInARow.take()
	}
	if !allowed {
		f.t.Errorf("%s has reached a rate limit at %s: %+v", address, date(time.Now()), limits)
	}
	return chain, err
}

func (f *addressFleet) issuedFor(address string) (n int) {
	f.set(func() {
		if limits := f.limits[address]; limits != nil {
			n = limits.issued
		}
	})
	return n
}

func (f *addressFleet) boot(i int, cfg config.Config, media string) *addressNode {
	log := slog.New(slog.DiscardHandler)
	n := &addressNode{media: addrs(media)}
	n.member = &member{fleet: f.fleet, run: nodes.Run{Node: fmt.Sprint("n", i), Creation: uint32(f.upTo(time.Second))}}

	advertised := func() (list []netip.Addr) {
		f.set(func() { list = n.media })
		return list
	}
	ready := func() (err error) {
		f.set(func() { err = n.unready })
		return err
	}
	n.NodeAddress = NewNodeAddress(f.t.Context(), cfg, advertised, ready, log)
	n.NodeAddress.own = advertised
	n.interval = f.interval
	n.newManager = func(cfg config.Config, a *Addresses, log *slog.Logger) (*Manager, error) {
		return newManager(cfg, f, a, log)
	}
	n.handlers = n.Share(n.member)

	tasks := run.NewGroup(f.t.Context(), n.run.Node, log)
	n.stop = func() {
		f.set(func() { delete(f.live, n.run.Node) })
		must(f.t, tasks.StopAndWait(context.Background()))
	}
	f.set(func() { f.live[n.run.Node] = n.member })
	n.Start(tasks, true)
	f.t.Cleanup(n.stop)
	return n
}

func (f *addressFleet) expectHosts(n *addressNode, want ...string) {
	f.t.Helper()
	if got := n.Hosts(); !slices.Equal(got, want) {
		f.t.Errorf("at %s, %s lists %q, want %q", date(time.Now()), n.run.Node, got, want)
	}
}

// expectWarning checks that a node has no certificate for its address, and says why.
func (f *addressFleet) expectWarning(n *addressNode, cause string) {
	f.t.Helper()
	list := n.Problems()
	if len(list) != 1 || !strings.Contains(list[0].Text, cause) {
		f.t.Fatalf("problems %+v, want %q", list, cause)
	}
	if list[0].Severity != overview.SeverityWarning || list[0].Kind != overview.KindAddressCertificate {
		f.t.Errorf("the problem would fail fjord check: %+v", list[0])
	}
	if address := n.Certified(); address.IsValid() {
		f.t.Errorf("%s counts as certified", address)
	}
}

// presents returns the address whose certificate a client with this SNI gets, or name.
func (n *addressNode) presents(sni string) string {
	ofName := &tls.Certificate{Leaf: &x509.Certificate{}}
	extended := n.Extend(&tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return ofName, nil }})

	c, err := extended.GetCertificate(&tls.ClientHelloInfo{ServerName: sni})
	must(n.t, err)
	if c == ofName {
		return name
	}
	return c.Leaf.IPAddresses[0].String()
}

// The outage begins just before a renewal is due, which is its worst time.
func TestAddressesStayCertifiedForSixtyDays(t *testing.T) {
	const (
		step         = time.Hour
		outageBegins = 5*80*time.Hour - step
		outageEnds   = outageBegins + 2*day
	)

	simulateAddresses(t, 15*time.Minute, func(f *addressFleet) {
		addresses := strings.Fields(threeRecords)
		var all []*addressNode
		for i, address := range addresses {
			all = append(all, f.boot(i, settings(f.t), address))
		}

		var warned bool
		for passed := step; passed <= 60*day; passed += step {
			f.pass(step)
			for i, n := range all {
				if n.presents("") != addresses[i] {
					f.t.Fatalf("after %v, %s has no valid certificate: %+v", passed, addresses[i], n.Problems())
				}
				f.expectHosts(n, slices.Delete(slices.Clone(addresses), i, i+1)...)
				warned = warned || len(n.Problems()) > 0
			}

			switch passed {
			case outageBegins:
				f.set(func() { f.refusal = acme.Problem{Type: acme.ProblemTypeServerInternal} })
			case outageEnds - step:
				f.set(func() { f.refusal = unreachableCA })
			case outageEnds:
				f.set(func() { f.refusal = nil })
			}

			if passed%(7*step) == 0 {
				i := int(f.upTo(3))
				all[i].stop()
				all[i] = f.boot(i, all[i].NodeAddress.cfg, addresses[i])
			}
		}

		// The outage delays one of the renewals, which are 80 hours apart.
		for i, address := range addresses {
			if issued := f.issuedFor(address); issued != 18 || !warned || len(all[i].Problems()) > 0 {
				f.t.Errorf("%s: %d certificates, warned: %v, problems %+v", address, issued, warned, all[i].Problems())
			}
		}
	})
}

func TestAClosedPortStaysWithinTheRateLimits(t *testing.T) {
	simulateAddresses(t, time.Hour, func(f *addressFleet) {
		f.refusal = closedPort
		n := f.boot(1, f.cfg, "192.0.2.1")
		f.pass(60 * day)
		f.expectWarning(n, "The CA cannot connect to 192.0.2.1.")
		if got := n.presents(""); got != name {
			f.t.Errorf("a client without SNI gets the certificate for %s", got)
		}

		f.set(func() { f.refusal = nil })
		f.pass(day)
		if !n.Certified().IsValid() {
			f.t.Errorf("a day after the repair: %+v", n.Problems())
		}
	})
}

func TestAnExpiredAddressIsWithdrawn(t *testing.T) {
	simulateAddresses(t, 10*time.Minute, func(f *addressFleet) {
		first := f.boot(1, settings(f.t), "192.0.2.1")
		second := f.boot(2, settings(f.t), "192.0.2.2")
		f.pass(time.Hour)
		f.expectHosts(second, "192.0.2.1")

		f.set(func() { f.refusal = acme.Problem{Type: acme.ProblemTypeRejectedIdentifier} })
		f.pass(160 * time.Hour)
		f.expectWarning(first, "has expired and cannot be renewed. The CA refuses")
		f.expectHosts(second)
		if got := first.presents(""); got != name {
			f.t.Errorf("a client without SNI gets the certificate for %s", got)
		}
	})
}

func TestTheCertificateFollowsTheAddress(t *testing.T) {
	simulateAddresses(t, pollEvery, func(f *addressFleet) {
		n := f.boot(1, settings(f.t), "10.0.0.1")
		other := f.boot(2, settings(f.t), "192.0.2.2")
		advertise := func(media string) {
			f.set(func() { n.media = addrs(media) })
			f.pass(10 * time.Second)
		}

		f.pass(10 * time.Second)
		f.expectWarning(n, "CAs certify only public addresses, and it has 10.0.0.1.")
		f.expectHosts(other)

		for _, c := range []struct{ media, want string }{
			{"2001:db8::1 192.0.2.1 10.0.0.1", "192.0.2.1"},
			{"192.0.2.7 192.0.2.1", "192.0.2.1"},
			{"192.0.2.7", "192.0.2.7"},
			{"192.0.2.1", "192.0.2.1"},
		} {
			advertise(c.media)
			f.expectHosts(other, c.want)
			if n.presents("") != c.want || n.presents(c.want) != c.want || n.presents(name) != name {
				f.t.Errorf("with %s, a client gets the wrong certificate", c.media)
			}
			if issued := f.issuedFor(c.want); issued != 1 || len(n.Problems()) > 0 {
				f.t.Errorf("with %s: %d certificates, problems %+v", c.media, issued, n.Problems())
			}
		}

		advertise("192.0.2.2")
		f.expectWarning(n, "Another node also advertises 192.0.2.2.")
		f.expectHosts(other)
		f.expectHosts(n)
	})
}

func TestHostsHaveOnlyNodesThatTakeClients(t *testing.T) {
	simulateAddresses(t, pollEvery, func(f *addressFleet) {
		n := f.boot(1, settings(f.t), "192.0.2.1")
		second := f.boot(2, settings(f.t, "--port=8443"), "192.0.2.2")
		third := f.boot(3, settings(f.t), "2001:db8::3")
		f.boot(4, settings(f.t, "--domain=other.example.com"), "192.0.2.4")
		f.pass(10 * time.Second)
		f.expectHosts(n, "192.0.2.2:8443", "[2001:db8::3]")

		after := func(change func(), wantSignal bool, want ...string) {
			f.t.Helper()
			changed := n.HostsChanged()
			change()
			f.pass(3 * time.Second)
			f.expectHosts(n, want...)

			signaled := false
			select {
			case <-changed:
				signaled = true
			default:
			}
			if signaled != wantSignal {
				f.t.Errorf("signaled: %v", signaled)
			}
		}

		after(func() {}, false, "192.0.2.2:8443", "[2001:db8::3]")
		after(func() { f.set(func() { second.unready = errors.New("it drains") }) }, true, "[2001:db8::3]")
		after(third.stop, true)
		after(func() { f.set(func() { second.unready = nil }) }, true, "192.0.2.2:8443")
	})
}

// The sample is what a node stored with Pebble as its CA, so nothing trusts its keys.
func TestReadsFormat2(t *testing.T) {
	cfg := settings(t)
	must(t, os.CopyFS(cfg.ACME.StoragePath, os.DirFS("../../../testdata/formats/certificates-2")))

	m, err := NewManager(addressConfig(cfg, netip.MustParseAddr("192.0.2.1")), nil, slog.New(slog.DiscardHandler))
	must(t, err)
	if c := m.certificate(); c == nil || len(c.Certificate) != 2 || c.Leaf.VerifyHostname("192.0.2.1") != nil {
		t.Fatalf("the sample gives %+v", c)
	}

	files, err := m.accounts.load(t.Context())
	must(t, err)
	_, err = files.parse()
	must(t, err)
}
