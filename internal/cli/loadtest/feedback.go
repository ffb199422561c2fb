package loadtest

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/pion/rtcp"
)

// Chromium's intervals. The first three follow from the packets that getStats counts on a clean network.
const (
	transportInterval      = 60 * time.Millisecond
	voiceTransportInterval = 100 * time.Millisecond // of a client that sends audio only
	rembInterval           = 300 * time.Millisecond
	videoReportInterval    = time.Second
	audioReportInterval    = 5 * time.Second
	nackInterval           = 100 * time.Millisecond
)

const (
	reporterSSRC = 1
	// repairTimeout is how long a packet is awaited. Video then needs a keyframe.
	repairTimeout = 2 * time.Second
	// rembBitrate is constant, because the test assumes a network with bandwidth to spare.
	rembBitrate    = 100e6
	maxREMBSources = 255
)

// interval is the time between two calls of periodic.
func (r *receiver) interval() time.Duration {
	if r.negotiated.sends == audioPayload {
		return voiceTransportInterval
	}
	return transportInterval
}

// periodic returns the RTCP that is due. Each packet is a datagram of its own.
func (r *receiver) periodic(now time.Duration) []rtcp.Packet {
	due := append(r.transport.BuildFeedbackPacket(), r.requests(now)...)
	for _, s := range r.streams {
		interval := audioReportInterval
		if s.video {
			interval = videoReportInterval
		}
		if now < s.nextReport {
			continue
		}
		// The interval varies by half (RFC 3550 §6.3.1). r.random would make the loss depend on timing.
		s.nextReport = now + interval/2 + rand.N(interval)
		if block, ok := s.Report(int64(now)); ok {
			due = append(due, &rtcp.ReceiverReport{SSRC: reporterSSRC, Reports: []rtcp.ReceptionReport{block}})
		}
	}
	if r.negotiated.transportID == 0 && now >= r.nextREMB && r.negotiated.has("remb") {
		r.nextREMB = now + rembInterval - transportInterval/2 // so that a late call does not delay the next REMB by a whole interval
		remb := &rtcp.ReceiverEstimatedMaximumBitrate{SenderSSRC: reporterSSRC, Bitrate: rembBitrate}
		for _, s := range r.streams {
			if s.video && len(remb.SSRCs) < maxREMBSources {
				remb.SSRCs = append(remb.SSRCs, s.SSRC)
			}
		}
		if len(remb.SSRCs) > 0 {
			due = append(due, remb)
		}
	}
	return due
}

// requests returns the NACKs and PLIs that are due. Chromium does not offer NACK for audio.
func (r *receiver) requests(now time.Duration) (due []rtcp.Packet) {
	r.nackDue = false
	for _, s := range r.streams {
		before := len(s.holes)
		s.holes = slices.DeleteFunc(s.holes, func(h hole) bool { return now-h.since >= repairTimeout })
		if s.video && len(s.holes) < before {
			due = append(due, &rtcp.PictureLossIndication{SenderSSRC: reporterSSRC, MediaSSRC: s.SSRC})
		}
		if !s.awaitsRepair() || !r.negotiated.has("nack") {
			continue
		}
		var numbers []uint16
		for i, h := range s.holes {
			if waited := int((now - h.since) / nackInterval); waited >= h.nacks {
				s.holes[i].nacks = waited + 1
				numbers = append(numbers, h.number)
			}
		}
		if len(numbers) > 0 {
			due = append(due, &rtcp.TransportLayerNack{SenderSSRC: reporterSSRC, MediaSSRC: s.SSRC, Nacks: rtcp.NackPairsFromSequenceNumbers(numbers)})
		}
	}
	return due
}
