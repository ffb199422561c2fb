package mixed

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// stage is a cluster whose room "a" serves one customer after the other. Every video frame has its customer's name.
type stage struct {
	*spanlab.Cluster
	t *testing.T
}

const (
	stageLimit    = time.Minute
	stagePlaylist = "g2QABXZpZGVv.m3u8"
)

var stageCustomers = []string{"customer-one", "customer-two"}

func startStage(t *testing.T, nodes int, routing string) stage {
	s := stage{spanlab.New(t), t}
	for range nodes {
		resources := t.TempDir()
		sources := filepath.Join(resources, "file_component_sources")
		if err := os.Mkdir(sources, 0o755); err != nil {
			t.Fatal(err)
		}
		for _, customer := range stageCustomers {
			frame := append([][]byte{nil}, seatlab.Keyframe()...)
			video := append(bytes.Join(frame, []byte{0, 0, 0, 1}), customer...)
			if err := os.WriteFile(filepath.Join(sources, customer+".h264"), bytes.Repeat(video, 10), 0o644); err != nil {
				t.Fatal(err)
			}
		}

		s.AddNode(map[string]string{
			"FJ_ROOM_ROUTING": routing, "FJ_PEER_HOST": "", "FJ_RESOURCES_BASE_PATH": resources, "FJ_REQUIRE_SIGNED_URLS": "true",
			"FJ_COMPONENTS_USED": "file hls recording", "FJ_FFMPEG": "off", "FJ_DIST_NODES": "n1@10.77.0.1",
			"FJ_DIST_ENABLED": fmt.Sprint(nodes > 1), "FJ_DIST_NET_TICKTIME": "4",
		}).Start()
	}

	if nodes > 1 {
		s.awaitCluster(nodes)
	}
	return s
}

func (s stage) awaitCluster(nodes int) {
	s.t.Helper()
	for _, n := range s.Nodes {
		testkit.Within(s.t, stageLimit, fmt.Sprint(n.Name, " counts ", nodes, " nodes"), func() bool { return n.Ready() && n.NodesInCluster() == nodes })
	}
}

// repeat sends a request until it has a status.
func (s stage) repeat(n *spanlab.Node, method, path, body string, want int) {
	s.t.Helper()
	testkit.Within(s.t, stageLimit, fmt.Sprint(method, " ", path, " gets ", want), func() bool { return n.Status(method, path, body) == want })
}

func (s stage) create(n *spanlab.Node) {
	s.t.Helper()
	s.repeat(n, http.MethodPost, "/room", fmt.Sprintf(`{"roomId":"a","videoCodec":"h264","persistent":true,"region":%q}`, n.Name), http.StatusCreated)
}

func (s stage) play(n *spanlab.Node, customer string) {
	s.t.Helper()
	n.Request(http.MethodPost, "/room/a/component", fmt.Sprintf(`{"type":"file","options":{"filePath":"%s.h264","framerate":2,"loop":true}}`, customer), nil)
}

func (s stage) broadcast(n *spanlab.Node, customer string) {
	s.t.Helper()
	s.play(n, customer)
	n.Request(http.MethodPost, "/room/a/component", `{"type":"hls","options":{"persistent":true}}`, nil)
}

// end deletes the room, and returns its stream once that is stored.
func (s stage) end(n *spanlab.Node) listedStream {
	s.t.Helper()
	before := len(s.reported(n))
	s.repeat(n, http.MethodDelete, "/room/a", "", http.StatusNoContent)
	testkit.Within(s.t, stageLimit, "the stream is reported", func() bool { return len(s.reported(n)) > before })
	return s.stored(n)[0]
}

// sign returns the folder of a signed URL.
func (s stage) sign(n *spanlab.Node, kind, body string) string {
	s.t.Helper()
	var signed struct{ Path string }
	n.Request(http.MethodPost, "/"+kind+"/a/url", body, &signed)
	return strings.TrimSuffix(signed.Path, "index.m3u8")
}

