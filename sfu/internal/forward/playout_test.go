package forward

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"
	"time"

	prtp "github.com/pion/rtp"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

const testPlayoutID = 6

// viewer gets frames of one packet, at 20 fps.
type viewer struct {
	*subscriber
	frame int
	asked int // ms, as Pion reads the header extension; 0: no packet had it
	told  delayReports
}

func newViewer(s *subscriber) *viewer {
	s.codec.PlayoutID, s.link.node.MaxPlayoutDelay = testPlayoutID, 400*time.Millisecond
	v := &viewer{subscriber: s}
	s.link.options.DelaysAudio, s.link.listener = true, &v.told
	return v
}

// delayReports has the delay of each PlayoutDelay, in ms.
type delayReports struct {
	idleListener
	delays []int64
}

func (*delayReports) Post(f func()) { f() }

func (r *delayReports) Media(e Event) {
	if report, ok := e.(PlayoutDelay); ok {
		r.delays = append(r.delays, report.Delay.Milliseconds())
	}
}

func (v *viewer) expectTold(delays ...int64) {
	v.t.Helper()
	if !slices.Equal(v.told.delays, delays) {
		v.t.Fatalf("the client is told %v ms, want %v", v.told.delays, delays)
	}
	v.told.delays = nil
}

func (v *viewer) next() *rtp.Packet {
	v.frame, v.now = v.frame+1, v.now+50*ms
	return v.packet(v.frame, uint32(4500*v.frame), true, vp8Payload(v.frame-1, true, 100))
}

// play forwards frames, and returns how many had the extension.
func (v *viewer) play(frames int) (stamped int) {
	for range frames {
		data := v.deliver(0, v.next()).GetExtension(testPlayoutID)
		if data == nil {
			continue
		}
		var delay prtp.PlayoutDelayExtension
		if err := delay.Unmarshal(data); err != nil || delay.MaxDelay != 1000 {
			v.t.Fatalf("% x: %v", data, err)
		}
		v.asked, stamped = 10*int(delay.MinDelay), stamped+1
	}
	return stamped
}

// repairUplink delivers a packet so many frames late.
func (v *viewer) repairUplink(frames int) {
	lost := v.next()
	v.play(frames)
	lost.Arrival = v.now
	v.deliver(0, lost)
}

func (v *viewer) expect(asked int) {
	v.t.Helper()
	v.play(1)
	if v.asked != asked {
		v.t.Fatalf("the client is asked for %d ms, want %d", v.asked, asked)
	}
}

func TestPlayoutDelayFollowsRepairs(t *testing.T) {
	v := newViewer(newSubscriber(t, Video, "VP8"))
	if stamped := v.play(40); stamped != announcingFrames {
		t.Errorf("%d frames of a clean stream have the extension", stamped)
	}
	v.repairUplink(6)
	v.expect(10) // once is not enough
	v.repairUplink(6)
	v.expect(360)
	v.repairUplink(7)
	v.repairUplink(7)
	v.expect(400)
	v.play(8*20 + 30)
	if v.asked >= 300 || v.asked <= 100 {
		t.Errorf("%d ms after 9.5 s without loss, want a gradual decrease", v.asked)
	}
	v.play(60)
	v.expect(10)
	if stamped := v.play(20); stamped != 0 {
		t.Errorf("%d frames repeat a delay that does not change", stamped)
	}
}

func TestOnlyAClientThatDelaysAudioGetsTheWholeLimit(t *testing.T) {
	videoOnly := int(videoOnlyLimit.Milliseconds())
	for name, c := range map[string]struct {
		delaysAudio bool
		limit       time.Duration
		lateFrames  int
		want        int
	}{
		"audio follows":                         {true, 350 * time.Millisecond, 6, 350},
		"audio stays":                           {false, 350 * time.Millisecond, 2, videoOnly},
		"audio stays, and repairs are too slow": {false, 350 * time.Millisecond, 6, 10},
		"audio stays, under a lower limit":      {false, 80 * time.Millisecond, 1, 80},
		"audio follows, without a delay":        {true, 0, 1, 10},
	} {
		t.Run(name, func(t *testing.T) {
			v := newViewer(newSubscriber(t, Video, "VP8"))
			v.link.options.DelaysAudio, v.link.node.MaxPlayoutDelay = c.delaysAudio, c.limit

			for range 2 {
				v.play(6)
				v.repairUplink(c.lateFrames)
			}
			v.expect(c.want)
			if !c.delaysAudio {
				v.expectTold()
			}
		})
	}
}

