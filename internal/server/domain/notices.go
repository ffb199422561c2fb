package domain

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

const (
	noticePeerHost = iota
	noticeOnlyHTTP
	noticePlainLinks
	noticeKinds
)

// notices are the problems that do not prevent a certificate. Each is logged when it appears.
type notices struct {
	log    *slog.Logger
	mu     sync.Mutex
	active [noticeKinds]*overview.Problem
}

func (n *notices) set(kind int, p *overview.Problem) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if p != nil && n.active[kind] == nil {
		n.log.Warn(p.Text + " " + p.Fix)
	}
	n.active[kind] = p
}

func (n *notices) list() (list []overview.Problem) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.active {
		if p != nil {
			list = append(list, *p)
		}
	}
	return list
}

func onlyHTTPNotice(cfg config.Config) *overview.Problem {
	return &overview.Problem{
		Severity: overview.SeverityWarning, Kind: overview.KindCertificate,
		Text: fmt.Sprintf("The CA could validate %s only on port 80. Port 443 is closed or does not reach Fjord directly, so TURN over TLS will not work there.", cfg.Domain),
		Fix:  "Open TCP port 443, without a proxy or CDN that terminates TLS. This warning stays until the next renewal or restart.",
	}
}

func plainLinksNotice(cfg config.Config) *overview.Problem {
	return &overview.Problem{
		Severity: overview.SeverityWarning, Kind: overview.KindCertificate,
		Text: fmt.Sprintf("Each node orders its own certificate for %s, because private keys are not sent over unencrypted links. Let's Encrypt issues five per name and week.", cfg.Domain),
		Fix:  "Encrypt the links with FJ_CLUSTER_SECRET or FJ_DIST_TLS_CERT, or share the folder FJ_ACME_STORAGE_PATH.",
	}
}

// peerHostNotice reports an FJ_PEER_HOST that leads to this listener under a name that the
// certificate lacks. Another address or port may be a proxy with its own certificate.
func peerHostNotice(ctx context.Context, cfg config.Config, a *Addresses) *overview.Problem {
	u, err := url.Parse("https://" + cfg.PeerHost)
	if cfg.PeerHost == "" || err != nil || strings.EqualFold(strings.TrimSuffix(u.Hostname(), "."), cfg.Domain) || cmp.Or(u.Port(), "443") != fmt.Sprint(cfg.Port) {
		return nil
	}
	literal, err := netip.ParseAddr(u.Hostname())
	records := []netip.Addr{literal}
	if err != nil {
		records, _ = a.lookup(ctx, u.Hostname()) // repeated every minute
	}
	v := a.observe(ctx)
	if !slices.ContainsFunc(records, func(r netip.Addr) bool {
		return v.isOwn(r) || cfg.MediaFollowsDomain() && slices.Contains(v.records, r)
	}) {
		return nil
	}
	return &overview.Problem{
		Severity: overview.SeverityError, Kind: overview.KindCertificate,
		Text: fmt.Sprintf("FJ_PEER_HOST sends clients to %s, which leads to this node, but the certificate is only for %s. They will refuse it.", u.Hostname(), cfg.Domain),
		Fix:  "Set FJ_DOMAIN and FJ_PEER_HOST to the same name on every node. The nodes then share one certificate.",
	}
}
