package datachannel

import (
	"encoding/binary"
	"slices"
)

// Results of a request (RFC 6525 §4.4).
const (
	resultPerformed  = 1
	resultBusy       = 4
	resultInProgress = 6
)

// resets closes channels: the client resets its stream, and then we reset ours (RFC 8831 §6.7).
type resets struct {
	Performed uint32   // the number of the client's last request that has taken effect
	Waiting   []uint16 // our streams that are still to be reset
	Number    uint32   // of Request, or of the next one
	Request   []byte   // a chunk that is repeated until its response arrives
}

// reconfigure takes a parameter of RE-CONFIG, and returns the chunk that responds to it, if any.
func (a *association) reconfigure(kind uint16, body []byte) []byte {
	if len(body) < 8 {
		return nil
	}
	r, number, result := &a.Resets, u32(body), uint32(resultPerformed)
	switch {
	case kind == paramResetResponse:
		if result = u32(body[4:]); r.Request != nil && number == r.Number && result != resultInProgress && result != resultBusy {
			r.Request, r.Number = nil, number+1
		}
		return nil
	case kind == paramAddStreams: // every stream id is accepted already
	case kind != paramResetRequest || len(body) < 12:
		return nil
	case after(u32(body[8:]), a.In.Cumulative):
		result = resultInProgress
	default:
		if after(number, r.Performed) {
			r.Performed = number
		}
		for _, ch := range a.Channels {
			named := len(body) == 12
			for b := body[12:]; len(b) >= 2; b = b[2:] {
				named = named || u16(b) == ch.Stream
			}
			// A repeated request must not close a later channel on the same stream.
			if named && !ch.Closed && (!ch.Accepted || !after(ch.OpenTSN, u32(body[8:]))) {
				ch.Open, ch.Closed, r.Waiting = false, true, append(r.Waiting, ch.Stream)
			}
		}
	}
	return chunk(chunkReconfig, parameter(paramResetResponse, words(number, result)))
}

// requestReset makes the next Request, once nothing is in flight on the waiting streams.
func (a *association) requestReset() bool {
	r := &a.Resets
	if r.Request != nil || len(r.Waiting) == 0 || slices.ContainsFunc(a.Out.Messages, func(m outgoing) bool { return slices.Contains(r.Waiting, m.Stream) }) {
		return false
	}
	body := words(r.Number, r.Performed, a.Out.first()-1)
	for _, stream := range r.Waiting {
		body = binary.BigEndian.AppendUint16(body, stream)
	}
	r.Request, r.Waiting = chunk(chunkReconfig, parameter(paramResetRequest, body)), nil
	return true
}