func TestClientIsToldItsPlayoutDelay(t *testing.T) {
	for name, subscribe := range map[string]func(*testing.T) *subscriber{
		"with RTX":    func(t *testing.T) *subscriber { return newSubscriber(t, Video, "VP8") },
		"without RTX": newSubscriberWithoutRTX,
	} {
		t.Run(name, func(t *testing.T) {
			v := newViewer(subscribe(t))
			v.play(60)
			v.repairUplink(6)
			v.play(1)
			v.expectTold()

			v.repairUplink(6)
			v.play(40)
			v.expectTold(360)

			v.play(1)
			v.expectTold(360) // after two seconds

			v.play(20 * 20)
			v.expectTold(360, 360, 310, 260, 210, 160, 110, 60, 0)
		})
	}
}

func TestPlayoutDelayCoversDownlinkRepairs(t *testing.T) {
	v := newViewer(newSubscriber(t, Video, "VP8"))
	v.down.roundTrip.Store(100 * ms)
	for range 2 {
		v.play(10)
		v.nack(uint16(v.rewrite.last) - 4)
	}
	v.expect(260)

	crossed := newViewer(newSubscriber(t, Video, "VP8"))
	crossed.down.roundTrip.Store(100 * ms)
	for range 2 {
		crossed.play(10)
		crossed.repairUplink(2)
		crossed.now += 40 * ms
		crossed.nack(uint16(crossed.rewrite.last) - 2)
	}
	crossed.expect(160) // these NACKs left the client before the repaired packets arrived there
}

func TestPlayoutDelayIsRepeatedAfterAnOutage(t *testing.T) {
	v := newViewer(newSubscriber(t, Video, "VP8"))
	v.play(30)
	v.nack(uint16(v.rewrite.last) - 15)
	if stamped := v.play(20); stamped != announcingFrames || v.asked != 10 {
		t.Errorf("%d frames ask for %d ms", stamped, v.asked)
	}
}

func TestBarredPlayoutDelayEndsAtOnce(t *testing.T) {
	v := newViewer(newSubscriber(t, Video, "VP8"))
	v.play(1)
	v.repairUplink(6)
	v.repairUplink(6)
	v.AllowPlayoutDelay(false)
	v.expect(10)
	v.AllowPlayoutDelay(true)
	v.expect(360)
	v.AllowPlayoutDelay(false)
	v.expect(10)
	v.expectTold(360, 0)
}

func TestPlayoutDelayContinuesAfterAMove(t *testing.T) {
	v := newViewer(newSubscriber(t, Video, "VP8"))
	v.play(1)
	v.repairUplink(6)
	v.repairUplink(6)
	v.expect(360)
	var sent Sent
	if err := json.Unmarshal(RawJSON(v.supersede(v.now)), &sent); err != nil {
		t.Fatal(err)
	}
	for limit, want := range map[time.Duration]int{time.Second: 360, 200 * time.Millisecond: 200, 0: 10} {
		next := newViewer(newSubscriber(t, Video, "VP8"))
		next.playout.inherit(sent.PlayoutDelay, int64(limit), next.now)
		next.play(100)
		next.expect(want)
	}

	videoOnly := newViewer(newSubscriber(t, Video, "VP8"))
	videoOnly.link.options.DelaysAudio = false
	videoOnly.playout.inherit(sent.PlayoutDelay, videoOnly.link.playoutLimit(), videoOnly.now)
	videoOnly.expect(int(videoOnlyLimit.Milliseconds()))
}

// Without RTX, a retransmission must have the first ciphertext although the delay has changed since.
func TestRetransmissionWithoutRTXKeepsItsPlayoutDelay(t *testing.T) {
	v := newViewer(newSubscriberWithoutRTX(t))
	v.play(1)
	number, first := uint16(v.rewrite.last), v.sealed[0]
	v.play(announcingFrames + 1)
	v.nack(number)
	if len(v.sealed) != 1 || !bytes.Equal(v.sealed[0], first) {
		t.Errorf("% x, want % x", v.sealed, first)
	}
}

func TestPlayoutDelayAllocatesNothing(t *testing.T) {
	v := newViewer(newSubscriber(t, Video, "VP8"))
	v.play(1)
	v.repairUplink(2)
	var packets [][]*rtp.Packet
	for range 400 {
		packets = append(packets, []*rtp.Packet{v.next()})
	}
	route, out := &transport.Route{}, &transport.Batch{}
	n := testing.AllocsPerRun(300, func() {
		out.Begin(route)
		v.playout.pending = 1
		v.fill(0, v.track.variants[0].take(packets[0]), out)
		packets = packets[1:]
	})
	if n != 0 {
		t.Errorf("%v allocations per packet", n)
	}
}
