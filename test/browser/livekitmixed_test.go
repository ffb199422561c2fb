//go:build e2e

package browser

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// fjordGuest is Fjord's client among LiveKit's.
type fjordGuest struct {
	*page
	lab   *lkLab
	id    string
	media []lkMedia
}

// joinWithFjordClient adds a peer to l.room over REST, which publishes a camera and a microphone.
func (l *lkLab) joinWithFjordClient(t *testing.T) *fjordGuest {
	account, label := l.node(0).AddPeer(l.room), l.nextLabel()
	g := &fjordGuest{page: l.runtime("chromium").openProgram(t, "random/page.js", ownSDK, "Fjord's client"), lab: l, id: account.Peer.ID}
	g.media = []lkMedia{{from: g.id, kind: "video", label: label}, {from: g.id, kind: "audio"}}
	g.call("load", map[string]any{"name": "fjordApp"}, nil)
	g.call("join", map[string]any{"host": l.node(0).Address, "token": account.Token}, nil)
	g.call("start", map[string]any{"source": "camera", "label": label}, nil)
	g.call("start", map[string]any{"source": "microphone"}, nil)
	return g
}

func (g *fjordGuest) decodes(media ...lkMedia) {
	g.t.Helper()
	var wanted []flow
	for _, m := range media {
		if m.from != g.id {
			wanted = append(wanted, flow{peerOfIdentity(g.lab.node(0), g.lab.room, m.from).ID, m.label})
		}
	}
	var v verdict
	advances := map[flow]int{}
	testkit.Within(g.t, mediaLimit, g.name+" decodes the others", paced(func() bool {
		var o observation
		g.call("observe", nil, &o)
		for _, f := range v.advanced(o) {
			advances[f]++
		}
		return !slices.ContainsFunc(wanted, func(f flow) bool { return advances[f] < 2 })
	}))
}

// listedPeer is a peer in REST.
type listedPeer struct {
	ID, Identity, Status, Node string
	Tracks                     []struct{ Type string }
}

// peerOfIdentity returns the zero value if the room has no such peer.
func peerOfIdentity(n *spanlab.Node, room, identity string) listedPeer {
	var r struct{ Peers []listedPeer }
	n.Request(http.MethodGet, "/room/"+room, "", &r)
	for _, p := range r.Peers {
		if p.Identity == identity {
			return p
		}
	}
	return listedPeer{}
}

// LiveKit's participants meet Fjord's client and files in a room that REST has created. REST lists,
// records and removes them. This test has no control.
//
//fjord:soak TestRandomMeeting mixes the protocols; this adds REST and a recording
func TestLiveKitAmongOtherPeers(t *testing.T) {
	overlap(t, heavy)
	testkit.NeedTools(t, "ffmpeg")
	disk := t.TempDir()
	testkit.Terminal{Dir: disk}.Run(t, `mkdir file_component_sources && cd file_component_sources &&
		ffmpeg -v error -f lavfi -i sine=700:d=10 -c:a libopus tone.ogg &&
		ffmpeg -v error -f lavfi -i 'color=red:80x90:r=5:d=3,split[a][b];[b]geq=lum=20+15*N:cb=128:cr=128[c];[a][c]hstack' -profile:v baseline -g 5 red.h264`)
	const red = 0b110000 // as a label
	l := startLiveKit(t, lkSetup{nodes: 2, path: lossyPath(), env: map[string]string{
		"FJ_RESOURCES_BASE_PATH": disk, "FJ_MIN_FREE_DISK": "0", "FJ_COMPONENTS_USED": "file recording",
	}})
	backend := l.node(0)
	l.room = backend.MustPostRoom(t, `{"videoCodec":"h264"}`).ID
	add := (&fullMeeting{meeting: &meeting{room: l.room}, cluster: l.Cluster}).add
	files := []lkMedia{
		{from: add("file", `"filePath":"tone.ogg","loop":true`), kind: "audio", pitch: 700},
		{from: add("file", `"filePath":"red.h264","framerate":5,"loop":true`), kind: "video", label: red},
	}
	recording := add("recording", `"format":"mp4"`)
	ours, peers := l.joinWithFjordClient(t), l.joinEach(t, "", lkChromium, lkNodeTwo)
	var voices []lkMedia
	media := slices.Clone(ours.media)
	for _, p := range peers {
		media, voices = append(media, p.camera(map[string]any{"codec": "h264"})), append(voices, p.microphone())
	}
	ours.decodes(slices.Concat(media, voices)...)

	var recorded []string
	for i, p := range peers {
		p.decodes(slices.Concat(media, voices, files)...)
		listed := peerOfIdentity(backend, l.room, p.name)
		if listed.Status != "connected" || listed.Node != l.node(i).Name || len(listed.Tracks) != 2 {
			t.Errorf("REST has %s as %+v", p.name, listed)
		}
		recorded = append(recorded, filepath.Join(disk, "raw_recordings", l.room, "*", listed.ID+"_*.mp4"))
		testkit.Within(t, mediaLimit, p.name+" is recorded", paced(func() bool { return longRecording(recorded[i]) != "" }))
	}
	backend.Request(http.MethodDelete, "/room/"+l.room+"/component/"+recording, "", nil)
	testkit.Within(t, mediaLimit, "the recording is finished", paced(func() bool {
		_, events, _ := backend.Do(http.MethodGet, "/events?limit=1000&room="+l.room, "")
		return strings.Contains(events, "recording_finished")
	}))
	for i, p := range peers {
		names, _ := filepath.Glob(recorded[i])
		frames, heard := 0, false
		for _, name := range names {
			decoded := avsync.Decode(t, name)
			if len(decoded.Errors) > 0 {
				t.Errorf("%s: %q", name, decoded.Errors)
			}
			frames, heard = frames+len(decoded.Frames), heard || slices.Contains(decoded.BeepNumbers(), (voices[i].pitch-300)/50)
		}
		if frames < 3 || !heard {
			t.Errorf("the recording of %s has %d frames; it has the tone: %t", p.name, frames, heard)
		}
		p.never(lkRecoveries...)
	}

	backend.Request(http.MethodDelete, "/room/"+l.room+"/peer/"+peerOfIdentity(backend, l.room, peers[1].name).ID, "", nil)
	const participantRemoved = "4"
	peers[1].until("is removed", func(v lkView) bool { return slices.Contains(v.Events, event{"Disconnected", participantRemoved}) })
	peers[0].until("sees it leave", func(v lkView) bool { return !slices.Contains(v.Participants, peers[1].name) })
}

// longRecording returns a matching file that has several seconds of audio and video, or "".
func longRecording(pattern string) string {
	names, _ := filepath.Glob(pattern)
	for _, name := range names {
		data, _ := os.ReadFile(name) // it may be renamed meanwhile
		if text := string(data); strings.Count(text, "moof") >= 4 && strings.Contains(text, "soun") {
			return name
		}
	}
	return ""
}
