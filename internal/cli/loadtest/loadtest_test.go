package loadtest

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"
	"time"
)

// TestDelays: quantiles are right to a few percent, of what was added in between only.
func TestDelays(t *testing.T) {
	var h histogram
	h.add(time.Hour) // before, and beyond the last bin
	before := h.counts()
	for i := range 1000 {
		h.add(time.Duration(i+1) * time.Millisecond)
	}
	d := between(before, h.counts())
	for want, got := range map[float64]float64{500: d.P50, 950: d.P95, 990: d.P99} {
		if math.Abs(got-want) > want/20 {
			t.Errorf("%.1f ms instead of %.0f", got, want)
		}
	}
	if d := between(h.counts(), h.counts()); d != (Delays{}) {
		t.Errorf("of nothing: %+v", d)
	}
}

// TestMedia: RTP is found with and without the envelopes of TURN, and nothing else is
// taken for it.
func TestMedia(t *testing.T) {
	var p packet
	packet := append([]byte{0x80, 96, 1, 2, 0, 0, 0, 0, 0, 0, 0, 9}, make([]byte, 50)...)
	channel := append([]byte{0x40, 0, 0, byte(len(packet))}, packet...)
	indication := make([]byte, 20)
	indication[1] = 0x17
	indication = append(indication, 0, 0x12, 0, 3, 1, 2, 3, 0) // another attribute, with its padding
	indication = append(binary.BigEndian.AppendUint16(append(indication, 0, 0x13), uint16(len(packet))), packet...)
	for name, b := range map[string][]byte{"direct": packet, "channel": channel, "indication": indication} {
		if ok := p.parse(b); !ok || p.SSRC != 9 || p.SequenceNumber != 0x102 {
			t.Errorf("%s: %d %d %v", name, p.SSRC, p.SequenceNumber, ok)
		}
	}
	report := append([]byte{0x80, 201}, make([]byte, 30)...)
	for name, b := range map[string][]byte{"nothing": nil, "RTCP": report, "STUN": append([]byte{0, 1}, make([]byte, 30)...), "cut": indication[:30], "DTLS": append([]byte{22}, make([]byte, 40)...)} {
		if p.parse(b) {
			t.Errorf("%s is taken for media", name)
		}
	}
}

// TestLoads: what cannot be is refused, and frames are cut as publishers do.
func TestLoads(t *testing.T) {
	for name, l := range map[string]Load{
		"nobody": {Video: 1}, "alone": {Video: 1, Meeting: true, People: []int{1}}, "silence": {People: []int{1}}, "no line": {Video: 1, People: []int{1}, Loss: 1},
	} {
		if _, err := l.complete(); err == nil {
			t.Errorf("%s is accepted", name)
		}
	}
	l, err := Load{Video: 1000, Audio: true, People: []int{80, 20}}.complete()
	if err != nil || l.People[0] != 20 || l.Rooms != 1 || l.expected(20) != 2 {
		t.Errorf("%+v, %v", l, err)
	}
	if size, count := l.frame(1000); size*count*8*l.FrameRate < 990_000 || count != 4 {
		t.Errorf("%d packets of %d bytes", count, size)
	}
}

// TestUsageOf: processor time and memory stand among all metrics.
func TestUsageOf(t *testing.T) {
	if u, err := usageOf([]byte("process_cpu_seconds_total 1.5\n")); err == nil {
		t.Errorf("half of it: %+v", u)
	}
	u, err := usageOf([]byte("# HELP x\nprocess_cpu_seconds_total 1.5\r\nother 3\nprocess_resident_memory_bytes 2.5e+07\n"))
	if err != nil || u.CPU != 1500*time.Millisecond || u.Memory != 25_000_000 {
		t.Errorf("%+v, %v", u, err)
	}
}

// TestTable: a step under way is written over, and a finished one stays.
func TestTable(t *testing.T) {
	var live, plain strings.Builder
	for out, terminal := range map[*strings.Builder]bool{&live: true, &plain: false} {
		table := Table{Out: out, Live: terminal}
		table.Show(Step{Joining: true, Joined: 3, People: 20})
		table.Show(Step{Running: true, People: 20})
		table.Show(Step{People: 20, Packets: 3400, Overloaded: true})
	}
	if s := live.String(); !strings.Contains(s, "3 of 20 have joined") || strings.Count(s, "\n") != 2 {
		t.Errorf("%q", s)
	}
	if s := plain.String(); strings.Contains(s, "joined") || strings.Count(s, "\n") != 2 || !strings.HasSuffix(s, "too much\n") {
		t.Errorf("%q", s)
	}
}
