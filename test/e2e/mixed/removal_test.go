package mixed

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// nodesWithDisks starts nodes that each have a folder of their own.
func nodesWithDisks(t *testing.T, count int, env map[string]string, prepare func(i int, n *spanlab.Node)) *spanlab.Cluster {
	c := spanlab.New(t)
	for i := range count {
		n := c.AddNode(env)
		n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_MIN_FREE_DISK"] = t.TempDir(), "1"
		if prepare != nil {
			prepare(i, n)
		}
		n.Start()
	}
	for _, n := range c.Nodes {
		testkit.Within(t, time.Minute, "the node is ready", n.Ready)
	}
	return c
}

func putFile(t *testing.T, n *spanlab.Node, name, content string) {
	t.Helper()
	name = filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

func respondsWith(t *testing.T, n *spanlab.Node, method, path, body string, status int, text string) string {
	t.Helper()
	got, response, err := n.Do(method, path, body)
	if err != nil || got != status || !strings.Contains(response, text) {
		t.Fatalf("%s %s %s at %s: %d %.900s %v, want %d %.300s", method, path, body, n.Name, got, response, err, status, text)
	}
	return response
}

func TestRemovalOfANode(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		const first, second = "part_2026-12-26 01:00:00.000000Z", "part_2026-12-26 02:00:00.000000Z"
		const path = "/local-recording/r/part_2026-12-26%2001:00:00.000000Z"
		video := strings.Repeat("0123456789abcde", 50_000)
		c := nodesWithDisks(t, 3, nil, func(i int, n *spanlab.Node) {
			putFile(t, n, "recording_parts/old/c.json", `{"version":1,"room":"r","component":"c","reported":true,"last":"`+second+`","changed":"`+time.Now().Format(time.RFC3339)+
				`","parts":[{"name":"`+first+`","node":"n1@10.77.0.1","location":"x"},{"name":"`+second+`","node":"n2@10.77.0.2","location":"y"}]}`)
			switch i {
			case 0:
				putFile(t, n, "kept_recordings/r/"+first+"/a.mp4", video)
				putFile(t, n, "recordings/s/index.m3u8", "#EXTM3U")
			case 1:
				putFile(t, n, "kept_recordings/r/"+second+"/a.mp4", "second")
				n.Env["FJ_MIN_FREE_DISK"] = "1000000"
			}
		})
		c.WaitTrunks(spanlab.Limit)
		leaving, full, target := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		room := leaving.MustPostRoom(t, `{"persistent":true}`).ID
		a, b := c.JoinResuming(leaving, room, spanlab.Audio("a")), c.JoinResuming(target, room)
		b.Sees("a")
		respondsWith(t, full, http.MethodGet, "/recording", "", http.StatusOK, `["s"]`)
		var found overview.Removal
		if leaving.Request(http.MethodGet, "/drain", "", &found); len(found.Unshared) != 2 {
			t.Fatalf("want the part and the stream: %+v", found)
		}

		respondsWith(t, leaving, http.MethodPost, "/drain", `{"remove":true}`, http.StatusConflict, "Add --copy")
		respondsWith(t, leaving, http.MethodPost, "/drain", `{"remove":true,"copyTo":"n2@10.77.0.2","discard":true}`, http.StatusConflict, "0 kB free")
		respondsWith(t, leaving, http.MethodPost, "/drain", `{"remove":true,"copyTo":"n9@h"}`, http.StatusConflict, "not one of")
		respondsWith(t, leaving, http.MethodGet, "/readyz", "", http.StatusOK, "")
		respondsWith(t, leaving, http.MethodPost, "/drain", `{"remove":true,"copy":true}`, http.StatusAccepted, "")
		leaving.WaitExit(t, time.Minute)
		if b.Sees("a"); a.Client().ID() != a.Peer.ID {
			t.Error("the call has not continued")
		}
		a.Close()
		b.Close()

		isComplete := func(n *spanlab.Node) {
			t.Helper()
			list := respondsWith(t, n, http.MethodGet, "/local-recording", "", http.StatusOK, `"missingNodes":[]`)
			if strings.Count(list, `"state":"finished"`) != 3 {
				t.Errorf("want a recording with two parts: %s", list)
			}
			respondsWith(t, n, http.MethodGet, path+"/a.mp4", "", http.StatusOK, video)
			respondsWith(t, n, http.MethodGet, "/recording", "", http.StatusOK, `["s"]`)
			respondsWith(t, n, http.MethodGet, "/recording/s/index.m3u8", "", http.StatusOK, "#EXTM3U")
			if report := respondsWith(t, n, http.MethodGet, "/cluster", "", http.StatusOK, ""); strings.Contains(report, `"missing":true`) {
				t.Errorf("a node is missing: %s", report)
			}
		}
		isComplete(full)
		target.Terminate()
		respondsWith(t, full, http.MethodGet, path, "", http.StatusOK, `"state":"unavailable"`)
		target.Start() // its settings still name the removed node
		time.Sleep(40 * time.Second)
		isComplete(target)
		respondsWith(t, full, http.MethodDelete, path, "", http.StatusNoContent, "")
		respondsWith(t, full, http.MethodGet, path, "", http.StatusNotFound, "")

		leaving.Start()
		c.WaitTrunks(time.Minute)
		leaving.Kill(t)
		testkit.Within(t, time.Minute, "a node that has returned is missed again", func() bool {
			return strings.Contains(respondsWith(t, full, http.MethodGet, "/cluster", "", http.StatusOK, ""), `"missing":true`)
		})
	})
}

