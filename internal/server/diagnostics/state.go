package diagnostics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/base/sandbox"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// stateProblems say that the node has no state file, or cannot write to it.
func stateProblems(_ context.Context, s *Reporter) []overview.Problem {
	if s.in.Stateless != nil {
		return []overview.Problem{{
			Severity: overview.SeverityError, Kind: overview.KindState,
			Text: "This node runs in memory, so a restart ends its rooms, and invitations, stream keys and all else that must outlast one get 503: " + s.in.Stateless.Error() + ".",
			Fix:  cmp.Or(sandbox.Advice(s.in.Config.ResourcesBasePath, s.in.Stateless), "Set FJ_RESOURCES_BASE_PATH to a writable folder, and restart the node."),
		}}
	}
	err := s.in.State.Err()
	if err == nil {
		err = s.in.State.Unwritable()
	}
	if err == nil {
		return nil
	}
	fix := "Free space on that disk, or repair it. The node retries every second."
	switch {
	case errors.Is(err, statestore.ErrDetached):
		fix = "Move the file back. Or run 'fjord backup' before the node stops, and restore that copy."
	case errors.Is(err, statestore.ErrBroken):
		fix = "Restart the node. If it then refuses the file, restore a backup."
	}
	effect := "Changes of persistent rooms get 503"
	if cfg := s.in.Config; cfg.Dist.Enabled && cfg.RoomRouting == config.RoutingSpanning {
		effect = "This node hands its rooms to nodes that can write, and takes no new ones"
	} else if cfg.Dist.Enabled {
		effect = "This node leaves new rooms to the others, and changes of its persistent rooms get 503"
	}
	return []overview.Problem{{
		Severity: overview.SeverityError, Kind: overview.KindState,
		Text: effect + ", because the state file cannot be written: " + err.Error() + ".",
		Fix:  fix,
	}}
}

// recordProblems say that a change of the key has hidden stored records.
func recordProblems(_ context.Context, s *Reporter) []overview.Problem {
	if s.in.UnreadableRecords == nil {
		return nil
	}
	counts := s.in.UnreadableRecords()
	if len(counts) == 0 {
		return nil
	}
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		kinds = append(kinds, fmt.Sprintf("%s: %d", kind, counts[kind]))
	}
	return []overview.Problem{{
		Severity: overview.SeverityWarning, Kind: overview.KindState,
		Text: "This node cannot read some stored records, because another key has encrypted them (" + strings.Join(kinds, ", ") + ").",
		Fix:  "Set FJ_SECRET_KEY_BASE_OLD to the previous key, or FJ_CLUSTER_SECRET_OLD if you have replaced that secret, and restart the node.",
	}}
}
