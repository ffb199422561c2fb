package loadtest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
)

// Load says what a server has to carry.
type Load struct {
	Rooms int // at the same time; 0: 1
	// Publishers are people of each room who send and do not watch; 0: 1. With
	// Meeting everybody does both, and Publishers says nothing.
	Publishers int
	Meeting    bool
	// People are those who watch in each room, one number for each step of the test.
	People []int

	Video     int  // kbit/s of each camera; 0: none
	Audio     bool // with sound
	Simulcast bool // cameras send three layers, of which Video is the top one
	FrameRate int  // of each camera; 0: 30

	// PacketGap is the time between the packets of a frame, as after a narrow uplink; 0: they leave together.
	PacketGap time.Duration

	// Feedback has the clients offer transport-cc and REMB, and send what the server negotiates.
	Feedback bool

	// Relay has the clients use TURN, as the SDKs do.
	Relay bool
	// Loss is the share of the packets that clients lose, on their way to them.
	Loss float64
	// LossyOneIn limits Loss to one of so many subscribers; 0: all have it.
	LossyOneIn int

	Joins  int           // clients that join at once; 0: 8
	RampUp time.Duration // the longest wait for all tracks at their top layer; 0: 20 s
	Settle time.Duration // before each measurement
	Window time.Duration // of each measurement
}

// OfBrowsers adds what browsers bring to a load: simulcast, congestion feedback, and 1 % loss
// for a tenth of the subscribers.
func (l Load) OfBrowsers() Load {
	l.Simulcast, l.Feedback, l.Loss, l.LossyOneIn = true, true, 0.01, 10
	return l
}

// lossOf is the loss of the nth subscriber, from 0. Taking the middle of each group rounds the number of lossy ones.
func (l Load) lossOf(n int) float64 {
	if l.LossyOneIn > 0 && n%l.LossyOneIn != l.LossyOneIn/2 {
		return 0
	}
	return l.Loss
}

// MaxFrameRate is the limit of Load.FrameRate.
const MaxFrameRate = 120

const (
	defaultFrameRate = 30
	defaultJoins     = 8
	// packetRoom is what publishers put into a packet of a frame, at most.
	packetRoom = 1100
	// soundSize is a packet of Opus, of which there are 50 a second.
	soundSize = 80
)

// complete fills in what was left out.
func (l Load) complete() (Load, error) {
	l.Rooms, l.Publishers = max(l.Rooms, 1), max(l.Publishers, 1)
	l.FrameRate = cmp.Or(l.FrameRate, defaultFrameRate)
	if l.Joins <= 0 {
		l.Joins = defaultJoins
	}
	if l.Meeting {
		l.Publishers = 0
	}
	l.People = slices.Sorted(slices.Values(l.People))
	switch {
	case len(l.People) == 0 || l.People[0] < 1:
		return l, errors.New("the test needs at least one viewer")
	case l.Meeting && l.People[0] < 2:
		return l, errors.New("a meeting needs at least two participants")
	case l.Video == 0 && !l.Audio:
		return l, errors.New("neither video nor audio would be sent")
	case l.Loss < 0 || l.Loss >= 1:
		return l, fmt.Errorf("%v %% of the packets can't be lost", 100*l.Loss)
	}
	return l, nil
}

// tracks is how many each publisher sends.
func (l Load) tracks() int {
	n := 0
	if l.Video > 0 {
		n++
	}
	if l.Audio {
		n++
	}
	return n
}

// expected is how many tracks somebody who watches gets in a room of n people.
func (l Load) expected(n int) int {
	if l.Meeting {
		return (n - 1) * l.tracks()
	}
	return l.Publishers * l.tracks()
}

// topLayer is the index of a camera's best layer.
func (l Load) topLayer() int {
	if l.Simulcast {
		return 2
	}
	return 0
}

// sources makes what a publisher sends. Its name is unique.
func (l Load) sources(name string) (list []*mediaclient.Source) {
	if l.Audio {
		list = append(list, &mediaclient.Source{ID: name + ":sound", Kind: "audio", Codec: "opus", Interval: 20 * time.Millisecond, Size: soundSize})
	}
	if l.Video == 0 {
		return list
	}
	size, count := l.frame(l.Video)
	s := &mediaclient.Source{ID: name + ":picture", Kind: "video", Codec: "VP8", Interval: time.Second / time.Duration(l.FrameRate), Size: size, Packets: count}
	s.PacketGap = l.PacketGap
	if l.Simulcast {
		s.RIDs = []string{"l", "m", "h"}
		for _, share := range []int{16, 5, 1} { // as the SDKs' 150, 500 and 2500 kbit/s
			size, count := l.frame(l.Video / share)
			s.Sizes, s.PacketCounts = append(s.Sizes, size), append(s.PacketCounts, count)
		}
	}
	return append(list, s)
}

// frame is how the frames of a camera are cut, of so many kbit/s.
func (l Load) frame(rate int) (size, count int) {
	bytes := rate * 1000 / 8 / l.FrameRate
	count = max(1, (bytes+packetRoom-1)/packetRoom)
	return max(bytes/count, 40), count
}