// The node stays up when its only target is lost during a copy, and finishes at the second attempt.
func TestRemovalWhoseTargetIsLost(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := nodesWithDisks(t, 2, map[string]string{"FJ_DIST_NODES": "n1@10.77.0.1 n2@10.77.0.2", "FJ_ROOM_ROUTING": "transparent", "FJ_PEER_HOST": ""}, nil)
		leaving, target := c.Nodes[0], c.Nodes[1]
		content := strings.Repeat("0123456789abcde", 200_000)
		putFile(t, leaving, "recordings/s/index.m3u8", "#EXTM3U")
		putFile(t, leaving, "recordings/s/1.m4s", content)
		leaving.Throttle(2000)
		reaches := func(text string) {
			t.Helper()
			testkit.Within(t, 2*time.Minute, text, func() bool {
				return strings.Contains(respondsWith(t, leaving, http.MethodGet, "/drain", "", http.StatusOK, ""), text)
			})
		}
		respondsWith(t, leaving, http.MethodPost, "/drain", `{"remove":true,"copy":true,"discard":true}`, http.StatusAccepted, "")
		reaches("1.0 MB of 3.0 MB")
		target.Kill(t)
		reaches(`"state":"refused"`)
		target.Start()
		testkit.Within(t, time.Minute, "the removal begins again", func() bool {
			return leaving.Status(http.MethodPost, "/drain", `{"remove":true,"copy":true,"stay":true}`) == http.StatusAccepted
		})
		reaches(`"state":"removed"`)
		if got, err := os.ReadFile(filepath.Join(target.Env["FJ_RESOURCES_BASE_PATH"], "recordings/s/1.m4s")); string(got) != content {
			t.Errorf("the copy has %d bytes: %v", len(got), err)
		}

		respondsWith(t, leaving, http.MethodDelete, "/drain", "", http.StatusNoContent, "")
		reaches(`"state":"none"`)
		for _, status := range []int{http.StatusNoContent, http.StatusNotFound} { // the first deletes the other node's copy too
			respondsWith(t, target, http.MethodDelete, "/recording/s", "", status, "")
		}
	})
}

