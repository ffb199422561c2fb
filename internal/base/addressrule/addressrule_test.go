package addressrule

import (
	"net/netip"
	"strings"
	"testing"
)

func TestPublicAddresses(t *testing.T) {
	for _, row := range []struct {
		what, addresses string
		public          bool
	}{
		{"IPv4", "8.8.8.8 ::ffff:8.8.8.8 168.63.129.15 168.63.129.17", true},
		{"IPv6", "2606:4700::1111 2001:4860::8888 2a00::1 2a00::1%eth0", true},
		{"NAT64 to a public host", "64:ff9b::8.8.8.8 64:ff9b::8.8.8.8%eth0", true},
		{"special IPv4", "0.0.0.0 10.0.0.1 127.0.0.1 169.254.169.254 100.100.100.200 224.0.0.1 255.255.255.255 ::ffff:100.64.0.1", false},
		{"Azure's host", "168.63.129.16 ::ffff:168.63.129.16 64:ff9b::168.63.129.16", false},
		{"NAT64 to a special host", "64:ff9b:: 64:ff9b::10.0.0.1 64:ff9b::127.0.0.1 64:ff9b::169.254.169.254 64:ff9b::100.64.0.1", false},
		{"a site's own NAT64", "64:ff9b:1::8.8.8.8 64:ff9b:1:a00:0:100:808:808 64:ff9b::1:808:808", false},
		{"6to4 and Teredo", "2002:808:808::1 2002:a00:1::1 2001:0:808:808::1", false},
		{"outside of 2000::/3", ":: ::1 ::8.8.8.8 ::ffff:0:8.8.8.8 100::1 1fff::1 4000::1 5f00::1 fd00:ec2::254 fe80::1 fec0::1 ff0e::1", false},
		{"documentation", "192.0.2.1 2001:db8::1 2001:db8::1%eth0 3fff::1", false},
	} {
		for text := range strings.FieldsSeq(row.addresses) {
			addr := netip.MustParseAddr(text)
			if IsPublic(addr) != row.public || (Rule{}).OrPublic().Allows("host.test", addr) != row.public {
				t.Errorf("%s: %s is public: %t, want %t", row.what, text, IsPublic(addr), row.public)
			}
		}
	}
	if IsPublic(netip.Addr{}) {
		t.Error("no address is public")
	}
}

func TestListedNetworksAndNAT64(t *testing.T) {
	for _, row := range []struct {
		listed, address string
		allowed         bool
	}{
		{"64:ff9b::/96", "64:ff9b::8.8.8.8", true},
		{"64:ff9b::/96", "64:ff9b::10.0.0.1", false},
		{"64:ff9b::/96", "8.8.8.8", false},
		{"::/0", "64:ff9b::169.254.169.254", false},
		{"64:ff9b::10.0.0.0/104", "64:ff9b::10.0.0.1", true},
		{"64:ff9b::10.0.0.0/104", "64:ff9b::8.8.8.8", false},
		{"10.0.0.0/8", "64:ff9b::10.0.0.1", true},
		{"10.0.0.0/8", "64:ff9b::8.8.8.8", false},
		{"10.0.0.0/8", "64:ff9b:1::10.0.0.1", false},
		{"127.0.0.0/8", "64:ff9b::127.0.0.1", false},
		{"127.0.0.0/8", "127.0.0.1", true},
		{"64:ff9b:1::/48", "64:ff9b:1::10.0.0.1", true},
	} {
		rule := Rule{Prefixes: []netip.Prefix{netip.MustParsePrefix(row.listed)}}
		if got := rule.Allows("host.test", netip.MustParseAddr(row.address)); got != row.allowed {
			t.Errorf("%s allows %s: %t", row.listed, row.address, got)
		}
	}
}
