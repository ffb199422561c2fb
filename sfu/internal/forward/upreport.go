package forward

import (
	"cmp"
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/internal/arrivals"
	"github.com/fjord-media/fjord/sfu/internal/bwe"
)

const reportPeriod = int64(time.Second)

// maxBlocks is how many blocks fit a receiver report (RFC 3550 §6.4.2).
const maxBlocks = 31

// tick sends what is due: feedback for congestion control, NACKs again,
// receiver reports. And it judges the activity of variants.
func (u *uplink) tick(now int64) {
	u.heartbeat(now)
	u.followLoss(now)
	u.limitBitrate(now)
	u.reportArrivals()
	for _, s := range u.order {
		if s.missing.Any() {
			u.ask(s, now)
		}
	}
	subscribers, video := 0, false
	for _, l := range u.config.Load().mids {
		if t := l.track.track.Load(); t != nil {
			subscribers = max(subscribers, len(*t.subs.Load()))
			video = video || t.Kind() == Video
			t.Tick(now)
			trimHistory(t, u.stability.lossy(now))
			u.rerank(l.track, t, now)
			if t.Simulcast() && u.link.options.Adaptive && !t.config.isBackup {
				l.track.followSubscribers(t, now)
			}
			if t.backup != nil && u.link.options.Adaptive {
				l.track.followBackup(t, now)
			}
		}
	}
	if t := u.transport.Load(); t != nil {
		t.SetLargeFanOut(subscribers >= subscribersPerCore)
		t.SetSendingPeriod(u.stability.period(video, now))
	}
	if now < u.report {
		return
	}
	u.report = now + reportPeriod
	u.forget(now)
	var blocks []rtcp.ReceptionReport
	for _, s := range u.order {
		u.count(s)
		s.tell(u.link.meter)
		if b, ok := s.report(now); ok && len(blocks) < maxBlocks {
			blocks = append(blocks, b)
			u.tally.Jitter.Observe(int64(b.Jitter) * int64(time.Second) / int64(max(1, s.reception.ClockRate)))
		}
	}
	if len(blocks) > 0 {
		u.sendBatched(&rtcp.ReceiverReport{SSRC: u.ssrc, Reports: blocks})
	}
}

// reportArrivals sends transport-wide feedback.
func (u *uplink) reportArrivals() {
	for t := u.transport.Load(); t != nil && u.arrived.Pending(); {
		var buffer [arrivals.MaxReport]byte
		_ = t.AddRTCP(t.Outgoing(), u.arrived.Report(&buffer, u.ssrc)) // it fails only without keys or a path
	}
}

// limitBitrate sends REMB while the publisher overloads its uplink. Browsers keep the last value as
// an upper bound, so from then on each receiver report comes with one that lifts it.
func (u *uplink) limitBitrate(now int64) {
	limit := u.inbound.Limit(now)
	if u.inbound.TakeOverloaded() { // the upper layers are damaged, and about to stop
		for _, s := range u.order {
			if t := s.line.track.live(); t != nil {
				t.keepLowestVariant()
			}
		}
	}
	changed := limit != u.limit
	u.limit, u.everLimited = limit, u.everLimited || changed
	if !changed && limit == 0 && (!u.everLimited || now < u.report) {
		return
	}
	remb := &rtcp.ReceiverEstimatedMaximumBitrate{SenderSSRC: u.ssrc, Bitrate: float32(cmp.Or(limit, bwe.Most))}
	for _, s := range u.order {
		remb.SSRCs = append(remb.SSRCs, s.reception.SSRC)
	}
	u.sendBatched(remb)
}

// count moves what a source has counted to the node's counters.
func (u *uplink) count(s *source) {
	u.tally.Missing.Add(s.missing.Found)
	u.tally.Lost.Add(s.missing.Lost)
	s.missing.Found, s.missing.Lost = 0, 0
}

// senderReport relates a stream's timestamps to our clock.
func (u *uplink) senderReport(r *rtcp.SenderReport, arrival int64) {
	s := u.sources[r.SSRC]
	if s == nil || s.repair || s.retired != 0 {
		return
	}
	s.reception.SenderReport(r.NTPTime, arrival)
	t := s.line.track.track.Load()
	if t == nil {
		return
	}

	before, sent := u.clock, nanosOf(r.NTPTime)
	offset, certain := u.clock.Observe(sent, arrival)
	if !certain {
		return
	}
	if fall := before.offset - offset; before.known && fall > 0 && fall < maxClockStep {
		u.shiftClocks(-fall)
	}
	t.Variants()[s.variant].SetClock(Clock{Timestamp: r.RTPTime, At: sent + offset, Epoch: s.epoch})
}

// shiftClocks applies a new offset to all tracks at once. Their own next reports may be 5 s away,
// and audio and video would be out of sync until then.
func (u *uplink) shiftClocks(by int64) {
	for _, l := range u.config.Load().mids {
		t := l.track.track.Load()
		if t == nil {
			continue
		}
		for _, v := range t.variants {
			if c := v.Clock(); c != nil {
				v.SetClock(Clock{Timestamp: c.Timestamp, At: c.At + by, Epoch: c.Epoch})
			}
		}
	}
}

// maxClockStep is the change of an offset from which the sender's clock counts as reset.
const maxClockStep = int64(10 * time.Second)

// ClockOffset translates a client's NTP time to our monotonic one: by one
// offset for all its tracks, so that sound and picture stay together. The
// report that was fastest on its way counts.
type ClockOffset struct {
	known  bool
	offset int64
	lateAt int64 // see Observe; 0: the last report was in time
}

func nanosOf(ntp uint64) int64 {
	return int64(ntp>>32)*int64(time.Second) + int64((ntp&0xffffffff)*uint64(time.Second)>>32)
}

// Observe takes when something was sent, by the other clock, and returns the offset.
//
// What looks like a reset of that clock may have waited for a node that has paused. Such messages arrive at once, so
// a later one tells the two apart. Until then the offset stays, and is not certain.
func (c *ClockOffset) Observe(sent, arrival int64) (offset int64, certain bool) {
	d := arrival - sent
	looksReset := c.known && d > c.offset+maxClockStep
	if looksReset {
		c.lateAt = cmp.Or(c.lateAt, arrival)
		if arrival-c.lateAt < int64(time.Second) {
			return c.offset, false
		}
	}

	if !c.known || d < c.offset || looksReset {
		c.known, c.offset = true, d
	}
	c.lateAt = 0
	return c.offset, true
}

// heartbeatPeriod is the least time between two heartbeats. With the slowest pace of ticks, one
// leaves every 500 ms.
const heartbeatPeriod = int64(400 * time.Millisecond)

// heartbeat sends an empty receiver report. By these the client tells a dead path from a quiet
// room within about a second; its browser takes five and more.
func (u *uplink) heartbeat(now int64) {
	if u.link.options.Heartbeat && now >= u.heartbeatAt {
		u.heartbeatAt = now + heartbeatPeriod
		u.sendBatched(&rtcp.ReceiverReport{SSRC: u.ssrc})
	}
}
