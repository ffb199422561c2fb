package mixed

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// listedStream is an entry of GET /stored-stream, or the data of recording_finished.
type listedStream struct {
	ID, StreamID, Path string
	DurationMs, Size   int64
}

// stored begins with the newest.
func (s stage) stored(n *spanlab.Node) []listedStream {
	s.t.Helper()
	var list struct{ Streams []listedStream }
	n.Request(http.MethodGet, "/stored-stream", "", &list)
	return list.Streams
}

// reported begins with the newest.
func (s stage) reported(n *spanlab.Node) (list []listedStream) {
	s.t.Helper()
	var page struct {
		Events []struct {
			Type string
			Data listedStream
		}
	}
	n.Request(http.MethodGet, "/events", "", &page)
	for _, e := range slices.Backward(page.Events) {
		if e.Type == "recording_finished" {
			list = append(list, e.Data)
		}
	}
	return list
}

// signOne returns the folder of a stream's signed URL.
func (s stage) signOne(n *spanlab.Node, stream listedStream) string {
	s.t.Helper()
	var signed struct{ Path string }
	n.Request(http.MethodPost, stream.Path+"/url", "", &signed)
	return strings.TrimSuffix(signed.Path, "index.m3u8")
}

// store has a new room stream for some time.
func (s stage) store(n *spanlab.Node, customer string, length time.Duration) listedStream {
	s.t.Helper()
	s.create(n)
	s.broadcast(n, customer)
	time.Sleep(length)
	return s.end(n)
}

func TestStoredStreamHasItsOwnID(t *testing.T) {
	for routing, nodes := range map[string]int{"off": 1, "transparent": 2, "spanning": 2} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			s := startStage(t, nodes, routing)
			holder, asked, one, two := s.Nodes[0], s.Nodes[nodes-1], stageCustomers[0], stageCustomers[1]
			first := s.store(holder, one, 20*time.Second)
			ofFirstRoom, all := s.sign(asked, "recording", ""), s.sign(asked, "recording", `{"all":true}`)
			second := s.store(holder, two, 10*time.Second)

			urlOne, urlTwo := s.signOne(asked, first), s.signOne(asked, second)
			filesOne, filesTwo := s.watch(asked, urlOne, one), s.watch(asked, urlTwo, two)
			s.hides(asked, urlOne, filesTwo, nil, two)
			s.hides(asked, urlTwo, filesOne, nil, one)
			s.watch(asked, ofFirstRoom, one)
			s.watch(asked, all, one, two)

			refusal := respondsWith(t, asked, http.MethodPost, "/recording/a/url", "", http.StatusConflict, first.Path)
			if named := decodeResponse[struct{ Streams []listedStream }](t, refusal).Streams; len(named) != 2 || named[0].ID != second.ID {
				t.Errorf("the refusal lists %+v", named)
			}

			listed, reported := s.stored(asked), s.reported(holder)
			for i, seconds := range []int64{10, 20} {
				l, r := listed[i], reported[i]
				isAsLong := (l.DurationMs+500)/1000 == seconds
				if r.StreamID != l.ID || r.DurationMs != l.DurationMs || r.Size != l.Size || l.Size == 0 || !isAsLong {
					t.Errorf("a stream of %d s is listed as %+v, and reported as %+v", seconds, l, r)
				}
			}

			s.create(holder)
			s.broadcast(holder, two)
			s.watch(asked, s.sign(asked, "hls", ""), two)
			respondsWith(t, asked, http.MethodDelete, first.Path, "", http.StatusNoContent, "")
			respondsWith(t, asked, http.MethodDelete, first.Path, "", http.StatusNotFound, "")
			respondsWith(t, asked, http.MethodPost, first.Path+"/url", "", http.StatusNotFound, "")
			s.hides(asked, all, filesOne, nil, one)
			s.watch(asked, urlTwo, two)

			third := s.end(holder)
			s.watch(asked, all, two)
			respondsWith(t, asked, http.MethodDelete, third.Path, "", http.StatusNoContent, "")
			s.watch(asked, s.sign(asked, "recording", ""), two)
			respondsWith(t, asked, http.MethodDelete, "/recording/a", "", http.StatusNoContent, "")
			if left := recordedFiles(holder); len(left)+len(s.stored(asked)) > 0 {
				t.Errorf("the files %q are left", left)
			}
		})
	}
}

func TestStoredStreamWhileAnotherNodeIsDown(t *testing.T) {
	for _, routing := range []string{"transparent", "spanning"} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			s := startStage(t, 3, routing)
			stopping, holder, asked, one, two := s.Nodes[0], s.Nodes[1], s.Nodes[2], stageCustomers[0], stageCustomers[1]
			first := s.store(holder, one, 10*time.Second)
			time.Sleep(10 * time.Minute)

			stopping.Terminate()
			s.watch(asked, s.signOne(asked, first), one)
			byTombstone := map[string]int{"transparent": http.StatusServiceUnavailable, "spanning": http.StatusCreated}
			respondsWith(t, asked, http.MethodPost, "/recording/a/url", "", byTombstone[routing], "")
			respondsWith(t, asked, http.MethodGet, "/recording", "", http.StatusServiceUnavailable, "GET /stored-stream")

			stopping.Start()
			s.awaitCluster(3)
			second := s.store(stopping, two, 10*time.Second)
			stopping.Terminate()
			respondsWith(t, asked, http.MethodPost, "/recording/a/url", "", http.StatusServiceUnavailable, stopping.Name)
			respondsWith(t, asked, http.MethodPost, second.Path+"/url", "", http.StatusServiceUnavailable, stopping.Name)

			s.watch(asked, s.signOne(asked, first), one)
			respondsWith(t, asked, http.MethodDelete, first.Path, "", http.StatusNoContent, "")
			if left := recordedFiles(holder); len(left) > 0 {
				t.Errorf("the files %q are left", left)
			}

			s.store(holder, one, 10*time.Second) // after every room of the node that is down
			s.watch(asked, s.sign(asked, "recording", ""), one)
		})
	}
}

