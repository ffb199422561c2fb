package roommix

import (
	"context"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu"
)

func TestSelectionRoutesAudio(t *testing.T) {
	simulate(t, func(l *lab) {
		for pitch, identity := range map[int]sfu.Identity{
			400: {Subject: "bot", Attributes: `{"livekitKind":"agent"}`}, 700: {Subject: "ana"}, 1000: {Subject: "bob"},
		} {
			l.speakAs(identity.Subject, identity, agentlab.Packets(l, pitch, 2*time.Second), clean)
		}
		selection := &component.Selection{Rules: []component.TrackRule{
			{ParticipantKind: new(lkpb.ParticipantInfo_AGENT), Channel: lkpb.AudioChannel_AUDIO_CHANNEL_LEFT},
			{Identity: "ana", Channel: lkpb.AudioChannel_AUDIO_CHANNEL_RIGHT},
			{Identity: "bot"}, // the first match counts
		}}

		ctx, cancel := context.WithTimeout(l.Context(), time.Second)
		defer cancel()
		var f opusFile
		if err := component.NewSeat(component.SeatOptions{ID: "file", Type: sfu.TypeRecording, Selection: selection}).Run(ctx, l.room, &f, nil); err != nil {
			l.Fatal(err)
		}
		if agent, ana := telephone.Share(f.channels[0][telephone.Rate/4:], 400), telephone.Share(f.channels[1][telephone.Rate/4:], 700); min(agent, ana) < 0.97 {
			l.Errorf("the agent has %.2f of the left channel, and ana %.2f of the right", agent, ana)
		}
	})
}
