package room

import (
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"strings"
)

// A name that is no valid id has this prefix and a digest as its id.
const (
	digestPrefix = "lk_"
	digestBytes  = 20
)

// IDOfName is the id of the room with a name. Different names have different ids, so a name that has the
// form of a digest is hashed too: otherwise its token would open another room.
func IDOfName(name string) ID {
	isDigest := len(name) == len(digestPrefix)+2*digestBytes && strings.HasPrefix(name, digestPrefix)
	if isID(name) && !isDigest {
		return ID(name)
	}

	sum := sha256.Sum256([]byte(name))
	return ID(digestPrefix + hex.EncodeToString(sum[:digestBytes]))
}

// Resolve returns the id of the room that an operator means by an id or a name.
func Resolve(text string) ID {
	if text == "" || isID(text) {
		return ID(text)
	}
	return IDOfName(text)
}

func isID(text string) bool { return ID(text).Valid() && len(text) <= MaxID }

// NameAttr is a room's name in a log line. Without a name it is empty, and handlers leave it out.
func NameAttr(name string) slog.Attr {
	if name == "" {
		return slog.Attr{}
	}
	return slog.String("room_name", name)
}
