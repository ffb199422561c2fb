// Package trunk carries packets of many tracks between two nodes, over their media ports. It
// retransmits lost packets, and estimates how much the path can carry.
//
// A trunk has a few RTP streams, its lanes, each with sequence numbers of its own. A header
// extension says whose packet it is. So no number is used twice under a key however tracks come and
// go, and a gap is always a loss on this hop: nobody is asked for what they never had.
//
// A trunk does not pace keyframes, and does not drop temporal or SVC layers. Video that it has paused
// resumes when the path has capacity again.
package trunk

import (
	"sync/atomic"
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/feedback"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// Lane i has the SSRC i. Repetitions have one stream for all.
const (
	lanes      = 16
	repairSSRC = lanes
	audioLanes = 4 // the first ones; see NextLabel

	// pingPeriod lets a node tell within 700 ms that another has gone silent.
	pingPeriod = int64(100 * time.Millisecond)
	// idleTick is the period of an idle trunk. Arriving media shorten it.
	idleTick = 10 * time.Second
)

// Stream names a variant of a track. The sender chooses labels.
type Stream struct {
	Label   uint32
	Variant uint8
}

// NextLabel returns the first label after another that puts audio and video on different lanes. Audio
// passes video at a full socket, which within one lane would look like a loss to the receiver.
func NextLabel(last uint32, video bool) uint32 {
	label := last + 1
	for video == (label%lanes < audioLanes) {
		label++
	}
	return label
}

// Counters outlive a trunk, for the next one to the same node.
type Counters struct {
	PacketsSent, PacketsReceived atomic.Int64
	BytesSent, BytesReceived     atomic.Int64 // of payloads
	Lost, Repaired               atomic.Int64 // of what comes here
	Refused                      atomic.Int64 // retransmissions beyond the limit
	RoundTrip                    atomic.Int64 // ns
}

// Trunk is one end.
type Trunk struct {
	*transport.Session
	counters   *Counters
	sending    atomic.Pointer[sending] // nil before there are keys
	failure    atomic.Pointer[error]
	takeSecret atomic.Pointer[func([]byte)]
	idle       atomic.Bool
	need       atomic.Int32
	budget     atomic.Int64
	mediaBytes atomic.Int64 // sent, with headers
	askedAt    atomic.Int64 // of the first periodic ping since the last response; 0: none

	// of the media goroutine
	in      [lanes]inLane
	run     []*rtp.Packet
	workers *workers
	due     []uint16
	pingAt  int64

	extraBytes int64 // of retransmissions and padding
	reception  reception
	estimator  estimator
	padder     padder
	repairs    repairLimit
}

// New makes an end that is yet to be connected. deliver gets runs of packets with their extended
// numbers. The runs of one label come one at a time and in order; those of others concurrently. A run
// without packets stands for video that this node has dropped because deliver was too slow.
func New(socket *transport.Socket, name string, counters *Counters, deliver func(Stream, []*rtp.Packet)) (t *Trunk, err error) {
	t = &Trunk{counters: counters}
	t.workers = newWorkers(socket, &socket.Tally().Shard().Dropped, deliver, t.Failed)
	if t.Session, err = socket.NewSession("trunk "+name, t); err != nil {
		return nil, err
	}
	t.SetVideo([]uint8{typeVideo})
	return t, nil
}

// Close ends the trunk. A delivery may still be in progress.
func (t *Trunk) Close() {
	t.workers.group.Stop()
	t.Session.Close()
}

// Connected reports whether the handshake is done.
func (t *Trunk) Connected() bool { return t.sending.Load() != nil && t.Route() != nil }

// Err is why the trunk has failed, or nil.
func (t *Trunk) Err() error {
	if err := t.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// Budget is the bitrate that media may take, in bit/s; 0: unlimited.
func (t *Trunk) Budget() int { return int(t.budget.Load()) }

// Unanswered is how long the periodic pings have had no response, in ns. Unlike Silence, it also grows
// while only the path to the other end is broken. It is 0 for an idle trunk, which pings too rarely.
func (t *Trunk) Unanswered() int64 {
	if at := t.askedAt.Load(); at != 0 {
		return t.Now() - at
	}
	return 0
}

// SetNeed says whether probing the path is of use.
func (t *Trunk) SetNeed(n Need) { t.need.Store(int32(n)) }

// SetIdle stops or resumes the periodic pings. While they are stopped, the caller uses Ping.
func (t *Trunk) SetIdle(idle bool) {
	if t.idle.Swap(idle) != idle {
		t.OnMedia(func() { t.Tick(t.Now()) })
	}
}

// Ping makes the other end respond.
func (t *Trunk) Ping() { t.OnMedia(func() { t.ping(t.Now()) }) }

// Ready implements transport.Handler.
func (t *Trunk) Ready() { t.sending.Store(newSending(t.Sealer())) }

// Confirmed implements transport.Handler.
func (t *Trunk) Confirmed(int) {}

// Failed implements transport.Handler.
func (t *Trunk) Failed(err error) { t.failure.Store(&err) }

// Tick implements transport.Handler.
func (t *Trunk) Tick(now int64) {
	sending := t.sending.Load()
	if sending == nil {
		return
	}
	t.askForMissing(now)
	t.repairs.refill(t.mediaBytes.Load(), t.Budget() != 0, now)
	if t.idle.Load() {
		t.SetPeriod(idleTick)
		t.askedAt.Store(0)
		return
	}
	rate, period := t.estimator.probeRate(now), probePollPeriod
	if rate == 0 {
		period = pingPeriod
		t.SetPeriod(0)
	}
	if now >= t.pingAt { // before the padding, which may fill the queue
		t.pingAt = now + period
		t.askedAt.CompareAndSwap(0, now)
		t.ping(now)
	}
	t.pad(&sending.repair, t.padder.due(rate, t.sentBytes(), now))
}

func (t *Trunk) sentBytes() int64 { return t.mediaBytes.Load() + t.extraBytes }

func (t *Trunk) ping(now int64) {
	t.control(&rtcp.ApplicationDefined{Name: pollName, Data: appendWords(nil, now, t.sentBytes())})
}

// RTCP implements transport.Handler.
func (t *Trunk) RTCP(packet []byte, arrival int64) {
	t.reception.add(0, arrival, t.Now())
	list, _ := rtcp.Unmarshal(packet) // none if it is malformed
	for _, p := range list {
		switch p := p.(type) {
		case *rtcp.TransportLayerNack:
			t.retransmit(p, arrival)
		case *rtcp.ApplicationDefined:
			t.takeControl(p.Name, p.Data, arrival)
		}
	}
}

func (t *Trunk) takeControl(name string, data []byte, arrival int64) {
	switch take := t.takeSecret.Load(); {
	case name == secretName && take != nil:
		(*take)(data)
	case name == pollName && len(data) == pollSize:
		t.control(&rtcp.ApplicationDefined{Name: reportName, Data: t.reception.respond(data, arrival)})
	case name == reportName && len(data) == reportSize:
		r := parseReport(data)
		t.noteRoundTrip(arrival - r.sentAt)
		t.takeReport(r, t.Now())
	}
}

func (t *Trunk) noteRoundTrip(rtt int64) {
	t.askedAt.Store(0)
	t.counters.RoundTrip.Store(rtt)
	t.repairs.noteRoundTrip(rtt)
}

func (t *Trunk) takeReport(r report, now int64) {
	t.estimator.take(r, Need(t.need.Load()), now)
	t.budget.Store(int64(t.estimator.budget()))
	if t.estimator.probeRate(now) != 0 && !t.padder.active {
		t.pingAt = now
		t.SetPeriod(probeTick)
	}
}

func (t *Trunk) control(p rtcp.Packet) {
	if b, err := p.Marshal(); err == nil {
		_ = t.SendRTCP(b) // without a path its silence ends the trunk
	}
}

type inLane struct {
	unwrap  rtp.Unwrapper
	missing feedback.Missing
}

// RTP implements transport.Handler.
func (t *Trunk) RTP(batch []*rtp.Packet) {
	var current Stream
	packets, bytes, now := 0, 0, batch[len(batch)-1].Arrival // a delivered packet is no longer ours to read
	handled := t.Now()
	for _, p := range batch {
		t.reception.add(wireSize(p), p.Arrival, handled)
		tag, ok := readTag(p)
		if !ok {
			continue
		}
		lane := &t.in[tag.Label%lanes]
		number, _ := lane.unwrap.Unwrap(tag.sequence)
		if p.SSRC == repairSSRC && lane.missing.Has(number) {
			t.counters.Repaired.Add(1)
		}
		lane.missing.Arrived(number, p.Arrival) // after a hopeless gap, decoders ask for key frames
		if tag.Stream != current {
			t.flush(current, false)
			current = tag.Stream
		}
		p.Extended, p.Sequence = tag.extended, uint16(tag.extended)
		t.run = append(t.run, p)
		packets, bytes = packets+1, bytes+len(p.Payload())
	}
	t.flush(current, true)
	t.counters.PacketsReceived.Add(int64(packets))
	t.counters.BytesReceived.Add(int64(bytes))
	t.askForMissing(now)
}

func (t *Trunk) flush(s Stream, last bool) {
	if len(t.run) > 0 {
		t.workers.dispatch(s, t.run, last)
		t.run = t.run[:0]
	}
}

func (t *Trunk) askForMissing(now int64) {
	for i := range t.in {
		missing := &t.in[i].missing
		if !missing.Any() && missing.Lost == 0 {
			continue
		}
		if t.due, _ = missing.Due(t.due[:0], now); len(t.due) > 0 {
			t.control(feedback.NACK(0, uint32(i), t.due))
		}
		t.counters.Lost.Add(missing.Lost)
		missing.Lost = 0
	}
}
