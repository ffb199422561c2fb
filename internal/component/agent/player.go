package agent

import (
	"context"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/wire/mediaload"
	pb "github.com/fjord-media/fjord/proto"
	"github.com/fjord-media/fjord/sfu"
)

const (
	// underrunWait is how late a frame may be before silence replaces it. That silence delays the
	// rest, so an agent that sends with more jitter gets the buffer that it needs.
	underrunWait = 40 * time.Millisecond
	// maxCatchUp is the most audio that is sent at once after a stall of the process.
	maxCatchUp = 500 * time.Millisecond
	// hangover is how much silence follows the audio, and how long speech outlasts a loud frame.
	hangover = 200 * time.Millisecond
	// idlePeriod separates the packets of an idle track, as with Opus DTX.
	idlePeriod = 400 * time.Millisecond
	// steadyPeriod is how long the queue must have had a spare frame before the player skips quiet
	// frames to remove the delay that underruns have added.
	steadyPeriod = 500 * time.Millisecond
	// minPause is how much of a pause is always played, so that words stay apart.
	minPause = 100 * time.Millisecond
	// tracksPerCore is how many tracks are encoded at full quality.
	tracksPerCore = 25
)

// players counts those of the whole process, because they share its cores.
var players atomic.Int64

var cores = sync.OnceValue(func() int64 { return int64(runtime.GOMAXPROCS(0)) })

func crowded() bool { return players.Load() > tracksPerCore*cores() }

// player publishes one track of an agent in real time. While the rules mute or withhold the track,
// its audio is consumed at the same pace and discarded.
type player struct {
	info   sfu.TrackInfo
	budget *budget // shared with the agent's other players
	wake   chan struct{}

	mu       sync.Mutex
	queue    queue
	feed     *sfu.Feed // nil: withheld
	closed   bool
	gate     gate
	held     bool // the gate is closed
	progress progress
	late     *mediaload.Lateness

	// Timestamps follow the clock: that of a frame is base plus the time from start until it is due.
	start      time.Time
	base       uint32
	due        time.Time     // of the next frame
	padded     time.Duration // silence since the last audio
	added      time.Duration // delay from underruns and stalls, since the track was last idle
	steady     time.Duration // played since the queue last had no spare frame
	quietSince time.Time
	stalled    bool // it is catching up, and has waited for the agent once
}

func newPlayer(info sfu.TrackInfo, q queue, b *budget, a *audience, report func(*pb.AgentResponse_Playback)) *player {
	now := time.Now()
	return &player{
		info: info, queue: q, budget: b, wake: make(chan struct{}, 1), start: now, due: now, base: rand.Uint32(), padded: hangover,
		gate: newGate(a, now), progress: progress{track: info.ID, send: report},
	}
}

// enforce publishes, withholds or mutes the track as the rules say.
func (p *player) enforce(m *sfu.Member, r sfu.Rules) (err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.late = m.LateAudio
	info := p.info
	if r.Mutes(info) {
		info.MutedBy = sfu.MutedByServer
	}
	switch permitted := r.Permits(info); {
	case permitted && p.feed == nil:
		p.feed, err = m.Feed(sfu.TrackConfig{TrackInfo: info, ClockRate: sound.Rate})
	case permitted:
		m.MuteTrack(info.ID, info.MutedBy)
	case p.feed != nil:
		p.feed.Withhold()
		p.feed = nil
	}
	return err
}

// account runs a change of the queue, and keeps the agent's total. p.mu is held.
func (p *player) account(change func()) {
	before := p.queue.size()
	change()
	p.budget.add(p.queue.size() - before)
}

func (p *player) enqueue(data []byte) (err error) {
	if len(data) == 0 {
		return nil
	}
	if err := p.budget.check(len(data)); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil // the websocket is about to close
	}
	p.progress.received += uint64(len(data))
	starved := !p.queue.ready()
	if p.account(func() { err = p.queue.push(data) }); !starved {
		return err
	}
	if now := time.Now(); p.padded >= hangover {
		if p.added = 0; now.After(p.due) {
			p.due = now
		}
	}
	p.padded = 0
	wake(p.wake)
	return err
}

