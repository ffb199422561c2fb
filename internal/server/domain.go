package server

import (
	"context"
	"net/http"
	"time"

	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/internal/base/publicurl"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
	"github.com/fjord-media/fjord/internal/server/domain"
	"github.com/fjord-media/fjord/internal/server/listener"
)

// publicName is what a node runs to obtain the certificate for FJ_DOMAIN. It is zero if it obtains none.
type publicName struct {
	addresses   *domain.Addresses
	certificate *domain.Manager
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
	return err
}

// serve starts the listeners, and then requests the certificate, whose validation needs them.
func (s *server) serve(api, metrics http.Handler) {
	n, redirect := s.domain, listener.RedirectTo(s.cfg.Host)
	if n.certificate != nil {
		s.listeners.UseCertificate(n.certificate.Config())
		// A proxy may redirect or forward an HTTP-01 request to HTTPS.
		api, redirect = n.certificate.Challenges(api), n.certificate.Challenges(redirect)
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
}
