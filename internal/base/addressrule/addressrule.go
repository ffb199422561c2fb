// Package addressrule limits where the server connects to on behalf of a request.
package addressrule

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
)

// Rule says which hosts requests of ours may go to. Its zero value
// allows all.
type Rule struct {
	Public   bool           // addresses of no special range
	Prefixes []netip.Prefix // addresses of these networks
	Hosts    []string       // lower-case host names, or *.domain for all below a domain
}

// ErrForbidden says that an address is not allowed.
var ErrForbidden = errors.New("address not allowed")

func (a Rule) allowsAll() bool { return !a.Public && len(a.Prefixes) == 0 && len(a.Hosts) == 0 }

// OrPublic is the rule for URLs that a project has chosen: the operator's, or without one only public addresses.
func (a Rule) OrPublic() Rule {
	if a.allowsAll() {
		return Rule{Public: true}
	}
	return a
}

// Allows looks at the host as the URL names it, and at the address it has.
func (a Rule) Allows(host string, addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	if a.allowsAll() {
		return true
	}
	if a.Public && IsPublic(addr) || slices.ContainsFunc(a.Prefixes, func(p netip.Prefix) bool { return opens(p, addr) }) {
		return true
	}
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	return slices.ContainsFunc(a.Hosts, func(h string) bool {
		parent, wild := strings.CutPrefix(h, "*")
		return host == h || wild && strings.HasSuffix(host, parent)
	})
}

// Control is the net.Dialer.Control for a host. It checks the address of the connection itself, because a
// name may resolve differently each time. variable names the rule in the error.
func (a Rule) Control(host, variable string) func(network, address string, _ syscall.RawConn) error {
	return func(_, to string, _ syscall.RawConn) error {
		if at, err := netip.ParseAddrPort(to); err != nil || !a.Allows(host, at.Addr()) {
			return fmt.Errorf("%w by %s: %s", ErrForbidden, variable, to)
		}
		return nil
	}
}

// Refuses reports whether a host is known to have no allowed address, so that a request can fail at once.
func (a Rule) Refuses(ctx context.Context, host string) bool {
	if a.Allows(host, netip.Addr{}) {
		return false
	}
	addrs, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	return err == nil && !slices.ContainsFunc(addrs, func(addr netip.Addr) bool { return a.Allows(host, addr) })
}

// opens reports whether a listed network allows an address. To list NAT64 as a whole does not open the private
// networks behind it, and the loopback and link-local addresses of its gateway are not those that an IPv4 network names.
func opens(listed netip.Prefix, addr netip.Addr) bool {
	behind, isTranslated := behindNAT64(addr)
	switch {
	case !isTranslated:
		return listed.Contains(addr)
	case listed.Addr().Is4():
		return listed.Contains(behind) && behind.IsGlobalUnicast()
	}
	return listed.Contains(addr) && (listed.Bits() > nat64.Bits() || IsPublic(behind))
}

var (
	// nat64 is the well-known prefix of RFC 6052, into which DNS64 puts the addresses of IPv4 hosts.
	nat64 = netip.MustParsePrefix("64:ff9b::/96")
	// globalIPv6 is all that IANA gives out. It excludes 64:ff9b:1::/48, where each site chooses the place of the
	// IPv4 address, which may be private.
	globalIPv6 = netip.MustParsePrefix("2000::/3")
)

// behindNAT64 returns the IPv4 address to which a gateway forwards the connections to addr.
func behindNAT64(addr netip.Addr) (_ netip.Addr, isTranslated bool) {
	if !nat64.Contains(addr) {
		return netip.Addr{}, false
	}
	bytes := addr.As16()
	return netip.AddrFrom4([4]byte(bytes[12:])), true
}

// IsPublic excludes the special ranges of RFC 6890 and its updates that a
// server must not be made to reach. An address of NAT64 counts as its IPv4 address.
func IsPublic(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	if behind, isTranslated := behindNAT64(addr); isTranslated {
		addr = behind
	}

	isUnassigned := addr.Is6() && !globalIPv6.Contains(addr)
	if isUnassigned || !addr.IsGlobalUnicast() || addr.IsPrivate() {
		return false
	}
	for _, special := range []string{
		"0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24", "198.18.0.0/15", "198.51.100.0/24",
		"203.0.113.0/24", "240.0.0.0/4", "2001::/23", "2001:db8::/32", "3fff::/20",
		"2002::/16",        // 6to4: its IPv4 address is that of a tunnel's end, and says nothing of the host behind it
		"168.63.129.16/32", // Azure's host, which gives each of its machines their configuration
	} {
		if netip.MustParsePrefix(special).Contains(addr) {
			return false
		}
	}
	return true
}

// RefusesLiteral is Refuses without a lookup. It knows only addresses and localhost.
func (a Rule) RefusesLiteral(host string) bool {
	if strings.EqualFold(host, "localhost") {
		return !a.Allows(host, netip.AddrFrom4([4]byte{127, 0, 0, 1})) && !a.Allows(host, netip.IPv6Loopback())
	}

	addr, err := netip.ParseAddr(host)
	return err == nil && !a.Allows(host, addr)
}
