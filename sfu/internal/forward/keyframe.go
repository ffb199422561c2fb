package forward

import "time"

const (
	// longestKeyFrameWait bounds the backoff of one subscriber's keyframe requests.
	longestKeyFrameWait = int64(5 * time.Second)
	// After keyFrameCalm without a request, the backoff starts again.
	keyFrameCalm = int64(8 * time.Second)
)

// keyFrameBackoff limits the keyframes that one subscriber causes, because all subscribers
// receive them. A request during the backoff is deferred, not dropped.
type keyFrameBackoff struct {
	wanted bool
	at     int64 // of the last request that was passed on; 0: none
	wait   int64
}

// want notes a request. One that closely follows the last is answered by the same keyframe.
func (k *keyFrameBackoff) want(now int64) {
	k.wanted = k.wanted || k.at == 0 || now-k.at >= int64(keyFrameSpacing)
}

// due reports whether to pass a request on now.
func (k *keyFrameBackoff) due(now int64) bool {
	if !k.wanted || k.at != 0 && now-k.at < k.wait {
		return false
	}
	if k.at == 0 || now-k.at > k.wait+keyFrameCalm {
		k.wait = int64(keyFrameSpacing)
	} else {
		k.wait = min(2*k.wait, longestKeyFrameWait)
	}
	k.wanted, k.at = false, now
	return true
}

// keyFrame handles a client's request for a keyframe of a track.
func (d *downlink) keyFrame(ssrc uint32, now int64) {
	d.countKeyFrameRequest(ssrc)
	d.wantKeyFrame(ssrc, now)
}

func (d *downlink) countKeyFrameRequest(ssrc uint32) {
	if d.find(ssrc) != nil {
		d.link.tally.KeyFrames.Add(1)
	}
}

func (d *downlink) wantKeyFrame(ssrc uint32, now int64) {
	t := d.find(ssrc)
	if t == nil {
		return
	}
	if t.track.screen.Load() && d.screenUnderWay(now) {
		return // the client asks again if that frame does not help
	}
	t.locked(func() { t.keyFrames.want(now) })
	t.choose(now)
}
