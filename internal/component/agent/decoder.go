package agent

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	pb "github.com/fjord-media/fjord/proto"
	"github.com/fjord-media/fjord/sfu"
)

const (
	// reorderWait is how long a missing packet may delay the following ones.
	reorderWait = 40 * time.Millisecond
	// maxBacklog is how many packets wait for a decoder that has no CPU: five seconds.
	maxBacklog = 250
	// packetsPerTurn take about as long to decode as one frame takes to encode. With one packet in each turn
	// of the queue, the encoders of an overloaded node would take most of the CPU from the decoders.
	packetsPerTurn = 4
	// Speech recognizers need silence to detect the end of a turn, but DTX and mutes send no
	// packets. So a pause is filled in real time, up to maxSilence. That begins later after a loud
	// packet, because a delay in the network is more likely then.
	maxSilence = 2 * time.Second
	quietWait  = 100 * time.Millisecond
	loudWait   = 300 * time.Millisecond
	// maxRepeatedMetadata bounds the track metadata that accompany every frame, in bytes.
	maxRepeatedMetadata = 4 << 10
)

// receive starts to send a track to the agent.
func (a *Agent) receive(t *sfu.Track) *sfu.Tap {
	tap := t.Tap(sfu.TapOptions{Packets: maxBacklog, Reorder: reorderWait, Continue: true})
	if !a.start("decoder", func(ctx context.Context) error { return a.decode(ctx, tap) }) {
		tap.Close()
	}
	return tap
}

// decode sends a tap's audio to the agent until the tap or the context ends.
func (a *Agent) decode(ctx context.Context, tap *sfu.Tap) error {
	defer tap.Close()
	s, err := newStream(tap, a.options.SampleRate, a.send)
	if err != nil {
		return err
	}
	member := a.member.Load() // it precedes all tracks
	for {
		read, cancel := context.WithTimeout(ctx, s.timeout())
		media, err := tap.Read(read)
		cancel()
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, context.DeadlineExceeded):
			sound.AgentQueue.Do(s.fillPause)
		case err != nil:
			return nil // the track has ended
		}
		for turn := range slices.Chunk(media, packetsPerTurn) {
			sound.AgentQueue.Do(func() {
				for _, m := range turn {
					if s.add(m.Packet.Payload(), component.StreamOf(m), m.Packet.Timestamp) != nil {
						tap.CountDropped(1)
					}
					member.LateAudio.Note(time.Duration(member.Now() - m.Arrival))
				}
			})
		}
	}
}

// stream turns the packets of a track into continuous PCM.
type stream struct {
	tap       *sfu.Tap
	decoder   *sound.Decoder
	converter *converter
	send      func([]byte)
	silence   []float32 // one frame
	data      []byte

	arrived time.Time        // of the newest packet; zero: none yet
	source  component.Stream // of the expected packet
	next    uint32           // its timestamp
	loud    bool
	paused  time.Duration // silence sent since the newest packet
	surplus time.Duration // silence sent for packets that were only delayed
}

func newStream(tap *sfu.Tap, rate int, send func([]byte)) (*stream, error) {
	opusRate := opusRates[rate]
	decoder, err := sound.NewMonoDecoder(opusRate)
	return &stream{tap: tap, decoder: decoder, converter: newConverter(opusRate, rate), send: send, silence: make([]float32, opusRate/50)}, err
}

// timeout is the time until fillPause is due.
func (s *stream) timeout() time.Duration {
	switch {
	case s.arrived.IsZero() || s.paused >= maxSilence:
		return time.Hour
	case s.paused > 0:
		return framePeriod
	case s.loud:
		return loudWait
	}
	return quietWait
}

// fillPause stays quietWait behind the clock, so that it rarely takes the place of a packet.
func (s *stream) fillPause() {
	if s.arrived.IsZero() {
		return
	}
	for due := min(maxSilence, time.Since(s.arrived)-quietWait+framePeriod); s.paused+framePeriod <= due; s.paused += framePeriod {
		s.emit(s.silence)
	}
}

func (s *stream) add(packet []byte, source component.Stream, timestamp uint32) error {
	var gap time.Duration
	if source == s.source {
		// Timestamps are the publisher's, so they must not yield more audio than time has passed.
		gap = max(0, min(time.Duration(int32(timestamp-s.next))*time.Second/sound.Rate, time.Since(s.arrived)+sound.MaxConcealed, maxSilence))
	}
	s.surplus = min(maxSilence, s.surplus+max(0, s.paused-gap))
	rest := sound.Gap{Length: gap - s.paused, Quiet: s.paused > 0}
	if sound.FollowsLoss(s.next, timestamp) {
		rest.Next = packet
	}
	s.fill(rest)
	duration := opusDuration(packet)
	s.arrived, s.paused, s.source, s.next = time.Now(), 0, source, timestamp
	pcm, err := s.decoder.Decode(packet)
	if err != nil {
		return err
	}
	s.next += uint32(duration * sound.Rate / time.Second)
	if s.loud = isLoud(pcm); !s.loud && s.surplus >= duration {
		s.surplus -= duration
		return nil
	}
	s.emit(pcm)
	return nil
}

// fill sends audio for all of a gap.
func (s *stream) fill(gap sound.Gap) {
	var done time.Duration
	pad := func(until time.Duration) {
		for ; done+framePeriod <= until; done += framePeriod {
			s.emit(s.silence)
		}
	}
	for at, pcm := range s.decoder.Fill(gap) {
		pad(at)
		s.emit(pcm)
		done += time.Duration(len(pcm)/len(s.silence)) * framePeriod
	}
	pad(gap.Length)
}

func (s *stream) emit(pcm []float32) {
	s.data = s.data[:0]
	for _, v := range s.converter.convert(pcm) {
		s.data = binary.LittleEndian.AppendUint16(s.data, uint16(toInt16(v)))
	}
	message, err := proto.Marshal(&pb.AgentResponse{Content: &pb.AgentResponse_TrackData_{TrackData: &pb.AgentResponse_TrackData{
		PeerId: s.tap.Track().Owner(), Data: s.data,
		Track: &pb.ServerMessage_Track{Id: s.tap.Track().ID(), Type: pb.ServerMessage_TRACK_TYPE_AUDIO, Metadata: s.metadata()},
	}}})
	if err == nil { // ids and metadata are valid UTF-8
		s.send(message)
	}
}

func (s *stream) metadata() string {
	metadata := s.tap.Track().Metadata()
	text, isText := metadata.(json.RawMessage)
	if !isText {
		text, _ = json.Marshal(metadata) // they came as JSON
	}
	if len(text) > maxRepeatedMetadata {
		return "null"
	}
	return string(text)
}
