// Package spool has the directories into which streams and egresses write their segments. When a component moves or
// its node restarts, its next run collects the directories of the earlier ones.
package spool

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/fjord-media/fjord/internal/base/durable"
)

// Folder has the directories that are deleted after their streams or uploads, below the resources.
const Folder = "temporary_hls"

// Track is what the released Fishjam image calls its media playlist.
const Track = "g2QABXZpZGVv"

// The lists of a directory's segments: the playlists of a stream, or the manifest of an egress.
const (
	IndexName    = "index.m3u8"
	MediaName    = Track + ".m3u8"
	ManifestName = "egress.json"
)

// InitName is the file of an init segment.
func InitName(n int) string { return fmt.Sprintf("muxed_header_%s_part_%d.mp4", Track, n) }

// SegmentName is the file of a media segment.
func SegmentName(n int) string { return fmt.Sprintf("muxed_segment_%d_%s.m4s", n, Track) }

// isCollected is false for the journal, which has secrets.
func isCollected(name string) bool {
	isMedia := strings.HasPrefix(name, "muxed_") && filepath.Base(name) == name
	return isMedia || name == IndexName || name == MediaName || name == ManifestName
}

// WriteMedia writes a whole media file. A stream that is only for live viewers does not wait for the disk.
func WriteMedia(name string, data []byte, stored bool) error {
	if stored {
		return durable.WriteFile(name, data, 0o644)
	}
	err := os.WriteFile(name, data, 0o644)
	if err != nil {
		_ = os.Remove(name)
	}
	return err
}
