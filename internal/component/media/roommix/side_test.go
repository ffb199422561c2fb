package roommix

import (
	"context"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
	"github.com/fjord-media/fjord/sfu"
)

// opusFile is a component that decodes its encoded mix, and keeps every sixth sample.
type opusFile struct {
	component.Kind
	channels [2][]int16
}

func (f *opusFile) Run(ctx context.Context, s *component.Seat, o component.Options) error {
	mix, err := NewEncoded(component.Decode(o, component.Encoding{}), true)
	if err != nil {
		return err
	}
	decoder, err := sound.NewDecoder()
	if err != nil {
		return err
	}
	return mix.Run(ctx, s, File(), func(unit []byte, _ int64, _ time.Duration) error {
		pcm, err := decoder.Decode(unit)
		for i := 0; i < len(pcm); i += 2 * sound.Rate / telephone.Rate {
			f.channels[0], f.channels[1] = append(f.channels[0], int16(pcm[i]*32767)), append(f.channels[1], int16(pcm[i+1]*32767))
		}
		return err
	})
}

func TestDualChannelAgent(t *testing.T) {
	simulate(t, func(l *lab) {
		for id, s := range map[string]struct {
			identity sfu.Identity
			pitch    int
		}{
			"agent": {sfu.Identity{Agent: true}, 400}, "worker": {sfu.Identity{Attributes: `{"livekitKind":"agent"}`}, 700}, "caller": {sfu.Identity{}, 1000},
		} {
			l.speakAs(id, s.identity, agentlab.Packets(l, s.pitch, 2*time.Second), clean)
		}
		ctx, cancel := context.WithTimeout(l.Context(), time.Second)
		defer cancel()
		var f opusFile
		if err := component.NewSeat(component.SeatOptions{ID: "file", Type: sfu.TypeRecording}).Run(ctx, l.room, &f, component.Options{"audioMixing": "dual-channel-agent"}); err != nil {
			l.Fatal(err)
		}
		onLeft, onRight := f.channels[0][telephone.Rate/4:], f.channels[1][telephone.Rate/4:]
		if agent, worker, caller := telephone.Share(onLeft, 400), telephone.Share(onLeft, 700), telephone.Share(onRight, 1000); min(agent, worker) < 0.4 || min(agent+worker, caller) < 0.97 {
			l.Errorf("the agents have %.2f and %.2f of the left channel, and the caller %.2f of the right", agent, worker, caller)
		}
	})
}
