package meetingfile

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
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
	// suffixRoom is what the values of placeholders leave free of those limits, for a time and an extension.
	suffixRoom = 30
	// hashBytes of a value's SHA-256 stand for what a name cannot have of it.
	hashBytes = 6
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
	expanded, err := n.expand(WithoutExtension(n.complete(template))) // an identity may end like a file
	return expanded + extension, err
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
func (n Names) Prefix(template string) (string, error) { return n.expand(n.complete(template)) }

// complete adds the default name to a template that has none.
func (n Names) complete(template string) string {
	if template = strings.TrimSpace(template); template == "" || strings.HasSuffix(template, "/") {
		template += cmp.Or(n.Default, "{room_name}-{time}")
	}
	return template
}

func (n Names) expand(template string) (string, error) {
	if slices.Contains(strings.FieldsFunc(template, isSeparator), "..") {
		return "", errors.New("must not contain '..' as a folder")
	}

	expanded := n.replace(template, math.MaxInt)
	for kept := maxName / 2; kept > 0 && !fits(expanded, suffixRoom); kept /= 2 {
		expanded = n.replace(template, kept)
	}
	switch {
	case len(expanded) > maxPath || !utf8.ValidString(expanded) || printable(expanded) != expanded:
		return "", fmt.Errorf("must be text of at most %d bytes without control characters and backslashes", maxPath)
	case !fits(expanded, 0):
		return "", fmt.Errorf("must have at most %d bytes between two slashes", maxName)
	}

	names := strings.Split(expanded, "/")
	for i, name := range names {
		if name == "." || name == ".." {
			names[i] = strings.Repeat("_", len(name))
		}
	}
	return strings.Join(names, "/"), nil
}

// replace keeps at most some bytes of the room's name and of the identity.
func (n Names) replace(template string, kept int) string {
	at := n.Time.UTC()
	return strings.NewReplacer(
		"{{", "{", "{room_name}", inPath(n.RoomName, kept), "{room_id}", inPath(n.RoomID, kept), "{time}", at.Format("2006-01-02T150405"),
		"{utc}", fmt.Sprintf("%s%03d", at.Format("20060102150405"), at.Nanosecond()/1e6),
		"{publisher_identity}", cmp.Or(inPath(n.Identity, kept), "{publisher_identity}"), "{track_id}", cmp.Or(n.TrackID, "{track_id}"),
		"{track_type}", cmp.Or(n.TrackType, "{track_type}"), "{track_source}", cmp.Or(n.TrackSource, "{track_source}"),
	).Replace(strings.TrimPrefix(template, "./"))
}

// fits reports whether a path stays some bytes below the limits.
func fits(expanded string, spare int) bool {
	isLong := func(name string) bool { return len(name)+spare > maxName }
	return len(expanded)+spare <= maxPath && !slices.ContainsFunc(strings.Split(expanded, "/"), isLong)
}

// inPath is a value as it is, if a path keeps all of it. Any other has a hash, so that different values give different paths.
func inPath(value string, kept int) string {
	isShort := len(value)-(2*hashBytes+1) <= kept // the hash would not make it shorter
	if value == "" || (isShort && isPlain(value)) {
		return value
	}
	return hashed(value, kept)
}

// isPlain reports whether a value outlasts the cleaning of a path, and makes no folder with the name of another file.
func isPlain(value string) bool {
	names := strings.Split(value, "/")
	for i, name := range names {
		isFolder := i < len(names)-1
		if name == "" || name == "." || name == ".." || (isFolder && WithoutExtension(name) != name) {
			return false
		}
	}
	return printable(value) == value && !strings.HasSuffix(value, " ")
}

func hashed(value string, kept int) string {
	shown := strings.ReplaceAll(printable(value), "/", "_")
	shown = strings.ToValidUTF8(shown[:min(len(shown), kept)], "")
	sum := sha256.Sum256([]byte(value))
	return fmt.Sprintf("%s-%x", shown, sum[:hashBytes])
}

// WithoutFolders changes the values so that their slashes make no folders.
func (n Names) WithoutFolders() Names {
	for _, value := range []*string{&n.RoomName, &n.Identity} {
		if strings.Contains(*value, "/") {
			*value = hashed(*value, math.MaxInt)
		}
	}
	return n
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
