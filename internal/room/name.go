package room

import (
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"strings"

	"github.com/fjord-media/fjord/internal/rules/project"
)

// A name that is no valid id has this prefix and a digest as its id.
const (
	digestPrefix = "lk_"
	digestBytes  = 20
)

// IDOfName is the id of a project's room with a name. Different names have different ids, so a name that has the
// form of a digest, or that would pass for the id of another project's room, is hashed too: otherwise its token
// would open that room.
func IDOfName(of project.ID, name string) ID {
	isDigest := len(name) == len(digestPrefix)+2*digestBytes && strings.HasPrefix(name, digestPrefix)
	id := of.Prefix() + name
	if name != "" && isID(id) && !isDigest && project.Of(id) == of {
		return ID(id)
	}
	sum := sha256.Sum256([]byte(name))
	return ID(of.Prefix() + digestPrefix + hex.EncodeToString(sum[:digestBytes]))
}

// Resolve returns the id of the room that an operator means by an id or a name. A name may follow the prefix of a project.
func Resolve(text string) ID {
	if text == "" || isID(text) {
		return ID(text)
	}
	return IDOfName(project.Of(text), project.Local(text))
}

func isID(text string) bool { return ID(text).Valid() && len(text) <= MaxID }

// NameAttr is a room's name in a log line. Without a name it is empty, and handlers leave it out.
func NameAttr(name string) slog.Attr {
	if name == "" {
		return slog.Attr{}
	}
	return slog.String("room_name", name)
}
