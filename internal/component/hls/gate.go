package hls

import (
	"sync"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
)

// gate holds the first chunks of a run until the previous run has said which numbers they get.
type gate struct {
	begin func() // is called once the run has video

	mu     sync.Mutex
	held   []mp4.Chunk
	stream *stream
}

func (g *gate) add(c mp4.Chunk) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.stream == nil {
		g.held = append(g.held, c)
	} else {
		g.stream.add(c)
	}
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
