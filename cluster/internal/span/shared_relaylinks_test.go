package span

import (
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/replica"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/sfu"
)

const linkSilence = 3 * time.Second

// silentRelay has a link to node b that is up, and has carried nothing for linkSilence.
type silentRelay struct{ Relay }

func (silentRelay) Trunks() []sfu.TrunkStatus {
	return []sfu.TrunkStatus{{Node: "b", Up: true, Silence: linkSilence}}
}

// judgeSilentLink returns whether a silentRelay counts against node b, whose heartbeats arrive, and when b is cut off.
func judgeSilentLink() (silent bool, cutOffIn time.Duration) {
	s, now := wire(Options{Relay: silentRelay{}}), time.Now()
	s.members.byName["b"], s.members.heard[nodeB] = &member{node: nodeB, heardAt: now}, replica.Member{}

	s.media.watchRelayLinks(now)
	return s.relayLinkSilent(nodeB), s.members.cutOffAt[nodeB].Sub(now)
}

func TestSilenceOfARelayLinkCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if silent, cutOffIn := judgeSilentLink(); !silent || cutOffIn != relayLinkWait-linkSilence {
			t.Errorf("silent: %t, cut off in %v", silent, cutOffIn)
		}
	})
}

// Simulated time has no pauses, so this test stops a process.
func TestOwnPauseIsNoSilenceOfARelayLink(t *testing.T) {
	const child, pause = "FJORD_TEST_PAUSED", 1200 * time.Millisecond
	if os.Getenv(child) != "" {
		continued := make(chan os.Signal, 1)
		signal.Notify(continued, syscall.SIGCONT)
		fmt.Println("waits")
		<-continued

		if silent, cutOffIn := judgeSilentLink(); silent || cutOffIn != pausedWait {
			t.Errorf("silent: %t, cut off in %v", silent, cutOffIn)
		}
		return
	}

	p := testkit.Start(t, testkit.Command{Path: os.Args[0], Args: []string{"-test.run=^" + t.Name() + "$"}, Env: []string{child + "=1"}})
	p.WaitLog(t, wait.Timeout, "waits")
	p.Signal(t, syscall.SIGSTOP)
	time.Sleep(pause)
	p.Signal(t, syscall.SIGCONT)

	p.WaitLog(t, wait.Timeout, "PASS|FAIL")
	if strings.Contains(p.Log(), "FAIL") {
		t.Error(p.Log())
	}
}
