package qualitysim

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/feedback"
	"github.com/fjord-media/fjord/sfu/internal/arrivals"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/red"
	"github.com/fjord-media/fjord/sfu/rtp"
)

const (
	ownSSRC, audioSSRC, videoSSRC, rtxSSRC = 100, 101, 102, 103

	feedbackTime = 50
	nackTime     = 20
	maxNACKs     = 100
	keyFrameWait = 3000 // without a decoded frame
)

// subscriber receives the publisher's tracks, and sends the feedback that Chromium does.
type subscriber struct {
	*host
	arrivals  arrivals.Log
	reception feedback.Reception
	unwrap    rtp.Unwrapper
	missing   []missingPacket
	player    player
	askedAt   millis          // for a keyframe
	heard     map[uint32]bool // by the number of the Opus packet
}

type missingPacket struct {
	sequence uint16
	askedAt  millis
	asked    int
}

func newSubscriber(h *host) *subscriber {
	s := &subscriber{host: h, reception: feedback.Reception{SSRC: videoSSRC, ClockRate: 90000}, player: newPlayer(), heard: map[uint32]bool{}}
	h.client = s
	return s
}

func (s *subscriber) subscribe(audio, video *forward.Track, delays bool) {
	s.link.Subscribe(forward.Subscription{Track: audio, SSRC: audioSSRC, Format: forward.Format{
		Name: "opus", PayloadType: opusType, RED: redType, ClockRate: 48000, TransportID: transportID,
	}})
	s.link.Subscribe(forward.Subscription{Track: video, SSRC: videoSSRC, RTX: rtxSSRC, Target: forward.Target{RID: "h"}, Format: forward.Format{
		Name: "VP8", PayloadType: vp8Type, RTX: rtxType, NACK: true, ClockRate: 90000, TransportID: transportID, PlayoutID: flag(delays, playoutID),
	}})
}

func nanos(t millis) int64 { return t * int64(time.Millisecond) }

func (s *subscriber) step(now millis) {
	for len(s.events) > 0 {
		<-s.events
	}
	for now%feedbackTime == 0 && s.arrivals.Pending() {
		s.sendRTCP(s.arrivals.Report(&[arrivals.MaxReport]byte{}, ownSSRC), nil)
	}
	if now%nackTime == 0 {
		s.nack(now)
	}
	if now%1000 == 0 {
		if block, ok := s.reception.Report(nanos(now)); ok {
			s.sendRTCP((&rtcp.ReceiverReport{SSRC: ownSSRC, Reports: []rtcp.ReceptionReport{block}}).Marshal())
		}
	}
	if s.player.step(now, s.roundTrip()); now-max(s.player.decodedAt, s.askedAt) > keyFrameWait {
		s.askedAt = now
		s.sendRTCP((&rtcp.PictureLossIndication{SenderSSRC: ownSSRC, MediaSSRC: videoSSRC}).Marshal())
	}
}

// nack asks once per RTT for each packet that the player can still use.
func (s *subscriber) nack(now millis) {
	s.missing = slices.DeleteFunc(s.missing, func(m missingPacket) bool { return m.asked == maxNACKs || s.player.passed(m.sequence) })
	var due []uint16
	for i := range s.missing {
		if m := &s.missing[i]; m.asked == 0 || float64(now-m.askedAt) >= s.roundTrip() {
			m.asked, m.askedAt, due = m.asked+1, now, append(due, m.sequence)
		}
	}
	if len(due) > 0 {
		s.sendRTCP(feedback.NACK(ownSSRC, videoSSRC, due).Marshal())
	}
}

func (s *subscriber) takeRTCP(p rtcp.Packet, now millis) {
	if report, ok := p.(*rtcp.SenderReport); ok && report.SSRC == videoSSRC {
		s.reception.SenderReport(report.NTPTime, nanos(now))
	}
}

func (s *subscriber) takeRTP(p *rtp.Packet, now millis) {
	s.arrivals.Add(p.SSRC, binary.BigEndian.Uint16(p.Extension(transportID)), nanos(now))
	if delay := p.Extension(playoutID); delay != nil {
		s.player.asked = 10 * float64(binary.BigEndian.Uint16(delay)>>4)
		s.player.mostAsked = max(s.player.mostAsked, s.player.asked)
	}
	switch payload := p.Payload(); {
	case p.PayloadType == opusType:
		s.hear(payload)
	case p.PayloadType == redType:
		var blocks red.Payload
		s.check(blocks.Parse(payload))
		for _, b := range append(slices.Clip(blocks.Redundant()), blocks.Primary) {
			s.hear(b.Data)
		}
	case p.PayloadType == vp8Type:
		s.takeVideo(p.Sequence, payload, false, now)
		s.reception.Arrived(s.unwrap.Highest(), p.Timestamp, nanos(now))
	case len(payload) > 0:
		s.takeVideo(binary.BigEndian.Uint16(payload), payload[2:], true, now)
	}
}

func (s *subscriber) hear(opus []byte) { s.heard[binary.BigEndian.Uint32(opus[1:])] = true }

func (s *subscriber) takeVideo(sequence uint16, payload []byte, repeated bool, now millis) {
	begun, highest := s.unwrap.Begun(), s.unwrap.Highest()
	if extended, _ := s.unwrap.Unwrap(sequence); begun && extended > highest+1 {
		for n := highest + 1; n < extended; n++ {
			s.missing = append(s.missing, missingPacket{sequence: uint16(n)})
		}
		s.nack(now)
	}
	s.missing = slices.DeleteFunc(s.missing, func(m missingPacket) bool { return m.sequence == sequence })
	if len(payload) > 0 {
		var l label
		_, err := binary.Decode(payload[labelAt:], binary.BigEndian, &l)
		s.check(err)
		s.player.add(l, sequence, repeated, now)
	}
}
