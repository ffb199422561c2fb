package mixed

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// slowService is a bucket and a webhook receiver that takes a time for each request.
type slowService struct {
	mu       sync.Mutex
	delay    time.Duration
	accepted strings.Builder // the URLs and bodies
}

func (s *slowService) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // after an error, the context has ended
	s.mu.Lock()
	delay := s.delay
	s.mu.Unlock()
	select {
	case <-r.Context().Done():
		return
	case <-time.After(delay):
	}
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.accepted.WriteString(r.URL.Path + " " + string(body) + "\n")
}

func (s *slowService) setDelay(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = d
}

func (s *slowService) count(text string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Count(s.accepted.String(), text)
}

const slowServiceAddress = "10.77.0.9:9000"

func (l restartLab) startSlowService() *slowService {
	l.t.Helper()
	listener, err := l.Clients.Listen("tcp", slowServiceAddress)
	if err != nil {
		l.t.Fatal(err)
	}
	s := &slowService{}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: s}}
	server.Start()
	l.t.Cleanup(server.Close)
	return s
}

// A slow receiver could hold the stop for longer than one that hangs, because each success extends the wait.
func TestQuickRestartLeavesWebhooksToTheNextStart(t *testing.T) {
	env := map[string]string{"FJ_WEBHOOK_URL": "http://" + slowServiceAddress}
	for name, delay := range map[string]time.Duration{"hanging": time.Hour, "slow": 900 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			inRestartLabs(t, env, func(l restartLab) {
				t, receiver := l.t, l.startSlowService()
				l.n.MustPostRoom(t, `{"roomId":"r"}`)
				listener := l.call(func(string) spanlab.Account { return l.n.AddPeer("r") })
				receiver.setDelay(delay)
				var waiting []string
				for range 10 {
					waiting = append(waiting, l.n.AddPeer("r").Peer.ID)
				}

				began := time.Now()
				l.terminate()
				receiver.setDelay(0)
				l.start()
				testkit.Within(t, restartLimit, "the client returns", func() bool { return listener.History().Joins == 2 })
				if listener.Sees("a"); time.Since(began) > restartLimit {
					t.Errorf("the call was interrupted for %s", time.Since(began))
				}
				for _, id := range waiting {
					testkit.Within(t, time.Minute, "a waiting webhook arrives", func() bool { return receiver.count(id) > 0 })
				}
				testkit.Within(t, time.Minute, "those of the stop arrive", func() bool { return receiver.count(`"peer_disconnected"`) >= 2 })
			})
		})
	}
}