func (p *player) interrupt() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drop(pb.AgentResponse_Playback_STATE_INTERRUPTED)
}

// drop empties the queue. p.mu is held.
func (p *player) drop(state pb.AgentResponse_Playback_State) {
	if !p.closed {
		p.progress.drop(state, p.queue.duration())
		p.account(p.queue.clear)
	}
}

// stop ends playback, but leaves the track published. It may be called again.
func (p *player) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.drop(pb.AgentResponse_Playback_STATE_CLOSED)
	p.closed = true
	wake(p.wake)
}

func (p *player) close() {
	p.stop()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.feed != nil {
		p.feed.Close()
	}
}

// busy includes the hangover, in which listeners play what their jitter buffers hold.
func (p *player) busy() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.closed && p.padded < hangover
}

// awaitsAudience reports whether the gate holds the next frame. p.mu is held.
func (p *player) awaitsAudience(now time.Time) bool {
	if p.feed != nil && p.gate.holds(now, p.feed.Track().Subscribers(), p.progress.speaking) {
		p.held = true
		return true
	}
	if p.held {
		delay := now.Sub(p.due).Truncate(framePeriod) // only whole frames can be skipped later
		// A source that sends in real time would keep the delay. One that sends ahead keeps its pauses.
		if p.queue.duration() <= delay+hangover {
			p.added += delay
		}
		p.due, p.held = p.due.Add(delay), false
	}
	return false
}

func (p *player) play(ctx context.Context) error {
	players.Add(1)
	defer players.Add(-1)
	defer p.stop()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-p.wake:
		case <-timer.C:
		}
		wait, err := p.sendDue()
		if wait == 0 {
			return err
		}
		timer.Reset(wait)
	}
}

// sendDue returns the time until the next frame, or 0 when the player has ended.
func (p *player) sendDue() (wait time.Duration, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for !p.closed && err == nil {
		now, grace := time.Now(), time.Duration(0)
		idle := p.padded >= hangover
		if idle {
			grace = idlePeriod
		} else if !p.queue.ready() {
			grace = underrunWait
		}
		if wait = p.due.Add(grace).Sub(now); wait > 0 {
			p.stalled = false
			return wait, nil
		}
		if !idle && p.awaitsAudience(now) {
			return framePeriod, nil
		}
		if grace == underrunWait && !p.stalled && -wait > framePeriod {
			p.stalled = true
			return underrunWait, nil // this process did not run, so the audio may be in the socket
		}
		if idle {
			p.due = now
		}
		behind := now.Sub(p.due)
		p.late.Note(behind)
		if behind > maxCatchUp {
			p.due, p.added = now, p.added+behind
		}
		err = p.sendFrame()
	}
	return 0, err
}

func (p *player) sendFrame() (err error) {
	if !p.queue.ready() {
		p.padded, p.added = min(hangover, p.padded+framePeriod), p.added+framePeriod
	}
	var f frame
	p.account(func() { sound.AgentQueue.Do(func() { f, err = p.queue.pop() }) })
	if err != nil {
		return err
	}
	if p.progress.advance(f); p.padded >= hangover {
		p.progress.finish()
	}
	// The last frame of the queue may be skipped too, because underrunWait covers the wait for the next.
	steady := p.steady >= steadyPeriod
	if p.steady += f.duration; !p.queue.ready() {
		p.steady = 0
	}
	if !f.loud && p.added >= f.duration && steady && p.due.Sub(p.quietSince) >= minPause {
		p.added -= f.duration
		return nil
	}
	timestamp := p.base + uint32(p.due.Sub(p.start).Microseconds()*(sound.Rate/1000)/1000)
	if p.due = p.due.Add(f.duration); f.loud {
		p.quietSince = p.due
	}
	if p.feed == nil || p.feed.Track().MutedBy() != "" {
		return nil
	}
	p.feed.Track().SetSpeech(p.due.Sub(p.quietSince) < hangover)
	p.feed.SetLevel(f.level)
	return p.feed.Write(f.packet, timestamp, false)
}
