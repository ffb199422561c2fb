package rest_test

import (
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// highestMB is the most memory that a process has had in RAM.
func highestMB(t *testing.T, pid int) int {
	t.Helper()
	for line := range strings.Lines(readProc(t, pid, "status")) {
		if rest, ok := strings.CutPrefix(line, "VmHWM:"); ok {
			kB, err := strconv.Atoi(strings.Fields(rest)[0])
			if err != nil {
				t.Fatal(err)
			}
			return kB / 1024
		}
	}
	t.Fatal("no VmHWM")
	return 0
}

// TestBodiesMemory: JSON that would take a gigabyte when decoded costs the node next to
// nothing, whether its sender has the token or not.
func TestBodiesMemory(t *testing.T) {
	f := testkit.StartFjord(t, testkit.FjordOptions{}).WaitUp(t)
	before := highestMB(t, f.Pid)
	body := `{"a":[` + strings.Repeat("{},", 2_666_000) + "{}]}"
	client := &http.Client{Timeout: time.Minute}
	defer client.CloseIdleConnections()
	for _, c := range []struct {
		authorization string
		status, mayMB int
	}{{"", 401, 40}, {"Bearer wrong", 401, 40}, {"Bearer " + testkit.Token, 413, 200}} {
		var senders sync.WaitGroup
		for range 3 {
			senders.Go(func() {
				if err := post(client, f.API+"/room", c.authorization, body, c.status); err != nil {
					t.Error(err)
				}
			})
		}
		senders.Wait()
		if now := highestMB(t, f.Pid); now > before+c.mayMB {
			t.Errorf("three bodies of 8 MB with authorization %q: from %d to %d MB", c.authorization, before, now)
		}
	}
}

func post(client *http.Client, url, authorization, body string, status int) error {
	r, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	if authorization != "" {
		r.Header.Set("Authorization", authorization)
	}
	answer, err := client.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != status {
		return fmt.Errorf("status %d, want %d: %s, %w", answer.StatusCode, status, text, err)
	}
	return nil
}
