package domain

import (
	"net/netip"
	"slices"
)

// owner is where probes have shown a record to lead.
type owner int

const (
	unknownOwner owner = iota
	thisNode
	otherNode
)

// choice decides which addresses of a name this node advertises.
type choice struct {
	view
	owners map[netip.Addr]owner
	inUse  []netip.Addr
	// shared says that records may be those of other nodes, or of a load balancer.
	shared bool
	// explicit says that the name is from FJ_WEBRTC_TURN_IP, and not FJ_DOMAIN or FJ_HOST.
	explicit bool
}

func filter(list []netip.Addr, keep func(netip.Addr) bool) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(list), func(a netip.Addr) bool { return !keep(a) })
}

// families splits the choice into IPv4, which more clients have, and IPv6.
func (c choice) families() (both []choice) {
	for _, is := range []func(netip.Addr) bool{netip.Addr.Is4, netip.Addr.Is6} {
		family := c
		family.records, family.own = filter(c.records, is), filter(c.own, is)
		both = append(both, family)
	}
	return both
}

// doubtful are the records that may lead here through NAT.
func (c choice) doubtful() (list []netip.Addr) {
	for _, f := range c.families() {
		if !slices.ContainsFunc(filter(f.records, f.isOwn), isPublic) {
			list = append(list, f.foreign()...)
		}
	}
	return list
}

// ours are the records of one family that lead here. A NAT without hairpinning gives no proof, so a
// record also counts if nothing else explains it.
func (c choice) ours() []netip.Addr {
	proven := filter(c.records, func(a netip.Addr) bool { return c.isOwn(a) || c.owners[a] == thisNode })
	open := filter(c.foreign(), func(a netip.Addr) bool { return c.owners[a] == unknownOwner })
	switch {
	case c.shared && (len(proven) > 0 || len(c.own) == 0):
		return proven
	case !c.explicit && slices.ContainsFunc(c.own, isPublic):
		return proven
	case c.shared && len(open) > 1: // records of new servers may appear before those servers respond
		open = filter(open, func(a netip.Addr) bool { return slices.Contains(c.inUse, a) })
	case !c.explicit && len(proven) > 0:
		open = filter(open, isPublic)
	}
	return append(proven, open...)
}

// addresses are those to advertise, records first. A family whose records are on no interface also
// gets an interface's address: a public one works without DNS, and a private one serves the clients
// behind the same NAT.
func (c choice) addresses() []netip.Addr {
	var records, interfaces []netip.Addr
	for _, f := range c.families() {
		ours := f.ours()
		records = append(records, ours...)
		if !c.explicit && len(f.own) > 0 && !slices.ContainsFunc(ours, f.isOwn) && (isPublic(f.own[0]) || len(f.records) > 0) {
			interfaces = append(interfaces, f.own[0])
		}
	}
	return append(publicFirst(records), publicFirst(interfaces)...)
}

func publicFirst(list []netip.Addr) []netip.Addr {
	return append(filter(list, isPublic), slices.DeleteFunc(slices.Clone(list), isPublic)...)
}

// onlyPrivate reports whether the preferred family of a list has no public address.
func onlyPrivate(list []netip.Addr) bool {
	if v4 := filter(list, netip.Addr.Is4); len(v4) > 0 {
		list = v4
	}
	return !slices.ContainsFunc(list, isPublic)
}

// fault says what is wrong with the records of the name, if anything.
func (c choice) fault(name string) *fault {
	chosen := c.addresses()
	isChosen := func(a netip.Addr) bool { return slices.Contains(chosen, a) }
	elsewhere := slices.DeleteFunc(c.elsewhere(), isChosen)
	first := c // of the preferred family that both the name and this machine have
	for _, f := range slices.Backward(c.families()) {
		if len(f.records) > 0 && len(f.own) > 0 {
			first = f
		}
	}
	switch {
	case len(c.records) == 0:
		return unresolvedFault(name, c.view)
	case !c.shared && !c.explicit && len(elsewhere) > 0:
		f := elsewhereFault(name, elsewhere, c.view)
		f.fix += " If that address is forwarded to this machine, set FJ_WEBRTC_TURN_IP to it."
		return f
	case len(first.ours()) == 0 && !slices.ContainsFunc(first.own, isPublic):
		return &fault{
			cause: "No address of " + name + " (" + joinAddrs(first.records) + ") is known to lead to this node.",
			fix:   "Open the UDP media port on all servers, or set FJ_WEBRTC_TURN_IP to this server's public address.",
		}
	}
	return nil
}
