package agent

import (
	"sync"
	"time"

	"github.com/fjord-media/fjord/sfu"
)

const (
	// subscribeWait is how long after a new track or listener the audio may wait for subscriptions.
	subscribeWait = time.Second
	// answerWait covers the time from a subscription until the client has applied its SDP answer.
	answerWait = 200 * time.Millisecond
	// maxGreeted is the most listeners with which a join delays speech. Larger rooms have joins all the time.
	maxGreeted = 4
)

// audience is the endpoints that are likely to subscribe to an agent's tracks.
type audience struct {
	mu        sync.Mutex
	listeners map[string]bool
	joinedAt  time.Time
}

func (a *audience) add(e sfu.EndpointInfo) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch e.Type {
	case sfu.TypeWebRTC, sfu.TypeSIP, sfu.TypeRecording, sfu.TypeHLS, sfu.TypeRTMP:
		if a.listeners[e.ID] = true; len(a.listeners) <= maxGreeted {
			a.joinedAt = time.Now()
		}
	default:
	}
}

func (a *audience) remove(id string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.listeners, id)
}

func (a *audience) state() (listeners int, joinedAt time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.listeners), a.joinedAt
}

// gate delays the audio of one track until its audience can hear it. The wait has a limit, because a
// listener may never subscribe, and all those of another node are one subscriber.
type gate struct {
	audience  *audience
	changedAt time.Time // when the track was added, or a listener
	opensAt   time.Time
}

func newGate(a *audience, now time.Time) gate {
	g := gate{audience: a, changedAt: now}
	if listeners, _ := a.state(); listeners > 0 {
		g.opensAt = now.Add(subscribeWait)
	}
	return g
}

// holds reports whether the next frame has to wait. Speech that has a subscriber is never paused.
func (g *gate) holds(now time.Time, subscribers int, speaking bool) bool {
	listeners, joinedAt := g.audience.state()
	if joinedAt.After(g.changedAt) {
		if g.changedAt = joinedAt; !speaking || subscribers == 0 {
			g.opensAt = joinedAt.Add(subscribeWait)
		}
	}
	if soon := now.Add(answerWait); subscribers >= listeners && soon.Before(g.opensAt) {
		g.opensAt = soon
	}
	return now.Before(g.opensAt)
}
