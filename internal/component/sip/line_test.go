package sip

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

const frameTime = 20 * time.Millisecond

// sent is a packet of a simulated phone. Its samples have the value 1000 plus its index.
type sent struct {
	rtp.Header
	index   int
	arrival time.Duration
	silent  bool // such as comfort noise
}

// TestReceiver: whatever arrives in time is played once, at the time at which it was spoken.
func TestReceiver(t *testing.T) {
	const count = 500
	random := rand.New(rand.NewPCG(1, 2))
	from200 := func(change func(*sent)) func(*sent) bool {
		return func(p *sent) bool {
			if p.index >= 200 {
				change(p)
			}
			return true
		}
	}
	for _, c := range []struct {
		name    string
		network func(*sent) (arrives bool)
		missing int // at most, of those that arrive
	}{
		{"loss", func(p *sent) bool { return p.index == 0 || random.IntN(10) > 0 }, 0},
		{"outage", func(p *sent) bool { return p.index < 100 || p.index > 300 }, 0},
		{"reordering", func(p *sent) bool {
			p.arrival += time.Duration(min(p.index, random.IntN(4))) * 19 * time.Millisecond
			return true
		}, 0},
		{"stall", from200(func(p *sent) { p.arrival = max(p.arrival, 7*time.Second) }), 0},
		{"silence suppression", func(p *sent) bool {
			p.SequenceNumber -= uint16(p.index / 100 * 49)
			p.silent = p.index%100 == 50
			return p.index%100 <= 50
		}, 0},
		{"jump forward", from200(func(p *sent) { p.Timestamp += 3 * phoneRate }), 0},
		{"jump back", from200(func(p *sent) { p.Timestamp -= 1 << 30 }), 0},
		{"new SSRC", from200(func(p *sent) { p.SSRC, p.SequenceNumber, p.Timestamp = 2, p.SequenceNumber-50, p.Timestamp+77 }), 0},
		{"sequence jumps forward", from200(func(p *sent) { p.SequenceNumber += 20000 }), 0},
		{"sequence restarts", from200(func(p *sent) { p.SequenceNumber -= 20000 }), maxLate - 1},
	} {
		var packets []sent
		audible := 0
		for i := range count {
			p := sent{SSRC: 1, SequenceNumber: uint16(65500 + i), Timestamp: uint32(i*frameSize - 9000), index: i, arrival: time.Duration(i) * frameTime}
			if c.network(&p) {
				packets = append(packets, p, p) // duplicates change nothing
				if !p.silent {
					audible++
				}
			}
		}
		slices.SortStableFunc(packets, func(a, b sent) int { return int(a.arrival - b.arrival) })
		var out []int16
		r := receiver{emit: func(pcm []int16, timestamp uint32) {
			if int(timestamp) < len(out) || timestamp%frameSize != 0 || timestamp > 2*count*frameSize {
				t.Fatalf("%s: a frame at %d follows sample %d", c.name, timestamp, len(out))
			}
			out = append(append(out, make([]int16, int(timestamp)-len(out))...), pcm...)
		}}
		start := time.Now()
		for _, p := range packets {
			pcm := slices.Repeat([]int16{int16(1000 + p.index)}, frameSize)
			if p.silent {
				pcm = nil
			}
			r.push(p.Header, pcm, start.Add(p.arrival))
		}
		r.release(start.Add(time.Hour))
		r.write(make([]int16, frameSize))
		played := 0
		for i := range count {
			// Placing a packet by its arrival may be off by less than half a frame.
			if at := i*frameSize + frameSize/2; at < len(out) && out[at] == int16(1000+i) {
				played++
			}
		}
		if played > audible || played < audible-c.missing {
			t.Errorf("%s: %d of %d packets are played at their time", c.name, played, audible)
		}
	}
}

func FuzzReceiver(f *testing.F) {
	f.Add([]byte{1, 0, 0, 0, 20, 160, 1, 2, 9, 9, 0, 80, 2, 1, 200, 0, 255, 1})
	f.Fuzz(func(t *testing.T, script []byte) {
		frames, now := 0, time.Now()
		r := receiver{emit: func([]int16, uint32) { frames++ }}
		for b := range slices.Chunk(script[:len(script)/6*6], 6) {
			now = now.Add(time.Duration(b[4]) * time.Millisecond)
			r.push(rtp.Header{SSRC: uint32(b[0] % 3), SequenceNumber: uint16(int8(b[1])), Timestamp: uint32(b[2])<<24 | uint32(b[3])<<5}, make([]int16, b[5]), now)
		}
		if frames > len(script)*2 || len(r.waiting) > maxWaiting {
			t.Errorf("%d packets gave %d frames, and %d wait", len(script)/6, frames, len(r.waiting))
		}
	})
}

// speak gives a sender pieces of a loud mix from a frame on.
func speak(s *sender, frame int64, pieces int, to remote, audible bool) (packets []rtp.Packet) {
	for i := range int64(pieces) {
		packets = append(packets, s.write(slices.Repeat([]byte{0, 16}, frameSize), frame+i*frameSize, to, audible)...)
	}
	return packets
}

