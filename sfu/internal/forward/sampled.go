package forward

import "time"

// sampler estimates when media was sampled, for as long as no sender report tells: of
// two packets, the one that was faster on its way counts. The zero value is ready.
type sampler struct {
	known     bool
	timestamp uint32
	at        int64 // monotonic nanoseconds
}

// maxLateness is how late a packet can be believed to be. Beyond it, its clock has jumped.
const maxLateness = int64(5 * time.Second)

// sampled is when a packet that arrived now was sampled.
func (s *sampler) sampled(timestamp uint32, clockRate int, now int64) int64 {
	at := s.at + ticksToTime(timestamp-s.timestamp, clockRate)
	late := now - at
	switch {
	case !s.known || late < 0 || late > maxLateness:
		at = now
	default:
		at += late / 1024 // clocks drift
	}
	s.known, s.timestamp, s.at = true, timestamp, at
	return at
}

// ticksToTime is the time between two RTP timestamps in nanoseconds, below 0 if the
// second is the older one.
func ticksToTime(ticks uint32, clockRate int) int64 {
	return int64(int32(ticks)) * int64(time.Second) / int64(max(clockRate, 1))
}
