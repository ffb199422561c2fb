package sip

import (
	"context"
	"encoding/binary"
	"math"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/roommix"
)

// Prompt is what a caller without a room hears: one pitch in hertz, or 0 for silence, for each 100 ms.
type Prompt []float64

const piecesPerPitch = 5

// Play replaces the prompt, which repeats. nil ends it, and returns when the last packet is sent.
func (p *Phone) Play(prompt Prompt) {
	p.promptMu.Lock()
	defer p.promptMu.Unlock()
	if p.stopPrompt != nil {
		p.stopPrompt()
	} else if prompt == nil {
		return // the mixes of all rooms have the same clock
	}
	p.line.mu.Lock()
	p.line.sender.begun, p.line.sender.talking = false, false // the next audio has another clock
	p.line.mu.Unlock()
	if p.stopPrompt = nil; prompt == nil {
		return
	}
	ctx, cancel := context.WithCancel(p.life)
	stopped := make(chan struct{})
	p.stopPrompt = func() { cancel(); <-stopped }
	if !p.start("prompt", func(context.Context) error {
		defer close(stopped)
		return prompt.play(ctx, p.line)
	}) {
		close(stopped)
	}
}

func (p Prompt) play(ctx context.Context, l *line) error {
	tick := time.NewTicker(roommix.Paced)
	defer tick.Stop()
	pcm := make([]byte, 2*frameSize)
	for began, piece := time.Now(), int64(-1); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		piece = max(piece+1, int64(time.Since(began)/roommix.Paced)-1) // it skips a stall
		first, pitch := piece*frameSize, p[piece/piecesPerPitch%int64(len(p))]
		for i := range int64(frameSize) {
			sample := uint16(int16(6000 * math.Sin(2*math.Pi*pitch*float64(first+i)/phoneRate)))
			binary.LittleEndian.PutUint16(pcm[2*i:], sample)
		}
		if err := l.send(pcm, first); err != nil {
			return err
		}
	}
}
