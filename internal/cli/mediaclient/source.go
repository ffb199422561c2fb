package mediaclient

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/base/run"
)

// Source is a track that a client publishes: frames that mean nothing, but
// whose packets say what they are.
type Source struct {
	ID       string
	Metadata any
	Device   string        // "microphone", "camera" or "screen", as Fjord's browser client names it; "": not named
	Kind     string        // "audio" or "video"
	Codec    string        // "opus", "VP8", "H264", "VP9", "AV1" or "H265"
	RIDs     []string      // simulcast; nil: none
	Interval time.Duration // between frames; 0: 33 ms, audio 20 ms
	Packets  int           // per frame; 0: 2
	Size     int           // bytes of a packet's payload; 0: 300
	// Sizes and PacketCounts are Size and Packets by encoding; nil: all the same.
	Sizes, PacketCounts []int
	Level               uint8 // audio level in -dBov
	// LevelOf, if set, replaces Level for each frame.
	LevelOf func(frame int) uint8
	// NoLevel leaves the audio level out, as WHIP encoders do.
	NoLevel bool
	// Payload, if set, gives the packet of each frame of real audio.
	Payload func(frame int) []byte
	// PacketGap is the time between the packets of a frame; 0: they leave together.
	PacketGap time.Duration
	// Gapless has it catch up after a stall, with timestamps that count frames, as those of a microphone do.
	Gapless bool
	// Video, if set, gives the payloads of the next frame of real video. Each encoding calls it on its
	// own goroutine. key asks for a keyframe.
	Video func(encoding int, key bool) [][]byte

	first       *Source // see successor
	transceiver *webrtc.RTPTransceiver
	sender      *webrtc.RTPSender
	removed     bool
	layers      []*layer
	stopOnce    sync.Once
	doneOnce    sync.Once
	done        chan struct{} // of quit
	disabled    [3]atomic.Bool
	keyFrames   atomic.Int64
	refused     atomic.Int64
	sent        atomic.Int64
	frames      frameCount
	packets     atomic.Int64 // see SetPackets
}

// layer is one encoding.
type layer struct {
	index int
	rid   string
	track *outlet
	key   atomic.Bool // a key frame is wanted
	renew atomic.Bool // another SSRC is

	// of the goroutine that sends
	extensions []webrtc.RTPHeaderExtensionParameter
	written    int
}

// Magic begins every payload behind the codec's descriptor: then come the
// layer, the frame's number, the packet's place in it and, in eight bytes, when it was
// made, in nanoseconds since 1970.
const Magic = 0xF10D

// MadeAt is when a packet of a source was made, from its payload; false: it is of none.
func MadeAt(codec string, payload []byte) (time.Time, bool) {
	size, _ := head(codec, payload)
	if len(payload) < size+16 || binary.BigEndian.Uint16(payload[size:]) != Magic {
		return time.Time{}, false
	}
	return time.Unix(0, int64(binary.BigEndian.Uint64(payload[size+8:]))), true
}

// LayerOf is the index of the encoding of a payload that MadeAt accepts.
func LayerOf(codec string, payload []byte) int {
	size, _ := head(codec, payload)
	return int(payload[size+2])
}

// Disable stops or resumes an encoding by its index.
func (s *Source) Disable(index int, off bool) { s.disabled[index].Store(off) }

// SetPackets replaces Packets from the next frame on.
func (s *Source) SetPackets(n int) { s.packets.Store(int64(n)) }

// Renew has an encoding go on under another SSRC, with other sequence numbers
// and timestamps, without a word to the server. Pion repeats nothing of what is
// lost then.
func (s *Source) Renew(index int) { s.layers[index].renew.Store(true) }

// KeyFrames is how many key frames were made because the server asked.
func (s *Source) KeyFrames() int { return int(s.keyFrames.Load()) }

// Sent is how many packets were sent, of all encodings.
func (s *Source) Sent() int { return int(s.sent.Load()) }

// Frames is how many frames were made, of the first encoding. It includes those that were due between two connections.
func (s *Source) Frames() int { return s.frames.read(s.interval()) }

// Refused is how many packets found no path: Pion has none while ICE begins
// anew.
func (s *Source) Refused() int { return int(s.refused.Load()) }

func (s *Source) bitrates() any {
	if len(s.RIDs) == 0 {
		return 500_000
	}
	all := map[string]int{"l": 150_000, "m": 500_000, "h": 2_500_000}
	return all
}

