package main

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/internal/archive"
	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/component/store"
)

// newArchive connects the recordings of this node with those of the others.
func (s *server) newArchive() *archive.Archive {
	return &archive.Archive{
		Own: archive.Node{
			Name: s.name(), Address: s.cfg.Host,
			Streams: filepath.Join(s.cfg.ResourcesBasePath, hls.RecordingsFolder), Live: s.frontend.streams.Live, Pending: store.Pending,
		},
		Peers: archivePeers{s}, Spanning: s.cfg.RoomRouting == config.RoutingSpanning, Logger: s.log.Slog("http"),
	}
}

// archivePeers implements archive.Peers.
type archivePeers struct{ s *server }

func (p archivePeers) AskAll(ctx context.Context, question string, args []byte) (replies []archive.Reply) {
	for _, a := range p.s.cluster.Ask(ctx, question, args) {
		if errors.Is(a.Err, cluster.ErrUnknownQuestion) {
			a.Err = archive.ErrUnsupported
		}
		replies = append(replies, archive.Reply{Node: a.Node, Body: a.JSON, Err: a.Err})
	}
	return replies
}

func (p archivePeers) Ask(ctx context.Context, node, question string, args []byte) ([]byte, error) {
	return p.s.cluster.AskNode(ctx, node, question, args)
}
