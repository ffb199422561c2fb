package loadtest

import (
	"context"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// Step is what was measured with a number of people.
type Step struct {
	// Joining is true while people still join; then only People and Joined count.
	Joining bool `json:"-"`
	Joined  int  `json:"-"`
	// Running is true while the measurement goes on.
	Running bool `json:"-"`

	At         time.Duration `json:"-"`      // since the test began
	People     int           `json:"people"` // who watch, in all rooms
	Rooms      int           `json:"rooms"`
	Packets    float64       `json:"packetsPerSecond"` // of media that they received, without padding and duplicates
	Bits       float64       `json:"bitsPerSecond"`
	Lost       float64       `json:"lost"`                 // share of the packets that never came
	Delay      Delays        `json:"delayMs"`              // from one client to the other
	FirstFrame Delays        `json:"firstFrameMs"`         // from the beginning of a join
	Server     *Cost         `json:"server,omitempty"`     // nil: it does not tell
	Cores      float64       `json:"coresOfTest"`          // that the test itself used
	Overloaded bool          `json:"overloaded,omitempty"` // much did not arrive, or late: costs say nothing

	CutOff int `json:"cutOff,omitempty"` // viewers who got no media at the end; the step then counts as overloaded

	Delivered   float64  `json:"delivered"`         // share of the published audio and video frames, of any layer
	LowerLayers float64  `json:"lowerLayers"`       // share of the received video frames that were not of the top layer
	Repaired    float64  `json:"repairedPerSecond"` // missing packets that arrived after a NACK
	Surplus     float64  `json:"surplusPerSecond"`  // padding and duplicates
	RTCP        float64  `json:"rtcpPerSecond"`     // datagrams that the subscribers sent
	Feedback    Feedback `json:"feedback"`

	AudioDelivered float64 `json:"-"` // Delivered, for audio alone
	AudioDelay     Delays  `json:"-"`
}

// Reduced reports whether the server sent so much video of lower layers that the step understates its cost.
func (s Step) Reduced() bool { return s.LowerLayers > 0.05 }

// Cost is what a load takes of a server.
type Cost struct {
	Cores            float64 `json:"cores"`
	PerPacket        float64 `json:"microsecondsPerPacket"`
	PacketsPerSecond float64 `json:"packetsPerCPUSecond"`
	Memory           float64 `json:"bytesPerPerson"`
}

// Limits beyond which a server is overloaded.
const (
	mostLost = 0.05
	mildLoss = 0.005 // from this simulated loss on, a server may rightly pause video
	mostLate = 500.0 // ms, of 95 %
	edge     = 100 * time.Millisecond
)

// snapshot is what was counted until a moment.
type snapshot struct {
	at time.Time
	counts
	sent          int64 // frames that should have arrived
	sentAudio     int64
	accounts      map[*viewer]account
	feedback      Feedback
	delays, first [370]int64
	audioDelays   [370]int64
	server        Usage
	known         bool
	own           time.Duration
}

func (t *test) snapshot(ctx context.Context) snapshot {
	s := snapshot{delays: t.delays.counts(), first: t.first.counts(), audioDelays: t.audioDelays.counts(), own: run.ProcessorTime()}
	t.mu.Lock()
	s.feedback = t.feedback
	s.accounts = map[*viewer]account{}
	for _, v := range slices.Concat(t.viewers...) {
		a := v.account()
		s.add(a.counts)
		s.accounts[v], s.sent, s.sentAudio = a, s.sent+a.dueAudio+a.dueVideo, s.sentAudio+a.dueAudio
	}
	t.mu.Unlock()
	var err error
	s.server, err = t.server.Usage(ctx)
	s.known, s.at = err == nil, time.Now()
	return s
}

// between is what was measured from one snapshot to another.
func (t *test) between(a, b snapshot, running bool) Step {
	seconds := b.at.Sub(a.at).Seconds()
	people := t.people * t.load.Rooms
	got := float64(b.packets - a.packets)
	s := Step{
		Running: running, At: b.at.Sub(t.began), People: people, Rooms: t.load.Rooms,
		Packets: got / seconds, Bits: float64(b.bytes-a.bytes) * 8 / seconds,
		Delay: between(a.delays, b.delays), FirstFrame: between([370]int64{}, b.first), Cores: (b.own - a.own).Seconds() / seconds,
		Delivered:   float64(b.frames-a.frames) / float64(max(1, b.sent-a.sent)),
		LowerLayers: float64(b.lowerFrames-a.lowerFrames) / float64(max(1, b.videoFrames-a.videoFrames)),
		Repaired:    float64(b.repaired-a.repaired) / seconds, Surplus: max(0, float64(b.arrivals-a.arrivals)-got) / seconds,
		RTCP: float64(b.rtcp-a.rtcp) / seconds, Feedback: b.feedback,
		AudioDelivered: float64(b.audioFrames()-a.audioFrames()) / float64(max(1, b.sentAudio-a.sentAudio)),
		AudioDelay:     between(a.audioDelays, b.audioDelays),
	}

	var lost float64
	inFlight := min(0.5, (edge.Seconds()+s.Delay.P99/1000)/seconds)
	for v, now := range b.accounts {
		lost += now.lostSince(a.accounts[v], inFlight)
		if now.cutOff {
			s.CutOff++
		}
	}
	s.Lost = lost / max(1, got+lost)

	// What is on its way at both ends of a short measurement is not missing.
	missing := s.Delivered < 1-mostLost-edge.Seconds()/seconds
	loss := t.load.Loss / float64(max(1, t.load.LossyOneIn))
	gaps := float64(b.lost - a.lost) // unlike s.Lost, without the video that a server has paused
	s.Overloaded = missing && loss < mildLoss || gaps > (mostLost+loss)*(got+gaps) || s.Delay.P95 > mostLate || s.CutOff > 0
	if b.known && a.known && got > 0 && b.server.CPU > a.server.CPU {
		cpu := b.server.CPU - a.server.CPU
		s.Server = &Cost{
			Cores: cpu.Seconds() / seconds, PerPacket: float64(cpu.Microseconds()) / got, PacketsPerSecond: got / cpu.Seconds(),
			Memory: float64(b.server.Memory-t.empty.Memory) / float64(people),
		}
	}
	return s
}
