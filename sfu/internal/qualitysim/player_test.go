package qualitysim

import (
	"math"
	"slices"
)

// player is a video jitter buffer and its decoder. It shows each frame at its capture time plus a
// delay, or as soon after that as the frame and its references are complete.
type player struct {
	waiting   []*frame // by capture time
	decoded   map[frameID]bool
	newest    frame // that was decoded
	decodedAt millis
	shown     []shownFrame

	transit  average // of frames without a retransmission, in ms
	repaired int     // frames with one
	delay    float64

	asked, mostAsked float64 // the minimum of the playout-delay extension, in ms
}

type frameID struct {
	layer  uint8
	number uint16
}

type frame struct {
	label
	sequence uint16          // of one of its packets
	parts    map[uint16]bool // that have arrived
	repaired bool
}

type shownFrame struct {
	at, captured millis
	layer        uint8
}

func newPlayer() player { return player{decoded: map[frameID]bool{}} }

func (f *frame) complete() bool { return len(f.parts) == int(f.Parts) }

// passed reports whether a packet is older than the newest decoded frame.
func (p *player) passed(sequence uint16) bool {
	return len(p.shown) > 0 && int16(sequence-p.newest.sequence) < 0
}

func (p *player) add(l label, sequence uint16, repeated bool, now millis) {
	if p.passed(sequence) || p.decoded[frameID{l.Layer, l.Number}] {
		return
	}
	at := slices.IndexFunc(p.waiting, func(f *frame) bool { return f.Layer == l.Layer && f.Number == l.Number })
	if at < 0 {
		for at = len(p.waiting); at > 0 && p.waiting[at-1].Captured > l.Captured; {
			at--
		}
		p.waiting = slices.Insert(p.waiting, at, &frame{label: l, sequence: sequence, parts: map[uint16]bool{}})
	}
	f := p.waiting[at]
	if f.parts[l.Part] {
		return
	}
	if f.parts[l.Part], f.repaired = true, f.repaired || repeated; f.complete() {
		p.measure(f, now)
	}
}

func (p *player) measure(f *frame, now millis) {
	transit := float64(now) - float64(f.Captured)
	switch {
	case f.repaired:
		p.repaired++
	case p.transit.mean == 0:
		p.transit.mean, p.delay = transit, transit
	default:
		deviation := transit - p.transit.mean
		p.transit.mean += deviation / 30
		p.transit.variance += (min(deviation*deviation, 100*100) - p.transit.variance) / 100
	}
}

// renderTime is the part of a requested delay that decoding and rendering take.
const renderTime = 15

// step moves the delay by at most 100 ms a second. After three repaired frames, it includes the RTT.
func (p *player) step(now millis, rtt float64) {
	target := p.transit.mean + 20 + math.Sqrt(p.transit.variance)
	if p.repaired >= 3 {
		target += min(0.9*rtt, 200)
	}
	p.delay += min(max(target-p.delay, -0.1), 0.1)
	for i, f := range p.waiting {
		if float64(now) < float64(f.Captured)+max(p.delay, p.transit.mean+p.asked-renderTime) {
			return
		}
		if f.complete() && !slices.ContainsFunc(f.Needs[:], func(n uint16) bool { return n != 0 && !p.decoded[frameID{f.Layer, n}] }) {
			p.waiting, p.newest, p.decodedAt, p.decoded[frameID{f.Layer, f.Number}] = p.waiting[i+1:], *f, now, true
			p.shown = append(p.shown, shownFrame{now, millis(f.Captured), f.Layer})
			return
		}
	}
}

// judge computes the first two figures as test/bench/quality/figures.mjs does.
func (p *player) judge(from, to millis) (f figures) {
	var recent sample
	f.timeline = slices.Repeat([]byte{'.'}, int(to-from)/1000)
	for i, s := range p.shown {
		until := to
		if i+1 < len(p.shown) {
			until = p.shown[i+1].at
		}
		recent = append(recent[max(len(recent)-29, 0):], float64(min(until-s.at, 250)))
		length := float64(until - max(s.at, from))
		if length <= 0 {
			continue
		}
		f.picture += math.Pow(4, float64(s.layer)-2) * min(1, 1.25*length/frameTime)
		if usual := recent.mean(); float64(until-s.at) >= max(3*usual, usual+150) {
			f.frozen += length / 1000
		} else if s.at >= from && (s.at-from)%1000 < 500 {
			f.timeline[(s.at-from)/1000] = "lmH"[s.layer]
		}
	}
	f.picture = 100 * math.Sqrt(f.picture*frameTime/float64(to-from))
	return f
}
