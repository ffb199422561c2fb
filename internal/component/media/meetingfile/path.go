package meetingfile

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

const (
	// maxPath and maxName leave room for suffixes within the limits of S3 and of file systems.
	maxPath = 960
	maxName = 220
)

// Names are the values of a template's placeholders, which are LiveKit's.
type Names struct {
	RoomName, RoomID string
	Time             time.Time
	// An empty one of these leaves its placeholder in the path, as LiveKit does.
	Identity, TrackID, TrackType, TrackSource string
	// Default is the template of a name that is left out; "": the room's name and the time.
	Default string
}

// Path expands the template of a file's path. The result ends with an extension such as ".mp4".
func (n Names) Path(template, extension string) (string, error) {
	expanded, err := n.Prefix(template)
	return WithoutExtension(expanded) + extension, err
}

// WithoutExtension removes the extension of a media file or a playlist, and no other.
func WithoutExtension(name string) string {
	if own := path.Ext(name); slices.Contains([]string{".mp4", ".ogg", ".webm", ".mp3", ".ts", ".m3u8", ".ivf", ".jpeg", ".raw"}, own) {
		return strings.TrimSuffix(name, own)
	}
	return name
}

// Prefix expands a template. The result never leaves the folder that the template names, whatever
// the room's name or an identity is. "{{" stands for "{".
func (n Names) Prefix(template string) (string, error) {
	if template = strings.TrimSpace(template); template == "" || strings.HasSuffix(template, "/") {
		template += cmp.Or(n.Default, "{room_name}-{time}")
	}
	if slices.Contains(strings.FieldsFunc(template, isSeparator), "..") {
		return "", errors.New("must not contain '..' as a folder")
	}
	at := n.Time.UTC()
	expanded := strings.NewReplacer(
		"{{", "{", "{room_name}", printable(n.RoomName), "{room_id}", n.RoomID, "{time}", at.Format("2006-01-02T150405"),
		"{utc}", fmt.Sprintf("%s%03d", at.Format("20060102150405"), at.Nanosecond()/1e6),
		"{publisher_identity}", cmp.Or(printable(n.Identity), "{publisher_identity}"), "{track_id}", cmp.Or(n.TrackID, "{track_id}"),
		"{track_type}", cmp.Or(n.TrackType, "{track_type}"), "{track_source}", cmp.Or(n.TrackSource, "{track_source}"),
	).Replace(strings.TrimPrefix(template, "./"))
	names := strings.Split(expanded, "/")
	for i, name := range names {
		switch {
		case name == "." || name == "..":
			names[i] = strings.Repeat("_", len(name))
		case len(name) > maxName:
			return "", fmt.Errorf("must have at most %d bytes between two slashes", maxName)
		}
	}
	if len(expanded) > maxPath || !utf8.ValidString(expanded) || printable(expanded) != expanded {
		return "", fmt.Errorf("must be text of at most %d bytes without control characters and backslashes", maxPath)
	}
	return strings.Join(names, "/"), nil
}

// Key is an expanded path as a relative one.
func Key(expanded string) string { return strings.TrimPrefix(path.Clean("/"+expanded), "/") }

// Literal is the template that expands to a path. Its "./" keeps a leading space.
func Literal(expanded string) string { return "./" + strings.ReplaceAll(expanded, "{", "{{") }

func isSeparator(r rune) bool { return r == '/' || r == '\\' }

func printable(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\\' {
			return '_'
		}
		return r
	}, name)
}
