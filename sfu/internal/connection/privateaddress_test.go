package connection

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/sfu/internal/turn"
)

func TestPrivateAddressesAreHiddenOnlyFromOutside(t *testing.T) {
	const nat, guest = "192.0.2.1 10.0.0.2", "198.51.100.7"
	for _, c := range []struct{ client, hosts, want string }{
		{guest, nat, "192.0.2.1"},
		{"2001:db8::9", nat + " 2001:db8::1 fd00::2", "192.0.2.1 2001:db8::1"},
		{guest, nat + " call.example.com", "192.0.2.1 call.example.com"},
		{"10.0.0.9", nat, nat},
		{"100.64.0.9", nat, nat},
		{"127.0.0.1", nat, nat},
		{"192.0.2.1", nat, nat},
		{"unknown", nat, nat},
		{guest, "2001:db8::1 10.0.0.2", "2001:db8::1 10.0.0.2"},
		{guest, "10.0.0.2 192.0.2.1", "10.0.0.2 192.0.2.1"},
	} {
		client, _ := netip.ParseAddr(c.client)
		conn := &Connection{config: Config{ClientAddr: func() netip.Addr { return client }}}
		describe := func(hosts string) (servers []Server, candidates string) {
			for host := range strings.FieldsSeq(hosts) {
				servers = append(servers, server(host, netip.AddrPort{}, "udp", turn.Credentials{}))
				candidates += "candidate:1 1 udp 1 " + host + " 50000 typ host\n"
			}
			return servers, strings.TrimSpace(candidates)
		}

		servers, candidates := describe(c.hosts)
		got := fmt.Sprint(conn.Offered(servers), conn.offeredCandidates(candidates))
		if got != fmt.Sprint(describe(c.want)) {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
