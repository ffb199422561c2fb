package relay

import (
	"testing"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/trunk"
	"github.com/fjord-media/fjord/sfu/tally"
)

func TestExportedTrackGetsALaneOfItsKind(t *testing.T) {
	tasks := run.NewGroup(t.Context(), "node", nil)
	defer func() { _ = tasks.StopAndWait(t.Context()) }()
	node := forward.NewNode(nil, &tally.Set{}, tasks, nil, false)
	e := &exportedMember{node: &relayNode{exports: map[uint32]*forward.Export{}}, tracks: map[*forward.Track]*forward.Export{}}
	last := uint32(0)
	for _, kind := range []forward.Kind{forward.Video, forward.Audio, forward.Audio, forward.Video} {
		want := trunk.NextLabel(last, kind == forward.Video)
		last = e.export(node.NewTrack("a", forward.TrackConfig{Kind: kind}, false, func(int) {}))
		if last != want {
			t.Errorf("a track of the kind %v has the label %d, want %d", kind, last, want)
		}
	}
}
