package forward

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/sfu/transport"
)

// Meter accumulates a peer's Quality over its sessions. It is written with reports and
// ticks, never for each packet.
type Meter struct {
	silence    atomic.Int64
	lastPacket atomic.Int64

	mu                  sync.Mutex
	negotiatedAt        time.Time
	firstMedia          *int64
	transport           string
	uplink              packetCount
	byFeedback, byRR    packetCount // of the downlink
	rttSum, rttMax      time.Duration
	rttSamples          int64
	playback, inSession Playback // in total; the last report of the current session
	connect             *int64
	outages             outages
	worst               worstPeriod
}

type packetCount struct{ packets, lost int64 }

func (c *packetCount) add(packets, lost int64) { c.packets, c.lost = c.packets+packets, c.lost+lost }

// Playback is what only the receiver can measure. The times are totals of one session, summed over
// the received tracks. It crosses as JSON: fields may be added, but not renamed.
type Playback struct {
	AudioMs     int64  `json:"audioMs"`
	ConcealedMs int64  `json:"concealedMs"`
	VideoMs     int64  `json:"videoMs"`
	FrozenMs    int64  `json:"frozenMs"`
	RoundTripMs *int64 `json:"roundTripMs"`
	UserAgent   string `json:"userAgent"`
}

// Silence is how long no packet of the client had arrived at the last tick.
func (m *Meter) Silence() time.Duration { return time.Duration(m.silence.Load()) }

// LastPacket is when the client's newest packet had arrived at the last tick, in the time of
// Link.Now. It is 0 before the first.
func (m *Meter) LastPacket() int64 { return m.lastPacket.Load() }

// notePacket keeps the maximum, because a session and its successor both tick.
func (m *Meter) notePacket(at int64) {
	if last := m.lastPacket.Load(); at > last {
		m.lastPacket.CompareAndSwap(last, at) // after a conflict, the next tick repeats it
	}
}

// Quality is that of all the peer's media so far.
func (m *Meter) Quality() Quality {
	m.mu.Lock()
	defer m.mu.Unlock()
	ms := func(d time.Duration) float64 { return rounded(d.Seconds()*1000, 10) }
	q := Quality{
		TimeToFirstMediaMs: m.firstMedia, Uplink: packetLoss(m.uplink.packets, m.uplink.lost),
		// Receiver reports count retransmitted audio as received, so transport-wide feedback comes first.
		Downlink: cmp.Or(packetLoss(m.byFeedback.packets, m.byFeedback.lost), packetLoss(m.byRR.packets, m.byRR.lost)),
	}
	q.LongestOutage, q.OutageSince = m.outages.result(), m.outages.since()
	q.WorstTenSeconds, q.ConnectMs = m.worst.worst, m.connect
	if m.transport != "" {
		q.Transport = new(m.transport)
	}
	if m.rttSamples > 0 {
		q.RoundTrip = &RoundTrip{ms(m.rttSum / time.Duration(m.rttSamples)), ms(m.rttMax), m.rttSamples}
	}
	if t := m.playback; t.AudioMs > 0 {
		q.Audio = &AudioPlayback{t.AudioMs, t.ConcealedMs}
	}
	if t := m.playback; t.VideoMs > 0 {
		q.Video = &VideoPlayback{t.VideoMs, t.FrozenMs}
	}
	if m.playback.UserAgent != "" {
		q.UserAgent = new(m.playback.UserAgent)
	}
	return q
}

// beginSession is called when a session first has media to negotiate.
func (m *Meter) beginSession() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.inSession = (Playback{}); m.negotiatedAt.IsZero() {
		m.negotiatedAt = time.Now()
	}
}

// sessionTotals are the client's newest, from which another node continues with continueSession.
func (m *Meter) sessionTotals() Playback {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.inSession
}

func (m *Meter) continueSession(totals Playback) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inSession = totals
}