func (s *Source) capability() webrtc.RTPCodecCapability {
	switch strings.ToUpper(s.Codec) {
	case "OPUS":
		return webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2}
	case "H264":
		return webrtc.RTPCodecCapability{
			MimeType: webrtc.MimeTypeH264, ClockRate: 90000, SDPFmtpLine: "level-asymmetry-allowed=1;packetization-mode=1;profile-level-id=42e01f",
		}
	}
	return webrtc.RTPCodecCapability{MimeType: "video/" + s.Codec, ClockRate: 90000}
}

// Attach adds the source to a connection and begins to send.
func (s *Source) Attach(pc *webrtc.PeerConnection, tasks *run.Group) error {
	rids := s.RIDs
	if len(rids) == 0 {
		rids = []string{""}
	}
	for i, rid := range rids {
		var options []func(*webrtc.TrackLocalStaticRTP)
		if rid != "" {
			options = append(options, webrtc.WithRTPStreamID(rid))
		}
		t, err := webrtc.NewTrackLocalStaticRTP(s.capability(), s.ID, "stream-"+s.ID, options...)
		if err != nil {
			return err
		}
		l := &layer{index: i, rid: rid, track: &outlet{TrackLocalStaticRTP: t}}
		l.key.Store(true)
		s.layers = append(s.layers, l)
		if i > 0 {
			if err := s.sender.AddEncoding(l.track); err != nil {
				return err
			}
			continue
		}
		tr, err := pc.AddTransceiverFromTrack(l.track, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendonly})
		if err != nil {
			return err
		}
		s.transceiver, s.sender = tr, tr.Sender()
	}
	for _, l := range s.layers {
		tasks.Go("send "+s.ID, func(ctx context.Context) error { return s.send(ctx, l) })
		tasks.Go("listen "+s.ID, func(context.Context) error { return s.listen(l) })
	}
	return nil
}

// Stop ends the sending. It may be called before Attach, and again.
func (s *Source) Stop() {
	s.stopOnce.Do(func() { close(s.quit()) })
}

// quit is closed when the source is to stop.
func (s *Source) quit() chan struct{} {
	s.doneOnce.Do(func() { s.done = make(chan struct{}) })
	return s.done
}

// listen waits for requests for key frames. It ends with the connection.
func (s *Source) listen(l *layer) error {
	b := make([]byte, 1500)
	for {
		var n int
		var err error
		if l.rid == "" {
			n, _, err = s.sender.Read(b)
		} else {
			n, _, err = s.sender.ReadSimulcast(b, l.rid)
		}
		if err != nil {
			return nil
		}
		list, err := rtcp.Unmarshal(b[:n])
		if err != nil {
			continue
		}
		for _, p := range list {
			switch p.(type) {
			case *rtcp.PictureLossIndication, *rtcp.FullIntraRequest:
				s.keyFrames.Add(1)
				l.key.Store(true)
			}
		}
	}
}

func (s *Source) interval() time.Duration {
	return cmp.Or(s.Interval, map[string]time.Duration{"audio": 20 * time.Millisecond, "video": 33 * time.Millisecond}[s.Kind])
}

func (s *Source) send(ctx context.Context, l *layer) error {
	interval, packets, clock := s.interval(), s.Packets, 90000
	if s.Kind == "audio" {
		clock, packets = 48000, 1
	}
	if packets == 0 {
		packets = 2
	}
	if l.index < len(s.PacketCounts) {
		packets = s.PacketCounts[l.index]
	}
	shared := cmp.Or(s.first, s)
	shared.frames.resume(interval)
	tick := time.NewTicker(interval)
	defer tick.Stop()
	sequence, offset, start := uint16(100*l.index), uint32(0), time.Now()
	for frame := uint32(1); ; frame++ {
		due, position := tick.C, time.Duration(frame)*interval
		if s.Gapless {
			due = time.After(time.Until(start.Add(position)))
		}
		select {
		case <-ctx.Done():
			return nil
		case <-s.quit():
			return nil
		case <-due:
		}
		if shared.disabled[l.index].Load() {
			continue
		}
		if l.renew.Swap(false) {
			sequence, offset = uint16(rand.Uint32()), rand.Uint32()
			l.track.change()
			l.key.Store(true)
		}
		if l.index == 0 {
			shared.frames.add()
		}
		key := s.Kind == "video" && l.key.Swap(false)
		timestamp := uint32(time.Since(start).Seconds()*float64(clock)) + uint32(l.index)*1_000_000 + offset
		if s.Gapless {
			timestamp = uint32(position.Milliseconds()*int64(clock)/1000) + offset
		}
		packets = cmp.Or(int(s.packets.Load()), packets)
		payload := func(i int) []byte { return s.payload(l, frame, i, key) }
		if s.Video != nil {
			payloads := s.Video(l.index, key)
			packets, payload = len(payloads), func(i int) []byte { return payloads[i] }
		}
		for i := range packets {
			if i > 0 && s.PacketGap > 0 {
				time.Sleep(s.PacketGap)
			}
			sequence++
			p := &rtp.Packet{
				Version: 2, SequenceNumber: sequence, Timestamp: timestamp, Marker: i == packets-1,
				Payload: payload(i),
			}
			s.extend(p, l, frame)
			if l.track.write(p) != nil {
				s.refused.Add(1) // no path at the moment: ICE begins anew; or for ever, then Close follows
			} else {
				s.sent.Add(1)
			}
		}
	}
}

