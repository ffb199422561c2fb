//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestTestPicture: a browser decodes the test picture and its sound. They stand
// still for nobody who joins, come back when their connection breaks, and end
// when their peer is removed.
//
//fjord:soak TestDemoCall decodes the test pattern; this adds its reconnection and removal
func TestTestPicture(t *testing.T) {
	port := testkit.FreePorts(t, 1)[0]
	link := throughLink(t, "http://127.0.0.1:"+strconv.Itoa(port))
	node := startNode(t, map[string]string{"FJ_PORT": strconv.Itoa(port), "FJ_HOST": link.address()})
	m := &meeting{t: t, node: node, with: newest, room: node.MustPostRoom(t, "").ID}
	program := testkit.Start(t, testkit.Command{Name: "testpicture", Path: testkit.TestPicture(t), Args: []string{"-api", node.API, m.room}})
	program.WaitLog(t, joinLimit, "The test pattern is in room "+m.room)
	join := func(name string) *page { // past the link
		p, i := open(t, m.with, name), m.invite()
		i.Host = strings.TrimPrefix(node.API, "http://")
		i.enter(p, nil)
		return p
	}

	a := join("a")
	peer, video, audio := a.testPicture("")
	a.progress(video, audio)
	watched := a.watch(video, nil)
	for i := range 3 {
		join(fmt.Sprint("b", i)).both()
		a.progress(video, audio)
	}
	judgeFreezes(watched)

	link.cut()
	peer, video, audio = a.testPicture(peer)
	a.progress(video, audio)
	m.rest(http.MethodDelete, "/room/"+m.room+"/peer/"+peer, http.StatusNoContent)
	if code := program.WaitExit(t, 5*time.Second); code != 0 {
		t.Errorf("exit code %d after its peer was removed", code)
	}
	program.WaitLog(t, time.Second, "The test pattern has left: removed by the server \\(Peer removed\\)")
}

// testPicture waits for the test picture's tracks, from another peer than the one
// that was.
func (p *page) testPicture(was string) (peer, video, audio string) {
	p.t.Helper()
	p.until(mediaLimit, "has the test picture", func(v view) bool {
		for id, track := range v.Tracks {
			about, _ := v.Peers[track.Peer].(map[string]any)
			if about["name"] != "Test pattern" || track.Peer == was || !track.Ready {
				continue
			}
			peer = track.Peer
			if track.Kind == "video" {
				video = id
			} else {
				audio = id
			}
		}
		return video != "" && audio != ""
	})
	return peer, video, audio
}
