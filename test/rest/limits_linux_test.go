package rest_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/testkit"
)

// A node that kept these ids and URLs would need more memory than it may allocate.
func TestLongRoomFieldsUnderAMemoryCap(t *testing.T) {
	f := testkit.StartFjord(t, testkit.FjordOptions{}).WaitUp(t)
	const limit = 256 << 20
	if err := unix.Prlimit(f.Pid, unix.RLIMIT_DATA, &unix.Rlimit{Cur: limit, Max: limit}, nil); err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Timeout: time.Minute}
	defer client.CloseIdleConnections()
	long := strings.Repeat("x", 7_000_000)
	for i := range 6 {
		for _, format := range []string{`{"roomId":"%d%s"}`, `{"webhookUrl":"http://127.0.0.1:1/%d%s"}`} {
			if err := post(client, f.API+"/room", "Bearer "+testkit.Token, fmt.Sprintf(format, i, long), http.StatusBadRequest); err != nil {
				t.Fatalf("%.300v", err)
			}
		}
	}
	f.MustPostRoom(t, "")
}
