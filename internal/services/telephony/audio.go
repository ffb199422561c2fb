package telephony

import (
	"context"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/endpoint"
	"github.com/fjord-media/fjord/internal/component/sip"
	"github.com/fjord-media/fjord/internal/services/participant"
)

// audio connects a call to the room of one member. A call starts only one at a time.
type audio struct {
	published chan struct{} // closed when the room has the phone's track
	start     chan struct{} // closed by the call; no audio passes before that
	stop      context.CancelFunc
	ended     chan error // gets one value, after the last audio
}

// atOnce is the argument of newAudio for a phone that has nothing to wait for.
func atOnce(context.Context, *component.Seat) {}

// newAudio runs before on the member's endpoint, and then publishes. It ends at stop, or with the member.
func (c *call) newAudio(member *participant.Participant, before func(context.Context, *component.Seat)) *audio {
	stopped, stop := context.WithCancel(member.Context())
	a := &audio{published: make(chan struct{}), start: make(chan struct{}), stop: stop, ended: make(chan error, 1)}

	talk := endpoint.Func(func(ctx context.Context, s *component.Seat) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer run.OnDone(stopped, s.Crash, cancel)()

		before(ctx, s)
		track, err := sip.Publish(s)
		if err != nil {
			return err
		}
		close(a.published)

		select {
		case <-a.start:
			return c.phone.Talk(ctx, track)
		case <-ctx.Done():
			return nil
		}
	})

	end := func(err error) { a.ended <- err }
	if !c.service.options.Group.GoOwned("phone audio", end, func(context.Context) error { end(member.Run(talk, nil)); return nil }) {
		a.ended <- errStopping
	}
	return a
}
