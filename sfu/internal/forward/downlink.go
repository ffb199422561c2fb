package forward

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/feedback"
	"github.com/fjord-media/fjord/sfu/internal/random"
	"github.com/fjord-media/fjord/sfu/internal/red"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// downlink is everything that is sent to one client.
type downlink struct {
	link      *Link
	transport atomic.Pointer[transport.Session]
	cname     string
	list      atomic.Pointer[[]*downTrack] // copied when changed
	sequence  atomic.Uint32                // transport-wide
	roundTrip atomic.Int64                 // ns, smoothed; 0: not known
	audioLoss audioLoss

	realignment atomic.Pointer[realignment] // nil but after a checkpoint

	mu sync.Mutex // of changes of list

	// of the client's media goroutine
	report    int64
	numbers   []uint16
	rrtrAt    int64 // when the next reference time report is answered
	bandwidth bandwidth
	sampled   lineCursor

	pacing   pacing
	delivery delivery
	stall    stall
}

func newDownlink(l *Link) *downlink {
	d := &downlink{link: l, cname: random.Name(8)}
	d.list.Store(new([]*downTrack))
	d.pacing.down = d
	return d
}

func (d *downlink) add(t *downTrack) {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := append(slices.Clone(*d.list.Load()), t)
	d.list.Store(&list)
}

func (d *downlink) remove(t *downTrack) {
	d.mu.Lock()
	defer d.mu.Unlock()
	list := slices.DeleteFunc(slices.Clone(*d.list.Load()), func(o *downTrack) bool { return o == t })
	d.list.Store(&list)
}

func (d *downlink) find(ssrc uint32) *downTrack {
	for _, t := range *d.list.Load() {
		if t.ssrc == ssrc {
			return t
		}
	}
	return nil
}

// nextTransport is the next transport-wide sequence number.
func (d *downlink) nextTransport() uint16 { return uint16(d.sequence.Add(1)) }

// received takes what a client reports of the tracks it gets.
func (d *downlink) received(reports []rtcp.ReceptionReport, arrival int64) {
	for _, r := range reports {
		t := d.find(r.SSRC)
		if t == nil {
			continue
		}
		lost := int64(int32(r.TotalLost<<8) >> 8) // 24 bits, below 0 when packets came twice
		t.countReport(r, lost)
		if lost > t.lost {
			d.link.tally.Unreceived.Add(lost - t.lost)
			t.lost = lost
		}
		t.line.lost.Store(t.lost)
		t.line.jitter.Store(int64(r.Jitter) * int64(time.Second) / int64(max(1, t.codec.ClockRate)))
		d.measure(r, arrival)
		d.audioLoss.note(t, r, arrival)
		if t.audio != nil && (!d.bandwidth.seen || t.codec.TransportID == 0) { // the estimator does not see its loss
			t.audio.distance.Store(int32(red.Distance(float64(r.FractionLost) / 256)))
		}
	}
}

// referenceTime lets a client that only receives measure its RTT, by which it times its NACKs and
// sizes its jitter buffer. Browsers ask for each track, and one answer serves all.
func (d *downlink) referenceTime(report *rtcp.ExtendedReport, arrival int64) {
	if arrival < d.rrtrAt {
		return
	}
	up := d.link.up
	if answer := feedback.AnswerRRTR(up.ssrc, report, time.Duration(up.now()-arrival)); answer != nil {
		d.rrtrAt = arrival + reportPeriod/4
		sendRTCP(d.transport.Load(), nil, &rtcp.ReceiverReport{SSRC: up.ssrc}, answer)
	}
}

// tick chooses variants and sends sender reports.
func (d *downlink) tick(now int64) {
	d.share(now)
	d.stall.tick(uint16(d.sequence.Load()), now)
	settled, conn := true, d.transport.Load()
	silence, hasRoute := int64(0), false
	if conn != nil {
		silence, hasRoute = conn.Silence(), conn.Route() != nil
	}
	for _, t := range *d.list.Load() {
		t.watchOutage(silence, hasRoute)
		settled = t.choose(now) && settled
	}
	if conn != nil {
		conn.SetPeriod(d.period(settled, now))
		if d.link.options.AnnouncesMuted {
			d.announceMuted(conn.Route(), now)
		}
	}
	if now < d.report {
		return
	}
	d.report = now + reportPeriod
	d.sampleQuality()
	d.reports(now, time.Now())
}

// period is how often there is something to decide for the client; 0: as usual.
func (d *downlink) period(settled bool, now int64) time.Duration {
	switch {
	case d.bandwidth.state.Probing:
		return probeTick
	case settled && !d.bandwidth.state.Limited && now >= d.delivery.lossyUntil:
		return settledTick
	}
	return 0
}

// reportsPerPacket bounds a compound packet of sender reports.
const reportsPerPacket = 16

// reports sends a sender report for each track that flows.
func (d *downlink) reports(now int64, wall time.Time) {
	t := d.transport.Load()
	if t == nil {
		return
	}
	var list []rtcp.Packet
	names := &rtcp.SourceDescription{}
	flush := func() {
		if len(list) == 0 {
			return
		}
		sendRTCP(t, t.Outgoing(), append(list, names)...)
		list, names = nil, &rtcp.SourceDescription{}
	}
	for _, o := range *d.list.Load() {
		r, ok := o.report(now)
		if !ok {
			continue
		}
		r.NTPTime = feedback.NTP(wall)
		list = append(list, r)
		names.Chunks = append(names.Chunks, rtcp.SourceDescriptionChunk{
			Source: o.ssrc, Items: []rtcp.SourceDescriptionItem{{Type: rtcp.SDESCNAME, Text: d.cname}},
		})
		if len(list) == reportsPerPacket {
			flush()
		}
	}
	flush()
}

// report describes what was sent; ok is false for a track that does not flow.
func (d *downTrack) report(now int64) (r *rtcp.SenderReport, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	s, begun := d.rewrite.now()
	last, at := d.rewrite.lastRTP, d.rewrite.lastAt
	if !begun || now-at > 2*reportPeriod {
		return nil, false
	}
	ticks := func(since int64) uint32 {
		return uint32(since / int64(time.Microsecond) * int64(d.codec.ClockRate) / int64(time.Second/time.Microsecond))
	}
	timestamp := last + ticks(now-at)
	if c := d.track.variants[s.variant].Clock(); c != nil && c.Epoch == rtp.Epoch(s.first) {
		timestamp = c.Timestamp + s.timestamp + ticks(now-c.At)
	}
	return &rtcp.SenderReport{SSRC: d.ssrc, RTPTime: timestamp, PacketCount: d.packets.Load(), OctetCount: d.octets.Load()}, true
}
