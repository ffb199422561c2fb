package forward

import (
	"slices"
	"time"

	"github.com/pion/rtcp"
)

const (
	// minStall is below the 3 s without a frame after which Chromium requests a keyframe.
	minStall = int64(2 * time.Second)
	// catchUpTime is how long a browser takes to report the packets that have waited in its socket.
	catchUpTime = int64(500 * time.Millisecond)
)

// stall withholds the keyframe requests that a browser sends when it continues after a stall, unless it
// reports a loss. It usually has all packets. With a keyframe, Chromium would skip those frames, and
// then show nothing for over 2 s, until the keyframe's playout time. A client that does need one repeats its request.
//
// It belongs to the client's media goroutine.
type stall struct {
	heard    int64    // when feedback last came, or none was due; 0: not known
	next     uint16   // the first transport-wide number without feedback
	until    int64    // the end of the catch-up
	withheld []uint32 // SSRCs
}

// tick takes the last transport-wide number that was sent.
func (s *stall) tick(sent uint16, now int64) {
	if s.heard != 0 && s.next == sent+1 {
		s.heard = now
	}
}

// requests takes each RTCP packet of the client. It returns the SSRCs for which to request a keyframe now.
func (s *stall) requests(p rtcp.Packet, now int64) []uint32 {
	if s.heard != 0 && now-s.heard >= minStall {
		s.heard, s.until = 0, now+catchUpTime
	}
	if now >= s.until {
		s.withheld = nil
	}
	switch p := p.(type) {
	case *rtcp.PictureLossIndication:
		if now >= s.until {
			return []uint32{p.MediaSSRC}
		}
		if len(s.withheld) < maxSources && !slices.Contains(s.withheld, p.MediaSSRC) {
			s.withheld = append(s.withheld, p.MediaSSRC)
		}
	case *rtcp.TransportLayerNack:
		return s.release()
	case *rtcp.TransportLayerCC:
		complete := p.BaseSequenceNumber == s.next && !reportsLoss(p)
		if s.heard, s.next = now, p.BaseSequenceNumber+p.PacketStatusCount; !complete {
			return s.release()
		}
	}
	return nil
}

func (s *stall) release() (ssrcs []uint32) {
	ssrcs, s.withheld, s.until = s.withheld, nil, 0
	return ssrcs
}
