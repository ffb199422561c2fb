package rtmp

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/base/tcpoption"
)

const (
	// maxQueued is about 7 s of units. A destination that is further behind continues at a keyframe.
	maxQueued                = 512
	firstBackoff, maxBackoff = 500 * time.Millisecond, 8 * time.Second
	// settleTime is how long a connection must have carried media to count as live. Some servers
	// accept any key, and close the connection a moment later.
	settleTime = 1500 * time.Millisecond
	// acceptTime is how long it must have carried media to show that the key is right. MediaMTX reads 2 s before it checks the key.
	acceptTime = 3500 * time.Millisecond
	// stableTime is how long a connection must carry media to end an outage that began with a shorter one.
	stableTime = 10 * time.Second
	// slowHold is how long errSlow shows after media was left out.
	slowHold = 10 * time.Second
	// A destination has a backlog beyond backlogUnits in its queue, which are about 0.4 s, or beyond backlogBytes in
	// the kernel. The kernel's buffer takes megabytes, so the queue alone would show a slow link many seconds late.
	backlogUnits, backlogBytes = 32, 64 << 10
)

var errSlow = errors.New("the connection is too slow for the bitrate, so media is left out")

// unit is a video frame, or else a unit of AAC.
type unit struct {
	at    int64
	video [][]byte
	key   bool
	audio []byte
}

type status struct {
	live     bool
	accepted bool // the connection has lasted for acceptTime
	unstable bool // a live connection has ended before stableTime, and none has lasted that long since
	fault    error
}

// healthy is false during an outage, which can include short connections.
func (s status) healthy() bool { return s.live && !s.unstable }

// destination keeps one server supplied. A slow or absent one delays no other.
type destination struct {
	address
	allow   addressrule.Rule
	aac     *mpeg4audio.AudioSpecificConfig
	changed func()
	queue   chan unit

	metadata amf0.Object
	// continues reports whether another run will publish the stream. A service may end a broadcast that is unpublished.
	continues func() bool

	mu        sync.Mutex
	current   status
	carried   time.Duration // by the latest connection that was live
	connected bool
	needsKey  bool
	skippedAt time.Time
}

func newDestination(a address, allow addressrule.Rule, aac *mpeg4audio.AudioSpecificConfig, changed func()) *destination {
	return &destination{address: a, allow: allow, aac: aac, changed: changed, queue: make(chan unit, maxQueued)}
}

// offer does not block. The queue begins with a keyframe, and continues with one after an overflow.
func (d *destination) offer(u unit) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.needsKey = d.needsKey && !u.key; d.needsKey || !d.connected {
		return
	}
	select {
	case d.queue <- u:
	default:
		d.needsKey, d.skippedAt = true, time.Now()
	}
}

func (d *destination) status() status {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.current
}

func (d *destination) setStatus(live bool, fault error) {
	same := d.storeStatus(live, fault)
	if !same {
		d.changed()
	}
}

// storeStatus reports whether the status is as before.
func (d *destination) storeStatus(live bool, fault error) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if live && time.Since(d.skippedAt) < slowHold {
		fault = errSlow
	}
	before := d.current
	next := status{live: live, accepted: live && d.carried >= acceptTime}
	next.unstable = (before.unstable || before.live && !live) && d.carried < stableTime
	if live && next.unstable {
		next.fault = before.fault
	} else if fault != nil {
		next.fault = d.describe(fault)
	}
	same := live && before.live && next.accepted == before.accepted && next.unstable == before.unstable && (next.fault == nil) == (before.fault == nil)
	d.current = next
	return same
}

// noteCarried takes the duration of the media that the current connection has carried.
func (d *destination) noteCarried(carried time.Duration) {
	if carried < settleTime {
		return
	}
	d.mu.Lock()
	d.carried = carried
	d.mu.Unlock()
	d.setStatus(true, nil)
}

func (d *destination) setConnected(connected bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for d.connected, d.needsKey = connected, true; len(d.queue) > 0; {
		<-d.queue
	}
}

// run reconnects until ctx is done.
func (d *destination) run(ctx context.Context) error {
	for backoff := firstBackoff; ; backoff = min(2*backoff, maxBackoff) {
		err := d.publish(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if d.status().accepted {
			backoff = firstBackoff
		}
		d.setStatus(false, err)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(backoff):
		}
	}
}

// publish returns why a connection has ended.
func (d *destination) publish(ctx context.Context) error {
	c, err := dial(ctx, d.address, d.allow)
	if err != nil {
		return err
	}
	reader := run.NewGroup(ctx, "rtmp", nil)
	defer func() { _ = reader.StopAndWait(context.WithoutCancel(ctx)) }()
	defer c.close()
	defer run.OnDone(ctx, run.EndNode, func() {
		if d.continues() {
			c.close()
		} else {
			c.unpublish(d.address)
		}
	})()
	ended := make(chan error, 1)
	if !reader.GoOwned("read", nil, func(context.Context) error {
		var err error
		defer func() { ended <- cmp.Or(err, errClosed) }() // also after a panic
		for err == nil {
			_, err = c.Read()
		}
		return nil
	}) {
		return ctx.Err()
	}
	d.setConnected(true)
	defer d.setConnected(false)
	return d.send(c, ended)
}

// send begins the timestamps of each connection at 0.
func (d *destination) send(c *connection, ended <-chan error) (err error) {
	var w *gortmplib.Writer
	for zero, newest := int64(0), int64(0); err == nil; {
		var u unit
		select {
		case err := <-ended:
			return err
		case u = <-d.queue:
		}
		if w == nil {
			w, zero = &gortmplib.Writer{Conn: describedConn{c, d.metadata}, Tracks: d.tracks(u.video)}, u.at
			if err := w.Initialize(); err != nil {
				return err
			}
		}
		newest = max(newest, u.at) // servers need timestamps in order
		at := time.Duration(newest - zero)
		if u.video != nil && d.hasBacklog(c) {
			u.video = withoutFiller(u.video)
		}
		if u.video != nil {
			err = w.WriteH264(w.Tracks[0], at, at, u.video)
		} else {
			err = w.WriteMPEG4Audio(w.Tracks[1], at, u.audio)
		}
		if err == nil {
			d.noteCarried(at)
		}
	}
	return err
}

func (d *destination) hasBacklog(c *connection) bool {
	return len(d.queue) > backlogUnits || tcpoption.Unsent(c.raw) > backlogBytes
}

// withoutFiller omits the NAL units that only keep the bitrate constant, so that they displace no media.
// It returns a copy, because the other destinations have the same frame.
func withoutFiller(frame [][]byte) [][]byte {
	return slices.DeleteFunc(slices.Clone(frame), func(nal []byte) bool { return h264.NALUType(nal[0]&0x1f) == h264.NALUTypeFillerData })
}

func (d *destination) tracks(keyFrame [][]byte) []*gortmplib.Track {
	video := &codecs.H264{}
	for _, nal := range keyFrame {
		if kind := h264.NALUType(nal[0] & 0x1f); kind == h264.NALUTypeSPS {
			video.SPS = nal
		} else if kind == h264.NALUTypePPS {
			video.PPS = nal
		}
	}
	return []*gortmplib.Track{{Codec: video}, {Codec: &codecs.MPEG4Audio{Config: d.aac}}}
}
