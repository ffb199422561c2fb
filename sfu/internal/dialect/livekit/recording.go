package livekit

import (
	"time"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

// Recorders are usually hidden, and no other session learns of a hidden participant. So it announces
// itself periodically, and the announcement expires however its session ends.
const (
	recordingPeriod = time.Second
	recordingLife   = 4 * time.Second
)

// recording gives active_recording to the clients of a room with a hidden recorder.
type recording struct {
	call       *call
	announcing bool
	rounds     int // only the timer of the newest counts

	Active bool
}

// announce starts the announcements if the client is a hidden recorder.
func (r *recording) announce() {
	c := r.call
	if r.announcing || !c.self.Identity.Hidden || !lk.Records(c.self.endpoint().Describe(c.self.Profile)) {
		return
	}
	r.announcing = true
	if !c.move.frozen {
		_ = c.session.SendPacket(dialect.Packet{Control: true, Payload: lk.Command{Records: true}.Encode()}) // the next period repeats it
	}
	c.session.After(recordingPeriod, func() {
		r.announcing = false
		r.announce()
	})
}

// announced takes that of another session.
func (r *recording) announced() {
	r.rounds++
	round := r.rounds
	r.call.session.After(recordingLife, func() {
		if r.rounds == round {
			r.set(false)
		}
	})
	r.set(true)
}

func (r *recording) set(active bool) {
	if r.Active != active {
		r.Active = active
		r.call.roster.tellRoom()
	}
}

// arrived starts the timers after a move.
func (r *recording) arrived() {
	if r.announce(); r.Active {
		r.announced()
	}
}
