package forward

import (
	"slices"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// overlap is the Sink that copies the last video packets that a moving publisher sends to its old
// node into its track on the new node. Subscribers may still lose them, and the publisher cannot
// retransmit them: libwebrtc discards a packet once transport-wide feedback has acknowledged it.
type overlap struct {
	from, to *Track
	highest  [MaxVariants]uint64 // at the snapshot; 0: the variant is not copied
}

// Overlap fills the histories of the restored video tracks from those among remote that they
// continue, until these end or stop is called. It follows RestoreReception with the same state.
func (l *Link) Overlap(state Reception, remote []*Track) (stop func()) {
	var running []*overlap
	for mid, line := range l.up.config.Load().mids {
		to := line.track.live()
		if to == nil || to.Kind() != Video || to.config.isBackup && line.track.needed.Load() == 0 { // a subscriber would restart it
			continue
		}
		for _, from := range WithBackups(remote...) {
			if from.lineage == to.lineage && len(from.variants) == len(to.variants) {
				o := &overlap{from: from, to: to}
				o.start(mid, slices.Concat(state.Sources, state.BackupSources))
				running = append(running, o)
			}
		}
	}
	return func() {
		for _, o := range running {
			o.from.Unsubscribe(o)
		}
		running = nil
	}
}

func (o *overlap) start(mid string, sources []sourceState) {
	for _, s := range sources {
		if s.Mid == mid && !s.Repair && s.Highest > repairMargin {
			o.highest[s.Variant] = rtp.InEpoch(s.Highest, s.Epoch)
			o.from.variants[s.Variant].needFrom(o.highest[s.Variant] - repairMargin)
		}
	}
	o.from.Subscribe(o)
	o.from.demand()
	for i, v := range o.from.variants { // what this node has already is not forwarded again
		newest := v.history.Newest()
		for n := newest - min(newest, maxReplay); n <= newest; n++ {
			if p := v.history.Get(n); p != nil {
				o.Forward(i, []*rtp.Packet{p})
				p.Release()
			}
		}
	}
}

// Forward implements Sink. Packets of a later epoch would make those that arrive at this node look too old.
func (o *overlap) Forward(variant int, batch []*rtp.Packet) {
	for _, p := range batch {
		if highest := o.highest[variant]; highest != 0 && rtp.Epoch(p.Extended) == rtp.Epoch(highest) {
			o.to.variants[variant].history.Add(p)
		}
	}
}

// Ended implements Sink.
func (o *overlap) Ended() {}

func (o *overlap) forward(variant int, batch []*rtp.Packet, _ *transport.Batch) {
	o.Forward(variant, batch)
}

// highestRank restarts no layer that the publisher has stopped.
func (o *overlap) highestRank() int { return 0 }

func (o *overlap) wants() (variants uint32) {
	for i, highest := range o.highest {
		if highest != 0 {
			variants |= variantBit(i)
		}
	}
	return variants
}
