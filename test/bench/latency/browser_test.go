//go:build bench && linux

package latency

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/signalclient"
)

//go:embed page.js
var pageScript string

func browserCall(t *trial) {
	t.inBrowser("call", 0, 0)
	t.inBrowser("call", 100, 0)
}

func browserFile(t *trial) {
	t.inBrowser("file", 100, 0)
	t.inBrowser("file", 40, 1)
}

// browser is a Chromium whose page fetches one job after another, and posts each result.
type browser struct {
	link    *link
	jobs    chan pageJob
	results chan pageResult
	warm    bool
}

type pageJob struct {
	Scenario string   `json:"scenario"`
	Room     string   `json:"room"`
	Tickets  []ticket `json:"tickets"`
	Clients  []string `json:"clients"` // the paths of those that firstAudio compares
}

type ticket struct {
	URL   string `json:"url"`
	Token string `json:"token"`
}

type pageResult struct {
	Room, Error string
	Rows        []struct {
		Name  string
		Value float64
	}
}

func startBrowser(t *testing.T, link *link) *browser {
	testkit.NeedTools(t, "chromium")
	b := &browser{link: link, jobs: make(chan pageJob), results: make(chan pageResult, 1)}
	handler := b.handler(testkit.NeedInstalled(t, "livekit/node_modules/livekit-client/dist/livekit-client.esm.mjs"))
	serveClients(t, handler)
	listener, err := net.Listen("tcp", serverIP+":0")
	if err != nil {
		t.Fatal(err)
	}
	server, site := &http.Server{Handler: handler}, "http://"+listener.Addr().String()
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	chromium := testkit.Start(t, testkit.Command{Name: "chromium", Path: "ip", Group: true, Args: []string{
		"netns", "exec", browserNamespace, "chromium", "--headless", "--no-sandbox", "--disable-gpu", "--no-first-run",
		"--user-data-dir=/run/netns/" + newName(), // a tmpfs that ends with the run
		"--remote-debugging-port=0", "--disable-background-networking", "--disable-component-update", "--disable-sync", "--disable-extensions",
		"--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE " + serverIP, "--unsafely-treat-insecure-origin-as-secure=" + site,
		"--disable-features=LocalNetworkAccessChecks,WebRtcHideLocalIpsWithMdns", "--autoplay-policy=no-user-gesture-required", "--mute-audio",
		"--use-fake-ui-for-media-stream", "--use-fake-device-for-media-stream", site,
	}})
	t.Cleanup(func() { chromium.Kill(t) })
	return b
}

func (b *browser) handler(sdk string) *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<!doctype html><body><script type=module>"+pageScript+"</script>")
	})
	mux.HandleFunc("GET "+liveKitClient, func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, sdk) })
	mux.HandleFunc("GET /job", func(w http.ResponseWriter, r *http.Request) {
		select {
		case job := <-b.jobs:
			_ = json.NewEncoder(w).Encode(job) // the trial reports a missing result
		case <-r.Context().Done():
		}
	})
	mux.HandleFunc("POST /result", func(_ http.ResponseWriter, r *http.Request) {
		var result pageResult
		if err := json.NewDecoder(r.Body).Decode(&result); err != nil {
			result.Error = err.Error()
		}
		select {
		case b.results <- result:
		case <-r.Context().Done():
		}
	})
	return mux
}

// inBrowser runs a scenario of page.js. All its participants are behind the link.
func (t *trial) inBrowser(scenario string, rtt, loss float64) {
	t.warmUp()
	t.browser.link.set(rtt, loss)
	defer t.browser.link.set(0, 0)
	network := fmt.Sprintf("RTT %.0f ms", rtt)
	if loss > 0 {
		network += fmt.Sprintf(", %.0f %% loss", loss)
	}
	for _, row := range t.onPage(t.liveKitJob(scenario)).Rows {
		t.put(browserDelay, network+": "+row.Name, row.Value)
	}
}

// warmUp makes a browser's first call, which is slow.
func (t *trial) warmUp() {
	if !t.browser.warm {
		t.browser.warm = true
		t.onPage(t.liveKitJob("call"))
	}
}

func (t *trial) liveKitJob(scenario string) pageJob {
	job := pageJob{Scenario: scenario, Room: newName(), Clients: []string{liveKitClient}}
	for i := range 8 {
		node := t.node(i)
		job.Tickets = append(job.Tickets, ticket{"ws://" + node.Address, node.Token(signalclient.Participant{Room: job.Room, Name: identity(i)})})
	}
	return job
}

func (t *trial) onPage(job pageJob) pageResult {
	timeout := time.After(3 * time.Minute)
	for jobs := t.browser.jobs; ; {
		select {
		case jobs <- job:
			jobs = nil
		case result := <-t.browser.results:
			if result.Room != job.Room { // of an earlier trial, which has timed out
				continue
			}
			if result.Error != "" {
				t.Fatal("the page:", result.Error)
			}
			return result
		case <-timeout:
			t.Fatal("the page has posted no result")
		}
	}
}
