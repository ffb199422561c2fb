package recording

import (
	"time"

	"github.com/fjord-media/fjord/internal/component"
)

// Overwrites is for component.Overwrites. Only an egress starts beside another recording, and its paths have
// no placeholders. A recording without credentials may have any bucket, because it can move to another node.
func (k Kind) Overwrites(room string, given, others component.Options) bool {
	o, other := OptionsOf(given), OptionsOf(others)
	mine, theirs := k.Uploads.Foreign(o.Credentials), k.Uploads.Foreign(other.Credentials)
	if mine != nil && theirs != nil && mine.Bucket != theirs.Bucket {
		return false
	}
	// These times differ in every digit. Check has refused invalid paths.
	own, _ := k.newOrder(o, room, time.Time{})
	early, _ := k.newOrder(other, room, time.Date(1111, 11, 11, 11, 11, 11, 111e6, time.UTC))
	late, _ := k.newOrder(other, room, time.Date(2222, 2, 2, 2, 2, 2, 222e6, time.UTC))
	return sameAtSomeTime(own.Path, early.Path, late.Path) || sameAtSomeTime(own.ImagePrefix, early.ImagePrefix, late.ImagePrefix)
}

// sameAtSomeTime compares a key with two expansions of a template. Where those differ, any digit matches.
func sameAtSomeTime(key, early, late string) bool {
	if key == "" || len(key) != len(early) || len(key) != len(late) {
		return false
	}
	for i := range len(key) {
		ofTime := early[i] != late[i] && '0' <= key[i] && key[i] <= '9'
		if key[i] != early[i] && !ofTime {
			return false
		}
	}
	return true
}