// get sends no token.
func (s stage) get(n *spanlab.Node, path string) (status int, body string) {
	s.t.Helper()
	response, err := n.Client().Get(n.API + path)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()

	data, err := io.ReadAll(response.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return response.StatusCode, string(data)
}

// watch loads a stream as a player does, once it is there. It must show exactly some customers. It returns the names of the media files.
func (s stage) watch(n *spanlab.Node, folder string, customers ...string) (files []string) {
	s.t.Helper()
	testkit.Within(s.t, stageLimit, n.Name+" serves "+folder, func() bool {
		status, _ := s.get(n, folder+"index.m3u8")
		return status == http.StatusOK
	})

	_, text := s.get(n, folder+stagePlaylist)
	playlist, err := hlscheck.Parse(text)
	if err != nil {
		s.t.Fatalf("%s at %s: %v\n%s", folder, n.Name, err, text)
	}
	for _, segment := range playlist.Segments {
		files = append(files, segment.Map, segment.URI)
	}
	slices.Sort(files)
	files = slices.Compact(files)

	var media strings.Builder
	for _, name := range files {
		status, data := s.get(n, folder+name)
		if status != http.StatusOK {
			s.t.Fatalf("%s%s at %s: %d", folder, name, n.Name, status)
		}
		media.WriteString(data)
	}
	shown := slices.DeleteFunc(slices.Clone(stageCustomers), func(customer string) bool { return !strings.Contains(media.String(), customer) })
	if !slices.Equal(shown, customers) {
		s.t.Fatalf("%s at %s shows %q, want %q", folder, n.Name, shown, customers)
	}
	return files
}

// hides checks that a URL opens none of another customer's files. Streams on different nodes may use the same names.
func (s stage) hides(n *spanlab.Node, folder string, files, own []string, customer string) {
	s.t.Helper()
	for _, name := range files {
		status, data := s.get(n, folder+name)
		if strings.Contains(data, customer) || (status != http.StatusNotFound && !slices.Contains(own, name)) {
			s.t.Errorf("%s%s at %s: %d with %d bytes", folder, name, n.Name, status, len(data))
		}
	}
}

// The second customer's room is on the last node.
func TestSignedURLOpensOnlyItsRoom(t *testing.T) {
	for _, c := range []struct {
		nodes   int
		routing string
	}{{1, "off"}, {2, "transparent"}, {2, "spanning"}} {
		simlab.Subtest(t, c.routing, func(t *testing.T) {
			s := startStage(t, c.nodes, c.routing)
			first, last, one, two := s.Nodes[0], s.Nodes[c.nodes-1], stageCustomers[0], stageCustomers[1]

			s.create(first)
			liveOne := s.sign(last, "hls", "")
			s.broadcast(first, one)
			s.watch(last, liveOne, one)
			s.end(first)
			storedOne, all := s.sign(last, "recording", ""), s.sign(last, "recording", `{"all":true}`)
			filesOne := s.watch(last, storedOne, one)

			s.create(last)
			liveTwo := s.sign(first, "hls", "")
			for _, n := range s.Nodes {
				s.hides(n, liveTwo, append(filesOne, "index.m3u8", stagePlaylist), nil, one)
			}

			s.broadcast(last, two)
			for _, n := range s.Nodes {
				filesTwo := s.watch(n, liveTwo, two)
				s.hides(n, liveTwo, filesOne, filesTwo, one)
				s.watch(n, liveOne, one) // its viewers finish it
				s.hides(n, liveOne, filesTwo, filesOne, two)
				s.watch(n, storedOne, one)
				if status := n.Status(http.MethodPost, "/recording/a/url", ""); status != http.StatusNotFound {
					t.Errorf("%s signs a stored stream while the latest is live: %d", n.Name, status)
				}
			}

			testkit.Within(t, stageLimit, "the first stream is no longer served", func() bool {
				return !slices.ContainsFunc(s.Nodes, func(n *spanlab.Node) bool {
					return n.Status(http.MethodGet, liveOne+"index.m3u8", "") != http.StatusNotFound
				})
			})

			second := s.end(last)
			for _, n := range s.Nodes {
				storedTwo := s.signOne(n, second)
				filesTwo := s.watch(n, storedTwo, two)
				s.hides(n, storedTwo, filesOne, filesTwo, one)
				s.watch(n, storedOne, one)
				s.hides(n, storedOne, filesTwo, filesOne, two)
			}

			if _, err := os.Stat(filepath.Join(last.Env["FJ_RESOURCES_BASE_PATH"], "recordings", "a")); err != nil {
				t.Errorf("the second room was not on the last node: %v", err)
			}
			if c.nodes == 1 {
				s.watch(first, all, one, two)
				_, want := s.get(first, all+stagePlaylist)
				if _, whole, _ := first.Do(http.MethodGet, "/recording/a/"+stagePlaylist, ""); whole != want {
					t.Errorf("the API token gets\n%s\nwant\n%s", whole, want)
				}
			}
		})
	}
}

// The first customer's stored stream is in the folder of the second one's, which a restart or a move continues.
func TestSignedURLSurvivesARestartAndAMove(t *testing.T) {
	for name, c := range map[string]struct {
		nodes     int
		routing   string
		asUpgrade bool
	}{"restart": {1, "off", false}, "move": {2, "spanning", false}, "upgrade": {1, "off", true}} {
		simlab.Subtest(t, name, func(t *testing.T) {
			s := startStage(t, c.nodes, c.routing)
			first, last, one, two := s.Nodes[0], s.Nodes[c.nodes-1], stageCustomers[0], stageCustomers[1]
			s.create(first)
			s.broadcast(first, one)
			s.watch(first, s.sign(first, "hls", ""), one)
			earlier := s.end(first)
			storedOne := s.sign(first, "recording", "")

			s.create(first)
			s.broadcast(first, two)
			live := s.sign(first, "hls", "")
			before := s.watch(first, live, two)

			first.Stop(t)
			folder := filepath.Join(first.Env["FJ_RESOURCES_BASE_PATH"], "recordings", "a")
			if c.asUpgrade {
				removeLives(t, filepath.Join(folder, stagePlaylist))
			}
			if first == last {
				releaseFolder(t, folder)
				first.Start()
			}
			testkit.Within(t, stageLimit, "the stream continues", func() bool {
				_, text := s.get(last, live+stagePlaylist)
				return strings.Count(text, "#EXT-X-MAP") > 1
			})
			s.watch(last, live, two)
			if !c.asUpgrade {
				s.watch(last, storedOne, one)
			}

			if first != last {
				if status := last.Status(http.MethodPost, "/recording/a/url", ""); status != http.StatusNotFound {
					t.Errorf("while a node is down, and the latest room's only stream is live: %d", status)
				}
				first.Start()
			}
			stored := s.watch(last, s.signOne(last, s.end(last)), two)
			if list := s.stored(last); len(list) != 2 || (!c.asUpgrade && list[1].ID != earlier.ID) {
				t.Errorf("the streams are %+v, and the first was %s", list, earlier.ID)
			}
			if slices.ContainsFunc(before, func(name string) bool { return !slices.Contains(stored, name) }) {
				t.Errorf("the stored stream has %q, and the first run had %q", stored, before)
			}
		})
	}
}

// releaseFolder replaces a directory with a copy. A simulated node's lock on it outlasts the node, because the process continues.
func releaseFolder(t *testing.T, folder string) {
	locked := filepath.Join(t.TempDir(), "locked")
	if err := os.Rename(folder, locked); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(folder, os.DirFS(locked)); err != nil {
		t.Fatal(err)
	}
}

// removeLives gives a playlist the format recording-1.
func removeLives(t *testing.T, playlist string) {
	text, err := os.ReadFile(playlist)
	if err != nil {
		t.Fatal(err)
	}

	text = regexp.MustCompile(`#FJORD-LIVES:.*\n`).ReplaceAll(text, nil)
	text = regexp.MustCompile(`#FJORD-RECORDING:\d+`).ReplaceAll(text, []byte("#FJORD-RECORDING:1"))
	if err := os.WriteFile(playlist, text, 0o644); err != nil {
		t.Fatal(err)
	}
}

// Each side of a network partition creates the room, and signs a URL. Without spanning rooms, only the newer one keeps its components.
func TestSignedURLSurvivesAMerge(t *testing.T) {
	for routing, streaming := range map[string]int{"spanning": 0, "transparent": 1} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			s, customer := startStage(t, 2, routing), stageCustomers[0]
			s.Split(s.Nodes[0])
			s.awaitCluster(1)

			var urls []string
			for _, n := range s.Nodes {
				s.create(n)
				urls = append(urls, s.sign(n, "hls", ""))
			}
			s.broadcast(s.Nodes[streaming], customer)
			before := s.watch(s.Nodes[streaming], urls[streaming], customer)

			s.Nodes[0].Host.Mend()
			s.awaitCluster(2)
			for _, n := range s.Nodes {
				for _, url := range urls {
					s.watch(n, url, customer)
				}
			}
			testkit.Within(t, stageLimit, "the merged room stores a segment", func() bool {
				_, text := s.get(s.Nodes[0], urls[0]+stagePlaylist)
				return strings.Count(text, "#EXTINF") > len(before)+2
			})

			s.end(s.Nodes[0])
			stored := s.watch(s.Nodes[0], s.sign(s.Nodes[0], "recording", ""), customer)
			if slices.ContainsFunc(before, func(name string) bool { return !slices.Contains(stored, name) }) {
				t.Errorf("the stored stream has %q, and had %q before the merge", stored, before)
			}
		})
	}
}

