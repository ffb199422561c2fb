package trunk

import (
	"encoding/binary"
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
)

// Names of RTCP APP packets.
const (
	pollName   = "poll"
	reportName = "rprt"

	pollSize   = 16
	reportSize = 40
)

// packetOverhead is the size of the IPv4, UDP and RTP headers, the tag and SRTP's trailer.
const packetOverhead = 76

func wireSize(p *rtp.Packet) int { return len(p.Payload()) + packetOverhead }

// report is the response to a poll, which has waited in the same queues as the media. Its counts are
// cumulative, so a lost report loses no information.
type report struct {
	sentAt, sent        int64 // echoed: the sender's clock, and the bytes that it had sent
	arrivedAt, received int64 // the same of the receiver
	stalls              int64 // see reception
}

func appendWords(b []byte, words ...int64) []byte {
	for _, w := range words {
		b = binary.BigEndian.AppendUint64(b, uint64(w))
	}
	return b
}

func word(b []byte, i int) int64 { return int64(binary.BigEndian.Uint64(b[8*i:])) }

// parseReport takes reportSize bytes.
func parseReport(b []byte) report {
	return report{sentAt: word(b, 0), sent: word(b, 1), arrivedAt: word(b, 2), received: word(b, 3), stalls: word(b, 4)}
}

// delay is the one-way delay plus the offset between the two clocks.
func (r report) delay() int64 { return r.arrivedAt - r.sentAt }

// stallTime is longer than the time between two packets on a saturated link of leastCapacity.
const stallTime = int64(100 * time.Millisecond)

// reception counts what arrives. A saturated link is never idle, so a gap between arrivals means that
// a process has stalled, the path was down or there was little to send. A packet that is handled late
// means that this node lacks CPU. Both count as stalls, across which capacity cannot be measured.
type reception struct {
	bytes, stalls int64
	newest        int64
}

func (r *reception) add(bytes int, arrival, now int64) {
	if arrival-r.newest > stallTime || now-arrival > stallTime {
		r.stalls++
	}
	r.bytes, r.newest = r.bytes+int64(bytes), arrival
}

// respond completes a poll.
func (r *reception) respond(poll []byte, arrival int64) []byte {
	return appendWords(append(make([]byte, 0, reportSize), poll...), arrival, r.bytes, r.stalls)
}
