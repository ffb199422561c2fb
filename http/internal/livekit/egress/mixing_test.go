package egress

import (
	"testing"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestAudioMixing(t *testing.T) {
	with := func(mixing lkpb.AudioMixing) request {
		return readRequest(&lkpb.RoomCompositeEgressRequest{AudioOnly: true, AudioMixing: mixing, FileOutputs: []*lkpb.EncodedFileOutput{{}}})
	}
	for mixing, want := range map[lkpb.AudioMixing]any{lkpb.AudioMixing_DEFAULT_MIXING: nil, lkpb.AudioMixing_DUAL_CHANNEL_AGENT: "dual-channel-agent"} {
		if r := with(mixing); r.check() != nil || r.encoding()["audioMixing"] != want {
			t.Errorf("%v: %v, %v", mixing, r.check(), r.encoding())
		}
	}
	if with(lkpb.AudioMixing_DUAL_CHANNEL_ALTERNATE).check() == nil {
		t.Error("DUAL_CHANNEL_ALTERNATE is accepted")
	}
}
