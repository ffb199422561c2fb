//go:build e2e

package browser

import (
	"net/http"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// backupFrames is how many frames the SDK has sent in its camera's backup codec.
func (p *lkPeer) backupFrames() (n int) {
	p.t.Helper()
	p.call("backupFrames", nil, &n)
	return n
}

// stopsBackup waits until a subscriber has decoded 2 s of the main codec, during which no frame of the backup was sent.
func (p *lkPeer) stopsBackup(subscriber *lkPeer, video lkMedia) {
	p.t.Helper()
	sent, since := -1, 0
	subscriber.until("decodes while the backup is stopped", func(v lkView) bool {
		if now := p.backupFrames(); now != sent {
			sent, since = now, v.track(video).Frames
		}
		return since > 0 && v.track(video).Frames >= since+10
	})
}

func (p *lkPeer) decodesAs(video lkMedia, codec string) lkTrack {
	p.t.Helper()
	v := p.decodes(video)
	if got := v.track(video); !strings.EqualFold(got.Codec, codec) || len(v.Tracks) != 1 || v.emitted("TrackSubscribed") != 1 {
		p.t.Errorf("%s should have one track of %s: %+v, %v", p.name, codec, v.Tracks, v.Events)
	}
	return v.track(video)
}

func TestLiveKitBackupCodec(t *testing.T) {
	overlap(t, light)
	l := startLiveKit(t, lkSetup{nodes: 2})
	ana, ben := l.join(t, lkChromium, "ana", lkJoin{at: l.node(0)}), l.join(t, lkChromium, "ben", lkJoin{at: l.node(1)})
	video := ana.camera(map[string]any{"codec": "vp9", "backup": "vp8"})
	sid := ben.decodesAs(video, "video/VP9").SID
	if n := ana.backupFrames(); n > 0 {
		t.Errorf("%d frames of the backup were sent without a subscriber", n)
	}
	for i, with := range []lkClient{lkChromium, lkChromiumTwo} {
		p := l.join(t, with, with.String(), lkJoin{at: l.node(1 - i), lacks: "video/VP9"})
		if got := p.decodesAs(video, "video/VP8").SID; got != sid || ana.backupFrames() == 0 {
			t.Errorf("%s has the track %s instead of the backup of %s", p.name, got, sid)
		}
		if lkControl() == "" { // livekit-server stays on the smallest layer of this slow video
			p.until("shows the largest layer", func(v lkView) bool { return v.track(video).Height > 180 })
		}
		p.never(lkRecoveries...)
		p.call("leave", nil, nil)
		ana.stopsBackup(ben, video)
	}
	ben.decodesAs(video, "video/VP9")
	ana.never(lkRecoveries...)
}

// AV1 with an H.264 backup feeds HLS without ffmpeg, and moves with both sides.
//
//fjord:soak restarts nodes under three browsers
func TestLiveKitBackupCodecInACluster(t *testing.T) {
	overlap(t, heavy)
	l := startLiveKit(t, lkSetup{nodes: 3, env: map[string]string{
		"FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_MIN_FREE_DISK": "0", "FJ_COMPONENTS_USED": "hls", "FJ_FFMPEG": "off",
	}})
	backend := l.node(0)
	l.room = backend.MustPostRoom(t, `{}`).ID
	ana, ben := l.join(t, lkChromiumTwo, "ana", lkJoin{at: l.node(1)}), l.join(t, lkChromium, "ben", lkJoin{at: l.node(0)})
	video := ana.camera(map[string]any{"codec": "av1", "backup": "h264"})
	ben.decodesAs(video, "video/AV1")

	hls := (&fullMeeting{meeting: &meeting{room: l.room}, cluster: l.Cluster}).add("hls", `"transcode":true`)
	testkit.Within(t, mediaLimit, "HLS has the backup", paced(func() bool {
		_, playlist, _ := backend.Do(http.MethodGet, "/hls/"+l.room+"/index.m3u8", "")
		return strings.Contains(playlist, "RESOLUTION=480x270")
	}))
	backend.Request(http.MethodDelete, "/room/"+l.room+"/component/"+hls, "", nil)
	ana.stopsBackup(ben, video)

	cy := l.join(t, lkChromium, "cy", lkJoin{at: l.node(2), lacks: "video/AV1"})
	cy.decodesAs(video, "video/H264")
	for _, n := range l.Nodes[1:] {
		n.Terminate()
		(&lkCall{lkLab: l}).start(n)
		cy.decodesAs(video, "video/H264")
		ben.decodesAs(video, "video/AV1")
	}
	l.join(t, lkChromium, "dan", lkJoin{at: l.node(2)}).decodesAs(video, "video/AV1")
	for _, n := range l.Nodes {
		if listed := peerOfIdentity(n, l.room, "ana"); len(listed.Tracks) != 1 {
			t.Errorf("%s lists %+v", n.Name, listed)
		}
	}
	cy.call("leave", nil, nil)
	ana.stopsBackup(ben, video)
}
