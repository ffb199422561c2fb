package forward

import (
	"cmp"
	"math"
	"time"
)

// Quality is how a peer's media have fared. A nil field was not measured, which differs from zero.
// What the fields point to is never changed. It is part of call reports, so names must stay.
type Quality struct {
	// TimeToFirstMediaMs runs from the first negotiation to the first media packet in either direction.
	TimeToFirstMediaMs *int64      `json:"timeToFirstMediaMs"`
	Transport          *string     `json:"transport"` // the last one: "udp", "tcp" or "tls"
	Uplink             *PacketLoss `json:"uplink"`
	Downlink           *PacketLoss `json:"downlink"`
	RoundTrip          *RoundTrip  `json:"roundTrip"`

	LongestOutage   *Outage      `json:"longestOutage"`   // also nil if there was none
	WorstTenSeconds *LossyPeriod `json:"worstTenSeconds"` // also nil without a loss
	// ConnectMs runs from the first negotiation to the client's first packet of any kind, and OutageSince
	// is set if an outage lasts. They join the parts of an outage that outlasts a connection.
	ConnectMs   *int64     `json:"connectMs"`
	OutageSince *time.Time `json:"outageSince"`

	// Only a client with Playback reports the rest.
	Audio     *AudioPlayback `json:"audio"`
	Video     *VideoPlayback `json:"video"`
	UserAgent *string        `json:"userAgent"`
}

// Direction is seen from the client.
type Direction string

// The directions of a trouble.
const (
	Uplink   Direction = "uplink"
	Downlink Direction = "downlink"
	Both     Direction = "both"
)

// Outage is a time in which no packet got through.
type Outage struct {
	At         time.Time `json:"at"`
	DurationMs int64     `json:"durationMs"`
	Direction  Direction `json:"direction"`
}

// NewOutage has the precision of a report.
func NewOutage(from, to time.Time, direction Direction) *Outage {
	return &Outage{reportTime(from), to.Sub(from).Milliseconds(), direction}
}

// Longer prefers o to an equal one. Either may be nil.
func (o *Outage) Longer(other *Outage) *Outage {
	if o == nil || (other != nil && other.DurationMs > o.DurationMs) {
		return other
	}
	return o
}

// LossyPeriod is the loss of one direction in the ten seconds from At.
type LossyPeriod struct {
	At        time.Time `json:"at"`
	Direction Direction `json:"direction"`
	PacketLoss
}

func (p *LossyPeriod) worse(other *LossyPeriod) *LossyPeriod {
	if p == nil || (other != nil && other.Loss > p.Loss) {
		return other
	}
	return p
}

func reportTime(t time.Time) time.Time { return t.UTC().Truncate(time.Millisecond) }

// PacketLoss counts packets before retransmission and redundancy repair them.
type PacketLoss struct {
	Packets int64   `json:"packets"` // including the lost ones
	Lost    int64   `json:"lost"`
	Loss    float64 `json:"loss"` // from 0 to 1
}

// RoundTrip summarizes the RTT between a client and its media node.
type RoundTrip struct {
	MeanMs  float64 `json:"meanMs"`
	MaxMs   float64 `json:"maxMs"`
	Samples int64   `json:"samples"`
}

// AudioPlayback is summed over the received tracks.
type AudioPlayback struct {
	PlayedMs    int64 `json:"playedMs"`
	ConcealedMs int64 `json:"concealedMs"`
}

// VideoPlayback is summed over the received tracks.
type VideoPlayback struct {
	PlayedMs int64 `json:"playedMs"`
	FrozenMs int64 `json:"frozenMs"`
}

func rounded(x, scale float64) float64 { return math.Round(x*scale) / scale }

func packetLoss(packets, lost int64) *PacketLoss {
	if packets <= 0 {
		return nil
	}
	lost = min(max(lost, 0), packets) // duplicates count below zero
	return &PacketLoss{packets, lost, rounded(float64(lost)/float64(packets), 1e4)}
}

// Then combines q with the quality of a later connection.
func (q Quality) Then(next Quality) Quality {
	addLoss := func(a, b PacketLoss) PacketLoss { return *packetLoss(max(1, a.Packets+b.Packets), a.Lost+b.Lost) }
	return Quality{
		TimeToFirstMediaMs: cmp.Or(q.TimeToFirstMediaMs, next.TimeToFirstMediaMs),
		Transport:          cmp.Or(next.Transport, q.Transport),
		UserAgent:          cmp.Or(next.UserAgent, q.UserAgent),
		LongestOutage:      q.LongestOutage.Longer(next.LongestOutage),
		WorstTenSeconds:    q.WorstTenSeconds.worse(next.WorstTenSeconds),
		ConnectMs:          cmp.Or(q.ConnectMs, next.ConnectMs),
		OutageSince:        next.OutageSince,
		Uplink:             combine(q.Uplink, next.Uplink, addLoss),
		Downlink:           combine(q.Downlink, next.Downlink, addLoss),
		RoundTrip: combine(q.RoundTrip, next.RoundTrip, func(a, b RoundTrip) RoundTrip {
			n := max(1, a.Samples+b.Samples)
			return RoundTrip{rounded((a.MeanMs*float64(a.Samples)+b.MeanMs*float64(b.Samples))/float64(n), 10), max(a.MaxMs, b.MaxMs), n}
		}),
		Audio: combine(q.Audio, next.Audio, func(a, b AudioPlayback) AudioPlayback {
			return AudioPlayback{a.PlayedMs + b.PlayedMs, a.ConcealedMs + b.ConcealedMs}
		}),
		Video: combine(q.Video, next.Video, func(a, b VideoPlayback) VideoPlayback {
			return VideoPlayback{a.PlayedMs + b.PlayedMs, a.FrozenMs + b.FrozenMs}
		}),
	}
}

func combine[T any](a, b *T, add func(T, T) T) *T {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	return new(add(*a, *b))
}
