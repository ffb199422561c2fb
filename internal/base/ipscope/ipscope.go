// Package ipscope tells the addresses of the Internet from those of private networks.
package ipscope

import (
	"net"
	"net/netip"
	"slices"
	"strings"
)

// IsPublic reports whether any host of the Internet could reach an address. The ranges for documentation count as public.
func IsPublic(a netip.Addr) bool {
	carrierNAT := netip.PrefixFrom(netip.AddrFrom4([4]byte{100, 64}), 10)
	return a.IsGlobalUnicast() && !a.IsPrivate() && !carrierNAT.Contains(a)
}

// IsPublicHost is IsPublic for an address or a name. It resolves nothing: a name is public unless it is
// a short one, or in a domain that is reserved for private networks.
func IsPublicHost(host string) bool {
	if addr, err := netip.ParseAddr(host); err == nil {
		return IsPublic(addr.Unmap())
	}

	name := strings.TrimSuffix(host, ".")
	private := []string{".local", ".localhost", ".lan", ".internal", ".home.arpa"}
	return strings.Contains(name, ".") && !slices.ContainsFunc(private, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
}

// IsLoopbackHost reports whether host is a loopback address or a localhost name.
func IsLoopbackHost(host string) bool {
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr.Unmap().IsLoopback()
	}

	host = strings.ToLower(strings.TrimSuffix(host, "."))
	return host == "localhost" || strings.HasSuffix(host, ".localhost")
}

// HostOf is the host of host[:port][/path].
func HostOf(address string) string {
	address, _, _ = strings.Cut(address, "/")
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return strings.Trim(address, "[]")
}
