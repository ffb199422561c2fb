package mixed

import (
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// The client has authenticated its next websocket, and its media flow, but it is late with its first event.
func TestStopAfterASilentResume(t *testing.T) {
	for name, test := range map[string]struct {
		silence time.Duration
		joins   int
	}{
		"a short silence": {admit.ResumeTime - 600*time.Millisecond, 1},
		"a long silence":  {time.Minute, 2},
	} {
		t.Run(name, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				c := startSlowCall(t, nil)
				client := c.add()
				time.Sleep(time.Second) // for the rounds that the join has caused
				silent := client.PauseAt(sfupeer.Resume)
				client.Reset()
				testkit.Within(t, spanlab.Limit, "the client has another websocket", silent.Reached)
				time.Sleep(100 * time.Millisecond)

				speaks := time.AfterFunc(test.silence, silent.Release)
				began := time.Now()
				c.source.Signal(t, syscall.SIGTERM)
				c.source.WaitExit(t, time.Minute)
				took := time.Since(began)
				t.Log("the stop takes", took)
				if took > admit.ResumeTime+300*time.Millisecond {
					t.Error("the client has delayed the stop")
				}

				if speaks.Stop() {
					silent.Release()
				}
				testkit.Within(t, spanlab.Limit, "the client is at another node", func() bool {
					h := client.History()
					return h.Address != "" && h.Address != c.source.Address
				})
				if h := client.History(); h.Joins != test.joins {
					t.Errorf("want %d joins: %+v", test.joins, h)
				}
				client.Sees("witness")
			})
		})
	}
}
