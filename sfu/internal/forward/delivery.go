package forward

import (
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/internal/bwe"
)

const (
	// lossMemory is how long after a loss a path counts as lossy. It is longer than a history keeps packets.
	lossMemory = int64(2 * time.Second)
	// maxConfirming bounds the subscribers that a publisher's tick asks. The history is a small part
	// of the memory of a track that has more.
	maxConfirming = 16
)

// delivery tracks up to when a subscriber has received everything, so that histories can free those
// packets early. In an outage the time stops advancing, and the packets stay for retransmission.
type delivery struct {
	before     atomic.Int64 // a send time; 0: not known
	lossyUntil int64        // of the subscriber's media goroutine
}

func (d *delivery) noteLoss(now int64) {
	d.lossyUntil = now + lossMemory
	d.before.Store(0)
}

func reportsLoss(p *rtcp.TransportLayerCC) bool { return len(p.RecvDeltas) < int(p.PacketStatusCount) }

// confirm takes feedback after the estimator has.
func (d *delivery) confirm(p *rtcp.TransportLayerCC, e *bwe.Estimator, now int64) {
	if reportsLoss(p) {
		d.noteLoss(now)
	} else if e != nil && now >= d.lossyUntil {
		d.before.Store(e.NewestDelivered())
	}
}

// deliveredBefore is the time up to which all subscribers have a track's packets; 0: not known.
func deliveredBefore(subscribers []Sink) (before int64) {
	if len(subscribers) > maxConfirming {
		return 0
	}
	for i, s := range subscribers {
		d, ok := s.(*downTrack)
		if !ok || d.codec.TransportID == 0 {
			return 0
		}
		if at := d.down.delivery.before.Load(); i == 0 || at < before {
			before = at
		}
	}
	return before
}

// trimHistory applies to video only. A lossy uplink keeps the whole history, which accepts no
// retransmission that is older than its oldest packet.
func trimHistory(t *Track, lossyUplink bool) {
	if t.Kind() != Video {
		return
	}
	var before int64
	if !lossyUplink {
		before = deliveredBefore(*t.subs.Load())
	}
	for _, v := range t.variants {
		v.history.SetDelivered(before)
	}
}