// mediaFlows is called when a stream begins in either direction.
func (m *Meter) mediaFlows(t *transport.Session) {
	m.noteTransport(t)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.firstMedia == nil && !m.negotiatedAt.IsZero() {
		m.firstMedia = new(time.Since(m.negotiatedAt).Milliseconds())
	}
}

func (m *Meter) count(c *packetCount, packets, lost int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	c.add(packets, lost)
}

func (m *Meter) roundTrip(sample time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rttSum, m.rttMax, m.rttSamples = m.rttSum+sample, max(m.rttMax, sample), m.rttSamples+1
}

// played takes the totals of a session. It ignores a report in which one of them falls.
func (m *Meter) played(e Playback) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t, last := &m.playback, m.inSession
	audio, concealed, video, frozen := e.AudioMs-last.AudioMs, e.ConcealedMs-last.ConcealedMs, e.VideoMs-last.VideoMs, e.FrozenMs-last.FrozenMs
	if min(audio, concealed, video, frozen) < 0 {
		return
	}
	t.AudioMs, t.ConcealedMs, t.VideoMs, t.FrozenMs = t.AudioMs+audio, t.ConcealedMs+concealed, t.VideoMs+video, t.FrozenMs+frozen
	t.UserAgent, m.inSession = cmp.Or(e.UserAgent, t.UserAgent), e
}

// sampleQuality runs on the media goroutine, once a second.
func (d *downlink) sampleQuality() {
	m := d.link.meter
	if m.noteTransport(d.transport.Load()); d.bandwidth.estimator != nil {
		packets, lost := d.bandwidth.estimator.TakeCounts()
		m.count(&m.byFeedback, packets, lost)
	}
}

// linePeriod is the least time between two samples of a line, and so the precision of an outage's end.
const linePeriod = int64(250 * time.Millisecond)

// lineCursor is what the previous sample of a link has seen. It belongs to the media goroutine.
type lineCursor struct {
	due      int64
	sent     uint32
	answered uint16
	answers  bool // the client sends transport-wide feedback
}

// sampleLine follows Link.noteSilence.
func (d *downlink) sampleLine(now int64) {
	c, m := &d.sampled, d.link.meter
	heard := m.LastPacket()
	if now < c.due || heard == 0 {
		return
	}

	at, sent := time.Now(), d.sequence.Load()
	age := time.Duration(d.link.Now() - heard)
	s := lineSample{at: at, heard: at.Add(-age), answered: d.stall.next != c.answered}
	if c.answers {
		s.sent = int64(sent - c.sent)
	}
	*c = lineCursor{due: now + linePeriod, sent: sent, answered: d.stall.next, answers: c.answers || s.answered}
	m.sample(s)
}

func (m *Meter) sample(s lineSample) {
	m.mu.Lock()
	defer m.mu.Unlock()

	previous := m.outages.last
	if m.connect == nil {
		m.connect = new(max(0, s.heard.Sub(m.negotiatedAt).Milliseconds()))
	} else {
		s.paused = run.SilentSince(previous.at).After(previous.at)
	}

	s.totals = lineTotals{m.uplink, m.byFeedback, m.byRR}
	m.outages.add(s)
	m.worst.add(s)
}

func (m *Meter) noteTransport(t *transport.Session) {
	if t == nil {
		return
	}
	if route := t.Route(); route != nil {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.transport = route.Protocol()
	}
}

// countReport adds what a receiver report says beyond the previous one. lost is its total.
func (d *downTrack) countReport(r rtcp.ReceptionReport, lost int64) {
	if step := r.LastSequenceNumber - d.reported.sequence; d.reported.known && step < maxStep {
		m := d.link.meter
		m.count(&m.byRR, int64(step), lost-d.reported.lost)
	}
	d.reported = reportedLoss{true, r.LastSequenceNumber, lost}
}

// reportedLoss is the last receiver report about a downTrack.
type reportedLoss struct {
	known    bool
	sequence uint32
	lost     int64
}
