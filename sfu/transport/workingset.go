package transport

import (
	"sync/atomic"

	"github.com/fjord-media/fjord/sfu/internal/prefetch"
)

// workingSets list the memory that a session's packets touch.
type workingSets struct {
	audio, video, control atomic.Pointer[prefetch.Set]
	next                  atomic.Pointer[prefetch.Set] // for the packets in the queue
}

// SetWorkingSets takes the memory that the handler touches for audio, video and RTCP, which is then
// prefetched. It runs on the media goroutine.
func (c *Session) SetWorkingSets(audio, video, control prefetch.Set) {
	c.mu.Lock()
	opener, k := c.opener, c.control
	c.mu.Unlock()
	if opener == nil {
		return
	}
	k.in.AddState(&control)
	c.storeSet(&c.sets.control, &control)
	if c.media != 0 {
		opener.AddState(&audio)
		opener.AddState(&video)
		c.storeSet(&c.sets.audio, &audio)
		c.storeSet(&c.sets.video, &video)
	}
}

func (c *Session) storeSet(to *atomic.Pointer[prefetch.Set], set *prefetch.Set) {
	set.Add(c.handler, &c.dtls.over)
	prefetch.AddSlice(set, c.opened, 1)
	if old := to.Load(); old == nil || *old != *set {
		to.Store(new(*set))
	}
}

// AddSendState adds the memory that sending to the client touches.
func (c *Session) AddSendState(set *prefetch.Set) {
	r := c.route.Load()
	if set.Add(&c.route, r); r != nil {
		set.Add(r.relay)
	}
}

// expect selects the working set for a protected packet.
func (c *Session) expect(packet []byte) {
	set := c.sets.audio.Load()
	if isRTCP(packet) {
		set = c.sets.control.Load()
	} else if c.isVideo(packet[1]) {
		set = c.sets.video.Load()
	}
	prefetch.Object(set)
	c.sets.next.Store(set)
}
