package participant

import (
	"context"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/endpoint"
	"github.com/fjord-media/fjord/sfu"
)

// openPrivateRoom gives the Kind an endpoint on this node, beside that of the bridge. It precedes the Hello,
// after which tracks arrive.
func (p *Participant) openPrivateRoom() error {
	private, err := p.host.Engine.NewRoom(sfu.RoomOptions{ID: "participant " + p.SID, Logger: p.log})
	if err != nil {
		return err
	}
	p.tasks.Go("private room", func(ctx context.Context) error {
		<-ctx.Done()
		private.Close()
		return nil
	})
	if err := p.addSeat(private, "bridge", func(ctx context.Context, s *component.Seat) {
		p.bridge.Seat = s
		s.Go("tracks", func(context.Context) error { p.bridge.Run(ctx, false); return nil })
	}); err != nil {
		return err
	}
	return p.addSeat(private, p.Peer, sink{p}.TakeSeat)
}

// addSeat returns when take has had the endpoint.
func (p *Participant) addSeat(private *sfu.Room, id string, take func(context.Context, *component.Seat)) error {
	seat := component.NewSeat(component.SeatOptions{Room: string(p.options.Room), ID: id, Type: sfu.TypeSIP, Logger: p.log})
	p.tasks.Go("seat", func(ctx context.Context) error {
		p.end(seat.Run(ctx, private, endpoint.Func(func(ctx context.Context, s *component.Seat) error {
			take(ctx, s)
			p.signal()
			<-ctx.Done()
			return nil
		}), nil))
		return nil
	})
	return p.await(p.life)
}

func (p *Participant) signal() {
	select {
	case p.ready <- struct{}{}:
	default:
	}
}

// await waits for the next signal.
func (p *Participant) await(ctx context.Context) error {
	select {
	case <-p.ready:
		return nil
	case <-p.life.Done():
		return context.Cause(p.life)
	case <-ctx.Done():
		return ctx.Err()
	}
}
