package hls

import (
	"cmp"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

// gate holds the first chunks of a run until the previous run has said which numbers they get.
type gate struct {
	begin    func() // is called once the run has video
	overflow func() // is called when a segment is dropped

	mu     sync.Mutex
	held   []mp4.Chunk
	bytes  int // of held
	stream *stream
}

func (g *gate) add(c mp4.Chunk) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stream != nil {
		g.stream.add(c)
		return
	}

	g.held, g.bytes = append(g.held, c), g.bytes+len(c.Data)
	if g.bytes > spool.MaxQueued {
		g.dropSegment()
	}
}

// dropSegment drops the oldest segment, if the next has begun. That one inherits its header.
func (g *gate) dropSegment() {
	next := slices.IndexFunc(g.held, func(c mp4.Chunk) bool { return c.EndsSegment }) + 1
	if next == 0 || next == len(g.held) {
		return
	}

	g.held[next].Header = cmp.Or(g.held[next].Header, g.held[0].Header)
	for _, c := range g.held[:next] {
		g.bytes -= len(c.Data)
	}
	g.held = slices.Delete(g.held, 0, next)
	g.overflow()
}

func (g *gate) open(s *stream) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, c := range g.held {
		s.add(c)
	}
	g.held, g.stream = nil, s
}

func (g *gate) hasPartViewers() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.stream != nil && g.stream.hasPartViewers()
}
