package forward

import (
	"encoding/binary"
	"slices"
	"sync/atomic"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/feedback"
	"github.com/fjord-media/fjord/sfu/internal/arrivals"
	"github.com/fjord-media/fjord/sfu/internal/bwe"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
	"github.com/fjord-media/fjord/sfu/internal/red"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/tally"
	"github.com/fjord-media/fjord/sfu/transport"
)

// maxSources bounds the SSRCs of one client.
const maxSources = 128

// uplink receives what a client publishes: it sorts packets into tracks and
// variants, puts retransmissions in their place and tells the client how
// reception goes. Its methods run on the client's media goroutine, unless they
// say otherwise.
type uplink struct {
	link      *Link
	transport atomic.Pointer[transport.Session]
	config    atomic.Pointer[Inputs]
	ssrc      uint32 // of our feedback
	clock     ClockOffset
	tally     *tally.Shard

	sources   map[uint32]*source // by SSRC, of media and of retransmissions
	order     []*source          // those of media
	arrived   arrivals.Log
	run       []*rtp.Packet
	due       []uint16
	backlog   backlog
	overload  *overload
	stability stability
	report    int64 // when receiver reports are due

	inbound     bwe.Inbound
	limit       int // bit/s of the last REMB; 0: none
	everLimited bool

	pool          *rtp.Pool
	recovered     []*rtp.Packet // from RED; released when the batch is done
	redundancy    red.Switch
	gaps, packets int // since the last tick

	heartbeatAt int64
}

// Inputs is what the newest answer says about incoming packets. It is
// not changed once it is used.
type Inputs struct {
	mids     map[string]*upLine
	declared map[uint32]*upLine // by SSRC, media and retransmissions
	open     []*openLine

	transportNumber uint8 // id of the header extension: one for all m-lines (RFC 8843 §9.1.1)
	sendTime        uint8 // likewise
}

// upLine is one m-line on which the client sends.
type upLine struct {
	track                *UpTrack
	payloadType, rtxType uint8
	ssrc, rtx            uint32
	mid, rid, rrid       uint8 // ids of header extensions
	level, descriptor    uint8
	redType              uint8 // 0: none
	nack                 bool  // the client answers NACKs

	rids []string // by variant, of a backup; nil: those of the track
}

// source is one SSRC.
type source struct {
	line    *upLine
	variant int
	repair  bool
	of      *source // of a repair stream: what it repairs, nil: not known yet
	heard   int64   // when the newest packet came
	retired int64   // when another took its place; 0: not
	fresh   bool    // took another's place, nothing was noted yet
	epoch   uint32  // of the numbers that subscribers see
	skipped bool    // frames were left out, and no key frame has come since
	repeats int64   // packets that came as retransmissions
	told    int64   // lost packets that the statistics know of
	counted int64   // expected packets that the quality meter has

	unwrap    rtp.Unwrapper
	missing   feedback.Missing
	reception feedback.Reception
	arrivals  *red.Arrivals // nil without RED
}

// NewInputs begins the configuration of another answer.
func NewInputs() *Inputs {
	return &Inputs{mids: map[string]*upLine{}, declared: map[uint32]*upLine{}}
}

// use makes a configuration the one in force. It runs on the mailbox.
func (u *uplink) use(c *Inputs) {
	u.config.Store(c)
	var video []uint8
	for _, l := range c.mids {
		if l.track.config.Kind == Video {
			video = append(video, l.payloadType)
		}
	}
	if t := u.transport.Load(); t != nil {
		t.SetVideo(video)
		t.AllowInline()
	}
}

