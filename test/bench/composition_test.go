//go:build bench && linux

package bench

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/camera"
)

// TestBenchComposition: four 720p cameras in a meeting file of 720p take no more CPU than in the
// composed HLS stream of release 0.4.0. The two take turns, so that both meet the same machine.
func TestBenchComposition(t *testing.T) {
	const release = "24202af3"
	rounds := map[bool]int{false: 5, true: 1}[testing.Short()]
	old, ok := testkit.ReleaseBinary(t, release)
	if !ok {
		t.Fatal("the benchmark needs a clone with release " + release)
	}
	source := camera.Start(t, camera.Options{Sound: "libopus", GOP: 48, Encoding: strings.Fields("-r 24 -vf fps=24,scale=1280:720,scroll=h=0.002 -b:v 1500k")}).URL()
	var file, stream []time.Duration
	for range rounds {
		cost, problem := composingCost(t, old, source, `{"type":"hls","options":{}}`)
		stream = append(stream, cost)
		if strings.Contains(problem, "CPU is too slow") { // a reduced stream is cheaper, which only makes the comparison stricter
			t.Logf("the stream would take more than %.2f cores: %.120s", cost.Seconds(), problem)
		} else if problem != "" {
			t.Errorf("the stream has a problem, so its %.2f cores are not comparable: %.120s", cost.Seconds(), problem)
		}
		cost, problem = composingCost(t, "", source, `{"type":"recording","options":{"meetingFile":true}}`)
		file = append(file, cost)
		if problem != "" {
			t.Errorf("the meeting file has a problem, so its %.2f cores are not comparable: %.120s", cost.Seconds(), problem)
		}
	}
	cores := func(all []time.Duration) string {
		return fmt.Sprintf("%.2f (%.2f to %.2f)", quantile(all, 0.5).Seconds(), quantile(all, 0).Seconds(), quantile(all, 1).Seconds())
	}
	row("four cameras in the HLS stream of "+release, cores(stream), "cores, with ffmpeg: median and range")
	row("four cameras in a meeting file", cores(file), "≤ the stream")
	if quantile(file, 0.5) > quantile(stream, 0.5) {
		t.Error("the meeting file takes more CPU than the stream")
	}
}

// composingCost is the CPU time per second of a new node and its ffmpeg processes.
// problem is the room's JSON from the first problem of a component on, or empty.
func composingCost(t *testing.T, binary, source, output string) (cost time.Duration, problem string) {
	t.Helper()
	const cameras, warmUp, length = 4, 5 * time.Second, 10 * time.Second
	f := testkit.StartFjord(t, testkit.FjordOptions{Binary: binary, Env: map[string]string{
		"FJ_COMPONENTS_USED": "rtsp hls recording", "FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_LOG_LEVEL": "error", "FJ_MIN_FREE_DISK": "0",
	}}).WaitUp(t)
	defer f.Stop(t)
	room := "/room/" + f.MustPostRoom(t, `{"videoCodec":"h264"}`).ID
	request := func(method, path, body string) string {
		status, text, err := f.Do(method, room+path, body)
		if err != nil || status >= http.StatusBadRequest {
			t.Fatal(status, text, err)
		}
		return text
	}
	for range cameras {
		request(http.MethodPost, "/component", `{"type":"rtsp","options":{"sourceUri":"`+source+`"}}`)
	}
	request(http.MethodPost, "/component", output)
	testkit.Within(t, time.Minute, "four decoders and an encoder run", func() bool {
		_, children := treeTime(f.Pid)
		return children > cameras
	})
	time.Sleep(warmUp)
	before, _ := treeTime(f.Pid)
	start := time.Now()
	time.Sleep(length)
	after, _ := treeTime(f.Pid)
	cost = time.Duration(float64(after-before) / time.Since(start).Seconds())
	_, problem, _ = strings.Cut(request(http.MethodGet, "", ""), `"problem":`)
	request(http.MethodDelete, "", "")
	return cost, problem
}

// treeTime is the CPU time of a process and its children, including those that have exited: a
// decoder is replaced when its tile changes size.
func treeTime(pid int) (total time.Duration, children int) {
	names, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, name := range names {
		text, _ := os.ReadFile(name) // the process may have ended
		_, rest, _ := strings.Cut(string(text), ") ")
		fields := strings.Fields(rest)
		if len(fields) > 14 && fields[1] == strconv.Itoa(pid) {
			children++
		} else if len(fields) <= 14 || name != fmt.Sprintf("/proc/%d/stat", pid) {
			continue
		}
		for _, field := range fields[11:15] { // utime, stime, cutime, cstime
			ticks, _ := strconv.Atoi(field)
			total += time.Duration(ticks) * 10 * time.Millisecond
		}
	}
	return total, children
}
