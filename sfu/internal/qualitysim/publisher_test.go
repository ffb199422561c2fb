package qualitysim

import (
	"encoding/binary"
	"math"
	"math/rand/v2"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/internal/red"
	"github.com/fjord-media/fjord/sfu/internal/srtp"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// Payload types and the ids of header extensions, in both directions.
const (
	vp8Type, rtxType, opusType, redType           = 96, 97, 111, 63
	ridID, repairedRIDID, transportID, sendTimeID = 1, 2, 3, 4
	playoutID                                     = 5
)

const (
	firstLayerSSRC = 10
	packetOverhead = udpHeaders + 24 + srtp.Overhead

	audioTime = 20 // ms
	audioSize = 80
	audioRate = 8000 * (audioSize + packetOverhead) / audioTime

	pacingFactor = 1.1
	pacingBurst  = 40  // ms
	keepAlive    = 500 // ms between bursts while the congestion window is full
)

// publisher sends a camera and a microphone at the rate that gcc allows.
type publisher struct {
	*host
	gcc       *gcc
	camera    camera
	phase     millis  // of the camera
	screen    *screen // replaces the camera; nil: none
	keyFrames int

	audio        *stream
	video, rtx   [3]*stream
	redundant    bool
	history      [3][]*videoPacket // by sequence number
	repairs      []*videoPacket    // wait in the pacer, ahead of frames
	frames       []*videoPacket
	newest       *videoPacket
	debt, filled float64 // bytes above the pacing rate, and above the padded rate
	draining     bool
	sentAt       millis
	repairRate   float64
}

type stream struct {
	rtp.Header
	*srtp.Stream
	rid rtp.HeaderExtension
}

type videoPacket struct {
	layer    int
	header   rtp.Header
	payload  []byte
	queued   bool
	resentAt millis
}

func newPublisher(h *host, node *forward.Node, random *rand.Rand, content string) (p *publisher, audio, video *forward.Track) {
	p = &publisher{host: h, gcc: newGCC(), camera: camera{random: random}, phase: random.Int64N(frameTime), redundant: true}
	newStream := func(ssrc int, payloadType, id uint8, rid string) *stream {
		return &stream{rtp.Header{SSRC: uint32(ssrc), PayloadType: payloadType}, h.sealer.Stream(), rtp.HeaderExtension{ID: id, Data: []byte(rid)}}
	}
	p.audio = newStream(1, opusType, ridID, "a")
	bitrates := map[string]int{}
	for i, rid := range rids {
		p.video[i], p.rtx[i] = newStream(firstLayerSSRC+i, vp8Type, ridID, rid), newStream(20+i, rtxType, repairedRIDID, rid)
		bitrates[rid] = int(layerRates[i].most)
	}
	inputs := forward.NewInputs()
	publish := func(c forward.TrackConfig, codec jsep.Codec) *forward.Track {
		up := h.link.NewUpTrack(c.ID, c, forward.NewRIDMap(c.RIDs, c.RIDs, false))
		track := node.NewTrack("publisher", up.Config(), false, func(int) {})
		up.SetTrack(track)
		extensions := map[string]uint8{jsep.ExtRID: ridID, jsep.ExtRepairedRID: repairedRIDID, jsep.ExtTransport: transportID, jsep.ExtSendTime: sendTimeID}
		inputs.Add(up, jsep.Line{Mid: c.ID, RIDs: c.RIDs, Extensions: extensions}, codec, 0)
		return track
	}
	audio = publish(forward.TrackConfig{ID: "a", Kind: forward.Audio, Codec: "opus", ClockRate: 48000},
		jsep.Codec{Name: "opus", PayloadType: opusType, RED: redType})
	config := forward.TrackConfig{ID: "v", Kind: forward.Video, Codec: "VP8", ClockRate: 90000, RIDs: rids, Bitrates: bitrates}
	if content != "" {
		p.screen, p.camera.keyFrame, config.Source, config.RIDs, config.Bitrates = &screen{content: content}, true, "screen", nil, nil
	}
	video = publish(config, jsep.Codec{Name: "VP8", PayloadType: vp8Type, RTX: rtxType})
	h.link.Receive(inputs)
	h.client = p
	return p, audio, video
}

func (p *publisher) step(now millis) {
	for len(p.events) > 0 {
		if wanted, ok := (<-p.events).(forward.RedundancyWanted); ok {
			p.redundant = wanted.On
		}
	}
	if now%audioTime == 0 {
		p.speak(now)
	}
	congested := p.gcc.congested(p.roundTrip())
	if now%frameTime == p.phase && !congested {
		p.encode(now)
	}
	p.repairRate *= 0.999
	p.debt, p.filled = max(p.debt-p.pacingRate(), 0), max(p.filled-min(p.gcc.target(), paddedRate)/8000, 0)
	if p.draining = p.draining && p.debt > 0; !congested || now-p.sentAt > keepAlive {
		p.pace(now)
	}
}

// speak numbers each Opus packet in its payload. Audio passes the pacer.
func (p *publisher) speak(now millis) {
	opus := func(at millis) red.Block {
		data := make([]byte, audioSize)
		binary.BigEndian.PutUint32(data[1:], uint32(at/audioTime))
		return red.Block{PayloadType: opusType, Offset: uint32(48 * (now - at)), Data: data}
	}
	payload := opus(now).Data
	p.audio.PayloadType, p.audio.Timestamp = opusType, uint32(48*now)
	if p.audio.Sequence++; p.redundant && now > 0 {
		p.audio.PayloadType, payload = redType, red.Append(nil, []red.Block{opus(now - audioTime)}, opus(now))
	}
	p.send(p.audio, p.audio.Header, payload, now)
}

func (p *publisher) encode(now millis) {
	rate := p.gcc.target() - audioRate // retransmissions and headers take their parts too
	rate -= min(p.repairRate, rate/2) + 8*packetOverhead*(min(rate, 2.3e6)/8/maxPayload+1000/frameTime)
	for layer, payloads := range p.capture(rate, now) {
		for i, payload := range payloads {
			h := p.video[layer].Header
			h.Sequence, h.Timestamp, h.Marker = uint16(len(p.history[layer])), uint32(90*now), i == len(payloads)-1
			packet := &videoPacket{layer: layer, header: h, payload: payload, queued: true}
			p.history[layer], p.frames = append(p.history[layer], packet), append(p.frames, packet)
		}
	}
}

func (p *publisher) capture(rate float64, now millis) [][][]byte {
	if p.screen == nil {
		return p.camera.capture(rate, now)
	}
	key := p.camera.keyFrame
	p.camera.keyFrame, p.keyFrames = false, p.keyFrames+int(flag(key, 1))
	return [][][]byte{p.screen.capture(math.Exp(0.15*p.camera.random.NormFloat64()), key, now)}
}

// pacingRate is in bytes per ms. It rises so that no packet waits for over 2 s.
func (p *publisher) pacingRate() float64 {
	return max(pacingFactor*p.gcc.target()/8000, float64(len(p.frames)*maxPayload)/2000)
}

// pace sends a burst, and then waits until the pacing rate has made up for it.
func (p *publisher) pace(now millis) {
	for !p.draining {
		switch {
		case len(p.repairs) > 0:
			next := p.repairs[0]
			p.repairs, next.queued, next.resentAt = p.repairs[1:], false, now
			p.repairRate += 8 * float64(len(next.payload)+packetOverhead)
			p.repeat(next, now)
		case len(p.frames) > 0:
			p.newest, p.frames = p.frames[0], p.frames[1:]
			p.newest.queued = false
			p.send(p.video[p.newest.layer], p.newest.header, p.newest.payload, now)
		case p.screen == nil && p.newest != nil && p.debt == 0 && p.filled == 0:
			p.repeat(p.newest, now) // as padding
		default:
			return
		}
		p.sentAt, p.draining = now, p.debt > pacingBurst*p.pacingRate()
	}
}

func (p *publisher) repeat(packet *videoPacket, now millis) {
	s := p.rtx[packet.layer]
	s.Sequence, s.Timestamp, s.Marker = s.Sequence+1, packet.header.Timestamp, packet.header.Marker
	p.send(s, s.Header, append(binary.BigEndian.AppendUint16(nil, packet.header.Sequence), packet.payload...), now)
}

func (p *publisher) send(s *stream, h rtp.Header, payload []byte, now millis) {
	size := len(payload) + packetOverhead
	h.TransportID, h.TransportSequence = transportID, p.gcc.number(size, now)
	p.debt, p.filled = p.debt+float64(size), min(p.filled+float64(size), paddedRate/16)
	sendTime := rtp.HeaderExtension{ID: sendTimeID, Data: binary.BigEndian.AppendUint32(nil, uint32(now<<18/1000))[1:]}
	header := h.AppendWith(make([]byte, 0, len(payload)+packetOverhead), s.rid, sendTime)
	p.up.carry(p.addr, s.Seal(append(header, payload...), 0, len(header)))
}

func (p *publisher) takeRTP(*rtp.Packet, millis) { p.t.Error("the publisher received media") }

func (p *publisher) takeRTCP(packet rtcp.Packet, now millis) {
	switch packet := packet.(type) {
	case *rtcp.TransportLayerCC:
		p.gcc.feedback(packet, float64(now), p.roundTrip())
	case *rtcp.ReceiverEstimatedMaximumBitrate:
		p.gcc.remb = float64(packet.Bitrate)
	case *rtcp.PictureLossIndication:
		p.camera.keyFrame = true
	case *rtcp.TransportLayerNack:
		if packet.MediaSSRC != p.audio.SSRC {
			p.queueRepairs(packet, now)
		}
	}
}

// queueRepairs repeats a packet at most once per RTT.
func (p *publisher) queueRepairs(nack *rtcp.TransportLayerNack, now millis) {
	for _, pair := range nack.Nacks {
		for sequence := range pair.Range {
			if lost := p.history[nack.MediaSSRC-firstLayerSSRC][sequence]; !lost.queued && float64(now-lost.resentAt) > p.roundTrip() {
				lost.queued, p.repairs = true, append(p.repairs, lost)
			}
		}
	}
}
