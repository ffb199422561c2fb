package hls

import (
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

// defaultSegmentDuration is LiveKit's, in seconds.
const defaultSegmentDuration = 4

// layout has the names and the length that an egress has asked for. It is part of the format segments-1.
type layout struct {
	Playlist  string `json:"playlist"`      // its key
	Live      string `json:"live,omitzero"` // the key of the live playlist, in the same folder; "": there is none
	Prefix    string `json:"prefix"`        // of segments, relative to that folder
	Timestamp bool   `json:"timestamp,omitzero"`
	Seconds   int    `json:"seconds"`
}

func layoutOf(o component.Options) layout {
	return layout{
		Playlist: o.Text("playlist"), Live: o.Text("livePlaylist"), Prefix: o.Text("segmentPrefix"),
		Timestamp: o.Is("timestampSuffix"), Seconds: o.Or("segmentDuration", defaultSegmentDuration),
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

func (l layout) segmentName(e entry) string {
	if l.Timestamp {
		return fmt.Sprintf("%s_%s%03d.m4s", l.Prefix, time.UnixMilli(e.begun).UTC().Format("20060102150405"), e.begun%1000)
	}
	return fmt.Sprintf("%s_%05d.m4s", l.Prefix, e.number)
}

func (l layout) initName(e entry) string { return fmt.Sprintf("%s_init_%05d.mp4", l.Prefix, e.init) }

// sharesKey reports whether two egresses would replace each other's files in one bucket.
func (l layout) sharesKey(other layout) bool {
	isOwn := func(playlist string) bool { return playlist != "" && (playlist == l.Playlist || playlist == l.Live) }
	return isOwn(other.Playlist) || isOwn(other.Live) || l.key(l.Prefix+"_") == other.key(other.Prefix+"_")
}

var keepSlashes = strings.NewReplacer("%2F", "/", "+", "%20")

// uriOf also escapes ":", which would end a scheme, and "+", which S3 reads as a space.
func uriOf(name string) string { return keepSlashes.Replace(url.QueryEscape(name)) }
