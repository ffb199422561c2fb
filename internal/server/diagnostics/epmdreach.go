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

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/node"
)

// epmdDialLimit bounds one question to an address of this machine.
const epmdDialLimit = time.Second

// epmdCheckLimit keeps a silent name server from delaying the report that other nodes wait for.
const epmdCheckLimit = 200 * time.Millisecond

// epmdFault is an address of this machine at which its EPMD should respond and does not.
type epmdFault struct {
	level     slog.Level
	text, fix string
	attrs     []any
	hidesNode bool // it affects the name of this node, not only other names of the machine
}

// WarnOfEPMD logs which programs cannot find the node through the EPMD of this machine.
func WarnOfEPMD(ctx context.Context, d config.Dist, n *node.Node, log *slog.Logger) {
	if f := findEPMDFault(ctx, d, n); f != nil {
		log.With("port", d.EPMDPort).Log(ctx, f.level, f.text+": "+f.fix, f.attrs...)
	}
}

// epmdProblems repeats the warning of WarnOfEPMD for as long as it applies.
func epmdProblems(ctx context.Context, s *Reporter) []overview.Problem {
	ctx, cancel := context.WithTimeout(ctx, epmdCheckLimit)
	defer cancel()
	f := findEPMDFault(ctx, s.in.Config.Dist, s.in.Node)
	if f == nil || !f.hidesNode {
		return nil
	}
	return []overview.Problem{{Severity: overview.SeverityWarning, Kind: overview.KindConfiguration, Text: capital(f.text) + ".", Fix: capital(f.fix) + "."}}
}

// findEPMDFault returns nil if there is none. An EPMD that a node on loopback has started outlives
// that node, and serves loopback only. One of an earlier version, or one that ERL_EPMD_ADDRESS
// restricts, may leave out even a loopback address to which the machine's name resolves.
func findEPMDFault(ctx context.Context, d config.Dist, n *node.Node) *epmdFault {
	const again = "stop the nodes of this machine, end EPMD (fjord epmd -kill), and start them again"
	if n == nil || d.EPMD == node.EPMDOff {
		return nil
	}
	if refusedAtAll(ctx, []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}, d.EPMDPort) {
		return nil // no EPMD is running, which the node's registration reports
	}
	if !n.OnLoopback() && refusedAtAll(ctx, ownAddresses(ctx), d.EPMDPort) {
		return &epmdFault{level: slog.LevelWarn, hidesNode: true, text: "the EPMD of this machine answers on loopback only, so other machines do not find this node", fix: again}
	}
	host, addr := unansweredName(ctx, n.Name(), d.EPMDPort)
	if host == "" {
		return nil
	}
	f := &epmdFault{
		level: slog.LevelWarn, hidesNode: strings.HasSuffix(n.Name(), "@"+host), fix: again, attrs: []any{"host", host, "address", addr},
		text: "the EPMD of this machine does not answer where a name of the machine leads, so Erlang programs find no node by that name",
	}
	if !addr.IsLoopback() {
		f.fix = "if there are any, " + again + " after an EPMD for all addresses (fjord epmd -daemon)"
		if !f.hidesNode {
			f.level = slog.LevelInfo // there may be no program that uses the machine's name
		}
	}
	return f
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
			ours := addr.IsLoopback() || slices.Contains(ownAddresses(ctx), addr)
			if ours && refusedAtAll(ctx, []netip.Addr{addr}, port) {
				return host, addr
			}
		}
	}
	return "", netip.Addr{}
}

// ownAddresses are those of this machine that others can reach.
func ownAddresses(ctx context.Context) []netip.Addr {
	var list []netip.Addr
	all, _ := machine.From(ctx).InterfaceAddrs() // without any there is nothing to warn of
	for _, prefix := range all {
		if prefix.Addr().IsGlobalUnicast() {
			list = append(list, prefix.Addr())
		}
	}
	return list
}

// refusedAtAll says whether there are addresses and a port is closed at each.
func refusedAtAll(ctx context.Context, addrs []netip.Addr, port int) bool {
	dialer := net.Dialer{Timeout: epmdDialLimit}
	for _, addr := range addrs {
		conn, err := machine.From(ctx).Dial(ctx, &dialer, "tcp", net.JoinHostPort(addr.String(), strconv.Itoa(port)))
		if err == nil {
			_ = conn.Close()
		}
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return false // it answers, or nothing is known
		}
	}
	return len(addrs) > 0
}
