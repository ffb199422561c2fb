package hls

import (
	"testing"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

func TestGateDropsWholeSegmentsWhileTheDiskHangs(t *testing.T) {
	dropped, header, data := 0, &mp4.Header{}, make([]byte, spool.MaxQueued/8)
	g := &gate{overflow: func() { dropped++ }}
	g.add(mp4.Chunk{Data: data, Header: header})
	for i := 1; i < 20; i++ {
		g.add(mp4.Chunk{Data: data, At: int64(i), EndsSegment: i%2 == 1})
	}

	if first := g.held[0]; len(g.held) != 8 || dropped != 6 || first.At != 12 || first.Header != header {
		t.Errorf("holds %d chunks from number %d with the header %p, and has dropped %d segments", len(g.held), first.At, first.Header, dropped)
	}
}
