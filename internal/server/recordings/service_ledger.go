package recordings

import (
	"context"
	"io"
	"slices"

	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/component/storage/ledger"
	"github.com/fjord-media/fjord/internal/services/archive"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// openLedger must precede the first outcome of an upload.
func (s *Service) openLedger() {
	s.joiner = recording.Joiner{
		Library: s.Library, Uploads: s.Uploads, Progress: s.opts.Progress, Logger: s.opts.Logger.Slog("room"),
		Open: func(ctx context.Context, room, part, name string) (io.ReadSeekCloser, error) {
			return s.Archive.Open(ctx, room, part, name)
		},
		Space: func() (spare, free uint64) {
			space := s.opts.Disk.Space()
			return space.Spare(diskspace.Critical), space.Free
		},
		Responds: func(node string) bool {
			return node == "" || node == s.opts.Nodes.Self().Node || slices.ContainsFunc(s.opts.Nodes.Others(), func(r nodes.Run) bool { return r.Node == node })
		},
	}
	s.Ledger.Open(ledger.Options{
		Root: s.opts.Config.ResourcesBasePath, Node: s.opts.Nodes.Self().Node, Address: s.opts.Config.Host, Uploads: s.Uploads,
		Stored: s.Library.Has, Report: s.RecordingOutcome, Logger: s.opts.Logger.Slog("room"),
		Joiner: s.joiner,
	})
}

// continuedRecordings implements archive.Node.Continued.
func (s *Service) continuedRecordings(room string) (list []archive.Recording) {
	for _, m := range s.Ledger.Manifests(room) {
		first := m.Parts[0].Name
		r := archive.Recording{Room: m.Room, Component: m.Component, Part: first, Started: recording.Started(first), State: archive.Running}
		if m.Ended() {
			r.State = archive.Finished
		}
		for _, p := range m.Parts {
			part := archive.Part{Name: p.Name, Node: p.Node, Started: recording.Started(p.Name), State: archive.Unavailable, Location: p.Location, Relocations: p.Relocations}
			if p.Uploaded {
				part.State = archive.Uploaded
			}
			if m.Shown(p) {
				r.Parts = append(r.Parts, part)
			}
		}
		list = append(list, r)
	}
	return list
}
