// Package ipscope tells the addresses of the Internet from those of private networks.
package ipscope

import "net/netip"

// IsPublic reports whether any host of the Internet could reach an address. The ranges for documentation count as public.
func IsPublic(a netip.Addr) bool {
	carrierNAT := netip.PrefixFrom(netip.AddrFrom4([4]byte{100, 64}), 10)
	return a.IsGlobalUnicast() && !a.IsPrivate() && !carrierNAT.Contains(a)
}
