//go:build e2e

package components

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
)

// TestOneStream: the node of a stream stops, and the next one is killed. The signed URL works
// throughout, and all segments end up in one stored stream and one upload.
func TestOneStream(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "ffmpeg", "ffprobe")
	for _, clustered := range []bool{false, true} {
		t.Run(fmt.Sprint("clustered=", clustered), func(t *testing.T) {
			t.Parallel()
			var nodes []*node
			if clustered {
				pair := startPair(t, "spanning")
				nodes = pair[:]
			} else {
				nodes = append(nodes, start(t))
			}
			for _, n := range nodes {
				n.source("white.mp4", "-f", "lavfi", "-i", "color=white:size=160x90:rate=10:duration=1", "-c:v", "libx264", "-bf", "0", "-pix_fmt", "yuv420p")
			}
			owner, other, bucket := nodes[0], nodes[len(nodes)-1], testkit.StartBucket(t)
			room := owner.MustPostRoom(t, `{"videoCodec":"h264","persistent":true}`).ID
			owner.add(room, "file", map[string]any{"filePath": "white.mp4", "loop": true})
			stream := owner.add(room, "hls", map[string]any{"lowLatency": true, "persistent": clustered, "s3": credentials(bucket, testkit.BucketSecret)})
			owner.playable(room, stream)
			if _, err := os.Stat(filepath.Join(owner.resources, "recordings", room)); err != nil {
				owner, other = other, owner
			}
			folder := strings.TrimSuffix(signedPath(t, owner.do(http.MethodPost, "/hls/"+room+"/url", "", http.StatusCreated)), "index.m3u8")
			served, inits := map[string]string{}, map[string]bool{}
			watch := func(runs int) {
				client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
				testkit.Within(t, limit, fmt.Sprint("a segment of run ", runs), func() bool {
					for _, s := range hlscheck.Get(t, client, other.API+folder+mediaPlaylist).Segments {
						if s.URI == "" {
							continue
						}
						status, data, _ := other.get(folder + s.URI)
						if before, seen := served[s.URI]; status != http.StatusOK || seen && before != data {
							t.Fatalf("%s: %d, with %d bytes after %d", s.URI, status, len(data), len(before))
						}
						served[s.URI], inits[s.Map] = data, true
					}
					return len(inits) == runs
				})
			}
			const collected = "Collected the earlier segments"
			watch(1)
			before := hlscheck.Get(t, other.client, other.API+folder+mediaPlaylist)
			owner.Stop(t)
			owner.restart()
			watch(2)
			if err := hlscheck.Get(t, other.client, other.API+folder+mediaPlaylist).Follows(before); err != nil {
				t.Error(err)
			}
			other.WaitLog(t, limit, collected)

			owner, other = other, owner
			testkit.Within(t, limit, "all nodes have the room, and its segments are on disk", func() bool {
				status, _, _ := other.Do(http.MethodGet, "/room/"+room, "")
				disk := string(all(t, owner.resources))
				for name, data := range served {
					if !strings.Contains(disk, name) || !strings.Contains(disk, data) {
						return false
					}
				}
				return status == http.StatusOK
			})
			owner.Kill(t)
			owner.restart()
			testkit.Within(t, limit, "the segments of the killed node are collected", func() bool {
				return slices.ContainsFunc(nodes, func(n *node) bool { return len(n.Matches(collected)) > 0 })
			})
			watch(3)

			other.do(http.MethodDelete, "/room/"+room+"/component/"+stream.ID, "", http.StatusNoContent)
			testkit.Within(t, limit, "the stream is uploaded", func() bool { return len(owner.Matches("Uploaded"))+len(other.Matches("Uploaded")) > 0 })
			uploaded := filepath.Join(bucket.Folder, room)
			text, _ := os.ReadFile(filepath.Join(uploaded, mediaPlaylist))
			stored, err := hlscheck.Parse(string(text))
			if apart, _ := filepath.Glob(filepath.Join(uploaded, "stream_*")); err != nil || len(apart) > 0 || strings.Count(string(text), "DISCONTINUITY\n") != 2 {
				t.Fatalf("%v, other uploads %q\n%s", err, apart, text)
			}
			for name, data := range served {
				if got, _ := os.ReadFile(filepath.Join(uploaded, name)); string(got) != data || !strings.Contains(string(text), name) {
					t.Errorf("the upload lacks %s", name)
				}
			}
			if count := frames(t, filepath.Join(uploaded, "index.m3u8")); float64(count) < 4*stored.Duration() {
				t.Errorf("%d frames in %v s", count, stored.Duration())
			}
			for _, n := range nodes {
				if clustered && n.do(http.MethodGet, "/recording/"+room+"/"+mediaPlaylist, "", http.StatusOK) != string(text) {
					t.Errorf("%s serves another stored stream", n.Name)
				}
			}
		})
	}
}
