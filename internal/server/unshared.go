package server

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"path/filepath"
	"slices"

	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/services/diskcopy"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// sourcesFolder has the files of the component "file", below FJ_RESOURCES_BASE_PATH.
const sourcesFolder = "file_component_sources"

func (s *server) newDisk() *diskcopy.Disk {
	d := &diskcopy.Disk{
		Root: s.cfg.ResourcesBasePath, Sources: filepath.Join(s.cfg.ResourcesBasePath, sourcesFolder), Address: s.cfg.Host, Space: s.spaceForCopies,
		Library: s.frontend.recordings, Archive: s.archive, Cluster: &s.nodes, Draining: s.rooms.Draining, Group: s.group, Logger: s.main,
	}
	s.archive.Own.OpenAny = d.Open
	d.Clean()
	return d
}

// spaceForCopies leaves as much free as a new recording needs.
func (s *server) spaceForCopies() int64 {
	return int64(min(s.disk.Space().Spare(diskspace.Low), math.MaxInt64))
}

// inventory is what would be lost with this node's disk.
type inventory struct {
	diskcopy.Survey
	list []overview.Unshared
}

// takeInventory marks as pending what a drain will still take care of, unless drained is set.
func (r *remover) takeInventory(ctx context.Context, drained bool) (inventory, error) {
	s := r.s
	survey, err := r.disk.Survey(ctx)
	if err != nil {
		return inventory{}, err
	}
	inv := inventory{Survey: survey}
	var staying []string
	for _, n := range survey.Nodes {
		if n.Stays {
			staying = append(staying, n.Name)
		}
	}
	inv.list = slices.Concat(s.unsharedKeys(ctx, staying), s.delivery.Unshared(ctx, staying), s.unsharedRecords(ctx, staying), s.unsharedUploads(drained))
	for _, id := range s.frontend.ledger.Owed() {
		text := "the meeting file or final notification of a recording of room " + id
		inv.list = append(inv.list, overview.Unshared{Kind: overview.UnsharedNotification, Text: text, Pending: !drained})
	}
	for _, id := range slices.Sorted(slices.Values(s.persistentRooms())) {
		inv.list = append(inv.list, overview.Unshared{Kind: overview.UnsharedRoom, Text: fmt.Sprintf("persistent room %s, with its invitations and stream keys", id)})
	}
	for _, i := range survey.Unshared {
		u := overview.Unshared{Kind: i.Kind, Text: i.String(), Bytes: i.Bytes, Copyable: i.Kind != overview.UnsharedSource}
		switch {
		case drained:
		case i.Kind == overview.UnsharedRecording:
			u.Pending = store.AwaitsUpload(i.Path)
		case i.Kind == overview.UnsharedStream: // its next run collects it
			u.Pending = s.spans() && len(staying) > 0 && s.frontend.streams.Appends(i.Room)
		}
		inv.list = append(inv.list, u)
	}
	return inv, nil
}

func (s *server) unsharedUploads(drained bool) (list []overview.Unshared) {
	for _, up := range s.frontend.uploads.Status() {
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

// unsharedKeys are the signing keys that no setting gives, and that no node which stays accepts.
func (s *server) unsharedKeys(ctx context.Context, staying []string) (list []overview.Unshared) {
	stored := s.keys.marks()
	if s.restartedAt == 0 { // otherwise the key in use is a generated one
		stored = stored[s.keys.inUse:]
	}
	for _, node := range staying {
		if len(stored) == 0 {
			break
		}
		offer, advertised := keyOffer{}, s.cluster.KeysOf(node)
		if response, err := s.cluster.AskNode(ctx, node, questionSigningKeys, nil); err == nil {
			_ = json.Unmarshal(response, &offer) // without it, the advertised keys count
		}
		stored = slices.DeleteFunc(stored, func(mark string) bool {
			_, offered := offer[mark]
			return offered || slices.Contains(advertised, mark)
		})
	}
	for range stored {
		list = append(list, overview.Unshared{Kind: overview.UnsharedKey, Text: "a signing key that Fjord has generated or derived, without which its links and tokens are invalid"})
	}
	return list
}
