package transport

import (
	"sync"

	"github.com/fjord-media/fjord/sfu/internal/turn"
)

const (
	fullBytes  = 96 << 10  // after so many a batch is full: a system call of that size takes a fraction of a millisecond
	fullTrains = 64        // likewise
	maxTrain   = 32        // packets; kernels take 64 (UDP_MAX_SEGMENTS)
	trainBytes = 60_000    // UDP's limit is 65,507
	keptBuffer = 256 << 10 // a larger buffer is not kept for the next batch
)

// Batch collects protected packets in one buffer, to be sent with few system calls. The
// zero value is ready; Begin comes first. Packets for one client are sent in the order
// in which they were added.
type Batch struct {
	// Video says that the packets are of pictures: on a line that is too narrow for
	// all, they are left out before sound.
	Video bool
	// Even is a size of payloads to which those are padded that are a few bytes
	// shorter: packets of one size leave in one message. 0: none.
	Even int

	route   *Route
	room    int    // bytes before each packet
	channel uint16 // of TURN, for what is written there; 0: none
	trains  []train
	framed  bool // packets are complete with what is written there
	joins   bool // several may leave in one message
	buffer  []byte
	count   int
}

// train is packets for one client that leave in one message, which the kernel cuts
// (udp(7) UDP_SEGMENT): all have one size, but the last may be shorter.
type train struct {
	route    *Route
	from, to int // of the buffer
	size     int // of each packet with the bytes before it
	closed   bool
	framed   bool
	video    bool
}

var batches = sync.Pool{New: func() any { return new(Batch) }}

// NewBatch takes an empty batch from a pool; Release gives it back.
func NewBatch(video bool) *Batch {
	b, _ := batches.Get().(*Batch)
	b.Video, b.Even = video, 0
	return b
}

// Release sends what is left and gives the batch back.
func (b *Batch) Release() {
	b.Flush()
	b.route = nil
	batches.Put(b)
}

// Begin empties the batch and aims it at a route.
func (b *Batch) Begin(r *Route) {
	b.reset()
	b.Aim(r)
}

// Aim says where the packets go that are added from now on.
func (b *Batch) Aim(r *Route) {
	b.route, b.room, b.channel = r, r.headroom(), r.channel()
	b.framed = r.stream == nil && (r.relay == nil || b.channel != 0)
	b.joins = b.framed && r.joins()
}

// Len is the number of packets.
func (b *Batch) Len() int { return b.count }

// Full reports whether it is time to send.
func (b *Batch) Full() bool { return len(b.buffer) >= fullBytes || len(b.trains) >= fullTrains }

// Open returns the buffer to append a packet to, with the route's headroom
// left free, and the offset at which the packet begins. At least n bytes can
// be appended without growing it.
func (b *Batch) Open(n int) (buffer []byte, from int) {
	if need := len(b.buffer) + b.room + n; need > cap(b.buffer) {
		grown := make([]byte, len(b.buffer), 2*need)
		copy(grown, b.buffer)
		b.buffer = grown
	}
	from = len(b.buffer) + b.room
	return b.buffer[:from], from
}

// Add takes the buffer of Open back with the packet behind it.
func (b *Batch) Add(buffer []byte) {
	from, size := len(b.buffer), len(buffer)-len(b.buffer)
	b.buffer = buffer
	b.count++
	if b.channel != 0 && b.framed {
		turn.PutChannel(buffer[from:], b.channel, size-b.room)
	}
	if n := len(b.trains); b.joins && n > 0 && b.trains[n-1].take(b.route, len(buffer), size) {
		return
	}
	b.trains = append(b.trains, train{route: b.route, from: from, to: len(buffer), size: size, framed: b.framed, video: b.Video})
}

// take adds a packet, if it fits.
func (t *train) take(r *Route, end, size int) bool {
	if t.route != r || t.closed || size > t.size || end-t.from > min(trainBytes, maxTrain*t.size) {
		return false
	}
	t.to, t.closed = end, size < t.size
	return true
}

// Flush sends what there is, and does not block. What the system does not take at once waits
// for a fraction of a second, and is then lost, as on any network.
func (b *Batch) Flush() {
	if len(b.trains) > 0 {
		b.send()
	}
	b.reset()
}

func (b *Batch) reset() {
	clear(b.trains)
	b.trains, b.buffer, b.count = b.trains[:0], b.buffer[:0], 0
	if cap(b.buffer) > keptBuffer {
		b.buffer = nil
	}
}

// each sends the packets of a train one by one.
func (b *Batch) each(t *train) {
	for from := t.from; from < t.to; from += t.size {
		packet := b.buffer[from:min(from+t.size, t.to)]
		var c content
		if t.route.stream != nil {
			c = contentOf(packet[t.route.headroom():], t.video)
		}
		t.route.send(packet, c)
	}
}
