package domain

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

const httpsPort = "443"

// publicPort is where clients reach HTTPS, which a proxy or NAT may forward to FJ_PORT.
func publicPort(cfg config.Config) string {
	u, err := url.Parse("//" + cfg.Host)
	if err != nil {
		return httpsPort
	}
	return cmp.Or(u.Port(), httpsPort)
}

// Share makes the node exchange hosts with those that have the same name and CA. It must precede Start, and
// returns the handlers for their requests. Nodes without FJ_ACME_ADDRESSES do not know that request.
func (a *NodeAddress) Share(cluster nodes.Cluster) map[string]func(context.Context, []byte) ([]byte, error) {
	a.group.cluster = cluster
	a.group.update(func(own *status) { own.Run = cluster.Self() })
	return map[string]func(context.Context, []byte) ([]byte, error){requestHost: a.group.serve}
}

// Hosts are those of the other nodes that respond, are ready, do not drain, and have a valid certificate for
// their address: "192.0.2.2" or "[2001:db8::3]", with a port unless that is 443. They are sorted.
func (a *NodeAddress) Hosts() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.hosts)
}

// HostsChanged is closed at the next change of Hosts. Call it before Hosts, so that no change is missed.
func (a *NodeAddress) HostsChanged() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.changed
}

// ownHost is "" while the other nodes must not send clients here.
func (a *NodeAddress) ownHost() string {
	address := a.Certified()
	if !address.IsValid() || a.ready() != nil {
		return ""
	}
	return strings.TrimSuffix(net.JoinHostPort(address.String(), publicPort(a.cfg)), ":"+httpsPort)
}

// announce sends this node's address and host to the others, at once if they have changed.
func (a *NodeAddress) announce(ctx context.Context) {
	var addresses []netip.Addr
	if address, _ := a.current(); address.IsValid() {
		addresses = append(addresses, address)
	}
	host := a.ownHost()

	var changed bool
	a.group.update(func(own *status) {
		changed = own.Host != host || !slices.Equal(own.Addresses, addresses)
		own.Host = host
		own.Addresses = addresses
	})

	if changed {
		a.group.exchange(ctx)
	} else {
		a.group.refresh(ctx)
	}
}

// others has the status of each node that responds. That of an earlier run does not count.
func (a *NodeAddress) others() []status {
	if a.group.cluster == nil {
		return nil
	}

	responding := a.group.cluster.Others()
	return slices.DeleteFunc(a.group.members(), func(s status) bool { return !slices.Contains(responding, s.Run) })
}

func (a *NodeAddress) listHosts(context.Context) {
	var hosts []string
	for _, other := range a.others() {
		if other.Host != "" {
			hosts = append(hosts, other.Host)
		}
	}
	slices.Sort(hosts)

	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.Equal(hosts, a.hosts) {
		return
	}

	a.log.Debug("The other nodes with a certificate for their address have changed", "hosts", strings.Join(hosts, ","))
	a.hosts = hosts
	close(a.changed)
	a.changed = make(chan struct{})
}
