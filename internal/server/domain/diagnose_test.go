package domain

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"syscall"
	"testing"

	"github.com/mholt/acmez/v3/acme"
)

var unreachableCA = &url.Error{Op: "Get", Err: syscall.ENETUNREACH}

func TestDiagnose(t *testing.T) {
	invalid := func(kind string) error {
		return acme.Problem{Type: kind, Detail: "why", Resource: acme.Authorization{}}
	}
	for _, c := range []struct {
		err                error
		records, own, flag string
		want               string
	}{
		{err: closedPort, records: "192.0.2.1", own: "192.0.2.1 10.0.0.2", want: "Port 443 is closed: "},
		{err: closedPort, records: "192.0.2.1", own: "10.0.0.2", want: "behind NAT"},
		{err: closedPort, records: "192.0.2.1", own: "2001:db8::1 100.64.0.2", want: "behind NAT"},
		{err: closedPort, records: "192.0.2.9", own: "192.0.2.1", want: "resolves to 192.0.2.9, but this machine has 192.0.2.1"},
		{err: closedPort, records: "192.0.2.1 192.0.2.9", own: "192.0.2.1", want: "elsewhere: call.example.com resolves to 192.0.2.9,"},
		{err: closedPort, records: "192.0.2.1 2001:db8::9", own: "192.0.2.1", want: "elsewhere: call.example.com resolves to 2001:db8::9,"},
		{err: closedPort, records: "192.0.2.1", own: "192.0.2.1", flag: "--port=8443", want: "forward TCP port 443 to FJ_PORT (8443)"},
		{err: closedPort, records: "192.0.2.1", own: "192.0.2.1", flag: "--ip=127.0.0.1", want: "Unset FJ_IP"},
		{err: invalid(acme.ProblemTypeUnauthorized), records: "192.0.2.9", own: "10.0.0.2", want: "Another server responds"},
		{
			err:     acme.Problem{Type: acme.ProblemTypeMalformed, Detail: `Unable to contact "call.example.com" at "2001:db8::1"`, Resource: acme.Authorization{}},
			records: "2001:db8::1", own: "2001:db8::1", want: "Port 443 is closed: ",
		},
		{err: invalid(acme.ProblemTypeDNS), own: "192.0.2.1", want: "public address, 192.0.2.1."},
		{err: invalid(acme.ProblemTypeDNS), records: "10.0.0.2", own: "10.0.0.2", want: "the CA finds no usable DNS record"},
		{err: invalid(acme.ProblemTypeCAA), records: "192.0.2.1", own: "192.0.2.1", want: `The CA refuses: "why" (caa). Allow this CA`},
		{err: acme.Problem{Type: acme.ProblemTypeInvalidContact}, want: "FJ_ACME_EMAIL"},
		{err: acme.Problem{Type: acme.ProblemTypeRateLimited}, want: "rate limit"},
		{err: unreachableCA, want: "cannot be reached: network is unreachable"},
		{err: errors.New("HTTP 404: " + strings.Repeat("<html>", 1000)), want: "is an ACME directory"},
	} {
		f := diagnose(settings(t, strings.Fields(c.flag)...), fmt.Errorf("order: %w", c.err), view{addrs(c.records), addrs(c.own)})
		if got := f.cause + " " + f.fix; !strings.Contains(got, c.want) || len(got) > 1000 {
			t.Errorf("%v at %s with %s:\n%s\nwant %s", c.err, c.records, c.own, got, c.want)
		}
	}
}
