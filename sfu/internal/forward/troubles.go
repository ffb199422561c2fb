package forward

import (
	"slices"
	"time"
)

const (
	// MinOutage is the shortest interruption that a report names.
	MinOutage = 2 * time.Second
	// MaxQuiet is how long a healthy client without media may send nothing. Its consent checks are up
	// to 6 s apart (RFC 7675 §5.1). A shorter silence is an outage only if packets were due in it.
	MaxQuiet = 7 * time.Second

	// minMissed is how many packets in a row show an interruption, and no ordinary loss.
	minMissed = 5
	// feedbackTime is above the time in which a healthy client acknowledges a packet.
	feedbackTime = 1500 * time.Millisecond
	// settleTime is how long the losses of an interruption take to reach the counters.
	settleTime = 3 * time.Second
	// maxSendGap is above the time between the packets of a silent microphone.
	maxSendGap = 1500 * time.Millisecond
	// tickDelay is how much two ticks may disagree about the arrival of one packet.
	tickDelay = 100 * time.Millisecond

	worstSpan       = 10 * time.Second
	worstStep       = 900 * time.Millisecond // the counters change once a second
	minWorstPackets = 20
)

// lineTotals are a peer's counters at one time.
type lineTotals struct {
	uplink, byFeedback, byRR packetCount
}

// downlinkSince prefers transport-wide feedback, because receiver reports also count what a publisher has lost.
func (t lineTotals) downlinkSince(before lineTotals) packetCount {
	if t.byFeedback.packets > before.byFeedback.packets {
		return t.byFeedback.since(before.byFeedback)
	}
	return t.byRR.since(before.byRR)
}

func (c *packetCount) since(before packetCount) packetCount {
	return packetCount{c.packets - before.packets, c.lost - before.lost}
}

// lineSample is what a tick knows of a client's network.
type lineSample struct {
	at, heard time.Time // heard is the arrival of its newest packet
	sent      int64     // packets since the previous sample that it should acknowledge
	answered  bool      // it has acknowledged some since then
	paused    bool      // this process has not run for a part of that time
	totals    lineTotals
}

// silence is a time in which no packet of the client has arrived.
type silence struct {
	from, to time.Time
	sent     int64
	dueAt    time.Time // when sent has reached minMissed
	before   lineTotals
}

// outage is nil if the client may have had nothing to send. after is nil while the silence lasts.
func (s silence) outage(after *lineTotals) *Outage {
	var up, down packetCount
	if after != nil {
		up, down = after.uplink.since(s.before.uplink), after.downlinkSince(s.before)
	}

	// Media that resume end a harmless silence, with packets that await feedback and with their usual loss.
	feedbackWasDue := s.sent >= minMissed && s.to.Sub(s.dueAt) >= feedbackTime
	mediaWereDue := up.lost >= max(minMissed, up.packets/5)
	wasDue := feedbackWasDue || mediaWereDue
	if length := s.to.Sub(s.from); length < MinOutage || (length < MaxQuiet && !wasDue) {
		return nil
	}

	keptReceiving := after != nil && wasDue && down.lost < max(minMissed, s.sent/4)
	if keptReceiving {
		return NewOutage(s.from, s.to, Uplink)
	}
	return NewOutage(s.from, s.to, Both)
}

// unanswered is a run of packets to the client without any feedback.
type unanswered struct {
	from, to time.Time
	sent     int64
	silence  time.Duration // the longest one meanwhile
}

// outage is nil if the client was mostly silent, because its feedback may then have been lost.
func (u unanswered) outage() *Outage {
	length := u.to.Sub(u.from)
	if length < MinOutage || u.sent < minMissed || u.silence > length/2 {
		return nil
	}
	return NewOutage(u.from, u.to, Downlink)
}

// outages finds the longest outage in the samples of a peer's sessions.
type outages struct {
	last       lineSample
	open       silence   // since the newest packet
	settling   []silence // that have ended, and wait for their losses
	unanswered unanswered
	longest    *Outage
}

