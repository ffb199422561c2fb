// Package netem emulates one direction of a network link, on the time that the caller passes. A
// packet meets random loss and outages, then a bottleneck with a drop-tail queue, then delay and jitter.
package netem

import (
	"container/heap"
	"math/rand/v2"
	"sync"
	"syscall"
	"time"
)

// Shape describes one direction. Times are in milliseconds.
type Shape struct {
	Delay      float64
	Jitter     float64 // each packet takes up to so much longer
	Reorder    bool    // jitter lets packets overtake
	Loss       float64 // percent, at random
	Burst      float64 // length of an outage
	BurstEvery float64 // mean time between outages; they depend on the seed, not on the traffic
	Kbps       float64 // of the bottleneck, IP headers included; 0: none
	Vary       float64 // percent of Kbps, under 100, by which the rate is at most higher or lower
	VaryEvery  float64 // how long each rate lasts; the rates depend on the seed, not on the traffic
	Queue      float64 // what the bottleneck holds
}

// Bin counts 100 ms of one direction. All but TCP is about UDP.
type Bin struct {
	At       int64   `json:"at"` // Unix milliseconds
	Offered  int     `json:"offered"`
	Passed   int     `json:"passed"`
	TCP      int     `json:"tcp"`
	Packets  int     `json:"packets"`  // passed
	Overflow int     `json:"overflow"` // packets that found the queue full
	Queued   float64 `json:"queued"`   // sum of the milliseconds that packets waited
	Late     float64 `json:"late"`     // the emulator's own worst delay
}

type packet struct {
	due  time.Time
	data []byte
}

type packets []packet

func (p packets) Len() int           { return len(p) }
func (p packets) Less(i, j int) bool { return p[i].due.Before(p[j].due) }
func (p packets) Swap(i, j int)      { p[i], p[j] = p[j], p[i] }
func (p *packets) Push(x any)        { *p = append(*p, x.(packet)) }
func (p *packets) Pop() any          { last := (*p)[len(*p)-1]; *p = (*p)[:len(*p)-1]; return last }

// Link carries IPv4 packets in one direction. It is safe for concurrent use.
type Link struct {
	mu              sync.Mutex
	shape           Shape
	random, outages *rand.Rand
	outage          time.Time // start of the current or next one
	rates           *rand.Rand
	kbps            float64   // the current rate
	rateEnd         time.Time // when the next one begins
	free            time.Time // when the bottleneck has sent all that it holds
	last            time.Time // when the newest packet is due
	inFlight        packets
	bins            []Bin
}

func ms(n float64) time.Duration   { return time.Duration(n * float64(time.Millisecond)) }
func toMs(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// Set changes the link. Outages depend on the seed only, so that both directions have the same
// ones; loss and jitter also depend on the stream.
func (l *Link) Set(s Shape, seed, stream uint64, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shape = s
	l.random, l.outages = rand.New(rand.NewPCG(seed, stream)), rand.New(rand.NewPCG(seed, 0))
	l.outage = now.Add(l.interval())
	l.rates, l.kbps, l.rateEnd = rand.New(rand.NewPCG(seed, ^stream)), s.Kbps, now
}

// rate is the bottleneck's at a time that is not before that of the last call.
func (l *Link) rate(at time.Time) float64 {
	for s := l.shape; s.VaryEvery > 0 && !at.Before(l.rateEnd); l.rateEnd = l.rateEnd.Add(ms(s.VaryEvery)) {
		l.kbps = s.Kbps * (1 + s.Vary/100*(2*l.rates.Float64()-1))
	}
	return l.kbps
}

func (l *Link) interval() time.Duration {
	return ms(l.shape.BurstEvery * (0.5 + l.outages.Float64()))
}

func (l *Link) lost(now time.Time) bool {
	if s := l.shape; s.Burst > 0 && s.BurstEvery > 0 {
		for now.After(l.outage.Add(ms(s.Burst))) {
			l.outage = l.outage.Add(l.interval())
		}
		if now.After(l.outage) {
			return true
		}
	}
	return l.random.Float64()*100 < l.shape.Loss
}

func (l *Link) bin(now time.Time) *Bin {
	at := now.UnixMilli() / 100 * 100
	if n := len(l.bins); n == 0 || l.bins[n-1].At < at {
		l.bins = append(l.bins, Bin{At: at})
	}
	return &l.bins[len(l.bins)-1]
}

// Admit takes a packet, or drops it. Set comes first. It reports whether it is the next one due.
func (l *Link) Admit(data []byte, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	bin, udp := l.bin(now), data[9] == syscall.IPPROTO_UDP
	if udp {
		bin.Offered += len(data)
	}
	if l.lost(now) {
		return false
	}
	due, wait, ok := l.enqueue(len(data), now)
	if !ok {
		if udp {
			bin.Overflow++
		}
		return false
	}
	if udp {
		bin.Passed, bin.Packets, bin.Queued = bin.Passed+len(data), bin.Packets+1, bin.Queued+toMs(wait)
	} else {
		bin.TCP += len(data)
	}
	heap.Push(&l.inFlight, packet{due, data})
	return l.inFlight[0].due.Equal(due)
}

// udpHeaders is the size of the IPv4 and UDP headers, which a bottleneck carries too.
const udpHeaders = 28

// Transit is Admit for a UDP payload that the caller holds and delivers itself. It returns how long
// the datagram takes, or false if it is dropped. Report does not count it.
func (l *Link) Transit(payloadSize int, now time.Time) (time.Duration, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.lost(now) {
		return 0, false
	}
	due, _, ok := l.enqueue(payloadSize+udpHeaders, now)
	if !ok {
		return 0, false
	}
	return due.Sub(now), true
}

// enqueue returns when a packet arrives and how long it waits at the bottleneck, or false if the
// queue is full.
func (l *Link) enqueue(size int, now time.Time) (due time.Time, wait time.Duration, ok bool) {
	s := l.shape
	wait = max(l.free.Sub(now), 0)
	if s.Kbps > 0 && wait > ms(s.Queue) {
		return time.Time{}, 0, false
	}
	l.free = now.Add(wait)
	if s.Kbps > 0 {
		l.free = l.free.Add(ms(float64(size) * 8 / l.rate(l.free)))
	}
	due = l.free.Add(ms(s.Delay + s.Jitter*l.random.Float64()))
	if !s.Reorder && !due.After(l.last) {
		due = l.last.Add(time.Microsecond)
	}
	l.last = due
	return due, wait, true
}

// Next returns a packet that is due, or else how long to wait for one.
func (l *Link) Next(now time.Time) ([]byte, time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.inFlight) == 0 {
		return nil, time.Hour
	}
	if wait := l.inFlight[0].due.Sub(now); wait > 0 {
		return nil, wait
	}
	p, bin := heap.Pop(&l.inFlight).(packet), l.bin(now)
	bin.Late = max(bin.Late, toMs(now.Sub(p.due)))
	return p.data, 0
}

// Report returns the counters and clears them.
func (l *Link) Report() []Bin {
	l.mu.Lock()
	defer l.mu.Unlock()
	bins := append([]Bin{}, l.bins...)
	l.bins = nil
	return bins
}
