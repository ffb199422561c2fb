package span

import (
	"maps"
	"runtime"
	"slices"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/room"
)

const (
	beatPeriod = 400 * time.Millisecond
	// suspectAfter is the silence after which a node's rooms are taken over. It proves nothing.
	suspectAfter = 3 * time.Second
	// strangerWait is how long a node that was lost before this one started has to show up.
	strangerWait = 70 * time.Second
	// Removed rooms and peers are remembered for longer while a node is away, as that node is.
	rememberUsually   = time.Minute
	rememberWhileAway = time.Hour

	// A node gets no more peers while its process takes busyShare of the processors over busyPeriod.
	busyShare  = 0.7
	busyPeriod = 5 * time.Second
)

// beat is what a node tells the others about itself, again and again.
type beat struct {
	replica.Member
	Region  string
	Address string
	Load    int      // forwarded tracks
	Full    bool     `json:",omitzero"`
	Trunks  []string // names of the nodes to which one is up
}

// member is another node with a Service.
type member struct {
	beat
	node     replica.Node
	linked   bool
	gone     bool // proven: it has said goodbye, was started anew, or Options.Dead says so
	buried   bool // its trunk has been closed since
	heardAt  time.Time
	unsynced []room.ID
}

// members are guarded by Service.mu.
type members struct {
	byName  map[string]*member
	heard   map[replica.Node]replica.Member
	changed bool // who hears whom

	busy          bool // this node
	measuredAt    time.Time
	processorTime time.Duration
}

func newMembers() *members {
	return &members{byName: map[string]*member{}, heard: map[replica.Node]replica.Member{}}
}

func (ms *members) replace(m *member) {
	if old := ms.byName[m.node.Name()]; old != nil {
		delete(ms.heard, old.node)
	}
	ms.byName[m.node.Name()], ms.changed = m, true
}

// hear notes a sign of life. It reports false for a node that has not greeted.
func (ms *members) hear(from replica.Node, e envelope) bool {
	m := ms.byName[from.Name()]
	if m == nil || m.node != from {
		return false
	}
	m.heardAt, m.gone = time.Now(), m.gone || e.Goodbye
	if e.Beat != nil && m.linked && !m.gone {
		before, was := ms.heard[from]
		ms.changed = ms.changed || !was || !slices.Equal(before.Hears, e.Beat.Hears)
		m.beat, ms.heard[from] = *e.Beat, e.Beat.Member
	}
	return true
}

func (ms *members) linked() (names []string) {
	for name, m := range ms.byName {
		if m.linked {
			names = append(names, name)
		}
	}
	return names
}

func (ms *members) dead(n replica.Node, started time.Time) bool {
	if m := ms.byName[n.Name()]; m != nil {
		return m.node != n || m.gone
	}
	return time.Since(started) > strangerWait
}

// justLost reports whether other nodes may not have noticed yet that a node has gone silent.
func (ms *members) justLost(n replica.Node) bool {
	m := ms.byName[n.Name()]
	return m != nil && (m.node != n || time.Since(m.heardAt) < 2*suspectAfter)
}

func (ms *members) remember() time.Duration {
	if len(ms.heard) < len(ms.byName) {
		return rememberWhileAway
	}
	return rememberUsually
}

// watchMembers notices who is lost or dead, and reports whether anything has changed.
func (s *Service) watchMembers(now time.Time) bool {
	ms := s.members
	changed := ms.changed
	ms.changed = false
	for name, m := range ms.byName {
		m.gone = m.gone || !m.linked && s.opts.Dead(name)
		if _, heard := ms.heard[m.node]; heard && (m.gone || !m.linked || run.Silence(m.heardAt) > suspectAfter) {
			delete(ms.heard, m.node)
			s.doors.lose(name)
			changed = true
		}
		if m.gone && !m.buried {
			s.opts.Relay.Disconnect(name)
			changed = true
		}
		if m.buried = m.gone; m.gone && now.Sub(m.heardAt) > rememberWhileAway {
			delete(ms.byName, name)
		}
	}
	return changed
}

func (s *Service) beat(now time.Time) {
	ms := s.members
	if elapsed := now.Sub(ms.measuredAt); elapsed >= busyPeriod {
		used := run.ProcessorTime()
		ms.busy = (used - ms.processorTime).Seconds() > busyShare*elapsed.Seconds()*float64(runtime.GOMAXPROCS(0))
		ms.measuredAt, ms.processorTime = now, used
	}
	s.links.send(envelope{Beat: s.ownBeat()}, ms.linked()...)
}

func (s *Service) ownBeat() *beat {
	b := &beat{
		Member: replica.Member{Hears: slices.Sorted(maps.Keys(s.members.heard)), Draining: s.Draining()},
		Region: s.opts.Region, Address: s.opts.Address, Load: s.opts.Local.Usage().ForwardedTracks, Full: s.members.busy || s.opts.Full(),
	}
	b.Full = b.Full || s.opts.Cordoned(s.opts.Self.Name()) // for releases without cordons
	for _, t := range s.opts.Relay.Trunks() {
		if t.Up {
			b.Trunks = append(b.Trunks, t.Node)
		}
	}
	return b
}
