// Package trunk carries packets of many tracks between two nodes, over their media ports, and
// repairs what is lost on the way.
//
// A trunk has a few RTP streams, its lanes, each with sequence numbers of its own. A header
// extension says whose packet it is. So no number is used twice under a key however tracks come and
// go, and a gap is always a loss on this hop: nobody is asked for what they never had.
package trunk

import (
	"encoding/binary"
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

	// pingPeriod lets a node tell within 700 ms that another has gone silent.
	pingPeriod = int64(100 * time.Millisecond)
)

// Stream names a variant of a track. The sender chooses labels.
type Stream struct {
	Label   uint32
	Variant uint8
}

// Counters outlive a trunk, for the next one to the same node.
type Counters struct {
	PacketsSent, PacketsReceived atomic.Int64
	BytesSent, BytesReceived     atomic.Int64 // of payloads
	Lost, Repaired               atomic.Int64 // of what comes here
	RoundTrip                    atomic.Int64 // ns
}

// Trunk is one end.
type Trunk struct {
	*transport.Session
	counters   *Counters
	sending    atomic.Pointer[sending] // nil before there are keys
	failure    atomic.Pointer[error]
	takeSecret atomic.Pointer[func([]byte)]

	// of the media goroutine
	in      [lanes]inLane
	run     []*rtp.Packet
	workers *workers
	due     []uint16
	pingAt  int64
}

// New makes an end that is yet to be connected. deliver gets runs of packets with their extended
// numbers. The runs of one label come one at a time and in order; those of others concurrently.
func New(socket *transport.Socket, name string, counters *Counters, deliver func(Stream, []*rtp.Packet)) (t *Trunk, err error) {
	t = &Trunk{counters: counters}
	t.workers = newWorkers(socket.Context(), deliver, t.Failed)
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

// Ready implements transport.Handler.
func (t *Trunk) Ready() { t.sending.Store(newSending(t.Sealer())) }

// Confirmed implements transport.Handler.
func (t *Trunk) Confirmed(int) {}

// Failed implements transport.Handler.
func (t *Trunk) Failed(err error) { t.failure.Store(&err) }

// Tick implements transport.Handler.
func (t *Trunk) Tick(now int64) {
	if t.sending.Load() == nil {
		return
	}
	t.askForMissing(now)
	if now >= t.pingAt {
		t.pingAt = now + pingPeriod
		t.control(&rtcp.ApplicationDefined{Name: "ping", Data: binary.BigEndian.AppendUint64(nil, uint64(now))})
	}
}

// RTCP implements transport.Handler.
func (t *Trunk) RTCP(packet []byte, arrival int64) {
	list, _ := rtcp.Unmarshal(packet) // none if it is malformed
	for _, p := range list {
		switch p := p.(type) {
		case *rtcp.TransportLayerNack:
			t.repeat(p)
		case *rtcp.ApplicationDefined:
			if p.Name == "ping" {
				t.control(&rtcp.ApplicationDefined{Name: "pong", Data: p.Data})
			} else if take := t.takeSecret.Load(); p.Name == secretName && take != nil {
				(*take)(p.Data)
			} else if len(p.Data) == 8 {
				t.counters.RoundTrip.Store(arrival - int64(binary.BigEndian.Uint64(p.Data)))
			}
		}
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
	bytes, now := 0, batch[len(batch)-1].Arrival // a delivered packet is no longer ours to read
	for _, p := range batch {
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
		bytes += len(p.Payload())
	}
	t.flush(current, true)
	t.counters.PacketsReceived.Add(int64(len(batch)))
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
