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
	timestamp uint32 // of the next packet
	talking   bool   // the previous 20 ms were sent as audio

	begun  bool  // next is valid
	next   int64 // the frame of the mix that follows the previous piece
	keypad keypad
}

func newSender() sender {
	return sender{ssrc: rand.Uint32(), sequence: uint16(rand.Uint32() >> 17), timestamp: rand.Uint32()}
}

// write takes 20 ms of 16-bit samples that begin at a frame, and returns their packet, or none on hold.
func (s *sender) write(pcm []byte, frame int64, to remote, audible bool) (packets []rtp.Packet) {
	if s.begun && frame != s.next {
		s.timestamp += uint32(frame - s.next)
		s.talking = false
	}
	s.begun, s.next = true, frame+frameSize
	var samples [frameSize]int16
	for i := 0; audible && i < frameSize; i++ {
		samples[i] = int16(binary.LittleEndian.Uint16(pcm[2*i:]))
	}
	if to.receives {
		packets = append(packets, s.packet(samples[:], to))
	} else {
		s.talking = false
	}
	s.timestamp += frameSize
	return packets
}

// packet returns 20 ms of audio, or of the DTMF digit that replaces it.
func (s *sender) packet(pcm []int16, to remote) rtp.Packet {
	p := rtp.Packet{Version: 2, SSRC: s.ssrc, SequenceNumber: s.sequence, Timestamp: s.timestamp}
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
