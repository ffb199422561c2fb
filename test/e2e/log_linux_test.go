//go:build e2e

package e2e

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestUnreadLog: a node whose standard output nobody reads (a stopped terminal,
// a log collector that hangs) serves and stops as ever, and keeps the lines.
func TestUnreadLog(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	// For reading and writing: such an open waits for nobody.
	log, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = log.Close() }()
	if _, err := unix.FcntlInt(log.Fd(), unix.F_SETPIPE_SZ, 4096); err != nil {
		t.Fatal(err)
	}
	start := func() *testkit.Fjord {
		return testkit.StartFjord(t, testkit.FjordOptions{Under: []string{"sh", "-c", `exec "$0" "$@" >` + path}}).WaitUp(t)
	}

	f := start()
	const rooms = 100 // about 200 bytes of log each
	for i := range rooms {
		if _, err := f.PostRoom(fmt.Sprintf(`{"roomId": "room%d"}`, i)); err != nil {
			t.Fatalf("room %d: %v", i, err)
		}
	}
	text := make(chan string, 1)
	go func() {
		var read strings.Builder
		buffer := make([]byte, 4096)
		for !strings.Contains(read.String(), fmt.Sprintf("room_id=room%d ", rooms-1)) {
			n, err := log.Read(buffer)
			if err != nil && err != io.EOF {
				break
			}
			read.Write(buffer[:n])
		}
		text <- read.String()
	}()
	select {
	case got := <-text:
		for i := range rooms {
			if !strings.Contains(got, fmt.Sprintf("room_id=room%d ", i)) {
				t.Errorf("no line about room%d", i)
			}
		}
	case <-time.After(20 * time.Second):
		t.Error("the log does not go on when it is read again")
	}

	for i := range rooms {
		if _, err := f.PostRoom(fmt.Sprintf(`{"roomId": "more%d"}`, i)); err != nil {
			t.Fatalf("room %d: %v", i, err)
		}
	}
	f.Signal(t, syscall.SIGTERM)
	f.WaitExit(t, 15*time.Second)
}
