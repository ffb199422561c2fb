package forward

import (
	"bytes"
	"encoding/binary"
	"log/slog"
	"net/netip"
	"slices"
	"testing"

	prtp "github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu/internal/trunk"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

const firstCycle = 1 << 16

func (s *subscriber) frame(n int) *rtp.Packet {
	return s.packet(n, uint32(3000*n), true, vp8Payload(n, true, 100))
}

// moved is a subscription on the track of before a move, and on that of after it.
type moved struct {
	old, next *subscriber
	sent      map[int]*prtp.Packet
	fetched   []uint64
}

// beforeMove forwards frames of one packet each.
func beforeMove(t *testing.T, frames ...int) *moved {
	m := &moved{old: newSubscriber(t, Video, "VP8"), next: newSubscriber(t, Video, "VP8"), sent: map[int]*prtp.Packet{}}
	m.next.track.lineage = m.old.track.lineage
	m.next.track.config.fetch = func(_ int, numbers []uint64) { m.fetched = append(m.fetched, numbers...) }
	m.send(frames...)
	return m
}

func (m *moved) send(frames ...int) {
	for _, n := range frames {
		m.sent[n] = m.old.deliver(0, m.old.frame(n))
	}
}

// move continues the subscription, after the new track has got some frames.
func (m *moved) move(frames ...int) {
	s := m.next
	for _, n := range frames {
		s.track.Write(0, []*rtp.Packet{s.frame(n)})
	}
	if !s.inherit(overTheWire(s.t, new(m.old.Supersede(m.old.now))), s.now) {
		s.t.Fatal("the stream does not continue")
	}
	s.receive(func(out *transport.Batch) { s.follow(out) })
	s.live()
}

func (m *moved) nack(sequence uint16) []*prtp.Packet {
	got := m.next.nack(sequence)
	m.next.fetchAwaited(m.next.now)
	m.next.choose(m.next.now)
	return got
}

// repeats checks that a NACK is answered at once with what the old subscription has sent.
func (m *moved) repeats(n int) {
	m.next.t.Helper()
	got := m.nack(m.sent[n].SequenceNumber)
	if len(got) != 1 || !bytes.Equal(got[0].Payload[2:], m.sent[n].Payload) || len(m.next.requested) > 0 {
		m.next.t.Errorf("frame %d: %v, %d keyframe requests", n, got, len(m.next.requested))
	}
}

func TestMoveRepairsUplinkLoss(t *testing.T) {
	for name, c := range map[string]struct{ before, after []int }{
		"the old node was waiting for it":  {[]int{0, 1, 2, 4}, []int{5}},
		"neither node has noticed it":      {[]int{0, 1, 2}, []int{4, 5}},
		"it was lost before the new start": {[]int{0, 1}, []int{2, 4}},
	} {
		m := beforeMove(t, c.before...)
		m.move(c.after...)
		s, lost := m.next, m.sent[0].SequenceNumber+3
		m.nack(lost)
		if m.nack(lost); !slices.Equal(m.fetched, []uint64{firstCycle + 3}) {
			t.Errorf("%s: fetched %v", name, m.fetched)
		}
		if got := s.deliver(0, s.frame(3)); got == nil || got.SSRC != s.rtx || binary.BigEndian.Uint16(got.Payload) != lost {
			t.Errorf("%s: the client gets %v", name, got)
		}
		if s.choose(s.now + 2*backfillPeriod); len(s.requested) > 0 || s.backfill != nil {
			t.Errorf("%s: %d keyframe requests, %v is left", name, len(s.requested), s.backfill)
		}
	}
}

// A publisher may not have the packet any more.
func TestBackfillFallsBackToAKeyFrame(t *testing.T) {
	m := beforeMove(t, 0, 1)
	m.move(3)
	m.nack(m.sent[1].SequenceNumber + 1)
	if m.next.choose(m.next.now + backfillWait); len(m.next.requested) != 1 {
		t.Errorf("%d keyframe requests", len(m.next.requested))
	}
}

func TestMoveKeepsADeferredKeyFrameRequest(t *testing.T) {
	m := beforeMove(t, 0, 1)
	m.old.keyFrames.want(m.old.now)
	m.move(2)
	if m.next.choose(m.next.now); len(m.next.requested) != 1 {
		t.Errorf("%d keyframe requests", len(m.next.requested))
	}
}

func TestPublishersMoveRepairsDownlinkLoss(t *testing.T) {
	m := beforeMove(t, 0, 1)
	link, old := m.next.link, m.old.track
	up := link.NewUpTrack("", m.next.track.config, RIDMap{})
	up.SetTrack(m.next.track)
	link.up.config.Store(&Inputs{mids: map[string]*upLine{"0": {track: up}}})
	stop := link.Overlap(Reception{Sources: []sourceState{{Mid: "0", Highest: firstCycle + 1}}}, []*Track{old})
	if d := (&Import{track: old}).Demand(m.old.now, Request{}); d == nil || d.Variants != 1 || d.From[0] != firstCycle+1-repairMargin {
		t.Errorf("the old node is asked for %+v", d)
	}
	batch := []*rtp.Packet{m.old.frame(2)}
	old.Write(0, batch)
	m.sent[2] = m.old.receive(func(out *transport.Batch) { m.old.fill(0, batch, out) })[0]
	renumbered := m.old.frame(3)
	renumbered.Extended = rtp.InEpoch(renumbered.Extended, 1)
	old.Write(0, []*rtp.Packet{renumbered})
	if stop(); old.Subscribers() != 0 {
		t.Error("the copying continues")
	}
	Close(old)
	m.move(3)
	m.repeats(1)
	m.repeats(2)
}

func TestMoveRepairsWhileLayersAreDropped(t *testing.T) {
	m := beforeMove(t, 0)
	m.old.rewrite.target.Temporal = 1
	frames := []int{1, 2, 3, 4, 5, 6, 7, 8, 9}
	if m.send(frames...); m.sent[7] != nil {
		t.Fatal("no layer is dropped")
	}
	m.move(frames...)
	m.repeats(4)
	m.repeats(8)
}

// connectedTrunk returns one end of a trunk on loopback. The other one delivers.
func connectedTrunk(t *testing.T, deliver func(trunk.Stream, []*rtp.Packet)) *trunk.Trunk {
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	loopback := netip.MustParseAddr("127.0.0.1")
	var ends [2]*trunk.Trunk
	var addr netip.AddrPort
	for i := range ends {
		socket, err := transport.Listen(transport.Options{AdvertiseIP: loopback, ListenIP: loopback, Logger: slog.New(slog.DiscardHandler)})
		must(err)
		t.Cleanup(func() { _ = socket.Close() })
		ends[i], err = trunk.New(socket, "test", &trunk.Counters{}, deliver)
		must(err)
		addr = socket.LocalAddr()
	}
	offer, err := ends[0].Offer()
	must(err)
	answer, err := ends[1].Answer(offer)
	must(err)
	must(ends[0].Answered(answer.Remote()))
	wait.For(t, "the trunk", func() bool {
		ends[0].Check(addr)
		return ends[0].Connected() && ends[1].Connected()
	})
	return ends[0]
}

// The publisher sends nothing meanwhile.
func TestBackfillFromAnotherNode(t *testing.T) {
	m := beforeMove(t)
	origin := m.next
	for _, n := range []int{0, 1, 3, 4} {
		origin.track.Write(0, []*rtp.Packet{origin.frame(n)})
	}
	var request Request
	remote, config := origin.link.node.NewImport(Describe(origin.track), func(r Request) { request = r })
	remote.Attach(newTrack("a", config, func(int) {}))
	remote.track.Subscribe(&collector{})
	v := remote.track.variants[0]
	v.needFrom(firstCycle + 4)
	v.fetch([]uint64{firstCycle + 1, firstCycle + 2}, origin.now)
	NewExport(1, origin.track, connectedTrunk(t, remote.Deliver)).Grant(overTheWire(t, remote.Demand(origin.now, request)))
	wait.For(t, "the packets", func() bool { return v.history.Get(firstCycle+1) != nil && v.history.Get(firstCycle+4) != nil })
	if !slices.Equal(m.fetched, []uint64{firstCycle + 2}) || len(origin.requested) > 0 {
		t.Errorf("the publisher is asked for %v and %d keyframes", m.fetched, len(origin.requested))
	}
}
