package component

import "github.com/fjord-media/fjord/sfu"

// TrackKey tells the tracks of a room apart. The id alone does not, because several peers may give their tracks the same.
func TrackKey(t *sfu.Track) string { return t.Owner() + " " + t.ID() }
