package span

import (
	"time"

	"github.com/fjord-media/fjord/room"
)

// closer is what Webhooks may have besides. It sends the closing events that earlier runs have not sent.
// Its methods are called with s.mu held.
type closer interface {
	// Expired takes the rooms that the disk had, but that are no longer persistent.
	Expired([]room.ID)
	// Precede comes before an event that this node reports. since is replica.Replica.Since.
	Precede(e room.Event, since time.Time)
	// Stopped says that a node which stays has the rooms, or with last that all connections are closed.
	Stopped(last bool)
	// Interrupted is called instead of Stopped if rooms or connections may lack their closing events.
	Interrupted()
}

type noCloser struct{}

func (noCloser) Expired([]room.ID) {}

func (noCloser) Precede(room.Event, time.Time) {}

func (noCloser) Stopped(bool) {}

func (noCloser) Interrupted() {}

func (s *shared) closer() closer {
	if c, ok := s.opts.Webhooks.(closer); ok {
		return c
	}
	return noCloser{}
}
