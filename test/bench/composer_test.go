//go:build bench && linux

package bench

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/cli/loadtest"
	"github.com/fjord-media/fjord/internal/testkit"
)

const (
	composerOverload = 4 // recordings on the CPU that one needs in the last release
	// A loss of 1 dB is about the least that viewers notice side by side.
	sharpnessTolerance = 1.0
	// The release is the reference, so an unchanged composer must pass in spite of the noise of one run.
	costTolerance = 1.1
)

// TestBenchComposer measures meeting files of 720p cameras beside the last release. It needs root.
//
//	CASES   a regular expression for "4 cameras", "9 cameras", "overload/simulcast" and "overload/one layer"
//	        The last two also match with "/now" or "/release", for one build.
//	CORES   the CPU quota of an overload; by default what four cameras take in the last release
//	KEEP    a directory that receives the meeting files
func TestBenchComposer(t *testing.T) {
	release := testkit.ReleaseBinary(t)
	wanted, media := regexp.MustCompile(os.Getenv("CASES")), newMeetingMedia(t)
	var oneRecording float64 // cores
	if os.Getenv("CORES") != "" {
		oneRecording = numberFromEnv(t, "CORES", 1)
	}
	for _, g := range []grid{fourTiles(), nineTiles()} {
		if name := fmt.Sprint(g.cameras, " cameras"); wanted.MatchString(name) {
			old, now := measureGrid(t, name+"/release", release, media, g), measureGrid(t, name+"/now", "", media, g)
			oneRecording = cmp.Or(oneRecording, map[int]float64{4: old.cores}[g.cameras])
			compareGrids(t, name, old, now)
		}
	}
	for _, name := range []string{"overload/simulcast", "overload/one layer"} {
		old, now := wanted.MatchString(name+"/release"), wanted.MatchString(name+"/now")
		if !old && !now {
			continue
		}
		if oneRecording == 0 {
			oneRecording = measureGrid(t, "4 cameras/release", release, media, fourTiles()).cores
		}
		load := media
		if strings.HasSuffix(name, "one layer") {
			load.layers = load.layers[2:]
		}
		if old {
			t.Run(name+"/release", func(t *testing.T) { measureOverloadedComposers(t, release, load, oneRecording) })
		}
		if !now {
			continue
		}
		t.Run(name+"/now", func(t *testing.T) {
			p99, gaps := measureOverloadedComposers(t, "", load, oneRecording)
			if p99 >= 50 || gaps > 0 {
				t.Errorf("the other room's audio has a p99 delay of %.0f ms, and the files lack %v of audio", p99, gaps)
			}
		})
	}
}

// gridCost is that of a node and its ffmpeg processes.
type gridCost struct {
	cores, rate, psnr float64
	memory            int
}

func (c gridCost) perFrame() float64 { return c.cores / c.rate }

func compareGrids(t *testing.T, name string, old, now gridCost) {
	cpu, memory := now.perFrame()/old.perFrame(), float64(now.memory)/float64(old.memory)
	row(name+": CPU per frame, of the release's", fmt.Sprintf("%.2f", cpu), fmt.Sprint("≤ ", costTolerance))
	row(name+": memory, of the release's", fmt.Sprintf("%.2f", memory), fmt.Sprint("≤ ", costTolerance))
	row(name+": PSNR, above the release's", fmt.Sprintf("%+.1f dB", now.psnr-old.psnr), fmt.Sprint("≥ -", sharpnessTolerance))
	if met := max(cpu, memory) <= costTolerance && now.psnr >= old.psnr-sharpnessTolerance; !met {
		t.Errorf("%s: a target is missed", name)
	}
}

func measureGrid(t *testing.T, name, binary string, media meetingMedia, g grid) (c gridCost) {
	const warmUp, window = 6 * time.Second, 10 * time.Second
	t.Run(name, func(t *testing.T) {
		node := startRecorder(t, binary)
		newCPUQuota(t, node.Pid) // without a limit, so that other processes cannot overload the node
		m := node.meet(t, media, g.cameras)
		m.record(t)
		time.Sleep(warmUp)
		before, _ := treeTime(node.Pid)
		time.Sleep(window)
		after, _ := treeTime(node.Pid)
		c.cores, c.memory = (after-before).Seconds()/window.Seconds(), treeMemory(node.Pid)
		if problem := m.problem(t); problem != "" {
			t.Errorf("the figures are not comparable: %s", problem)
		}
		file := m.stop(t)
		c.rate, c.psnr = frameRate(t, file, warmUp, window), g.psnr(t, file, warmUp)
		fmt.Printf("%-18s %.2f cores, %4.1f fps, %4.1f ms per frame, %3d MB, PSNR %.1f dB\n", name, c.cores, c.rate, 1000*c.perFrame(), c.memory>>20, c.psnr)
	})
	if c.rate == 0 {
		t.FailNow()
	}
	return c
}

// measureOverloadedComposers returns the p99 audio delay of another room in milliseconds, from the
// start of the recordings on, and how much audio their files lack.
func measureOverloadedComposers(t *testing.T, binary string, media meetingMedia, cores float64) (p99 float64, gaps time.Duration) {
	const length, step = 24 * time.Second, 3 * time.Second
	node := startRecorder(t, binary)
	quota := newCPUQuota(t, node.Pid)
	var meetings []*recordedMeeting
	for range composerOverload {
		meetings = append(meetings, node.meet(t, media, 4))
	}
	api, err := url.Parse(node.API)
	if err != nil {
		t.Fatal(err)
	}
	var whole loadtest.Step
	var steps []float64
	var reduced int
	call := loadtest.Load{People: []int{4}, Audio: true}
	err = loadtest.Hold(t.Context(), &loadtest.Fjord{API: api, Token: testkit.Token}, call, func(meter loadtest.Meter) {
		quota.set(cores)
		defer quota.set(2)
		start := meter.Read(t.Context())
		for _, m := range meetings {
			m.record(t)
		}
		last := start
		for range length / step {
			time.Sleep(step)
			next := meter.Read(t.Context())
			steps, last = append(steps, meter.Between(last, next).AudioDelay.P99), next
		}
		whole = meter.Between(start, last)
		for _, m := range meetings {
			reduced += strings.Count(m.problem(t), "CPU is too slow, so")
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	files := make([]string, len(meetings))
	var stopping sync.WaitGroup
	for i, m := range meetings {
		stopping.Go(func() { files[i] = m.stop(t) })
	}
	stopping.Wait()
	var rate float64
	for _, file := range files {
		gaps, rate = gaps+missingAudio(t, file, length), rate+frameRate(t, file, 0, length)/composerOverload
	}
	fmt.Printf("%-26s on %.2f cores: other audio p50 %.0f ms, p99 %.0f ms (each %v: %.0f); files %.1f fps, lack %v of audio; %d report it\n",
		strings.TrimPrefix(t.Name(), "TestBenchComposer/"), cores, whole.AudioDelay.P50, whole.AudioDelay.P99, step, steps, rate, gaps, reduced)
	return whole.AudioDelay.P99, gaps
}
