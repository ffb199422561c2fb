package server

import (
	"errors"
	"time"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
)

// clusterView adds to the reports of GET /cluster the requests that change this node.
type clusterView struct {
	*diagnostics.Reporter
	s *server
}

// Drain begins to drain this node.
func (v clusterView) Drain(wait time.Duration) error {
	v.s.drainer.begin(wait, false)
	return nil
}

// CanMoveCalls implements httpapi.Mover.
func (v clusterView) CanMoveCalls() bool {
	_, spans := v.s.cluster.Spanning()
	return spans
}

// MoveCalls implements httpapi.Mover.
func (v clusterView) MoveCalls() { v.s.cluster.BeginMoves() }

// Forget dismisses a lost node.
func (v clusterView) Forget(name string) error {
	err := v.s.cluster.Forget(name)
	switch {
	case errors.Is(err, cluster.ErrUnknownNode):
		return httpapi.ErrUnknownNode
	case errors.Is(err, cluster.ErrLinkedNode):
		return httpapi.ErrLinkedNode
	}
	return err
}

// Undrain takes that back.
func (v clusterView) Undrain() error {
	err := v.s.drainer.undo()
	if err == nil {
		v.s.remover.cancel()
	}
	return err
}

func (s *server) newReporter() *diagnostics.Reporter {
	f := s.frontend
	return diagnostics.New(diagnostics.Inputs{
		Logger: s.log.Slog("sfu"), Config: s.cfg, Version: s.version, Started: s.began, Ready: s.ready, OldToken: &s.oldToken,
		Cluster: func() *cluster.Cluster { return s.cluster }, Node: s.node, Rooms: s.rooms,
		Media: f.media, Monitor: f.monitor, TLSName: f.tlsName, Uploads: f.recordings.Uploads, Webhooks: f.delivery.Hooks,
		Certificate: s.domain.certificate, Addresses: s.mediaAddresses, State: s.state, Stateless: s.stateless, Disk: s.disk,
		CookieSigns: s.keys.CookieSigns,
	})
}
