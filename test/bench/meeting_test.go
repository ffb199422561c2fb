//go:build bench && linux

package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/cli/loadtest"
	"github.com/fjord-media/fjord/internal/testkit"
)

const (
	visitRounds = 3
	visitLimit  = 2 * time.Minute
	// joinSettle is how long after its first audio a join may still negotiate.
	joinSettle = 5 * time.Second
	// pingPeriod is that of a client's pings, statistics and own voice activity, which no later join causes.
	pingPeriod = 5 * time.Second
)

// TestBenchMeeting measures a large meeting: what it costs the server, and what a join costs one Chromium.
// For the second part the other participants publish but receive no media, on both servers: a thousand
// receivers would leave the browser no CPU.
func TestBenchMeeting(t *testing.T) {
	if os.Getenv(benchNetwork) == "" {
		installLiveKitClient(t)
		inNamespace(t)
		return
	}
	sizes := []int{25, 100, 300, 1000}
	t.Run("load", func(t *testing.T) {
		fmt.Println("a meeting: 3 speak, 25 send video, each watches 4 thumbnails (target: cores and MB linear from 100; under 1 kB to each other)")
		table := &loadtest.MeetingTable{Out: os.Stdout}
		load := loadtest.Load{People: []int{25, 100, 300, 500, 1000}, Relay: true, Settle: 3 * time.Second, Window: 5 * time.Second}.OfBrowsers()
		server, _ := startMeetingNode(t)
		if _, err := loadtest.RunMeeting(t.Context(), sameCipher{server}, load, table.Show); err != nil {
			fmt.Println("this machine does not carry the next step:", err)
		}
	})
	browser := startVisitor(t)
	fmt.Println("one Chromium joins, medians of three (target: within 1.5 times the figures at 25, the roster aside; no worse than LiveKit at 100)")
	fmt.Printf(visitFormat, "", "people", "first audio", "kB up", "kB down", "down without roster, inflated", "bytes for a later join")
	t.Run("Fjord", func(t *testing.T) {
		server, node := startMeetingNode(t)
		browser.visitAll(t, "Fjord", server, sizes, strings.TrimPrefix(node.API, "http://"), func(room string) ticket {
			var added struct{ Data struct{ Token string } }
			_, body, err := node.Do(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`)
			if err != nil || json.Unmarshal([]byte(body), &added) != nil {
				t.Fatal(body, err)
			}
			return ticket{Client: "fjord", Module: node.API + "/client.js", Token: added.Data.Token}
		})
	})
	t.Run("LiveKit", func(t *testing.T) {
		server, ok := startLiveKit(t, "").(*liveKit)
		if _, err := os.Stat(liveKitModule(t)); !ok || err != nil {
			fmt.Println("LiveKit or its client is not installed: make bench-quality installs both")
			return
		}
		var all unix.CPUSet
		if err := unix.SchedGetaffinity(0, &all); err != nil {
			t.Fatal(err)
		}
		pinTo(t, server.pid, all) // as Fjord has them
		browser.visitAll(t, "LiveKit", server, []int{100}, server.at, func(room string) ticket {
			return ticket{Client: "livekit", Module: "/livekit.js", Token: server.token(loadtest.Person{Room: room, Name: fmt.Sprint(time.Now().UnixNano())})}
		})
	})
}

func startMeetingNode(t *testing.T) (loadtest.Server, *testkit.Fjord) {
	port := fmt.Sprint(testkit.FreePorts(t, 1)[0])
	f := testkit.StartFjord(t, testkit.FjordOptions{IP: benchIP, Env: map[string]string{
		"FJ_LOG_LEVEL": "warning", "FJ_IP": benchIP, "FJ_PORT": port, "FJ_HOST": benchIP + ":" + port, "FJ_CHECK_ORIGIN": "false",
		"FJ_WEBRTC_TURN_IP": benchIP, "FJ_WEBRTC_TURN_LISTEN_IP": benchIP,
	}}).WaitUp(t)
	api, err := url.Parse(f.API)
	if err != nil {
		t.Fatal(err)
	}
	return ours{&loadtest.Fjord{API: api, Token: testkit.Token}, process{t, f.Pid}}, f
}

func liveKitModule(t *testing.T) string {
	return filepath.Join(testkit.Cache(t), "bench-quality/node_modules/livekit-client/dist/livekit-client.esm.mjs")
}

// installLiveKitClient installs it where the call quality benchmark does. It needs the machine's network.
func installLiveKitClient(t *testing.T) {
	if _, err := os.Stat(liveKitModule(t)); err == nil {
		return
	}
	install := exec.CommandContext(t.Context(), "sh", "-c", `mkdir -p "$1" && cp quality/package.json "$1" && cd "$1" && npm install --silent --ignore-scripts`,
		"sh", filepath.Join(testkit.Cache(t), "bench-quality"))
	if out, err := install.CombinedOutput(); err != nil {
		t.Logf("LiveKit's client: %v: %s", err, out)
	}
}

// ticket tells the page of testdata/meeting.html how to join.
type ticket struct {
	Client   string `json:"client"`
	Module   string `json:"module"`
	URL      string `json:"url"`
	Token    string `json:"token"`
	SettleMs int64  `json:"settleMs"`
}

type visitResult struct {
	FirstAudioMs, ApartFromRoster float64
	Error                         string
}

// visitor is a Chromium that waits for tickets.
type visitor struct {
	next    chan ticket
	results chan visitResult
}

func startVisitor(t *testing.T) *visitor {
	v, mux := &visitor{make(chan ticket), make(chan visitResult, 1)}, http.NewServeMux()
	for path, file := range map[string]string{"/{$}": "testdata/meeting.html", "/livekit.js": liveKitModule(t)} {
		mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file) })
	}
	mux.HandleFunc("/next", func(w http.ResponseWriter, r *http.Request) {
		select {
		case next := <-v.next:
			_ = json.NewEncoder(w).Encode(next)
		case <-r.Context().Done():
		}
	})
	mux.HandleFunc("/result", func(_ http.ResponseWriter, r *http.Request) {
		var result visitResult
		_ = json.NewDecoder(r.Body).Decode(&result)
		v.results <- result
	})
	page := httptest.NewServer(mux)
	t.Cleanup(page.Close)
	testkit.NeedTools(t, "chromium")
	browser := exec.Command("chromium", "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--disable-background-networking",
		"--no-proxy-server", "--remote-debugging-port=0", "--user-data-dir="+t.TempDir(), "--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream",
		"--mute-audio", "--autoplay-policy=no-user-gesture-required", "--disable-features=LocalNetworkAccessChecks,WebRtcHideLocalIpsWithMdns", page.URL)
	browser.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	if err := browser.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-browser.Process.Pid, syscall.SIGKILL)
		_ = browser.Wait()
	})
	return v
}

const visitFormat = "%-8v%7v%13v%9v%9v%32v%24v\n"

// visitAll prints a row for each size. The browser reaches the server's websocket at address.
func (v *visitor) visitAll(t *testing.T, name string, server loadtest.Server, sizes []int, address string, invite func(room string) ticket) {
	m := loadtest.NewMeeting(t.Context(), sameCipher{server}, loadtest.MeetingOptions{Passive: true})
	defer m.End()
	for _, people := range sizes {
		if err := m.Grow(t.Context(), people-1); err != nil {
			fmt.Printf("%s: this machine does not carry %d participants: %v\n", name, people, err)
			return
		}
		var columns [5][]float64
		for range visitRounds {
			time.Sleep(2 * time.Second) // until the last joins and leaves are in the roster
			for i, figure := range v.visit(t, m, address, invite(m.Room())) {
				columns[i] = append(columns[i], figure)
			}
		}
		median := func(i int, format string) string {
			return fmt.Sprintf(format, slices.Sorted(slices.Values(columns[i]))[visitRounds/2])
		}
		withoutRoster := "-"
		if name == "Fjord" {
			withoutRoster = median(3, "%.1f")
		}
		fmt.Printf(visitFormat, name, people, median(0, "%.0f ms"), median(1, "%.1f"), median(2, "%.1f"), withoutRoster, median(4, "%.0f"))
	}
}

// visit joins once, and returns the columns of a row.
func (v *visitor) visit(t *testing.T, m *loadtest.Meeting, address string, next ticket) [5]float64 {
	ctx, cancel := context.WithTimeout(t.Context(), visitLimit)
	defer cancel()
	tell := func(next ticket) {
		select {
		case v.next <- next:
		case <-ctx.Done():
			t.Fatal("the page does not respond")
		}
	}
	proxy := newCountingProxy(t, address)
	next.URL, next.SettleMs = "ws://"+proxy.address, joinSettle.Milliseconds()
	tell(next)
	var result visitResult
	select {
	case result = <-v.results:
	case <-ctx.Done():
		result.Error = "no audio in time"
	}
	if result.Error != "" {
		t.Fatal(result.Error)
	}
	up, down := proxy.up.Load(), proxy.down.Load()
	began := time.Now()
	_, leave, err := m.Visit(ctx)
	if err != nil {
		t.Fatal(err)
	}
	periods := time.Since(began)/pingPeriod + 1
	time.Sleep(time.Until(began.Add(periods * pingPeriod)))
	withJoin := proxy.up.Load() + proxy.down.Load()
	time.Sleep(pingPeriod)
	idle := proxy.up.Load() + proxy.down.Load() - withJoin
	later := withJoin - up - down - int64(periods)*idle
	tell(ticket{})
	leave()
	return [5]float64{result.FirstAudioMs, float64(up) / 1000, float64(down) / 1000, result.ApartFromRoster / 1000, float64(later)}
}

// countingProxy counts the bytes of TCP connections as they are on the wire.
type countingProxy struct {
	address  string
	up, down byteCounter
}

type byteCounter struct{ atomic.Int64 }

func (c *byteCounter) Write(b []byte) (int, error) {
	c.Add(int64(len(b)))
	return len(b), nil
}

func newCountingProxy(t *testing.T, target string) *countingProxy {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	p := &countingProxy{address: listener.Addr().String()}
	pass := func(to, from net.Conn, count *byteCounter) {
		_, _ = io.Copy(io.MultiWriter(to, count), from)
		_ = to.Close()
	}
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			server, err := net.Dial("tcp", target)
			if err != nil {
				_ = client.Close()
				continue
			}
			go pass(server, client, &p.up)
			go pass(client, server, &p.down)
		}
	}()
	return p
}
