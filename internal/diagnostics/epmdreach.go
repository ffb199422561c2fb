package diagnostics

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/node"
)

// epmdDialLimit bounds one question to an address of this machine.
const epmdDialLimit = time.Second

// WarnOfEPMD tells who finds no node through the EPMD of this machine. One that a
// node on loopback has started outlives that node, and serves loopback only. One of
// an earlier version, or one that ERL_EPMD_ADDRESS keeps to some addresses, may leave
// out even a loopback address to which the machine's name leads.
func WarnOfEPMD(ctx context.Context, d config.Dist, n *node.Node, log *slog.Logger) {
	const again = "stop the nodes of this machine, end EPMD (fjord epmd -kill), and start them again"
	if d.EPMD == node.EPMDOff {
		return
	}
	if !n.OnLoopback() && refusedAtAll(ctx, ownAddresses(), d.EPMDPort) {
		log.Warn("the EPMD of this machine answers on loopback only, so other machines do not find this node: "+again, "port", d.EPMDPort)
		return
	}
	host, addr := unansweredName(ctx, n.Name(), d.EPMDPort)
	switch {
	case host == "":
	case addr.IsLoopback():
		log.Warn("the EPMD of this machine does not answer where a name of the machine leads, so Erlang programs find no node by that name: "+again,
			"port", d.EPMDPort, "host", host, "address", addr)
	default:
		level := slog.LevelInfo // there may be no program that uses the machine's name
		if strings.HasSuffix(n.Name(), "@"+host) {
			level = slog.LevelWarn
		}
		log.Log(ctx, level, "the EPMD of this machine does not answer where a name of the machine leads, so Erlang programs find no node by that name: "+
			"if there are any, "+again+" after an EPMD for all addresses (fjord epmd -daemon)", "port", d.EPMDPort, "host", host, "address", addr)
	}
}

// unansweredName looks for a name of this machine, the node's or its own, that
// leads to an address of the machine at which the port is closed.
func unansweredName(ctx context.Context, node string, port int) (host string, at netip.Addr) {
	ctx, cancel := context.WithTimeout(ctx, epmdDialLimit)
	defer cancel()
	_, given, _ := strings.Cut(node, "@")
	own, _ := os.Hostname() // without one there is nothing to look up
	for _, host := range slices.Compact([]string{given, own}) {
		found, _ := Addresses(ctx, host) // no program uses a name that does not resolve
		for _, addr := range found {
			ours := addr.IsLoopback() || slices.Contains(ownAddresses(), addr)
			if ours && refusedAtAll(ctx, []netip.Addr{addr}, port) {
				return host, addr
			}
		}
	}
	return "", netip.Addr{}
}

// ownAddresses are those of this machine that others can reach.
func ownAddresses() []netip.Addr {
	var list []netip.Addr
	all, _ := net.InterfaceAddrs() // without any there is nothing to warn of
	for _, a := range all {
		prefix, err := netip.ParsePrefix(a.String())
		if err == nil && prefix.Addr().IsGlobalUnicast() {
			list = append(list, prefix.Addr())
		}
	}
	return list
}

// refusedAtAll says whether there are addresses and a port is closed at each.
func refusedAtAll(ctx context.Context, addrs []netip.Addr, port int) bool {
	dialer := net.Dialer{Timeout: epmdDialLimit}
	for _, addr := range addrs {
		conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(addr.String(), strconv.Itoa(port)))
		if err == nil {
			_ = conn.Close()
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return false // it answers, or nothing is known
		}
	}
	return len(addrs) > 0
}