// Add notes an m-line. descriptor is the id of its dependency descriptor, or 0.
func (c *Inputs) Add(t *UpTrack, l jsep.Line, codec jsep.Codec, descriptor uint8) {
	line := &upLine{
		track: t, payloadType: codec.PayloadType, rtxType: codec.RTX, mid: l.Extensions[jsep.ExtMid], rid: l.Extensions[jsep.ExtRID],
		rrid: l.Extensions[jsep.ExtRepairedRID], level: l.Extensions[jsep.ExtAudioLevel],
		descriptor: descriptor, redType: codec.RED, nack: t.config.Kind == Video || codec.AudioNACK(),
	}
	if id := l.Extensions[jsep.ExtTransport]; id != 0 {
		c.transportNumber, c.sendTime = id, max(c.sendTime, l.Extensions[jsep.ExtSendTime])
	}
	if len(l.RIDs) == 0 && l.SSRC != 0 {
		line.ssrc, line.rtx = l.SSRC, l.RTX
	}
	c.put(l.Mid, line)
}

func (c *Inputs) put(mid string, line *upLine) {
	c.mids[mid] = line
	for _, ssrc := range []uint32{line.ssrc, line.rtx} {
		if ssrc != 0 {
			c.declared[ssrc] = line
		}
	}
}

// take handles packets in the order of arrival, handing runs of one stream to
// its track at once.
func (u *uplink) take(batch []*rtp.Packet) {
	config := u.config.Load()
	var current *source
	u.run = u.run[:0]
	overloaded := len(batch) > 0 && u.overload.affects(&u.backlog, batch[0].Arrival, u.now())
	for _, p := range batch {
		u.stamp(config, p)
		s := u.find(config, p)
		if s == nil {
			continue
		}
		if s.repair {
			if s = u.restore(s, p); s == nil {
				continue
			}
		}
		if s != current {
			u.flush(current)
			current = s
		}
		if s.line.redundant(p) {
			u.takeRED(s, p, overloaded)
		} else if u.note(s, p) && !u.leaveOut(s, p, overloaded) {
			u.run = append(u.run, p)
		}
	}
	u.flush(current)
	for _, p := range u.recovered {
		p.Release()
	}
	u.recovered = u.recovered[:0]
	now := u.now()
	if u.gaps > 0 || u.inbound.Queued() {
		u.noteTrouble(now)
	}
	for _, s := range u.order {
		if s.missing.Any() {
			u.ask(s, now)
		}
	}
}

func (u *uplink) now() int64 {
	if t := u.transport.Load(); t != nil {
		return t.Now()
	}
	return 0
}

func (u *uplink) flush(s *source) {
	if s == nil || len(u.run) == 0 {
		return
	}
	if t := s.line.track.track.Load(); t != nil {
		t.write(s.variant, u.run, outgoing(u.transport.Load()))
	}
	u.run = u.run[:0]
}

// stamp notes a packet's arrival for congestion control, whatever it is: what is
// not reported counts as lost, and a client that probes with padding would find
// no bandwidth.
func (u *uplink) stamp(c *Inputs, p *rtp.Packet) {
	b := p.Extension(c.transportNumber)
	if len(b) != 2 {
		return
	}
	sequence := binary.BigEndian.Uint16(b)
	u.arrived.Add(p.SSRC, sequence, p.Arrival)
	if b = p.Extension(c.sendTime); len(b) == 3 {
		u.inbound.Arrived(sequence, uint32(b[0])<<16|uint32(b[1])<<8|uint32(b[2]), len(p.Bytes())+packetOverhead, p.Arrival)
	}
}

// restore puts a retransmission in the place of what it repeats.
func (u *uplink) restore(s *source, p *rtp.Packet) *source {
	if s.of == nil || (s.of.retired != 0 && p.Arrival-s.of.retired > lateness) {
		s.of = u.holder(s.line.track, s.variant)
	}
	if s.of == nil || s.of.retired != 0 || p.Restore(s.of.reception.SSRC, s.line.payloadType) != nil {
		return nil
	}
	u.tally.Restored.Add(1)
	s.of.repeats++
	return s.of
}

