//go:build bench && linux

package bench

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// side is one of two servers that get the same requests.
type side struct {
	name string
	pid  int
	// prepare, if set, comes before each request. Its time does not count, but its CPU time does.
	prepare func()
	request func()
}

// contest compares the time and the CPU time of a request. The servers take turns, so that both see the same machine.
type contest struct {
	what, target string
	requests     int    // in a turn without pauses
	beforeRound  func() // may be nil
	own, other   side
}

// turn is what one server has spent on some requests, in microseconds.
type turn struct {
	latency       float64 // the median
	length        float64
	cpu, otherCPU float64
}

const (
	// requestPause is the mean. It lets a server fall asleep, as between the requests of a real backend.
	requestPause   = 2 * time.Millisecond
	pausedRequests = 20
)

// run prints one row without pauses and one with them. ROWS is a regular expression for the contests,
// and ROUNDS the number of turns of each server.
func (c contest) run(t *testing.T) {
	t.Helper()
	if regexp.MustCompile(os.Getenv("ROWS")).MatchString(c.what) {
		c.measure(t, c.what, c.requests, 0)
		c.measure(t, "  with pauses", min(c.requests, pausedRequests), requestPause)
	}
}

func (c contest) measure(t *testing.T, what string, requests int, pause time.Duration) {
	var ownTime, otherTime, timeRatio, ownCPU, otherCPU, cpuRatio []float64
	for range int(numberFromEnv(t, "ROUNDS", 9)) {
		if c.beforeRound != nil {
			c.beforeRound()
		}
		own, other := c.own.take(t, c.other, requests, pause), c.other.take(t, c.own, requests, pause)
		ownTime, otherTime = append(ownTime, own.latency), append(otherTime, other.latency)
		timeRatio = append(timeRatio, own.latency/other.latency)

		a, b := own.busy(other)/float64(requests), other.busy(own)/float64(requests)
		ownCPU, otherCPU, cpuRatio = append(ownCPU, a), append(otherCPU, b), append(cpuRatio, a/b)
	}

	fmt.Printf("%-48s time %6.0f µs, %s %6.0f, ratio %5.2f;  CPU %6.0f µs, %6.0f, ratio %5.2f   %s\n", what,
		median(ownTime), c.other.name, median(otherTime), median(timeRatio), median(ownCPU), median(otherCPU), median(cpuRatio), c.target)
}

// busy leaves out what the server spends anyway, which the other server's turn shows.
func (t turn) busy(other turn) float64 { return t.cpu - other.otherCPU*t.length/other.length }

func (s side) take(t *testing.T, other side, requests int, pause time.Duration) turn {
	var times []float64
	began, cpu, otherCPU := time.Now(), cpuOf(t, s.pid), cpuOf(t, other.pid)
	for range requests {
		if s.prepare != nil {
			s.prepare()
		}
		if pause > 0 {
			time.Sleep(pause/2 + rand.N(pause))
		}
		sent := time.Now()
		s.request()
		times = append(times, micros(time.Since(sent)))
	}
	return turn{latency: median(times), cpu: micros(cpuOf(t, s.pid) - cpu), otherCPU: micros(cpuOf(t, other.pid) - otherCPU), length: micros(time.Since(began))}
}

func micros(d time.Duration) float64 { return float64(d) / 1e3 }

// caller sends requests with a bearer token, which must succeed.
type caller struct {
	t           *testing.T
	client      *http.Client
	base, token string
}

func (c caller) text(method, path, body string) string {
	var response strings.Builder
	c.send(method, path, body, &response)
	return response.String()
}

func (c caller) send(method, path, body string, response io.Writer) {
	request, err := http.NewRequestWithContext(c.t.Context(), method, c.base+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
	}

	answer, err := c.client.Do(request)
	if err != nil {
		c.t.Fatal(err)
	}
	defer answer.Body.Close()
	_, err = io.Copy(response, answer.Body)
	if err != nil || answer.StatusCode >= http.StatusMultipleChoices {
		c.t.Fatalf("%s %s: %s %v: %v", method, path, answer.Status, response, err)
	}
}
