package datachannel

import (
	"encoding/binary"
	"io"
	"net"
	"time"

	"github.com/pion/logging"
	"github.com/pion/sctp"
)

const (
	maxRTO = 500 // ms; Pion's minimum would be a second
	// minCwnd keeps a transfer going under random loss. On a narrow link, window is the lower limit.
	minCwnd   = 32 << 10
	sackQueue = 64
	// sackResponse is how soon Pion responds to a SACK, as opposed to its retransmission timer.
	sackResponse = 100 * time.Millisecond
)

// sender transmits a flight with an association of Pion, which does loss recovery and congestion
// control. That association starts established at the flight's first TSN. Its two streams are both
// ordered, so it assigns TSNs in the order of writing, as the flight does.
type sender struct {
	flight          *flight
	pipe            *pipe
	reliable, lossy *sctp.Stream
	unwritten       uint32 // the first TSN that Pion does not have
	highest         uint32 // the last that it has sent
	arrived         uint32 // the last that the client has acknowledged, perhaps behind a gap
	window          window
	completeAt      time.Time // of the last SACK, if no TSN seemed lost then
	skipped         uint32    // the last TSN that was withheld, or else acknowledged
	withheld        int       // lossy messages that have expired in Pion, and are not counted yet
}

// newSender passes Pion's packets to a function, on a goroutine of Pion. rtt is that of the idle path, or 0.
func newSender(f *flight, rtt time.Duration, output func(*sender, []byte)) (*sender, error) {
	s := &sender{flight: f, unwritten: f.first(), highest: f.first() - 1, skipped: f.first() - 1, arrived: f.first() - 1, window: window{size: initialWindow, prompt: initialWindow}}
	s.window.minRTT, s.window.promptRTT, s.window.recent[0] = rtt, rtt, rtt
	s.pipe = &pipe{in: make(chan []byte, sackQueue), out: func(b []byte) { output(s, b) }}
	token := pad(initChunk(chunkInit, 1, initialWindow, f.first(), nil))
	a, err := sctp.ClientWithOptions(sctp.WithNetConn(s.pipe), sctp.WithSNAP(token, token),
		sctp.WithLoggerFactory(&logging.DefaultLoggerFactory{Writer: io.Discard}),
		sctp.WithEnableInterleaving(false), sctp.WithMTU(packetSize), sctp.WithMaxMessageSize(maxSendSize),
		sctp.WithRTOMax(maxRTO), sctp.WithMinCwnd(minCwnd), sctp.WithFastRtxWnd(minCwnd), sctp.WithCwndCAStep(4*fragmentSize))
	if err == nil {
		s.reliable, err = a.OpenStream(0, sctp.PayloadTypeWebRTCBinary)
	}
	if err == nil {
		s.lossy, err = a.OpenStream(1, sctp.PayloadTypeWebRTCBinary)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	s.lossy.SetReliabilityParams(false, sctp.ReliabilityTypeRexmit, 0)
	return s, nil
}

// close ends Pion's goroutines.
func (s *sender) close() { close(s.pipe.in) }

// write gives Pion the flight's new messages.
func (s *sender) write() error {
	for _, m := range s.flight.from(s.unwritten) {
		stream := s.reliable
		if m.Lossy {
			stream = s.lossy
		}
		if _, err := stream.WriteSCTP(m.Payload, sctp.PayloadProtocolIdentifier(m.Protocol)); err != nil {
			return err
		}
	}
	s.unwritten = s.flight.Next
	return nil
}

// translate appends the chunks of Pion's packet with the streams and sequence numbers that the client knows.
func (s *sender) translate(out, p []byte, now time.Time) []byte {
	for c := range elements(p[packetHeader:]) {
		// Pion would skip the lossy messages in flight after every SACK, and each such chunk causes another SACK.
		if c[0] == chunkForwardTSN && now.Sub(s.completeAt) >= sackResponse {
			// It lists no streams, because lossy messages are unordered.
			out = append(out, chunk(chunkForwardTSN, c[4:8])...)
		}
		if c[0] != chunkData {
			continue
		}
		tsn := u32(c[4:])
		messages := s.flight.from(tsn)
		if len(messages) == 0 || after(messages[0].TSN, tsn) {
			continue // acknowledged meanwhile
		}
		m, fresh := &messages[0], after(tsn, s.highest)
		if fresh {
			s.highest = tsn
		}
		if m.Lossy && now.After(m.expires) { // Pion takes it for lost, and skips it
			if fresh {
				s.skipped = tsn
			}
			if fresh && !m.withheld {
				m.withheld = true
				s.withheld++
			}
			continue
		}
		if s.window.sent(tsn, len(c)-dataHeader, fresh, now) || !fresh {
			c[1] |= flagImmediate
		}
		if m.Lossy {
			c[1] |= flagUnordered
		}
		binary.BigEndian.PutUint16(c[8:], m.Stream)
		binary.BigEndian.PutUint16(c[10:], m.Sequence)
		out = pad(append(out, c...))
	}
	return out
}

// acknowledge takes the body of a SACK. After a move it may cover TSNs that only the old node has
// sent so far. Pion would refuse it, so those are left out.
func (s *sender) acknowledge(sack []byte, now time.Time) {
	cumulative := u32(sack)
	if after(cumulative, s.highest) {
		cumulative = s.highest
	}
	var gaps []uint32
	var top uint32
	for b := sack[12:]; len(b) >= 4 && len(gaps) < min(int(u16(sack[8:])), maxGaps); b = b[4:] {
		start, end := uint32(u16(b)), min(uint32(u16(b[2:])), s.highest-cumulative)
		if start <= top || start > end {
			break
		}
		gaps, top = append(gaps, start<<16|end), end
	}
	if s.completeAt = now; len(gaps) > 0 || after(s.skipped, cumulative) {
		s.completeAt = time.Time{}
	} else {
		s.skipped = cumulative
	}
	s.flight.acknowledge(cumulative)
	s.arrived = cumulative + top
	s.window.acknowledged(s.arrived, now)
	credit := min(u32(sack[4:]), uint32(s.window.size))
	s.pipe.push(packet(defaultPorts, 1, chunk(chunkSack, words(cumulative, credit, uint32(len(gaps))<<16), words(gaps...))))
}

// pipe is the connection that Pion sees. Pion uses its other methods only to abort.
type pipe struct {
	net.Conn
	in  chan []byte
	out func([]byte)
}

// push has one caller at a time. It drops the oldest SACK for room, because later ones include it.
func (p *pipe) push(b []byte) {
	if len(p.in) == cap(p.in) {
		select {
		case <-p.in:
		default:
		}
	}
	p.in <- b
}

// Read implements net.Conn.
func (p *pipe) Read(b []byte) (int, error) {
	if next, ok := <-p.in; ok {
		return copy(b, next), nil
	}
	return 0, io.EOF
}

// Write implements net.Conn.
func (p *pipe) Write(b []byte) (int, error) { p.out(b); return len(b), nil }

// Close implements net.Conn. The sender owns the channel.
func (p *pipe) Close() error { return nil }
