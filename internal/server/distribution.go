package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/epmd"
	"github.com/fjord-media/fjord/internal/base/clusterkey"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/node"
)

// ownName is the node's name. Under the DNS strategy its host part becomes an
// address, because that is how others will call it. To find it can take seconds.
func ownName(ctx context.Context, cfg config.Config, log *slog.Logger) (string, error) {
	d := cfg.Dist
	if !d.Enabled || !d.NamedByAddress() {
		return d.NodeName, nil
	}
	alive, host, _ := strings.Cut(d.NodeName, "@")
	if addr, err := netip.ParseAddr(host); err == nil {
		return alive + "@" + addr.Unmap().String(), nil
	}
	query := strings.Join(diagnostics.OwnQueries(d), " ")
	log.Info("Looking for this machine's address in DNS, to name the node after it", "query", query)
	addr, err := cluster.ChooseOwnAddress(ctx, cluster.OwnAddressOptions{Query: query, Types: d.ResourceTypes, Host: host})
	if err != nil {
		return "", err
	}
	name := alive + "@" + addr.String()
	log.Info("This node is called " + name)
	return name, nil
}

// startNode begins the Erlang node; nil when distribution is off.
func startNode(ctx context.Context, cfg config.Config, name string, log *logx.Logger) (*node.Node, error) {
	d := cfg.Dist
	if !d.Enabled {
		return nil, nil
	}
	tls, err := DistTLS(d)
	if err != nil {
		return nil, err
	}
	n, err := node.Start(ctx, node.Options{
		Name: name, LongNames: d.LongNames, Cookie: string(d.Cookie), OldCookie: string(cmp.Or(d.OldCookie, d.FallbackCookie)),
		ListenIP: d.ListenIP, MinPort: d.MinPort, MaxPort: d.MaxPort, NetTickTime: d.NetTickTime, MaxRTO: maxRTO(cfg),
		EPMD: d.EPMD, EPMDPort: d.EPMDPort, EPMDAddress: d.EPMDAddress, PeerPort: d.PeerPort,
		SetupTime: d.ConnectTimeout, Hidden: d.Hidden || d.HiddenFromBEAM, Mesh: !d.Observer(),
		TLS: tls, Allow: distAllow(cfg, log.Slog("node")), Logger: log.Slog("node"),
	})
	if errors.Is(err, epmd.ErrTimeout) {
		err = fmt.Errorf("%w: %s", err, silentEPMDAdvice(err))
	}
	if err != nil {
		return nil, fmt.Errorf("Couldn't start Fjord node, reason: %w", err) // the original's text
	}
	diagnostics.WarnOfEPMD(ctx, d, n, log.Slog("node"))
	warnOfAddress(d, n, log.Slog("node"))
	if d.Observer() {
		log.Slog("node").Warn(diagnostics.ObserverWarning)
	}
	return n, nil
}

// silentEPMDAdvice tells a connection that never came about from one on which nothing arrived.
func silentEPMDAdvice(err error) string {
	failed, ok := errors.AsType[*net.OpError](err)
	if ok && failed.Op == "dial" {
		return "the node reaches its EPMD over loopback, so a firewall on this machine must accept loopback traffic"
	}
	return "the program that has this port accepts connections, but is no EPMD or is frozen: stop it, or set ERL_EPMD_PORT to another port on all nodes"
}

// DistTLS is what links are encrypted with; nil: they are not.
func DistTLS(d config.Dist) (*node.TLSOptions, error) {
	if !d.TLS.Used() {
		return nil, nil
	}
	if d.TLS.Derived {
		c, err := clusterkey.Issue(string(d.Secret), string(d.OldSecret))
		return &node.TLSOptions{
			Verify: node.VerifyChain, InMemory: &node.PEM{Cert: c.Chain, Key: c.Key, CACert: c.Authorities, Advice: overview.SecretMismatch},
		}, err
	}
	return &node.TLSOptions{
		CertFile: d.TLS.CertPath, KeyFile: d.TLS.KeyPath, CACertFile: d.TLS.CACertPath, Verify: d.TLS.Verify,
		ClientCertFile: d.TLS.ClientCertPath, ClientKeyFile: d.TLS.ClientKeyPath,
	}, nil
}

// warnOfAddress: a node that is named by its address and has found only one on
// loopback (that of its host name, on many systems) can be called by nobody.
func warnOfAddress(d config.Dist, n *node.Node, log *slog.Logger) {
	if d.NamedByAddress() && n.OnLoopback() {
		log.Warn("this node is named by an address on loopback, so other machines cannot connect to it: register its address "+
			"under the name that is looked up, or set FJ_DIST_NODE_NAME to a name@address", "node", n.Name())
	}
}
