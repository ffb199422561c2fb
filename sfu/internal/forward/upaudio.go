package forward

import (
	"slices"

	"github.com/fjord-media/fjord/sfu/internal/red"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// takeRED turns a RED packet into plain Opus, so that tracks never hold RED. Redundant blocks
// replace the packets that are missing before it, also if it is late itself.
func (u *uplink) takeRED(s *source, p *rtp.Packet, overloaded bool) {
	var payload red.Payload
	opus := s.line.payloadType
	if len(p.Payload()) > 0 && (payload.Parse(p.Payload()) != nil || payload.Primary.PayloadType != opus) {
		u.tally.Malformed.Add(1)
		return
	}
	if !u.note(s, p) || u.leaveOut(s, p, overloaded) {
		return
	}
	first := len(u.run)
	for _, b := range slices.Backward(payload.Redundant()) { // each block narrows the gap for the older ones
		if b.PayloadType == opus {
			u.recoverBlock(s, p, b)
		}
	}
	slices.Reverse(u.run[first:])
	p.Unwrap(payload.Primary.Data, opus)
	u.run = append(u.run, p)
}

// recoverBlock adds a redundant block of p to the run, if its packet is missing.
func (u *uplink) recoverBlock(s *source, p *rtp.Packet, b red.Block) {
	timestamp := p.Timestamp - b.Offset
	sequence, missing := s.arrivals.Missing(timestamp)
	back := int16(p.Sequence - sequence)
	if !missing || back <= 0 {
		return
	}
	r, err := u.pool.New(rtp.Header{PayloadType: b.PayloadType, Sequence: sequence, Timestamp: timestamp, SSRC: p.SSRC}, b.Data)
	if err != nil {
		return
	}
	r.Extended, r.Arrival, r.Frame = p.Extended-uint64(back), p.Arrival, p.Frame
	s.arrivals.Add(sequence, timestamp)
	s.missing.Arrived(rtp.InEpoch(r.Extended, rtp.Epoch(s.unwrap.Highest())), p.Arrival)
	u.run, u.recovered = append(u.run, r), append(u.recovered, r)
	u.tally.Recovered.Add(1)
}

// followLoss tells a client that can switch RED on and off whether its uplink needs it.
func (u *uplink) followLoss(now int64) {
	if u.inbound.TakeQueued() {
		u.redundancy.ExpectLoss(now)
	}
	on, changed := u.redundancy.Update(u.gaps, u.packets, now)
	u.gaps, u.packets = 0, 0
	if changed && u.link.options.Adaptive {
		u.link.emit(RedundancyWanted{On: on})
	}
}
