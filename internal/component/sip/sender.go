package sip

import (
	"encoding/binary"
	"math/rand/v2"

	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component/media/sound"
)

// sender turns the room's mix into RTP for the phone. Its timestamps follow the mix's clock, also
// over a hold and over a stall of this process.
type sender struct {
	ssrc      uint32
	sequence  uint16
	timestamp uint32 // of the first pending sample
	talking   bool   // the previous 20 ms were sent as audio

	resampler *sound.Resampler // nil before the first piece
	next      int64            // the frame of the mix that follows the previous piece
	mono      []int16
	pending   []int16
	keypad    keypad
}

func newSender() sender {
	return sender{ssrc: rand.Uint32(), sequence: uint16(rand.Uint32() >> 17), timestamp: rand.Uint32()}
}

// write takes 16-bit stereo that begins at a frame, and returns the packets that are complete.
func (s *sender) write(pcm []byte, frame int64, to remote, audible bool) (packets []rtp.Packet) {
	if s.resampler == nil {
		s.resampler, s.next = sound.NewResampler(sound.Rate, phoneRate, 1), frame
	}
	if frame != s.next {
		const ratio = sound.Rate / phoneRate
		s.timestamp += uint32(int64(len(s.pending)) + frame/ratio - s.next/ratio)
		s.pending, s.talking = s.pending[:0], false
	}
	s.next = frame + int64(len(pcm)/4)
	s.mono = s.mono[:0]
	for ; len(pcm) >= 4; pcm = pcm[4:] {
		left, right := int16(binary.LittleEndian.Uint16(pcm)), int16(binary.LittleEndian.Uint16(pcm[2:]))
		s.mono = append(s.mono, int16((int(left)+int(right))/2))
	}
	s.pending = append(s.pending, s.resampler.Write(s.mono)...)
	for ; len(s.pending) >= frameSize; s.pending = append(s.pending[:0], s.pending[frameSize:]...) {
		if !audible {
			clear(s.pending[:frameSize])
		}
		if to.receives {
			packets = append(packets, s.packet(s.pending[:frameSize], to))
		} else {
			s.talking = false
		}
		s.timestamp += frameSize
	}
	return packets
}

// packet returns 20 ms of audio, or of the DTMF digit that replaces it.
func (s *sender) packet(pcm []int16, to remote) rtp.Packet {
	p := rtp.Packet{Header: rtp.Header{Version: 2, SSRC: s.ssrc, SequenceNumber: s.sequence, Timestamp: s.timestamp}}
	s.sequence++
	key, pressed := s.keypad.next(s.timestamp)
	if pressed && to.eventType != 0 && key.frame < eventFrames {
		p.PayloadType, p.Marker, p.Timestamp, p.Payload = to.eventType, key.frame == 0, key.timestamp, key.event()
		s.talking = false
		return p
	}
	if pressed {
		clear(pcm)
		if to.eventType == 0 {
			key.tones(pcm)
		}
	}
	p.PayloadType, p.Marker, p.Payload = to.payloadType, !s.talking, sound.ToG711(pcm, to.mulaw)
	s.talking = true
	return p
}
