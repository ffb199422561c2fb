package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server"
	"github.com/fjord-media/fjord/node"
)

// withTool calls f with a node of a moment, through which a tool talks to
// target. The node is hidden and nobody calls it back, so that the cluster does
// not notice it; its name is of target's kind, short or long.
func withTool(ctx context.Context, cfg config.Config, tool, target string, f func(n *node.Node) error) error {
	_, host, found := strings.Cut(target, "@")
	if !found {
		return fmt.Errorf("%q is not a node name: give it as name@host", target)
	}
	long := isLong(host) || cfg.Dist.LongNames
	own, err := ownHost(ctx, cfg, host, long)
	if err != nil {
		return unreachable(host, err)
	}
	mode, port := node.EPMDEmbedded, 0
	if cfg.Dist.EPMD == config.EPMDOff {
		if mode, port = node.EPMDOff, fixedPort(cfg.Dist, target, own); port == 0 {
			return errors.New("FJ_DIST_EPMD is off: set FJ_DIST_PEER_PORT to the node's distribution port")
		}
	}
	tls, err := server.DistTLS(cfg.Dist)
	if err != nil {
		return err
	}
	n, err := node.Start(ctx, node.Options{
		Name:        uniqueAlive(tool) + "@" + own,
		LongNames:   long,
		Cookie:      string(cfg.Dist.Cookie),
		OldCookie:   string(cmp.Or(cfg.Dist.OldCookie, cfg.Dist.FallbackCookie)),
		Hidden:      true,
		TLS:         tls,
		ListenIP:    "127.0.0.1", // nobody is to call back
		EPMD:        mode,
		PeerPort:    port,
		EPMDPort:    cfg.Dist.EPMDPort,
		EPMDAddress: "127.0.0.1",
		SetupTime:   setupTime(ctx),
	})
	if err != nil {
		return err
	}
	defer func() {
		stop, release := context.WithTimeout(context.Background(), toolTimeout)
		defer release()
		_ = n.Stop(stop) // the program ends anyway
	}()
	return unreachable(host, f(n))
}

// fixedPort is the port of target without EPMD. The configured node may have another port than
// the rest, and DNS discovery names it after this machine's address, own.
func fixedPort(d config.Dist, target, own string) int {
	alive, _, _ := strings.Cut(d.NodeName, "@")
	if d.Enabled && (target == d.NodeName || d.NamedByAddress() && target == alive+"@"+own) {
		return d.MinPort
	}
	return d.PeerPort
}

// setupTime has an attempt to connect end before the tool's own time does: only the
// attempt knows what did not answer.
func setupTime(ctx context.Context) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return node.DefaultSetupTime
	}
	left := time.Until(deadline)
	margin := max(left/10, min(left/2, 500*time.Millisecond)) // the node has yet to start
	return max(left-margin, time.Millisecond)
}

// uniqueAlive is the part of a tool's node name before the host. EPMD may still
// hold that of a process that has just ended.
func uniqueAlive(tool string) string {
	return fmt.Sprintf("fjord_%s_%d_%04x", tool, os.Getpid(), rand.IntN(1<<16))
}

// isLong says whether a host part is that of a long name.
func isLong(host string) bool { return strings.ContainsAny(host, ".:") }

// ownHost is the host part of our name: that of the configured node if it is of
// the right kind, else, for a target with a long name, our address on the way
// to it. node.ErrHostUnresolvable.
func ownHost(ctx context.Context, cfg config.Config, host string, long bool) (string, error) {
	if _, own, found := strings.Cut(cfg.Dist.NodeName, "@"); found && cfg.Dist.NodeNameSet && isLong(own) == long {
		return own, nil
	}
	if !long {
		return "localhost", nil
	}
	var d net.Dialer
	conn, err := d.DialContext(ctx, "udp", net.JoinHostPort(host, strconv.Itoa(cfg.Dist.EPMDPort))) // sends nothing
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return "", fmt.Errorf("%w: %w", node.ErrHostUnresolvable, err)
	}
	if err != nil {
		return "127.0.0.1", nil
	}
	defer func() { _ = conn.Close() }()
	if addr, ok := conn.LocalAddr().(*net.UDPAddr); ok {
		return addr.IP.String(), nil
	}
	return "127.0.0.1", nil
}
