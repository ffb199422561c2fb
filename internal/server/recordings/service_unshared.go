package recordings

import (
	"context"
	"fmt"
	"math"
	"path/filepath"
	"time"

	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/services/diskcopy"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// SourcesFolder has the files of the component "file", below FJ_RESOURCES_BASE_PATH.
const SourcesFolder = "file_component_sources"

// collectRate, in bytes per second, is the least that a removal expects of a stream's next run.
const collectRate = 500_000

func (s *Service) newDisk() *diskcopy.Disk {
	d := &diskcopy.Disk{
		Root: s.opts.Config.ResourcesBasePath, Sources: filepath.Join(s.opts.Config.ResourcesBasePath, SourcesFolder), Address: s.opts.Config.Host, Space: s.spaceForCopies,
		Library: s.Library, Archive: s.Archive, Cluster: s.opts.Nodes, Draining: s.opts.Draining, Group: s.opts.Group, Logger: s.main,
	}
	s.Archive.Own.OpenAny, s.Archive.Own.Digest = d.Open, d.StreamDigest
	d.Clean()
	return d
}

// spaceForCopies leaves as much free as a new recording needs.
func (s *Service) spaceForCopies() int64 {
	return int64(min(s.opts.Disk.Space().Spare(diskspace.Low), math.MaxInt64))
}

// Unshared lists the uploads, notifications and files that would be lost with this node's disk. It marks as
// pending what a drain will still take care of, unless drained is set.
func (s *Service) Unshared(survey diskcopy.Survey, staying []string, drained bool) []overview.Unshared {
	list := s.unsharedUploads(drained)
	for _, id := range s.Ledger.Owed() {
		text := "the meeting file or final notification of a recording of room " + id
		list = append(list, overview.Unshared{Kind: overview.UnsharedNotification, Text: text, Pending: !drained})
	}
	for _, i := range survey.Unshared {
		u := overview.Unshared{Kind: i.Kind, Text: i.String(), Bytes: i.Bytes, Copyable: i.Kind != overview.UnsharedSource}
		switch {
		case drained:
		case i.Kind == overview.UnsharedRecording:
			u.Pending = store.AwaitsUpload(i.Path)
		case i.Kind == overview.UnsharedStream: // its next run collects it
			u.Pending = s.opts.Spans && len(staying) > 0 && s.Streams.Appends(i.Room)
		}
		list = append(list, u)
	}
	return list
}

func (s *Service) unsharedUploads(drained bool) (list []overview.Unshared) {
	for _, up := range s.Uploads.Status() {
		if !store.AwaitsUpload(up.Folder) {
			continue
		}
		text := "unfinished upload of " + up.Folder
		if up.Failure != nil {
			text += fmt.Sprintf(" (%v)", up.Failure)
		}
		list = append(list, overview.Unshared{Kind: overview.UnsharedUpload, Text: text, Pending: !drained && !up.Refused})
	}
	return list
}

// AwaitCollection waits for other nodes to collect the streams that have moved, and stores what they leave.
func (s *Service) AwaitCollection(ctx context.Context) {
	s.served.awaitCollection(ctx, collectTime+time.Duration(s.Streams.Leftovers.Size()/collectRate)*time.Second)
	if ctx.Err() == nil {
		s.Streams.Leftovers.StoreApart(func(string) bool { return true })
	}
}

// Relocate notifies the other nodes of where the copies of this node's recordings are.
func (s *Service) Relocate(ctx context.Context, survey diskcopy.Survey) {
	for _, h := range survey.Held {
		s.Ledger.Relocate(h.Room, h.Part, h.By.Name, h.By.Address)
	}
	s.Ledger.Sync(ctx, s.opts.Nodes, time.Now())
}