func TestRevocationEndsAHostsDownload(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		s := startStage(t, 1, "off")
		n := s.Nodes[0]
		s.create(n)
		s.play(n, stageCustomers[0])

		var links struct{ URL string }
		asHost := func(link, path string, into any) {
			t.Helper()
			_, invitation, _ := strings.Cut(link, "#")
			n.Request(http.MethodPost, "/call/"+path, fmt.Sprintf(`{"invitation":%q}`, invitation), into)
		}
		n.Request(http.MethodPost, "/room/a/invitation", `{"host":true}`, &links)
		host := links.URL

		asHost(host, "recording/start", nil)
		s.broadcast(n, stageCustomers[0])
		s.watch(n, s.sign(n, "hls", ""), stageCustomers[0]) // by then the recording has media too
		asHost(host, "recording/stop", nil)
		var list []struct{ ID, State string }
		testkit.Within(t, stageLimit, "the recording has finished", func() bool {
			asHost(host, "recordings", &list)
			return len(list) == 1 && list[0].State == "finished"
		})

		for range 2 { // the room's first links have no edition
			var found struct{ Files []struct{ Path string } }
			asHost(host, "recordings/"+list[0].ID, &found)
			if len(found.Files) == 0 {
				t.Fatal("the recording has no files")
			}
			if status, data := s.get(n, found.Files[0].Path); status != http.StatusOK || data == "" {
				t.Fatalf("before the revocation: %d %s", status, data)
			}

			var renewed struct{ HostInvitation string } // the backend's new link for an empty room would not list it
			asHost(host, "revoke_invitations", &renewed)
			host = "#" + renewed.HostInvitation
			if status, _ := s.get(n, found.Files[0].Path); status != http.StatusGone {
				t.Errorf("after the revocation: %d", status)
			}
		}
	})
}
