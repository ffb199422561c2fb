package server

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/config"
	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/services/archive"
)

// newArchive connects the recordings of this node with those of the others.
func (s *server) newArchive() *archive.Archive {
	return &archive.Archive{
		Own: archive.Node{
			Name: s.name(), Address: s.cfg.Host, Library: archiveLibrary{s.frontend.recordings}, Continued: s.frontend.continuedRecordings,
			Streams: filepath.Join(s.cfg.ResourcesBasePath, hls.RecordingsFolder), Pending: store.AwaitsUpload,
			Live: s.frontend.streams.Appends, Earlier: s.frontend.streams.HasEarlier,
		},
		Nodes: &s.nodes, Spanning: s.cfg.RoomRouting == config.RoutingSpanning, Logger: s.log.Slog("http"),
		Down: s.downNodes, Routed: s.cfg.RoomRouting != config.RoutingOff,
		Connected: func(node string) bool {
			return slices.ContainsFunc(s.cluster.Peers(), func(p cluster.PeerStatus) bool { return p.Node == node && p.State == cluster.Up })
		},
		Removed: func(node string) bool { return s.cluster.IsRemoved(node) },
		OlderStreams: func(ctx context.Context, node string) ([]string, error) {
			ids, err := s.cluster.StoredStreamsOf(ctx, node)
			return ids, archiveError(err)
		},
	}
}

// downNodes are those that fjord check reports as missing, and listed nodes that have shut down.
func (s *server) downNodes() (names []string) {
	if s.node == nil {
		return nil
	}
	for _, p := range s.cluster.Peers() {
		if p.Missing || p.Left && p.Wanted && p.State != cluster.Up {
			names = append(names, p.Node)
		}
	}
	return names
}

// archiveLibrary implements archive.Library.
type archiveLibrary struct{ *recording.Library }

func (l archiveLibrary) List() ([]archive.Recording, error) {
	stored, err := l.Library.List()
	list := make([]archive.Recording, len(stored))
	for i, s := range stored {
		list[i] = archive.Recording{Room: s.Room, Part: s.Part, Started: s.Started, State: archive.State(s.State)}
		for _, f := range s.Files {
			list[i].Files = append(list[i].Files, archive.File(f))
		}
	}
	return list, err
}

func (l archiveLibrary) Delete(room, part string) error {
	err := l.Library.Delete(room, part)
	if errors.Is(err, recording.ErrRunning) {
		return archive.ErrRunning
	}
	return err
}

func archiveError(err error) error {
	if errors.Is(err, cluster.ErrUnknownQuestion) {
		return archive.ErrUnsupported
	}
	return err
}
