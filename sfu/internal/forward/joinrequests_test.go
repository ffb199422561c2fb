package forward

import (
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/transport"
)

// audience is one camera and its viewers on simulated time. The camera answers a request with
// its next frame.
type audience struct {
	*subscriber
	frames    int
	keyFrames []int64
	viewers   []*downTrack
}

const audienceFrame = 40 * ms

func newAudience(t *testing.T) *audience {
	return &audience{subscriber: newSubscriber(t, Video, "VP8")}
}

func (a *audience) join() *downTrack {
	d := testDownTrack(a.t, a.track)
	d.down.add(d)
	d.choose(a.now)
	a.viewers = append(a.viewers, d)
	return d
}

// step sends one frame, and ticks.
func (a *audience) step() {
	a.now += audienceFrame
	frame := byte(1)
	if len(a.requested) > 0 || a.frames == 0 {
		frame, a.requested, a.keyFrames = 0, nil, append(a.keyFrames, a.now)
	}
	a.frames++
	batch := a.track.variants[0].take([]*rtp.Packet{a.packet(a.frames, uint32(a.frames*3600), true, []byte{0x10, frame, 0, 0})})
	var out transport.Batch
	for _, d := range a.viewers {
		out.Begin(&transport.Route{})
		d.fill(0, batch, &out)
		d.choose(a.now)
	}
	a.track.Tick(a.now)
}

func TestJoiningViewersCauseFewKeyFrames(t *testing.T) {
	for name, asksAgain := range map[string]bool{"viewers wait": false, "each asks again after its first frame": true} {
		t.Run(name, func(t *testing.T) {
			const duration = int64(30 * time.Second)
			a := newAudience(t)
			waiting := map[*downTrack]int64{}
			for end := a.now + duration; a.now < end; {
				if a.frames%3 == 0 {
					waiting[a.join()] = a.now
				}
				a.step()
				for d, since := range waiting {
					if d.packets.Load() > 0 {
						delete(waiting, d)
						if asksAgain {
							d.down.keyFrame(d.ssrc, a.now)
						}
					} else if a.now-since > joinSpacing-int64(keyFrameSpacing)+2*audienceFrame {
						t.Fatalf("no picture after %v", time.Duration(a.now-since))
					}
				}
			}
			if n, most := len(a.keyFrames), int(1+joinBurst+duration/joinSpacing); n > most {
				t.Errorf("%d keyframes, want at most %d", n, most)
			}
		})
	}
}

func TestOnlyJoinsWaitForTheBudget(t *testing.T) {
	a := newAudience(t)
	pass := func(d time.Duration) {
		for end := a.now + int64(d); a.now < end; {
			a.step()
		}
	}
	old := a.join()
	pass(10 * time.Second)
	for i := 0; ; i++ {
		a.join()
		if asked := len(a.requested) > 0; !asked && i < joinBurst || asked && i > 2*joinBurst {
			t.Fatalf("join %d: asked at once: %v", i, asked)
		} else if !asked {
			break
		}
		pass(600 * time.Millisecond)
	}
	if old.down.keyFrame(old.ssrc, a.now); len(a.requested) != 1 {
		t.Fatal("the request of an established subscriber waits")
	}
	before := len(a.keyFrames)
	if pass(5 * time.Second); len(a.keyFrames) != before+1 {
		t.Errorf("%d keyframes, want one for both", len(a.keyFrames)-before)
	}
}

func TestLayersShareTheJoinBudget(t *testing.T) {
	s := newSubscriber(t, Video, "VP8", "l", "m", "h")
	s.track.joins.spentTo = s.now + joinBurst*joinSpacing
	for _, v := range s.track.variants {
		v.first.Store(1)
		v.requestForJoin(s.now)
	}
	if s.track.Tick(s.now + joinSpacing - 1); len(s.requested) != 0 {
		t.Fatalf("asked for %v without a budget", s.requested)
	}
	if s.track.Tick(s.now + joinSpacing); !slices.Equal(s.requested, []int{0, 1, 2}) {
		t.Errorf("asked for %v, want all layers together", s.requested)
	}
}
