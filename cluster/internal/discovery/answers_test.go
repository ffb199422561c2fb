package discovery

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/miekg/dns"
)

// What a name server can do with a question, beside answering with records.
const (
	noData   = "no data"
	noName   = "NXDOMAIN"
	servFail = "SERVFAIL"
	refused  = "REFUSED"
	silence  = "silence"
	garbage  = "garbage"
	alias    = "CNAME" // that leads to no record
	cutOff   = "cut"   // and there is no answer over TCP
)

// behave answers one question as told; any other word is an address, or the target of an SRV record.
func behave(what, network string, q dns.Question, m *dns.Msg) {
	kind := dns.TypeToString[q.Qtype]
	switch what {
	case noData:
	case noName:
		m.Rcode = dns.RcodeNameError
	case servFail:
		m.Rcode = dns.RcodeServerFailure
	case refused:
		m.Rcode = dns.RcodeRefused
	case silence:
		m.Rcode = -1
	case garbage:
		m.Id++ // an answer to another question
	case alias:
		m.Answer = append(m.Answer, record(q.Name+" 1 IN CNAME nowhere.test."))
	case cutOff:
		m.Truncated = true
		if network == "tcp" {
			m.Rcode = -1
		}
	default:
		if q.Qtype == dns.TypeSRV {
			what = "0 0 4369 " + what
		}
		m.Answer = append(m.Answer, record(q.Name+" 1 IN "+kind+" "+what))
	}
}

// Each kind of answer to each question about a name has one outcome, whatever the
// answer to the other.
func TestAnswers(t *testing.T) {
	const a, aaaa = "10.0.0.1", "fdaa::1"
	nothing := []string{noData, alias}
	failures := []string{servFail, refused, silence, garbage, cutOff}
	outcome := func(first, second string) string {
		var found []string
		failed, empty := false, false
		for _, what := range []string{first, second} {
			switch {
			case slices.Contains(failures, what):
				failed = true
			case slices.Contains(nothing, what):
				empty = true
			case what != noName:
				found = append(found, what)
			}
		}
		switch {
		case len(found) > 0 && failed:
			return strings.Join(found, " ") + " and perhaps more"
		case len(found) > 0:
			return strings.Join(found, " ")
		case failed:
			return "failure"
		case empty:
			return "nobody"
		}
		return "no such name"
	}
	all := slices.Concat(nothing, failures, []string{noName})
	for _, first := range append([]string{a}, all...) {
		for _, second := range append([]string{aaaa}, all...) {
			t.Run(first+", "+second, func(t *testing.T) {
				t.Parallel()
				s := newDNSServer(t, func(network string, q dns.Question, m *dns.Msg) {
					behave(map[uint16]string{dns.TypeA: first, dns.TypeAAAA: second}[q.Qtype], network, q, m)
				})
				addrs, complete, err := s.resolver(t, oneServer).Lookup(t.Context(), "app.test.")
				got := words(addrs)
				switch {
				case errors.Is(err, ErrNoSuchName):
					got = "no such name"
				case err != nil:
					got = "failure"
				case got == "":
					got = "nobody"
				case !complete:
					got += " and perhaps more"
				}
				if want := outcome(first, second); got != want {
					t.Errorf("%s, want %s (%v)", got, want, err)
				}
				if err != nil && strings.Contains(err.Error(), "->") {
					t.Errorf("the port of one question is in %q", err)
				}
			})
		}
	}
}

// pod is the resolv.conf of a pod whose machine has a search domain of its own.
const pod = "search media.svc.cluster.local svc.cluster.local cluster.local corp.example\noptions ndots:5 timeout:1 attempts:1\nnameserver 127.0.0.1\n"