func TestSenderFollowsTheMix(t *testing.T) {
	s, phone := newSender(), remote{payloadType: typeAlaw, receives: true}
	early := speak(&s, 0, 50, phone, false)
	if pcm := sound.FromG711(early[10].Payload, false); slices.Max(pcm) > 8 {
		t.Errorf("the room is audible before the answer: %d", slices.Max(pcm))
	}
	if held := speak(&s, phoneRate, 50, remote{}, true); len(held) > 0 {
		t.Errorf("%d packets on hold", len(held))
	}
	resumed, jumped := speak(&s, 2*phoneRate, 50, phone, true), speak(&s, 10*phoneRate, 50, phone, true)
	for seconds, packets := range map[int][]rtp.Packet{2: resumed, 10: jumped} {
		offset := int(packets[0].Timestamp-early[0].Timestamp) - seconds*phoneRate
		if offset < -frameSize || offset > 0 || !packets[0].Marker || packets[1].Marker || slices.Min(sound.FromG711(packets[1].Payload, false)) < 4000 {
			t.Errorf("after %d s the timestamp is off by %d: %v", seconds, offset, packets[:2])
		}
	}
	for i, p := range slices.Concat(early, resumed, jumped) {
		if p.SequenceNumber != early[0].SequenceNumber+uint16(i) {
			t.Fatalf("packet %d has number %d", i, p.SequenceNumber)
		}
	}
}

func TestDTMFEvents(t *testing.T) {
	s := newSender()
	if s.keypad.queue("#,#") != nil || s.keypad.queue(strings.Repeat("1", component.MaxDTMF)) == nil {
		t.Fatal("the queue's limit")
	}
	packets := speak(&s, 0, 100, remote{eventType: 96, receives: true}, true)
	var events []string
	for _, p := range packets {
		if p.PayloadType == 96 {
			events = append(events, fmt.Sprintf("%d:%x%.1v", (p.Timestamp-packets[0].Timestamp)/frameSize, p.Payload, fmt.Sprint(p.Marker)))
		}
	}
	digit := "N:0b0a00a0t N:0b0a0140f N:0b0a01e0f N:0b0a0280f N:0b0a0320f N:0b8a03c0f N:0b8a03c0f N:0b8a03c0f"
	if got, want := strings.Join(events, " "), strings.ReplaceAll(digit, "N", "0")+" "+strings.ReplaceAll(digit, "N", "61"); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestDTMFTones(t *testing.T) {
	for digit, hertz := range map[string][2]float64{"1": {697, 1209}, "6": {770, 1477}, "0": {941, 1336}, "C": {852, 1633}} {
		s := newSender()
		_ = s.keypad.queue(digit)
		var pcm []int16
		for _, p := range speak(&s, 0, digitFrames, remote{mulaw: true, receives: true}, true) {
			pcm = append(pcm, sound.FromG711(p.Payload, true)...)
		}
		if low, high := telephone.Share(pcm, hertz[0]), telephone.Share(pcm, hertz[1]); low < 0.45 || high < 0.45 {
			t.Errorf("%s has %.2f and %.2f of its two tones", digit, low, high)
		}
	}
}

func TestReports(t *testing.T) {
	var s statistics
	now := time.Unix(1_000_000_000, 0)
	for i := range 100 {
		if now = now.Add(frameTime); i%4 != 1 {
			s.received(&rtp.Packet{SSRC: 9, SequenceNumber: uint16(65500 + i), Timestamp: uint32(i * frameSize)}, now)
		}
	}
	s.sent([]rtp.Packet{{Payload: make([]byte, 160)}}, 1000, now)
	report := s.report(7, now.Add(time.Second/2))[0].(*rtcp.SenderReport)
	want := rtcp.ReceptionReport{SSRC: 9, FractionLost: 64, TotalLost: 25, LastSequenceNumber: 65599}
	if report.NTPTime != 3_208_988_802<<32|1<<31 || report.RTPTime != 5000 || report.OctetCount != 160 || len(report.Reports) != 1 || report.Reports[0] != want {
		t.Errorf("%+v", *report)
	}
	if idle, ok := s.report(7, now.Add(time.Minute))[0].(*rtcp.ReceiverReport); !ok || len(idle.Reports) != 0 {
		t.Errorf("without RTP: %v", idle)
	}
}

func FuzzRTCP(f *testing.F) {
	f.Add([]byte{0x80, 201, 0, 1, 0, 0, 0, 1})
	f.Fuzz(func(t *testing.T, data []byte) {
		l, phone := newLine(0), netip.MustParseAddrPort("192.0.2.1:5")
		l.remote.rtcp = phone
		if l.onReport(data, netip.MustParseAddrPort("192.0.2.2:5"), true); !l.heard.IsZero() {
			t.Error("another host keeps the call alive")
		}
		l.onReport(data, phone, true)
	})
}