// note does the book-keeping of one packet of media. It reports false for a malformed one, which
// then counts as lost.
func (u *uplink) note(s *source, p *rtp.Packet) bool {
	t := s.line.track
	before := s.unwrap
	extended, newest := s.unwrap.Unwrap(p.Sequence)
	p.Extended = rtp.InEpoch(extended, s.epoch)
	if !t.frames.parse(p, s.variant, s.line.descriptor) {
		s.unwrap = before
		u.tally.Malformed.Add(1)
		return false
	}
	if s.line.redType != 0 {
		if s.arrivals == nil {
			s.arrivals = &red.Arrivals{}
		}
		s.arrivals.Add(p.Sequence, p.Timestamp)
	}
	// Receiver reports must show audio loss in spite of retransmissions: it turns Opus FEC on.
	if t.config.Kind == Audio && s.line.nack && s.missing.Asked(extended) {
		u.tally.Restored.Add(1)
	} else {
		s.reception.Arrived(extended, p.Timestamp, p.Arrival)
	}
	found := s.missing.Found
	hopeless := s.missing.Arrived(extended, p.Arrival)
	u.gaps, u.packets = u.gaps+int(s.missing.Found-found), u.packets+1
	if t.config.Kind == Video {
		if (hopeless || t.frames.lacksTable(p, s.variant)) && s.worthRepairing() {
			s.requestKeyFrame(p.Arrival)
		}
	} else if b := p.Extension(s.line.level); len(b) > 0 && newest {
		t.detectSpeech(b[0]&0x7f, p)
	}
	if s.fresh {
		s.fresh = false
		if published := t.track.Load(); published != nil && !p.Frame.KeyFrame {
			published.variants[s.variant].renewed(p.Arrival)
		}
	}
	return true
}

// ask sends a NACK for what is missing, if the client answers NACKs.
func (u *uplink) ask(s *source, now int64) {
	var lost bool
	u.due, lost = s.missing.Due(u.due[:0], now)
	if len(u.due) == 0 && !lost || !s.line.nack || !s.worthRepairing() {
		return
	}
	if len(u.due) > 0 {
		u.tally.Asked.Add(int64(len(u.due)))
		u.send(feedback.NACK(u.ssrc, s.reception.SSRC, u.due))
	}
	if lost && s.line.track.config.Kind == Video {
		s.requestKeyFrame(now)
	}
}

// worthRepairing reports false for a simulcast layer that is inactive or that no subscriber gets.
// Its retransmissions and keyframes would only take uplink bandwidth from the other layers.
func (s *source) worthRepairing() bool {
	t := s.line.track.track.Load()
	if t == nil || !t.Simulcast() {
		return true
	}
	return !t.variants[s.variant].superseded() && slices.ContainsFunc(*t.subs.Load(), func(sink Sink) bool {
		some, ok := sink.(selective)
		return !ok || some.wants()&variantBit(s.variant) != 0
	})
}

// requestKeyFrame asks for one, not more often than subscribers may.
func (s *source) requestKeyFrame(now int64) {
	if t := s.line.track.track.Load(); t != nil {
		t.variants[s.variant].RequestKeyFrame(now)
	}
}

// send sends feedback. Any goroutine may call it.
func (u *uplink) send(packets ...rtcp.Packet) { sendRTCP(u.transport.Load(), nil, packets...) }

// sendBatched is send for the media goroutine.
func (u *uplink) sendBatched(packets ...rtcp.Packet) {
	t := u.transport.Load()
	sendRTCP(t, outgoing(t), packets...)
}

// outgoing is nil outside of a transport's call of its handler.
func outgoing(t *transport.Session) *transport.Batch {
	if t == nil {
		return nil
	}
	return t.Outgoing()
}

func sendRTCP(t *transport.Session, out *transport.Batch, packets ...rtcp.Packet) {
	if t == nil || len(packets) == 0 {
		return
	}
	if b, err := rtcp.Marshal(packets); err == nil {
		_ = t.AddRTCP(out, b) // it fails only without keys or a path
	}
}
