package diagnostics

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component/hls"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// maxNamedFiles keeps a year of nightly backups from filling the report.
const maxNamedFiles = 5

// unusedBackupProblems reveal a restore that has had no effect.
func unusedBackupProblems(_ context.Context, s *Reporter) []overview.Problem {
	unused := s.in.State.UnusedBackups()
	if len(unused) == 0 {
		return nil
	}

	names := strings.Join(unused[:min(len(unused), maxNamedFiles)], ", ")
	if len(unused) > maxNamedFiles {
		names += fmt.Sprintf(" and %d more", len(unused)-maxNamedFiles)
	}
	return []overview.Problem{{
		Severity: overview.SeverityWarning, Kind: overview.KindFolder,
		Text: "This node has restored nothing from " + names + ".",
		Fix:  "To restore a backup, stop the node, and rename the backup to " + s.in.State.Path() + ", which replaces the present state. Otherwise move it elsewhere.",
	}}
}

// otherDiskProblems name the folders of media that FJ_MIN_FREE_DISK and fjord_disk_free_bytes do not cover.
func otherDiskProblems(_ context.Context, s *Reporter) []overview.Problem {
	var folders []string
	if slices.Contains(s.in.Config.ComponentsUsed, room.ComponentRecording) {
		folders = append(folders, recording.Folder, recording.KeptFolder, recording.ExportFolder)
	}
	if slices.Contains(s.in.Config.ComponentsUsed, room.ComponentHLS) {
		folders = append(folders, hls.RecordingsFolder, spool.Folder)
	}

	base := s.in.Config.ResourcesBasePath
	elsewhere := slices.DeleteFunc(folders, func(name string) bool { return !onOtherDevices(base, filepath.Join(base, name)) })
	if len(elsewhere) == 0 {
		return nil
	}
	return []overview.Problem{{
		Severity: overview.SeverityWarning, Kind: overview.KindFolder,
		Text: fmt.Sprintf("The node watches only the free space of %s, so nothing warns before another disk fills, which has: %s.", base, strings.Join(elsewhere, ", ")),
		Fix:  "Stop the node, move the whole folder to one disk, and set FJ_RESOURCES_BASE_PATH to it.",
	}}
}

// onOtherDevices follows symbolic links. It is false if a folder is missing.
func onOtherDevices(a, b string) bool {
	var first, second syscall.Stat_t
	return syscall.Stat(a, &first) == nil && syscall.Stat(b, &second) == nil && first.Dev != second.Dev
}