func (o *outages) add(s lineSample) {
	// Between two sessions nothing ticks. That time counts only if the first one has ended in silence.
	rested := s.at.Sub(o.last.at) > MinOutage && o.last.at.Sub(o.open.from) < MinOutage
	if s.paused || rested {
		o.longest = o.result()
		o.open, o.settling, o.unanswered = silence{from: s.at, to: s.at, before: s.totals}, nil, unanswered{}
		o.last = s
		return
	}

	o.followSilence(s)
	o.followFeedback(s)
	o.last = s
}

func (o *outages) followSilence(s lineSample) {
	if o.open.sent < minMissed {
		o.open.dueAt = s.at
	}
	o.open.sent += s.sent

	if s.heard.Sub(o.open.from) > tickDelay {
		o.open.to = s.heard
		if o.open.to.Sub(o.open.from) >= MinOutage {
			o.settling = append(o.settling, o.open)
		}
		o.open = silence{from: s.heard, before: s.totals}
	}
	o.open.to = s.at

	for len(o.settling) > 0 && s.at.Sub(o.settling[0].to) >= settleTime {
		o.longest = o.longest.Longer(o.settling[0].outage(&s.totals))
		o.settling = slices.Delete(o.settling, 0, 1)
	}
}

func (o *outages) followFeedback(s lineSample) {
	u := &o.unanswered
	if s.answered || s.at.Sub(u.to) > maxSendGap {
		o.longest = o.longest.Longer(u.outage())
		*u = unanswered{from: s.at, to: s.at}
	}

	if s.sent > 0 && !s.answered {
		if u.sent == 0 {
			u.from = s.at
		}
		u.to, u.sent = s.at, u.sent+s.sent
	}
	u.silence = max(u.silence, s.at.Sub(s.heard))
}

// result includes what has not ended or settled.
func (o *outages) result() *Outage {
	longest := o.longest.Longer(o.open.outage(nil)).Longer(o.unanswered.outage())
	for _, s := range o.settling {
		longest = longest.Longer(s.outage(new(o.last.totals)))
	}
	return longest
}

// since is the beginning of an outage that lasts, or nil.
func (o *outages) since() *time.Time {
	if lasting := o.open.outage(nil).Longer(o.unanswered.outage()); lasting != nil {
		return &lasting.At
	}
	return nil
}

// worstPeriod finds the ten seconds with the largest share of lost packets.
type worstPeriod struct {
	recent []datedTotals // oldest first; only the first is older than worstSpan
	resume time.Time     // earlier losses are those of our own pause
	worst  *LossyPeriod
}

type datedTotals struct {
	at time.Time
	lineTotals
}

func (w *worstPeriod) add(s lineSample) {
	if s.paused {
		w.recent, w.resume = nil, s.at.Add(settleTime)
	}
	tooSoon := len(w.recent) > 0 && s.at.Sub(w.recent[len(w.recent)-1].at) < worstStep
	if tooSoon || s.at.Before(w.resume) {
		return
	}

	w.recent = append(w.recent, datedTotals{s.at, s.totals})
	for len(w.recent) > 1 && s.at.Sub(w.recent[1].at) >= worstSpan {
		w.recent = slices.Delete(w.recent, 0, 1)
	}
	first := w.recent[0]
	if s.at.Sub(first.at) < worstSpan {
		return
	}

	w.consider(first.at, Uplink, s.totals.uplink.since(first.uplink))
	w.consider(first.at, Downlink, s.totals.downlinkSince(first.lineTotals))
}

func (w *worstPeriod) consider(at time.Time, direction Direction, c packetCount) {
	if c.packets >= minWorstPackets && c.lost > 0 {
		w.worst = w.worst.worse(&LossyPeriod{reportTime(at), direction, *packetLoss(c.packets, c.lost)})
	}
}