// In a pod strangers answer for names below their domain, by a wildcard record, or fail,
// or know nothing: the name that is meant is found all the same.
func TestSearchDomains(t *testing.T) {
	const own, stranger = "10.0.0.2", "10.9.9.9"
	for _, name := range []string{"fjord.media.svc.cluster.local.", "fjord.media.svc.cluster.local", "fjord.media.svc", "fjord.media", "fjord"} {
		for _, domain := range []string{stranger, noData, noName, servFail, refused, silence} {
			t.Run(name+" "+domain, func(t *testing.T) {
				t.Parallel()
				s := newDNSServer(t, func(network string, q dns.Question, m *dns.Msg) {
					switch {
					case q.Name == "fjord.media.svc.cluster.local." && q.Qtype != dns.TypeAAAA:
						behave(map[uint16]string{dns.TypeA: own, dns.TypeSRV: "f1.media."}[q.Qtype], network, q, m)
					case q.Name == "fjord.media.svc.cluster.local.":
					case strings.HasSuffix(q.Name, ".corp.example.") && q.Qtype == dns.TypeA:
						behave(domain, network, q, m)
					default:
						behave(noName, network, q, m)
					}
				})
				r := s.resolver(t, pod)
				if addrs, complete, err := r.Lookup(t.Context(), name); err != nil || !complete || words(addrs) != own {
					t.Errorf("%v, %t, %v; asked %s", addrs, complete, err, s.asked())
				}
				if hosts, err := r.LookupSRV(t.Context(), name); err != nil || !slices.Equal(hosts, []string{"f1.media"}) {
					t.Errorf("SRV: %v, %v", hosts, err)
				}
			})
		}
	}
}

// A failing AAAA query leaves a lookup incomplete only if the name has had IPv6 addresses.
func TestUnusedFamilyMayFail(t *testing.T) {
	var aaaa atomic.Value
	r := newDNSServer(t, func(network string, q dns.Question, m *dns.Msg) {
		behave(map[uint16]string{dns.TypeA: "10.0.0.1", dns.TypeAAAA: aaaa.Load().(string)}[q.Qtype], network, q, m)
	}).resolver(t, "nameserver 127.0.0.1\n")
	for i, step := range []struct {
		aaaa     string
		complete bool
	}{{refused, false}, {refused, true}, {servFail, true}, {"fdaa::1", true}, {refused, false}} {
		aaaa.Store(step.aaaa)
		if _, complete, err := r.Lookup(t.Context(), "app.test."); err != nil || complete != step.complete {
			t.Errorf("lookup %d, AAAA %s: complete %v, %v", i, step.aaaa, complete, err)
		}
	}
}

// A search domain that fails or knows nothing is passed by; if no other has the name
// either, the failure is told, not that there is no such name.
func TestFailingSearchDomain(t *testing.T) {
	for _, first := range []string{noData, servFail, refused, silence, garbage} {
		for _, second := range []string{"10.0.0.1", noName} {
			t.Run(first+", "+second, func(t *testing.T) {
				t.Parallel()
				s := newDNSServer(t, func(network string, q dns.Question, m *dns.Msg) {
					behave(map[string]string{"app.a.test.": first, "app.b.test.": second, "app.": noName}[q.Name], network, q, m)
				})
				r := s.resolver(t, oneServer+"search a.test b.test\n")
				r.types = []uint16{dns.TypeA}
				addrs, _, err := r.Lookup(t.Context(), "app")
				want := second
				if second == noName {
					want = ""
				}
				if words(addrs) != want || (err != nil) != (want == "" && first != noData) || errors.Is(err, ErrNoSuchName) {
					t.Errorf("%v, %v", addrs, err)
				}
			})
		}
	}
}

// A known name that fails for a moment is not taken for another's below the next domain.
func TestShortFailure(t *testing.T) {
	var answer atomic.Value
	s := newDNSServer(t, func(network string, q dns.Question, m *dns.Msg) {
		switch {
		case q.Qtype != dns.TypeA:
		case q.Name == "app.example.com.":
			behave(answer.Load().(string), network, q, m)
		default:
			behave("10.9.9.9", network, q, m) // a wildcard
		}
	})
	r := s.resolver(t, pod)
	for _, tt := range []struct{ answer, want string }{{"10.0.0.1", "10.0.0.1"}, {servFail, ""}, {"10.0.0.1", "10.0.0.1"}} {
		answer.Store(tt.answer)
		addrs, _, err := r.Lookup(t.Context(), "app.example.com")
		if words(addrs) != tt.want || (err == nil) != (tt.want != "") {
			t.Errorf("after %s: %v, %v", tt.answer, addrs, err)
		}
	}
}

