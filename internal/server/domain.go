package server

import (
	"context"
	"crypto/tls"
	"net/http"
	"time"

	"github.com/fjord-media/fjord/internal/base/publicurl"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
	"github.com/fjord-media/fjord/internal/server/domain"
	"github.com/fjord-media/fjord/internal/server/listener"
)

// publicName is what a node runs to obtain the certificate for FJ_DOMAIN. It is zero if it obtains none.
type publicName struct {
	addresses   *domain.Addresses
	certificate *domain.Manager
	nodeAddress *domain.NodeAddress // nil without FJ_ACME_ADDRESSES
}

// tlsConfig is for the ports that clients also reach at this node's address.
func (n publicName) tlsConfig() *tls.Config {
	if n.nodeAddress == nil {
		return n.certificate.Config()
	}
	return n.nodeAddress.Extend(n.certificate.Config())
}

func (n publicName) ready() error {
	if n.certificate == nil {
		return nil
	}
	return n.certificate.Ready()
}

// openDomain loads the certificate.
func (s *server) openDomain(ctx context.Context) (err error) {
	log := s.log.Slog("domain")
	if s.cfg.HTTPS == config.HTTPSSelfSigned {
		return domain.EnsureSelfSigned(s.cfg, time.Now(), log)
	}
	if s.cfg.ACME.Used() {
		s.domain.addresses = domain.Resolve(ctx, s.cfg, lookupRecords)
		s.domain.certificate, err = domain.NewManager(s.cfg, s.domain.addresses, log)
	}
	if s.cfg.ACME.Addresses {
		s.domain.nodeAddress = domain.NewNodeAddress(ctx, s.cfg, s.mediaAddresses.Advertised, s.ready, log)
	}
	return err
}

// serve starts the listeners, and then requests the certificate, whose validation needs them.
func (s *server) serve(api, metrics http.Handler) {
	n, redirect := s.domain, listener.RedirectTo(s.cfg.Host)
	if n.certificate != nil {
		s.listeners.UseCertificate(n.tlsConfig())
		// A proxy may redirect or forward an HTTP-01 request to HTTPS.
		api, redirect = n.certificate.Challenges(api), n.certificate.Challenges(redirect)
	}
	if n.nodeAddress != nil {
		api, redirect = n.nodeAddress.Challenges(api), n.nodeAddress.Challenges(redirect)
	}
	s.listeners.Serve(publicurl.Serve(diagnostics.URLPolicy(s.cfg), api), metrics)
	redirecting := s.listeners.ServeRedirect(redirect)
	if n.addresses != nil {
		s.group.GoRestarting("domain", func(ctx context.Context) error {
			n.addresses.Run(ctx)
			return nil
		})
	}
	if n.certificate != nil {
		s.group.GoRestarting("certificate", func(ctx context.Context) error {
			n.certificate.Run(ctx, redirecting)
			return nil
		})
	}
	if n.nodeAddress != nil {
		n.nodeAddress.Start(s.group, redirecting)
	}
}
