package segments

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"strings"
	"time"
)

// layout has the names and the length that an egress has asked for. It is part of the format segments-2.
type layout struct {
	Playlist  string `json:"playlist"`      // its key
	Live      string `json:"live,omitzero"` // the key of the live playlist, in the same folder; "": there is none
	Prefix    string `json:"prefix"`        // of segments, relative to that folder
	Timestamp bool   `json:"timestamp,omitzero"`
	Seconds   int    `json:"seconds"`
	// Transport says that the segments are MPEG-TS, and not fragmented MP4.
	Transport bool `json:"mpegts,omitzero"`
	// KeepExisting says that no playlist of an earlier egress may be replaced.
	KeepExisting bool `json:"keepExisting,omitzero"`
}

func layoutOf(o Options) layout {
	l := fragmentedLayoutOf(o)
	if o.TransportPlaylist != "" {
		l.Playlist, l.Live, l.Transport = o.TransportPlaylist, o.TransportLivePlaylist, true
	}
	return l
}

// fragmentedLayoutOf is the layout of an egress whose previous run has written fragmented MP4.
func fragmentedLayoutOf(o Options) layout {
	return layout{
		Playlist: o.Playlist, Live: o.LivePlaylist, Prefix: o.SegmentPrefix,
		Timestamp: o.TimestampSuffix, Seconds: o.SegmentDuration, KeepExisting: o.KeepExisting,
	}
}

func (l layout) check() error {
	isPlain := func(key string) bool { return filepath.IsLocal(key) && path.Clean(key) == key }
	switch {
	case !isPlain(l.Playlist), !isPlain(l.Prefix + "_"):
		return errors.New("playlist or segmentPrefix leaves its folder")
	case l.Live != "" && (!isPlain(l.Live) || l.Live == l.Playlist || path.Dir(l.Live) != path.Dir(l.Playlist)):
		return errors.New("livePlaylist must be another name in the folder of playlist")
	}
	return nil
}

func (l layout) duration() time.Duration { return time.Duration(l.Seconds) * time.Second }

// key is that of a name in a playlist.
func (l layout) key(name string) string { return path.Join(path.Dir(l.Playlist), name) }

// The stored state has only the numbers and flags from which these names are made, so they are part of its format.

// stamp is a time in a name.
func stamp(unixMilli int64) string {
	return fmt.Sprintf("%s%03d", time.UnixMilli(unixMilli).UTC().Format("20060102150405"), unixMilli%1000)
}

// naming gives the objects of one egress their names. The time of its first sample makes the second names
// unique, which objects get whose requested names belong to others.
type naming struct {
	layout
	zero   int64
	writer string // the line of writerTag
}

func (n naming) prefixOf(e entry) string {
	if e.apart {
		return n.Prefix + "_" + stamp(n.zero)
	}
	return n.Prefix
}

func (n naming) segmentName(e entry) string {
	extension := ".m4s"
	if n.Transport {
		extension = ".ts"
	}

	if n.Timestamp {
		return n.prefixOf(e) + "_" + stamp(e.begun) + extension
	}
	return fmt.Sprintf("%s_%05d%s", n.prefixOf(e), e.number, extension)
}

func (n naming) initName(e entry) string {
	return fmt.Sprintf("%s_init_%05d.mp4", n.prefixOf(e), e.init)
}

func withSuffix(playlist, suffix string) string {
	if playlist == "" {
		return ""
	}
	return strings.TrimSuffix(playlist, ".m3u8") + "_" + suffix + ".m3u8"
}

func (n naming) secondKey(playlist string) string { return withSuffix(playlist, stamp(n.zero)) }

// untilKey is that of a further playlist with some entries.
func (n naming) untilKey(list entries) string {
	return withSuffix(n.Playlist, fmt.Sprintf("until_%05d", list[len(list)-1].number))
}

// sharesKey reports whether two egresses would replace each other's files in one bucket.
func (l layout) sharesKey(other layout) bool {
	isOwn := func(playlist string) bool { return playlist != "" && (playlist == l.Playlist || playlist == l.Live) }
	return isOwn(other.Playlist) || isOwn(other.Live) || l.key(l.Prefix+"_") == other.key(other.Prefix+"_")
}

var keepSlashes = strings.NewReplacer("%2F", "/", "+", "%20")

// uriOf also escapes ":", which would end a scheme, and "+", which S3 reads as a space.
func uriOf(name string) string { return keepSlashes.Replace(url.QueryEscape(name)) }