// Sixty addresses fit one packet; servers from before EDNS are asked without it.
func TestExtendedDNS(t *testing.T) {
	for _, old := range []int{dns.RcodeSuccess, dns.RcodeFormatError, dns.RcodeNotImplemented} {
		s := newDNSServer(t, func(_ string, q dns.Question, m *dns.Msg) {
			if m.IsEdns0() != nil && old != dns.RcodeSuccess {
				m.Rcode, m.Extra = old, nil
				return
			}
			count := 60
			if m.IsEdns0() == nil {
				count = 20
			}
			for i := range count {
				if q.Qtype == dns.TypeA {
					m.Answer = append(m.Answer, record(fmt.Sprintf("%s 1 IN A 10.0.0.%d", q.Name, i+1)))
				}
			}
			m.Compress = true
		})
		want := 60
		if old != dns.RcodeSuccess {
			want = 20
		}
		addrs, complete, err := s.resolver(t, oneServer).Lookup(t.Context(), "app.test")
		if err != nil || !complete || len(addrs) != want || strings.Contains(s.asked(), "tcp") {
			t.Errorf("%s: %d addresses, %t, %v; asked %s", dns.RcodeToString[old], len(addrs), complete, err, s.asked())
		}
	}
}

// A silent server in front costs its time once, not at each question and domain.
func TestServerThatAnswers(t *testing.T) {
	testkit.NeedLoopbackRange(t)
	s := newDNSServer(t, zone(map[string][]string{"A app.d.test.": {"app.d.test. 5 IN A 10.0.0.1"}}))
	hole, err := net.ListenPacket("udp", "127.0.0.2:"+s.port)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = hole.Close() }()
	r := s.resolver(t, "nameserver 127.0.0.2\nnameserver 127.0.0.1\nsearch a.test b.test c.test d.test\noptions timeout:1 attempts:1\n")
	for i := range 2 {
		addrs, complete, err := r.Lookup(t.Context(), "app")
		if err != nil || !complete || words(addrs) != "10.0.0.1" {
			t.Fatalf("question %d: %v, %t, %v", i, addrs, complete, err)
		}
	}
	// Only the first domain's queries, one for each record type, went to the silent server.
	// Loopback keeps the order, so the marker arrives after all of them.
	if _, err := hole.WriteTo([]byte{0}, hole.LocalAddr()); err != nil {
		t.Fatal(err)
	}
	_ = hole.SetReadDeadline(time.Now().Add(wait.Timeout))
	for queries, b := 0, make([]byte, 1500); ; queries++ {
		n, _, err := hole.ReadFrom(b)
		if err != nil {
			t.Fatal(err)
		}
		if n == 1 {
			if queries < 1 || queries > 2 {
				t.Errorf("the silent server got %d queries, want 1 or 2", queries)
			}
			return
		}
	}
}

// Types that FJ_DIST_RESOURCE_TYPES leaves out are not asked for.
func TestOnlyTypesAskedFor(t *testing.T) {
	for types, unwanted := range map[string]string{"a": "AAAA", "aaaa": " A ", "srv a": "AAAA", "srv": ""} {
		s := newDNSServer(t, zone(testZone()))
		d := NewDNS(DNSOptions{Queries: []string{"_fjord._tcp.app.", "app."}, Types: strings.Fields(types), Self: "f@10.0.0.9"})
		r := d.opts.Resolver.(*systemResolver)
		r.file, r.port = s.resolver(t, oneServer).file, s.port
		got, err := poll(t, d)
		if len(got.Nodes) == 0 || unwanted != "" && strings.Contains(s.asked(), unwanted) {
			t.Errorf("%s: %v, %v; asked %s", types, got, err, s.asked())
		}
	}
}
