package room

import "time"

// Presence is the time for which a connection is known to have lasted so far.
type Presence struct {
	ID           string // as in Connection
	Room         ID
	Since, Until time.Time
}
