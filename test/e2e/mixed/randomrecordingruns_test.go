package mixed

// An egress of TestRandomRecordings has received a mark if the network has brought that to a node in time, while the
// node's log says that the egress ran there. Neither depends on the results that the test checks.

import (
	"encoding/json"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/marks"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// markTransit is the longest time in which a mark reaches a node, unless a pause holds it back.
const markTransit = 50 * time.Millisecond

// sentMark is a mark with its fate.
type sentMark struct {
	marks.Mark
	peer        string
	publication int64 // counts the peer's connections, each of which publishes its tracks again
	first, last markPacket
}

// traffic follows the marks through the network.
type traffic struct {
	mu   sync.Mutex
	sent []sentMark
}

func (tr *traffic) send(m sentMark) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.sent = append(tr.sent, m)
}

// watch follows the encrypted marks to a node, from a speaker or from another node.
func (tr *traffic) watch(n *spanlab.Node, speakers netip.Addr) {
	n.Host.Simulated.Watch(func(p simnet.Packet, at time.Time) {
		var header rtp.Header
		if _, err := header.Unmarshal(p.Datagram); err != nil || header.Version != 2 { // STUN and DTLS have others
			return
		}

		tr.mu.Lock()
		defer tr.mu.Unlock()
		for i := len(tr.sent) - 1; i >= 0 && at.Sub(tr.sent[i].At) < marks.PacketTime+markTransit; i-- {
			m := &tr.sent[i]
			if !m.Fits(p.Size) {
				continue
			}

			seen := sighting{node: n, timestamp: header.Timestamp, arrival: at, isFromSpeaker: p.From.Addr() == speakers}
			m.first.note(seen, m.At)
			if m.Video {
				m.last.note(seen, m.At)
			} else {
				m.last.note(seen, m.At.Add(marks.PacketTime))
			}
		}
	})
}

// sighting is a packet with the size of a track's marks, in flight to a node.
type sighting struct {
	node          *spanlab.Node
	timestamp     uint32
	arrival       time.Time
	isFromSpeaker bool
}

// markPacket is the fate of one packet of a mark.
type markPacket struct {
	timestamp uint32
	reached   []*spanlab.Node // the speaker's own node first
}

// note tells the packet from retransmissions of earlier marks, which have the same size: it leaves the speaker at the
// very time at which it is due, and keeps its RTP timestamp between nodes.
func (p *markPacket) note(s sighting, due time.Time) {
	isOriginal := s.isFromSpeaker && time.Now().Equal(due)
	if isOriginal {
		p.timestamp = s.timestamp
	}

	isForwarded := len(p.reached) > 0 && s.timestamp == p.timestamp
	if (isOriginal || isForwarded) && s.arrival.Sub(due) < markTransit {
		p.reached = append(p.reached, s.node)
	}
}

func (tr *traffic) all() []sentMark {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return slices.Clone(tr.sent)
}

// nodeLife is a node from one start to its exit.
type nodeLife struct {
	node    *spanlab.Node
	process *testkit.Fjord
	killed  time.Time

	read  int // bytes of its log
	lines []logLine
}

type logLine struct {
	Time              time.Time
	Severity, Message string
	Metadata          map[string]any
}

func (l logLine) text(name string) string {
	text, _ := l.Metadata[name].(string)
	return text
}

func (l *nodeLife) log() []logLine {
	text := l.process.Log()
	for line := range strings.Lines(text[l.read:]) {
		var parsed logLine
		if json.Unmarshal([]byte(line), &parsed) == nil {
			l.lines = append(l.lines, parsed)
		}
	}
	l.read = len(text)
	return l.lines
}

// componentRun is the time for which a node has run a component.
type componentRun struct {
	life            *nodeLife
	room, component string
	from, until     time.Time // until is zero while it runs
	moved           bool      // it has handed the component over
}

var (
	runBegins = regexp.MustCompile(`^Added component "(.*?)"`)
	runEnds   = regexp.MustCompile(`^(?:Removed c|Suspended c|C)omponent "(.*?)"`)
	roomEnds  = regexp.MustCompile(`^(Deleted room|Process .* is down)`)
)

func (l *nodeLife) runs() (runs []componentRun) {
	end := func(at time.Time, moved bool, ends func(componentRun) bool) {
		for i, r := range runs {
			if r.until.IsZero() && ends(r) {
				runs[i].until, runs[i].moved = at, moved
			}
		}
	}

	var last time.Time
	for _, line := range l.log() {
		if id := runBegins.FindStringSubmatch(line.Message); id != nil {
			runs = append(runs, componentRun{life: l, room: line.text("room_id"), component: id[1], from: line.Time})
		} else if id := runEnds.FindStringSubmatch(line.Message); id != nil {
			end(line.Time, strings.HasPrefix(line.Message, "Suspended"), func(r componentRun) bool { return r.component == id[1] })
		} else if roomEnds.MatchString(line.Message) {
			end(line.Time, false, func(r componentRun) bool { return r.room == line.text("room_id") })
		}
		last = line.Time
	}

	if !l.killed.IsZero() {
		last = l.killed
	}
	end(last, false, func(componentRun) bool { return l.process.Exited() })
	return runs
}

