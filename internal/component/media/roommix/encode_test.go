package roommix

import (
	"context"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/sfu"
)

// lastUnit is a component that notes where its encoded mix ends.
type lastUnit struct {
	component.Kind
	opus                 bool
	from, until, stopped int64
}

func (u *lastUnit) Run(ctx context.Context, s *component.Seat, o component.Options) error {
	mix, err := NewEncoded(component.Decode(o, component.Encoding{}), u.opus)
	if err != nil {
		return err
	}

	defer func() { u.stopped = s.Now() }()
	return mix.Run(ctx, s, Broadcast(Batched), func(_ []byte, at int64, d time.Duration) error {
		u.from, u.until = at, at+int64(d)
		return nil
	})
}

func TestEncodedMixLastsUntilItsStop(t *testing.T) {
	for _, opus := range []bool{false, true} {
		for length := 300 * ms; length < 400*ms; length += 7 * ms {
			simulate(t, func(l *lab) {
				ctx, cancel := context.WithTimeout(l.Context(), length)
				defer cancel()

				u := lastUnit{opus: opus}
				if err := component.NewSeat(component.SeatOptions{ID: "file", Type: sfu.TypeRecording}).Run(ctx, l.room, &u, nil); err != nil {
					l.Fatal(err)
				}
				if lacks := time.Duration(u.stopped - u.until); lacks > ms/10 || u.from > u.stopped {
					l.Errorf("Opus: %v: after %v, the last unit ends %v before the stop", opus, length, lacks)
				}
			})
		}
	}
}
