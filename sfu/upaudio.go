package sfu

import (
	"github.com/fjord-media/fjord/sfu/internal/red"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/signal"
)

// takeRED turns a RED packet into plain Opus, so that tracks never hold RED. Redundant blocks
// replace the packets that are missing directly before it.
func (u *uplink) takeRED(s *source, p *rtp.Packet, overloaded bool) {
	var payload red.Payload
	opus := s.line.payloadType
	if len(p.Payload()) > 0 && (payload.Parse(p.Payload()) != nil || payload.Primary.PayloadType != opus) {
		u.tally.Malformed.Add(1)
		return
	}
	begun, highest, timestamp := s.unwrap.Begun(), s.unwrap.Highest(), s.timestamp
	if !u.note(s, p) || u.leaveOut(s, p, overloaded) {
		return
	}
	blocks := payload.Redundant()
	for i, b := range blocks {
		back := uint64(len(blocks) - i)
		extended := s.unwrap.Highest() - back
		// RFC 2198 has no sequence numbers. A sender that skips packets in its redundancy is
		// recognized by a timestamp from before the gap.
		if !begun || extended <= highest || b.PayloadType != opus || b.Offset == 0 || int32(p.Timestamp-b.Offset-timestamp) <= 0 {
			continue
		}
		h := rtp.Header{PayloadType: opus, Sequence: uint16(extended), Timestamp: p.Timestamp - b.Offset, SSRC: p.SSRC}
		if r, err := u.pool.New(h, b.Data); err == nil {
			r.Extended, r.Arrival, r.Frame = p.Extended-back, p.Arrival, p.Frame
			s.missing.Arrived(extended, p.Arrival)
			u.run, u.recovered = append(u.run, r), append(u.recovered, r)
			u.tally.Recovered.Add(1)
		}
	}
	p.Unwrap(payload.Primary.Data, opus)
	u.run = append(u.run, p)
}

// followLoss tells a client that can switch RED on and off whether its uplink needs it.
func (u *uplink) followLoss(now int64) {
	on, changed := u.redundancy.Update(u.gaps, u.packets, now)
	u.gaps, u.packets = 0, 0
	if s := u.session; changed && s.adaptive {
		s.post(func() { s.tell(signal.AudioRedundancy{Enabled: on}) })
	}
}
