package datachannel

import (
	"bytes"
	"slices"
)

const (
	receiveWindow = 256 << 10
	// receiveLimit is above the window, because clients do not count entryCost.
	receiveLimit = 2 * receiveWindow
	maxGaps      = 128
	// entryCost is charged for each queued item, so that limits in bytes also bound tiny messages.
	entryCost = 64
)

func cost(payload []byte) int { return len(payload) + entryCost }

// fragment is a DATA chunk of the client, or a message made of several.
type fragment struct {
	TSN, Protocol uint32
	Stream        uint16
	Position      position
	Flags         byte
	Payload       []byte // nil: it has been delivered
}

func fragmentOf(chunk []byte) fragment {
	f := fragment{TSN: u32(chunk[4:]), Stream: u16(chunk[8:]), Protocol: u32(chunk[12:]), Flags: chunk[1], Payload: chunk[dataHeader:]}
	if f.Flags&flagUnordered == 0 {
		f.Position = positionOf(u16(chunk[10:]))
	}
	return f
}

// position is the sequence number of an ordered message. It is 0 if there is none, or if the state
// comes from a node that did not record it.
type position uint32

func positionOf(sequence uint16) position { return 1<<16 | position(sequence) }

// reassembly turns DATA chunks into messages. It keeps all that it has acknowledged. The order of
// TSNs includes that of each stream, so advance needs no positions.
type reassembly struct {
	Cumulative uint32
	Held       []fragment // above Cumulative, sorted
	HeldBytes  int
	Partial    *fragment // with the TSN of its latest fragment
}

// add takes a fragment, unless it is a duplicate or does not fit.
func (r *reassembly) add(f fragment, deliver func(fragment) error) error {
	offset := f.TSN - r.Cumulative
	i, duplicate := slices.BinarySearchFunc(r.Held, f.TSN, func(h fragment, tsn uint32) int { return int(int32(h.TSN - tsn)) })
	if duplicate || offset == 0 || offset > 0xffff || offset > 1 && r.HeldBytes >= receiveLimit {
		return nil
	}
	f.Payload = bytes.Clone(f.Payload)
	r.Held, r.HeldBytes = slices.Insert(r.Held, i, f), r.HeldBytes+cost(f.Payload)
	return r.advance(r.Cumulative, deliver)
}

// advance stops waiting for TSNs up to a given one, and delivers what is complete.
func (r *reassembly) advance(to uint32, deliver func(fragment) error) error {
	if after(to, r.Cumulative) {
		r.Cumulative = to
	}
	for len(r.Held) > 0 && !after(r.Held[0].TSN, r.Cumulative+1) {
		f := pop(&r.Held)
		r.HeldBytes -= cost(f.Payload)
		if f.TSN == r.Cumulative+1 {
			r.Cumulative++
		}
		m := r.Partial
		r.Partial = nil
		switch {
		case f.Flags&flagBegin != 0:
			m = &f
		case m != nil && m.TSN+1 == f.TSN && m.Stream == f.Stream:
			m.TSN, m.Payload = f.TSN, append(m.Payload, f.Payload...)
		default: // delivered early, or the rest of a message that the client has abandoned
			continue
		}
		if len(m.Payload) > MaxMessageSize {
			return errTooLarge
		}
		if f.Flags&flagEnd == 0 {
			r.Partial = m
		} else if err := deliver(*m); err != nil {
			return err
		}
	}
	return nil
}

// overtake delivers the complete messages behind a gap that need not wait for it.
func (r *reassembly) overtake(isDue func(fragment) bool, deliver func(fragment) error) error {
	begin := -1
	for i, f := range r.Held {
		if f.Flags&flagBegin != 0 {
			begin = i
		} else if begin >= 0 && (f.Payload == nil || r.Held[i-1].TSN+1 != f.TSN || r.Held[begin].Stream != f.Stream) {
			begin = -1
		}
		if begin < 0 || f.Flags&flagEnd == 0 {
			continue
		}
		parts := r.Held[begin : i+1]
		if begin = -1; !isDue(parts[0]) {
			continue
		}
		m := parts[0]
		m.Payload = nil
		for j, part := range parts {
			m.Payload, parts[j] = append(m.Payload, part.Payload...), fragment{TSN: part.TSN}
		}
		if r.HeldBytes -= len(m.Payload); len(m.Payload) > MaxMessageSize {
			return errTooLarge
		}
		if err := deliver(m); err != nil {
			return err
		}
	}
	return nil
}

// sack describes what has arrived. The window excludes so many bytes of unread messages.
func (r *reassembly) sack(unread int) []byte {
	var gaps []uint32
	for i, f := range r.Held {
		if offset := f.TSN - r.Cumulative; i > 0 && r.Held[i-1].TSN+1 == f.TSN {
			gaps[len(gaps)-1]++
		} else if len(gaps) < maxGaps {
			gaps = append(gaps, offset<<16|offset)
		} else {
			break
		}
	}
	return chunk(chunkSack, words(r.Cumulative, uint32(max(0, receiveWindow-r.HeldBytes-unread)), uint32(len(gaps))<<16), words(gaps...))
}

// pop removes the first element. An empty queue holds no memory.
func pop[T any](queue *[]T) T {
	q := *queue
	first := q[0]
	clear(q[:1])
	if *queue = q[1:]; len(q) == 1 {
		*queue = nil
	}
	return first
}
