package roommix

import (
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/component/media/timeline"
	"github.com/fjord-media/fjord/sfu"
)

// The periods at which Mix wakes.
const (
	// Paced gives each piece when it is due.
	Paced = time.Second * Piece / sound.Rate
	// Batched gives four at once, which take less CPU time to decode and encode.
	Batched = 4 * Paced
	// Deferred gives eight at once, for outputs whose viewers are seconds behind anyway.
	Deferred = 8 * Paced
)

// How long outputs wait for audio.
const (
	// Delay is the wait of a Stream, and the shortest one of a Broadcast and a File.
	Delay = 200 * time.Millisecond
	// BroadcastDelay lets audio leave its encoder just before the composed video of the same time.
	BroadcastDelay = 1020 * time.Millisecond
	// FileDelay is the longest wait of a File.
	FileDelay = 2 * time.Second
)

// PhoneRate is the sample rate of a Phone.
const PhoneRate = 8000

// phoneWait covers the jitter of timeline.Conversation, and the error of timeline.Audio.
const phoneWait = 15 * time.Millisecond

const (
	// The longest stalls of the process after which a live output and a file still get their audio.
	liveBacklog = 2500 * time.Millisecond
	fileBacklog = 30 * time.Second
	// retransmissionWait is how long a node asks for a lost packet.
	retransmissionWait = time.Second
)

// Output says how long the mix waits for audio, and which format it has.
type Output struct {
	wait        time.Duration // from the end of a piece until it is mixed
	grace       time.Duration // is added to wait while a track lacks its audio
	live        bool          // grace does not apply to a track in DTX, which would delay viewers on a clean network
	period      time.Duration
	backlog     time.Duration // how far the mix may fall behind before it skips
	repair      time.Duration // the longest wait for a missing packet
	clock       timeline.Mode
	dualChannel bool      // agents are on the left, and all others on the right
	shared      *Decoders // nil: stereo at sound.Rate, from decoders of its own
	// OnPlaced, if set, learns at which time of the mix a track's RTP timestamp is heard.
	OnPlaced func(t *sfu.Track, timestamp uint32, at int64)
}

// Stream is stereo at sound.Rate, with a fixed wait of Delay.
func Stream(period time.Duration) Output {
	return Output{wait: Delay, period: period, backlog: liveBacklog, repair: component.LiveAudioWait, clock: timeline.Live}
}

// Broadcast is a Stream that waits up to BroadcastDelay while a track is late.
func Broadcast(period time.Duration) Output {
	o := Stream(period)
	o.grace, o.repair, o.live = BroadcastDelay-Delay, retransmissionWait, true
	return o
}

// File is a Stream that waits up to FileDelay while a track is late.
func File() Output {
	o := Broadcast(Paced)
	o.grace, o.backlog, o.live = FileDelay-Delay, fileBacklog, false
	return o
}

// Phone is mono at PhoneRate. It waits for 15 ms, and for each track as much longer as its jitter requires.
func Phone(shared *Decoders) Output {
	return Output{wait: phoneWait, period: Paced, backlog: liveBacklog, repair: component.LiveAudioWait + Paced, clock: timeline.Conversation, shared: shared}
}

// newMixer begins at a time, and returns a buffer for one piece. The pieces of all phones are
// aligned, because they share the decoded ones.
func (o Output) newMixer(at int64) (*sound.Mixer, []byte) {
	if o.shared == nil {
		return sound.NewMixer(Frame(at)), make([]byte, 4*Piece)
	}
	return sound.NewMonoMixer(at/int64(Paced)*phonePiece, PhoneRate), make([]byte, 2*phonePiece)
}
