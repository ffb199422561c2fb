package connection

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/ipscope"
)

// Offered returns those of one node's TURN servers that this client is to get. A client on the
// Internet gets no private address, because browsers may ask for a permission before they send to one.
func (c *Connection) Offered(servers []Server) []Server {
	return offered(c, servers, func(s Server) string { return strings.Trim(s.Addr, "[]") })
}

// offeredCandidates does the same for candidates, one in each line.
func (c *Connection) offeredCandidates(text string) string {
	lines := offered(c, strings.Split(text, "\n"), func(line string) string {
		const addressField = 4 // RFC 8839 §5.1
		fields := strings.Fields(line)
		if len(fields) <= addressField {
			return ""
		}
		return fields[addressField]
	})
	return strings.Join(lines, "\n")
}

func offered[T any](c *Connection, all []T, hostOf func(T) string) []T {
	if c.config.ClientAddr == nil {
		return all
	}

	addrs := make([]netip.Addr, len(all))
	for i, item := range all {
		addrs[i], _ = netip.ParseAddr(hostOf(item)) // zero for a name
	}

	var kept []T
	for i, item := range all {
		if !isHidden(addrs[i], addrs, c.config.ClientAddr()) {
			kept = append(kept, item)
		}
	}
	return kept
}

// isHidden reports whether one of a node's addresses is of no use to a client.
func isHidden(a netip.Addr, all []netip.Addr, client netip.Addr) bool {
	// A client with the node's own public address is behind the same NAT, which may not loop UDP back.
	outside := ipscope.IsPublic(client) && !slices.Contains(all, client)
	// The first address stays, because it is the one to which TURN relays.
	private := a.IsValid() && !ipscope.IsPublic(a) && a != all[0]
	replaced := slices.ContainsFunc(all, func(other netip.Addr) bool { return ipscope.IsPublic(other) && other.Is4() == a.Is4() })
	return outside && private && replaced
}
