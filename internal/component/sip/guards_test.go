package sip

import (
	"context"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"
)

func sampleInvite(text, replacement string) *sip.Request {
	return parseMessage([]byte(strings.Replace(sampleHead, text, replacement, 1) + "\r\n")).(*sip.Request)
}

func TestUnusableContactIsReachedThroughTheProvider(t *testing.T) {
	for _, contact := range []string{otherAddress + ";transport=tcp", "six.example:5060"} {
		simulate(t, func(l *lab) {
			l.hosts["six.example"] = "2001:db8::1"
			c, _ := l.answered("Contact: <sip:b@" + contact + ">")
			c.hangUp()
			l.count("BYE", 1)
		})
	}
}

func TestDialogAdoptsOnlyAReplacementOfItsConnection(t *testing.T) {
	closed, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		what      string
		own       context.Context
		transport string
		adopted   bool
	}{
		{"a TLS connection after its own has closed", closed, overTLS, true},
		{"a TCP connection after its own has closed", closed, overTCP, false},
		{"a TLS connection beside its own", t.Context(), overTLS, false},
	} {
		d := &dialog{link: link{hop: hop{transport: overTLS}, stream: &stream{ctx: c.own}}}
		from := link{transport: c.transport, stream: &stream{ctx: t.Context()}}
		(&call{exchange: &exchange{agent: &Agent{}}, dialog: d}).adopt(from)
		if got := d.link.stream == from.stream; got != c.adopted {
			t.Errorf("a dialog over TLS adopts %s: %t", c.what, got)
		}
	}
}

type countingResolver struct {
	resolver
	queries int
}

func (r *countingResolver) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	r.queries++
	return r.resolver.LookupNetIP(ctx, network, host)
}

func TestOnlyAProvidersCallerCausesDNSQueries(t *testing.T) {
	for want, networks := range [][]netip.Prefix{nil, {netip.MustParsePrefix("192.0.2.0/24")}} {
		simulate(t, func(l *lab) {
			dns := &countingResolver{resolver: l}
			c := &call{exchange: &exchange{agent: &Agent{dns: dns}}, provider: &provider{lifetime: l.Context()}, incoming: &incoming{networks: networks}}
			hops := c.nextHops(&dialog{target: sip.Uri{Host: "other.example", Port: 5070}, first: hop{transport: overUDP}})
			if dns.queries != want || len(hops) != want {
				t.Errorf("with the networks %v, a Contact causes %d queries and leads to %v", networks, dns.queries, hops)
			}
		})
	}
}

// The source address of a datagram can be forged, unlike that of a connection.
func TestRegistrarDeliversOnlyOverItsTransport(t *testing.T) {
	simulate(t, func(l *lab) {
		l.useTCP()
		r := l.register()
		for transport, want := range map[string]bool{overTCP: true, overUDP: false} {
			invite := &Invite{Source: netip.MustParseAddrPort(providerAddress).Addr(), link: link{hop: hop{transport: transport}}}
			if got := r.Delivers(invite); got != want {
				t.Errorf("a registrar on TCP delivers a call over %s: %t", transport, got)
			}
		}
	})
}

func TestHeadersOfCallersAreBoundedText(t *testing.T) {
	got := readHeaders([]sip.Header{
		sip.NewHeader("X-Name", "a\x1b[2Jb"), sip.NewHeader("x-name", "c"), sip.NewHeader("X-\x1b", "d"), sip.NewHeader("Proxy-Authorization", "e"),
	})
	if want := (Headers{"x-name": "a [2Jb, c"}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	invite := Invite{request: sampleInvite("i: x", "i: "+strings.Repeat("x", 1000))}
	if size := len(invite.CallID()); size != 256 {
		t.Errorf("the Call-ID for logs has %d bytes", size)
	}
}

type availableBoard struct{ Switchboard }

func (availableBoard) Available() bool { return true }

func TestNodeAtALimitTakesNoCalls(t *testing.T) {
	for _, c := range []struct {
		busy, kept int32
		want       bool
	}{{1, 2*lingerFactor - 1, true}, {2, 2, false}, {0, 2 * lingerFactor, false}} {
		a, l := &Agent{FirstPort: 21000, LastPort: 21003}, &answerer{board: availableBoard{}}
		a.busy.Store(c.busy)
		l.kept.Store(c.kept)
		if got := l.takesCalls(a); got != c.want {
			t.Errorf("with %d of 2 lines busy and %d calls in memory, it takes calls: %t", c.busy, c.kept, got)
		}
	}
}

func TestTransferUsesOnlyARoutableDomainOfTheCaller(t *testing.T) {
	for _, c := range []struct {
		from       string
		registered bool
		want       string
	}{
		{"carrier.example", false, "carrier.example"}, {"carrier.example", true, "pbx.example"},
		{"Anonymous.invalid", false, "pbx.example"}, {"a!b", false, "pbx.example"},
	} {
		in := &incoming{invite: sampleInvite("c@d", "c@"+c.from), registered: c.registered}
		if got := (&call{exchange: &exchange{account: account{host: "pbx.example"}}, incoming: in}).farDomain().host; got != c.want {
			t.Errorf("%+v gives %s", c, got)
		}
	}
}

func TestNotifyWithoutATransferEndsNoCall(t *testing.T) {
	simulate(t, func(l *lab) {
		c, invite := l.answered()
		l.Request(invite, "NOTIFY", "SIP/2.0 200 OK", "Event: refer")
		c.reported("")
	})
}

func TestUnresponsiveServerIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var u unresponsive
		u.add(hop{domain: "first"})
		time.Sleep(unresponsiveFor)
		u.add(hop{domain: "second"})
		if len(u.since) != 1 {
			t.Errorf("it remembers %v", u.since)
		}
	})
}
