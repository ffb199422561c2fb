package cluster

import "github.com/fjord-media/fjord/cluster/internal/placement"

// Load is one member as placement sees it.
type Load = placement.Load

// Choose picks the member for the next room: the least load, then the fewest
// rooms, then the last of [self | others sorted by name], which is where
// Fishjam 0.6.3 ends on a complete tie. Load is the forwarded tracks plus those
// expected of rooms, creations in flight and peers. With plain, it is only the
// forwarded tracks, as in Fishjam. The order of loads does not matter. It
// reports false when loads is empty.
func Choose(loads []Load, self string, plain bool) (string, bool) {
	return placement.Choose(loads, self, plain)
}
