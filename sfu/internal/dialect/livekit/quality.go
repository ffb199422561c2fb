package livekit

import (
	"cmp"
	"slices"
	"time"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

const (
	qualityPeriod = 5 * time.Second
	// A connection is good from this packet loss before repair, in the worse direction, and poor from that.
	goodLoss, poorLoss = 0.03, 0.1
	// leastPackets keeps a single loss during silence from changing the rating.
	leastPackets = 50
	// A publisher whose connection is not excellent says so in each period. So many periods without that
	// mean that it is, which spares a healthy room all such packets.
	reportLife = 3
)

// quality rates the client's connection, and passes on the ratings of the other publishers.
type quality struct {
	call             *call
	uplink, downlink forward.PacketLoss // at the last rating
	own              *lkpb.ConnectionQualityInfo
	reports          map[string]qualityReport // by endpoint
	absent           []string                 // endpoints at the last rating; one that moves is absent only briefly
}

type qualityReport struct {
	info *lkpb.ConnectionQualityInfo
	age  int
}

func rate(sid string, loss float64) *lkpb.ConnectionQualityInfo {
	switch {
	case loss >= poorLoss:
		return &lkpb.ConnectionQualityInfo{ParticipantSid: sid, Quality: lkpb.ConnectionQuality_POOR, Score: 2}
	case loss >= goodLoss:
		return &lkpb.ConnectionQualityInfo{ParticipantSid: sid, Quality: lkpb.ConnectionQuality_GOOD, Score: 3.5}
	}
	return &lkpb.ConnectionQualityInfo{ParticipantSid: sid, Quality: lkpb.ConnectionQuality_EXCELLENT, Score: 4.5}
}

func lost(sid string) *lkpb.ConnectionQualityInfo {
	return &lkpb.ConnectionQualityInfo{ParticipantSid: sid, Quality: lkpb.ConnectionQuality_LOST, Score: 1}
}

// lossSince also makes now the last value.
func lossSince(last, now *forward.PacketLoss) float64 {
	if now == nil {
		return 0
	}
	loss := float64(now.Lost-last.Lost) / float64(max(now.Packets-last.Packets, leastPackets))
	*last = *now
	return loss
}

func (q *quality) start() { q.call.session.AfterAtMost(time.Second, q.update) }

func (q *quality) resume() {
	q.own = nil
	for _, p := range q.call.roster.Others {
		p.quality = nil
	}
}

func (q *quality) reported(from string, info *lkpb.ConnectionQualityInfo) {
	if q.reports == nil {
		q.reports = map[string]qualityReport{}
	}
	q.reports[from] = qualityReport{info: info}
}

// rateOwn takes the time since the last packet on the client's sending connection. Only a client that
// should be sending is LOST, because livekit-client joins again if that lasts.
func (q *quality) rateOwn(silence time.Duration) *lkpb.ConnectionQualityInfo {
	c, measured := q.call, q.call.session.Connection().Link().Quality()
	loss := max(lossSince(&q.uplink, measured.Uplink), lossSince(&q.downlink, measured.Downlink))
	if silence >= qualityPeriod && slices.ContainsFunc(c.publications.Tracks, func(p *publication) bool { return !p.Info.Muted }) {
		return lost(c.self.Profile.SID)
	}
	return rate(c.self.Profile.SID, loss)
}

// rateOther returns nil for a participant whose quality SDKs are to show as unknown, because only LiveKit
// clients report theirs. absent says that its node is lost.
func (q *quality) rateOther(p *participant, absent bool) *lkpb.ConnectionQualityInfo {
	switch {
	case len(p.Tracks) == 0:
		return nil
	case absent:
		return lost(p.sid)
	case p.quality == nil && !p.hasSDK:
		return nil
	}
	return cmp.Or(q.reports[p.endpoint.ID].info, rate(p.sid, 0))
}

func (q *quality) update() {
	c := q.call
	var changes []*lkpb.ConnectionQualityInfo
	note := func(known **lkpb.ConnectionQualityInfo, now *lkpb.ConnectionQualityInfo) {
		if *known == nil || (*known).Quality != now.Quality {
			*known, changes = now, append(changes, now)
		}
	}
	note(&q.own, q.rateOwn(c.session.Connection().Status().Silence))
	if q.own.Quality != lkpb.ConnectionQuality_EXCELLENT && len(c.publications.Tracks) > 0 && !c.move.frozen {
		_ = c.session.SendPacket(dialect.Packet{Control: true, Payload: lk.Command{Quality: q.own}.Encode()}) // the next period repeats it
	}
	for id, r := range q.reports {
		if r.age++; r.age < reportLife {
			q.reports[id] = r
		} else {
			delete(q.reports, id)
		}
	}
	absent := c.session.Subscriptions().Awaited()
	for id, p := range c.roster.Others {
		if info := q.rateOther(p, slices.Contains(absent, id) && slices.Contains(q.absent, id)); info != nil {
			note(&p.quality, info)
		}
	}
	if q.absent = absent; len(changes) > 0 {
		c.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_ConnectionQuality{ConnectionQuality: &lkpb.ConnectionQualityUpdate{Updates: changes}}})
	}
	c.roster.tellCounts() // they change with each join, which would double the updates
	c.session.AfterAtMost(qualityPeriod, q.update)
}
