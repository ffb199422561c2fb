package forward

import (
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"
)

// Only a publisher's encoder can protect the audio of a subscriber without RED. It adds Opus in-band
// FEC (RFC 7587 §3.3) while its receiver reports show loss. FEC takes its bits from the audio that
// all subscribers get, so a subscriber can only switch it on, and has no influence on its amount.
const (
	// fecThreshold is the loss from which a subscriber wants FEC, in 1/256.
	fecThreshold = 3
	// fecFraction is the loss that the publisher then sees, in 1/256. From 2 % on, congestion controllers
	// that read this field stop raising their bitrate, and clients warn of a bad uplink.
	fecFraction = 5
	// fecHold covers two receiver reports for audio, which browsers send up to 7.5 s apart.
	fecHold = int64(15 * time.Second)
	// fecQuorum is for how many subscribers of a node one with loss decides. A large audience always has one.
	fecQuorum = 20
)

// audioLoss is the loss of the audio that a client gets without RED. It belongs to the client, so
// that it also applies to a new speaker.
type audioLoss struct{ until atomic.Int64 }

func (l *audioLoss) note(d *downTrack, r rtcp.ReceptionReport, now int64) {
	if d.audio != nil && d.codec.RED == 0 && r.FractionLost >= fecThreshold {
		l.until.Store(now + fecHold)
	}
}

// wantsFEC reports whether enough subscribers of this node, or those of another, lose unprotected audio.
func (t *Track) wantsFEC(now int64) bool {
	if t.Kind() != Audio {
		return false
	}
	subscribers, lossy := *t.subs.Load(), 0
	for _, sink := range subscribers {
		switch s := sink.(type) {
		case *Export:
			if s.fec.Load() {
				return true
			}
		case *downTrack:
			if s.codec.RED == 0 && now < s.down.audioLoss.until.Load() {
				lossy++
			}
		}
	}
	return lossy > 0 && lossy*fecQuorum >= len(subscribers)
}

// report is the source's block of a receiver report. The cumulative loss is always that of the
// uplink, because libwebrtc estimates its bandwidth from it.
func (s *source) report(now int64) (b rtcp.ReceptionReport, ok bool) {
	b, ok = s.reception.Report(now)
	if t := s.line.track.live(); t != nil && t.wantsFEC(now) {
		b.FractionLost = max(b.FractionLost, fecFraction)
	}
	return b, ok
}