// extend sets the header extensions that tell what a packet is.
func (s *Source) extend(p *rtp.Packet, l *layer, frame uint32) {
	if l.written++; l.written%64 == 1 { // they are what was negotiated last; asking takes longer than sending
		l.extensions = s.sender.GetParameters().HeaderExtensions
	}
	for _, e := range l.extensions {
		var value []byte
		switch {
		case e.URI == "urn:ietf:params:rtp-hdrext:ssrc-audio-level" && s.Kind == "audio" && !s.NoLevel:
			if value = []byte{s.Level & 0x7f}; s.LevelOf != nil {
				value[0] = s.LevelOf(int(frame)) & 0x7f
			}
		case e.URI == "urn:ietf:params:rtp-hdrext:sdes:mid" && (l.rid != "" || l.track.changed()):
			value = []byte(s.transceiver.Mid())
		case e.URI == "urn:ietf:params:rtp-hdrext:sdes:rtp-stream-id" && l.rid != "":
			value = []byte(l.rid)
		case e.URI == sdp.ABSSendTimeURI:
			value, _ = rtp.NewAbsSendTimeExtension(time.Now()).Marshal() // it cannot fail
		default:
			continue
		}
		_ = p.SetExtension(uint8(e.ID), value)
	}
}

// filling means nothing.
var filling [1400]byte

// payload makes one packet of a frame.
func (s *Source) payload(l *layer, frame uint32, place int, key bool) []byte {
	if s.Payload != nil {
		return s.Payload(int(frame))
	}
	b := s.head(frame, place == 0, key)
	b = binary.BigEndian.AppendUint16(b, Magic)
	b = append(b, byte(l.index))
	b = binary.BigEndian.AppendUint32(b, frame)
	b = append(b, byte(place))
	b = binary.BigEndian.AppendUint64(b, uint64(time.Now().UnixNano()))
	size := s.Size
	if l.index < len(s.Sizes) {
		size = s.Sizes[l.index]
	}
	if size == 0 {
		size = 300
	}
	return append(b, filling[:min(max(size-len(b), 0), len(filling))]...)
}

// head is what the codec puts before the picture's data.
func (s *Source) head(frame uint32, start, key bool) []byte {
	pick := func(when bool, yes, no byte) byte {
		if when {
			return yes
		}
		return no
	}
	switch strings.ToUpper(s.Codec) {
	case "VP8":
		return append(descriptorVP8(uint16(frame), uint8(frame), start), pick(key, 0, 1))
	case "VP9": // B, and P unless it is a key frame
		return []byte{pick(start, 0x08, 0) | pick(key, 0, 0x40)}
	case "AV1": // N in front of a key frame; Z on what continues a frame
		return []byte{pick(start, 0, 0x80) | pick(key && start, 0x08, 0)}
	case "H264":
		return []byte{pick(key && start, 0x67, 0x61)}
	case "H265": // a VPS, or a trailing picture
		return []byte{pick(key && start, 32<<1, 1<<1), 1}
	}
	return nil
}

// descriptorVP8 has a 15-bit picture id, TL0PICIDX and KEYIDX.
func descriptorVP8(picture uint16, tl0 uint8, start bool) []byte {
	first := byte(0x80)
	if start {
		first |= 0x10
	}
	return []byte{first, 0xf0, 0x80 | byte(picture>>8)&0x7f, byte(picture), tl0, 0x20 | tl0&0x1f}
}

// String names the source.
func (s *Source) String() string { return fmt.Sprintf("%s %s (%s)", s.Kind, s.ID, s.Codec) }