func TestStopOfALoneNode(t *testing.T) {
	for name, env := range map[string]map[string]string{
		"standalone": {"FJ_DIST_ENABLED": "false", "FJ_ROOM_ROUTING": "off"},
		"spanning":   {},
	} {
		simlab.Subtest(t, name, func(t *testing.T) {
			env["FJ_DIST_NODES"], env["FJ_PEER_HOST"], env["FJ_DRAIN_TIMEOUT"] = "", "", "10m"
			c := nodesWithDisks(t, 1, env, nil)
			n := c.Nodes[0]
			room := n.MustPostRoom(t, "").ID
			c.JoinResuming(n, room, spanlab.Audio("a"))
			b := c.JoinResuming(n, room)
			b.Sees("a")
			n.Signal(t, syscall.SIGTERM)
			n.WaitExit(t, 3*time.Second)

			n.Start()
			testkit.Within(t, time.Minute, "the node is ready", n.Ready)
			cannotResume := c.Join(n, room)
			n.Signal(t, syscall.SIGTERM)
			testkit.During(t, 30*time.Second, "the node waits for a client that cannot resume", func() bool { return !n.Exited() })
			cannotResume.Leave()
			n.WaitExit(t, 5*time.Second)
		})
	}
}

// With FJ_RESTART_IN_PLACE=false, the next process has another folder, so a call gets the whole timeout.
func TestSignalWaitsForTheDrainTimeout(t *testing.T) {
	for name, env := range map[string]map[string]string{
		"standalone":              {"FJ_DIST_ENABLED": "false", "FJ_ROOM_ROUTING": "off"},
		"the last node, off":      {"FJ_ROOM_ROUTING": "off"},
		"the last node, spanning": {},
	} {
		simlab.Subtest(t, name, func(t *testing.T) {
			env["FJ_DIST_NODES"], env["FJ_PEER_HOST"], env["FJ_DRAIN_TIMEOUT"] = "", "", "30s"
			env["FJ_RESTART_IN_PLACE"] = "false"
			c := nodesWithDisks(t, 1, env, nil)
			n := c.Nodes[0]
			room := n.MustPostRoom(t, `{"persistent":true}`).ID
			c.JoinResuming(n, room, spanlab.Audio("a"))
			listener := c.JoinResuming(n, room)
			listener.Sees("a")
			n.Signal(t, syscall.SIGTERM)
			testkit.During(t, 25*time.Second, "the node waits for the call", func() bool { return !n.Exited() })
			listener.Sees("a")
			n.WaitExit(t, 15*time.Second)
		})
	}
}

// The node of a recording's last part owes the final notification, which waits for the node of the first.
func TestRemovalOfANodeThatOwesANotification(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := nodesWithDisks(t, 2, nil, func(i int, n *spanlab.Node) {
			if i == 0 {
				putFile(t, n, "recording_parts/old/c.json", `{"version":1,"room":"r","component":"c","last":"part_2","own":["part_2"],"changed":"`+time.Now().Format(time.RFC3339)+
					`","parts":[{"name":"part_1","node":"n3@10.77.0.3"},{"name":"part_2","node":"n1@10.77.0.1","location":"y","uploaded":true}]}`)
			}
		})
		c.WaitTrunks(spanlab.Limit)
		n := c.Nodes[0]
		respondsWith(t, n, http.MethodPost, "/drain", `{"remove":true,"copy":true}`, http.StatusAccepted, "")
		testkit.Within(t, time.Minute, "the removal is refused", func() bool {
			return strings.Contains(respondsWith(t, n, http.MethodGet, "/drain", "", http.StatusOK, ""), `"state":"refused"`)
		})
		respondsWith(t, n, http.MethodGet, "/drain", "", http.StatusOK, "final notification of a recording of room r")
		respondsWith(t, n, http.MethodPost, "/drain", `{"remove":true,"discard":true}`, http.StatusAccepted, "")
		n.WaitExit(t, time.Minute)
	})
}
