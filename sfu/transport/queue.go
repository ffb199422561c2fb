package transport

import (
	"encoding/binary"
	"time"

	"github.com/fjord-media/fjord/sfu/internal/turn"
)

const (
	streamQueue = 256 << 10 // bytes that wait to be written to a connection
	writeSize   = 4 << 10   // bytes per write, if messages are not larger
	unsentSize  = 16 << 10  // bytes that the kernel holds before it sends them

	// burst is how long the line may have more to do than it can, as with the first
	// pictures of all tracks, before anything is left out.
	burst = int64(time.Second)
	// pictureAge is how long a picture waits at most after that.
	pictureAge = int64(250 * time.Millisecond)
	// soundAge is the same for sound, and for the rest of a picture that is partly
	// sent.
	soundAge = int64(time.Second)
)

// content says what a message carries, for lines that are too narrow for all.
type content struct {
	kind  kind
	frame uint64 // of a picture: SSRC and timestamp
}

type kind uint8

const (
	other kind = iota // never too old
	sound
	picture
)

// contentOf describes a protected RTP packet.
func contentOf(packet []byte, video bool) content {
	if !video || len(packet) < 12 {
		return content{kind: sound}
	}
	return content{kind: picture, frame: uint64(binary.BigEndian.Uint32(packet[8:]))<<32 | uint64(binary.BigEndian.Uint32(packet[4:]))}
}

// queue is what waits to be written to a TCP connection. What is sent late delays
// all that comes after it, so that on a narrow line whole pictures are left out,
// and sound only when nothing else helps.
type queue struct {
	bytes    []byte    // of all messages
	messages []message // oldest first
	busy     int64     // since when something has waited all the time; 0: nothing does
	begun    uint64    // the picture that was sent last, perhaps in part
	dropped  uint64    // the one that was left out last
}

type message struct {
	content
	size int
	at   int64
}

// add puts a message last; one for which there is no room is lost.
func (q *queue) add(b []byte, c content, now int64) {
	if len(q.bytes)+len(b)+3 > streamQueue {
		if q.clean(now); len(q.bytes)+len(b)+3 > streamQueue {
			return
		}
	}
	if q.busy == 0 {
		q.busy = now
	}
	before := len(q.bytes)
	q.bytes = append(q.bytes, b...)
	if turn.IsChannelData(b) {
		var zeros [4]byte
		q.bytes = append(q.bytes, zeros[:-len(b)&3]...)
	}
	q.messages = append(q.messages, message{content: c, size: len(q.bytes) - before, at: now})
}

// take moves the oldest messages that are worth sending to out, up to writeSize
// bytes.
func (q *queue) take(out []byte, now int64) []byte {
	if len(q.messages) == 0 {
		q.busy = 0
		return out
	}
	q.clean(now)
	n, size := 0, 0
	for _, m := range q.messages {
		if n > 0 && size+m.size > writeSize {
			break
		}
		if m.kind == picture {
			q.begun = m.frame
		}
		n++
		size += m.size
	}
	out = append(out, q.bytes[:size]...)
	q.bytes = q.bytes[:copy(q.bytes, q.bytes[size:])]
	q.messages = q.messages[:copy(q.messages, q.messages[n:])]
	return out
}

// clean forgets what is too old.
func (q *queue) clean(now int64) {
	kept, from, to := 0, 0, 0
	for _, m := range q.messages {
		if !q.late(m, now) {
			q.messages[kept] = m
			kept++
			to += copy(q.bytes[to:], q.bytes[from:from+m.size])
		}
		from += m.size
	}
	q.messages, q.bytes = q.messages[:kept], q.bytes[:to]
}

func (q *queue) late(m message, now int64) bool {
	age := now - m.at
	switch {
	case m.kind == other || now-q.busy <= burst:
		return false
	case m.kind == sound || m.frame == q.begun:
		return age > soundAge
	case m.frame == q.dropped || age > pictureAge:
		q.dropped = m.frame
		return true
	}
	return false
}