// The stream has ended before the node has, so only its room tells that it is the latest.
func TestStoredStreamOfARunningRoomWhileANodeIsDown(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		s := startStage(t, 3, "transparent")
		holder, asked := s.Nodes[1], s.Nodes[2]
		s.create(holder)
		s.broadcast(holder, stageCustomers[0])
		time.Sleep(10 * time.Second)

		var r struct{ Components []struct{ ID string } }
		holder.Request(http.MethodGet, "/room/a", "", &r)
		for _, c := range r.Components {
			respondsWith(t, holder, http.MethodDelete, "/room/a/component/"+c.ID, "", http.StatusNoContent, "")
		}
		time.Sleep(time.Second)

		s.Nodes[0].Terminate()
		s.watch(asked, s.sign(asked, "recording", ""), stageCustomers[0])

		s.Split(holder) // the other side may have replaced the room
		time.Sleep(30 * time.Second)
		respondsWith(t, holder, http.MethodPost, "/recording/a/url", "", http.StatusServiceUnavailable, "")
		s.watch(holder, s.signOne(holder, s.stored(holder)[0]), stageCustomers[0])
	})
}

func TestStoredStreamExpiresByItsOwnAge(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		s := startStage(t, 1, "off")
		n := s.Nodes[0]
		n.Terminate()
		n.Env["FJ_RECORDING_RETENTION"] = "1h"
		n.Start()

		s.store(n, stageCustomers[0], 10*time.Second)
		old := recordedFiles(n)
		touch(t, old)
		time.Sleep(40 * time.Minute)
		young := s.store(n, stageCustomers[1], 10*time.Second)
		touch(t, slices.DeleteFunc(recordedFiles(n), func(name string) bool { return slices.Contains(old, name) }))

		time.Sleep(35 * time.Minute)
		if left := s.stored(n); len(left) != 1 || left[0].ID != young.ID {
			t.Fatalf("the streams are %+v, want only %s", left, young.ID)
		}
		if files := s.watch(n, s.signOne(n, young), stageCustomers[1]); len(recordedFiles(n)) != len(files)+2 {
			t.Errorf("the disk has %q, and the stream %q with two playlists", recordedFiles(n), files)
		}

		time.Sleep(40 * time.Minute)
		if left := recordedFiles(n); len(left) > 0 {
			t.Errorf("the files %q are left", left)
		}
	})
}

// The second node is away during the deletion.
func TestSignedURLEndsWithItsProject(t *testing.T) {
	withClinics(t, 2, "spanning", func(t *testing.T, l *clinicLab) {
		const part = "part_2026-12-26 01:00:00.000000Z"
		deleted, kept, s := l.addClinic("deleted", ""), l.addClinic("kept", ""), stage{l.Cluster, t}
		for _, c := range []clinic{deleted, kept} {
			putFile(t, l.node(0), filepath.Join("recordings", c.ID+"--talk", "index.m3u8"), "#EXTM3U")
			putFile(t, l.node(0), filepath.Join("raw_recordings", c.ID+"--talk", part, "a.mp4"), "media")
		}

		// An empty key is the API token.
		sign := func(c clinic, key clinicKey) (urls []string) {
			by := l.node(0).Fjord
			if key.Secret != "" {
				by = by.As(key.Secret)
			}
			list := l.expect(by, apiRequest{http.MethodGet, "/stored-stream?search=" + c.ID, ""}, http.StatusOK)
			stream := decodeResponse[struct {
				Data struct{ Streams []listedStream }
			}](t, list).Data.Streams[0]
			for _, path := range []string{
				stream.Path + "/url", "/recording/" + c.ID + "--talk/url", "/recording/" + c.ID + "--talk/url?all=true",
				fmt.Sprintf("/local-recording/%s--talk/%s/a.mp4/url", c.ID, strings.ReplaceAll(part, " ", "%20")),
			} {
				signed := l.expect(by, apiRequest{http.MethodPost, path, ""}, http.StatusCreated)
				urls = append(urls, decodeResponse[struct{ Data struct{ Path string } }](t, signed).Data.Path)
			}
			return urls
		}
		expectAll := func(urls []string, want int) {
			t.Helper()
			for _, n := range slices.Backward(l.Nodes) {
				for _, url := range urls {
					if status, text := s.get(n, url); status != want {
						t.Errorf("%s at %s: %d %s, want %d", url, n.Name, status, text, want)
					}
				}
			}
		}

		before, ofOther := append(sign(deleted, deleted.Key), sign(deleted, clinicKey{})...), sign(kept, kept.Key)
		expectAll(before, http.StatusOK)
		l.send(l.node(0), kept.Key, "POST /stored-stream/"+deleted.ID+"--talk/"+s.stored(l.node(0))[0].ID+"/url", http.StatusNotFound)

		l.node(1).Terminate()
		l.node(0).Status(http.MethodDelete, deleted.path(), "")
		l.launch(l.node(1))
		testkit.Within(t, spanlab.Limit, "the nodes have met", func() bool { return l.node(1).NodesInCluster() == 2 })

		expectAll(before, http.StatusForbidden)
		time.Sleep(2 * time.Second)
		expectAll(ofOther, http.StatusOK)
		expectAll(sign(deleted, clinicKey{}), http.StatusOK)
	})
}
