package rtc

import (
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit"
)

// Limits of requests. The dialect notices if it needs one that is no longer there.
const (
	maxRecent      = 512
	maxRecentBytes = 2 * maxMessage
	maxRecentAge   = room.ResumeWait
)

// requests numbers those of one websocket, and keeps the latest for the next media node.
type requests struct {
	count uint64
	list  []request
	bytes int
}

type request struct {
	frame []byte
	at    time.Time
}

// add returns the frame of a message.
func (r *requests) add(message []byte, now time.Time) []byte {
	r.count++
	frame := livekit.EncodeRequest(r.count, message)
	r.list, r.bytes = append(r.list, request{frame, now}), r.bytes+len(frame)
	for len(r.list) > maxRecent || r.bytes > maxRecentBytes || now.Sub(r.list[0].at) > maxRecentAge {
		r.bytes -= len(r.list[0].frame)
		r.list[0] = request{}
		r.list = r.list[1:]
	}
	return frame
}
