// Package presetname finds the name of a node in a cluster that FJ_CLUSTER_SERVERS describes.
package presetname

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/config"
)

const (
	// A name server may come up shortly after a machine's services.
	serverLookupLimit = 10 * time.Second
	serverLookupRetry = 500 * time.Millisecond
	natProbeLimit     = time.Second
)

// Assign names a node with FJ_CLUSTER_SERVERS after its address in that list. It also limits
// discovery to one address family, or a server with two addresses would count as two nodes.
func Assign(ctx context.Context, d *config.Dist, log *slog.Logger) error {
	if len(d.Servers) == 0 || !d.Enabled || !d.Uses(config.StrategyDNS) || d.SRVHosts || slices.Contains(d.ResourceTypes, "srv") {
		return nil
	}
	alive, host, _ := strings.Cut(d.NodeName, "@")
	own, err := netip.ParseAddr(host)
	if err != nil {
		if own, err = findOwnAddress(ctx, *d, log); err != nil {
			return err
		}
	}
	d.NodeName, d.ResourceTypes = alive+"@"+own.String(), []string{recordType(own)}
	return nil
}

func recordType(a netip.Addr) string {
	if a.Unmap().Is4() {
		return "a"
	}
	return "aaaa"
}

func findOwnAddress(ctx context.Context, d config.Dist, log *slog.Logger) (netip.Addr, error) {
	servers, err := lookUpServers(ctx, d)
	if err != nil {
		return netip.Addr{}, err
	}
	// The route to a local address has that address as its source.
	var outgoing netip.Addr
	for _, server := range servers {
		source := sourceAddress(ctx, server)
		if source == server || machine.HasAddress(machine.From(ctx), server) {
			return server, nil
		}
		if !outgoing.IsValid() && source.IsPrivate() == server.IsPrivate() {
			outgoing = source
		}
	}
	if own := probeNAT(ctx, servers, d.MinPort); own.IsValid() {
		return own, nil
	}
	if !outgoing.IsValid() {
		return outgoing, fmt.Errorf("no address of FJ_CLUSTER_SERVERS %v leads to this machine. Behind NAT, list the private addresses, "+
			"or set FJ_DIST_NODE_NAME=fjord@ADDRESS with the address at which the others reach it", servers)
	}
	log.Warn("FJ_CLUSTER_SERVERS has no address of this machine, so the node uses the one on its route to the servers. "+
		"If they reach it at another, set FJ_DIST_NODE_NAME=fjord@ADDRESS", "address", outgoing)
	return outgoing, nil
}

// lookUpServers returns the IPv4 addresses if there are any, so that all servers choose the same
// family. They are sorted, so that a server with several keeps its name in a restart.
func lookUpServers(ctx context.Context, d config.Dist) ([]netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, serverLookupLimit)
	defer cancel()
	for {
		var all []netip.Addr
		var failures error
		for _, name := range d.Queries {
			found, _, err := cluster.SystemResolver().Lookup(ctx, name)
			all, failures = append(all, found...), errors.Join(failures, err)
		}
		all = slices.DeleteFunc(all, func(a netip.Addr) bool { return !slices.Contains(d.ResourceTypes, recordType(a)) })
		if len(all) > 0 {
			slices.SortFunc(all, netip.Addr.Compare)
			is4 := all[0].Is4()
			return slices.DeleteFunc(all, func(a netip.Addr) bool { return a.Is4() != is4 }), nil
		}
		if deadline, _ := ctx.Deadline(); ctx.Err() != nil || time.Until(deadline) < 2*serverLookupRetry {
			return nil, errors.Join(fmt.Errorf("FJ_CLUSTER_SERVERS: DNS has no address for %s, and /etc/hosts is not read. "+
				"Add the records, or list the servers' addresses", strings.Join(d.Queries, ", ")), failures)
		}
		time.Sleep(serverLookupRetry)
	}
}

// sourceAddress sends nothing. The result is invalid without a route.
func sourceAddress(ctx context.Context, to netip.Addr) netip.Addr {
	conn, err := new(net.Dialer).DialContext(ctx, "udp", netip.AddrPortFrom(to, 9).String())
	if err != nil {
		return netip.Addr{}
	}
	defer func() { _ = conn.Close() }()
	local, _ := netip.ParseAddrPort(conn.LocalAddr().String())
	return local.Addr()
}

// probeNAT finds the address whose distribution port is forwarded to this machine: it serves a
// nonce on that port, and connects to each server. The result is invalid if none returns the nonce.
func probeNAT(ctx context.Context, servers []netip.Addr, port int) netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, natProbeLimit)
	defer cancel()
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", ":"+strconv.Itoa(port))
	if err != nil { // the start of the node reports it
		return netip.Addr{}
	}
	nonce := rand.Text()
	var serving, probes run.Parallel
	serving.Go(func() error {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return err
			}
			_, _ = io.WriteString(conn, nonce) // it fits into the socket's buffer
			_ = conn.Close()
		}
	})
	returned := make([]string, len(servers))
	for i, server := range servers {
		probes.Go(func() error {
			returned[i] = readGreeting(ctx, netip.AddrPortFrom(server, uint16(port)), len(nonce))
			return nil
		})
	}
	_ = probes.Wait()
	_ = listener.Close()
	_ = serving.Wait()
	if i := slices.Index(returned, nonce); i >= 0 {
		return servers[i]
	}
	return netip.Addr{}
}

func readGreeting(ctx context.Context, from netip.AddrPort, size int) string {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", from.String())
	if err != nil {
		return ""
	}
	defer func() { _ = conn.Close() }()
	deadline, _ := ctx.Deadline()
	_ = conn.SetDeadline(deadline)
	text, _ := io.ReadAll(io.LimitReader(conn, int64(size)))
	return string(text)
}
