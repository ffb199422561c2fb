//go:build linux

package listener

import (
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// TestSystemKeepsLittleForClients: who asks for a large file and reads nothing of it
// has the system hold no more than some hundred KB.
func TestSystemKeepsLittleForClients(t *testing.T) {
	t.Parallel()
	const most = 1 << 20
	taken := make(chan int, 1) // one answer
	address := startFronts(t, false, func(l *limits) { l.take = 500 * time.Millisecond }, func(w http.ResponseWriter, _ *http.Request) {
		block, sum := make([]byte, 16<<10), 0
		for {
			n, err := w.Write(block)
			if sum += n; err != nil {
				break
			}
		}
		taken <- sum
	})
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if err := conn.(*net.TCPConn).SetReadBuffer(64 << 10); err != nil { // what the client holds is not meant
		t.Fatal(err)
	}
	if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: x\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	select {
	case n := <-taken:
		t.Logf("%d bytes", n)
		if n > most {
			t.Errorf("%d bytes wait for a client that reads nothing, want at most %d", n, most)
		}
	case <-time.After(wait.Timeout):
		t.Fatal("the answer goes on")
	}
}