func (h *recordedCalls) runs() (runs []componentRun) {
	for _, l := range h.lives {
		runs = append(runs, l.runs()...)
	}
	slices.SortStableFunc(runs, func(a, b componentRun) int { return a.from.Compare(b.from) })
	return runs
}

// recorderOf is the node of a room's newest run, or nil.
func (h *recordedCalls) recorderOf(room string) *spanlab.Node {
	for _, r := range slices.Backward(h.runs()) {
		if r.room == room && r.until.IsZero() {
			return r.life.node
		}
	}
	return nil
}

// runsOf are those of an egress with one output, in the order of their starts.
func (h *recordedCalls) runsOf(egress string) []componentRun {
	var component string
	for _, l := range h.lives {
		for _, line := range l.log() {
			if line.Message == "Started an output of an egress" && line.text("egress_id") == egress {
				component = line.text("component_id")
			}
		}
	}
	return slices.DeleteFunc(h.runs(), func(r componentRun) bool { return r.component != component })
}

// received reports whether some runs have received a mark. A kill may lose what is younger than unsaved.
func (h *recordedCalls) received(runs []componentRun, m sentMark, unsaved time.Duration) bool {
	// A run subscribes after its start, and a mark lasts for a while. There is no such margin within a move.
	const starting, ending = 500 * time.Millisecond, 200 * time.Millisecond

	lost := slices.ContainsFunc(runs, func(r componentRun) bool {
		killed := r.life.killed
		return killed.After(m.At) && killed.Sub(m.At) < unsaved && r.until.After(m.At)
	})
	return !lost && slices.ContainsFunc(runs, func(r componentRun) bool {
		hasBegun := m.At.After(r.from.Add(starting))
		lasts := r.until.IsZero() || m.At.Before(r.until.Add(-ending)) || r.handsOver(m, runs)
		hasArrived := slices.Contains(m.first.reached, r.life.node) && slices.Contains(m.last.reached, r.life.node)
		return hasBegun && lasts && hasArrived && !h.isUnannounced(m, r)
	})
}

// isUnannounced reports whether the node of a run has joined its room while the speaker's node was stalled. It
// cannot know the track then, although packets still arrive for a subscription of its earlier visit.
func (h *recordedCalls) isUnannounced(m sentMark, r componentRun) bool {
	var joined time.Time
	for _, line := range r.life.lines {
		if line.Message == "Initialize room" && line.text("room_id") == r.room && !line.Time.After(m.At) {
			joined = line.Time
		}
	}

	return slices.ContainsFunc(h.stalls, func(s nodeStall) bool {
		return s.node == m.first.reached[0] && s.node != r.life.node && s.covers(joined) && s.covers(m.At)
	})
}

// handsOver reports whether a mark lies before the end of a run that was suspended. Only a later run that has
// begun by then, and that the speaker reaches, can have the rest of a beep.
func (r componentRun) handsOver(m sentMark, runs []componentRun) bool {
	overlaps := func(next componentRun) bool {
		return next.from.After(r.from) && !next.from.After(r.until) && slices.Contains(m.last.reached, next.life.node)
	}
	if !m.Video && !slices.ContainsFunc(runs, overlaps) {
		m.At = m.At.Add(2 * marks.PacketTime)
	}
	return r.moved && m.At.Before(r.until)
}

// unwanted reports whether a speaker's own node may have dropped a mark, because the speaker's session had ended
// there, or because the end of a mute was still in flight.
func (h *recordedCalls) unwanted(m sentMark) bool {
	speakers := slices.Concat(h.rooms[0].speakers[:], h.rooms[1].speakers[:])
	for _, unmute := range speakers[m.Speaker].unmutes {
		isHeld := func(s nodeStall) bool { return m.At.After(unmute) && s.covers(unmute) && s.covers(m.At) }
		if !m.Video && slices.ContainsFunc(h.stalls, isHeld) {
			return true
		}
	}

	connected := false
	for _, l := range h.lives {
		for _, line := range l.lines {
			switch {
			case l.node != m.first.reached[0], line.Time.After(m.At.Add(marks.Tolerance)), line.text("peer_id") != m.peer:
			case line.Message == "peer left":
				connected = false
			case strings.HasSuffix(line.Message, `" connected`) && line.Time.Before(m.At):
				connected = true
			}
		}
	}
	return !connected
}
