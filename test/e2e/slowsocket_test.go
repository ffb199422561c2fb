//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
)

// TestServerThatStopsReading: a backend that hangs for a while finds whole notifications
// afterwards, and then why there are no more.
func TestServerThatStopsReading(t *testing.T) {
	node := testkit.StartFjord(t, testkit.FjordOptions{}).WaitUp(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	narrow := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return conn, conn.(*net.TCPConn).SetReadBuffer(16 << 10)
	}}}
	ws, _, err := websocket.Dial(ctx, strings.Replace(node.API, "http", "ws", 1)+"/socket/server/websocket", &websocket.DialOptions{HTTPClient: narrow})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = ws.CloseNow() }()
	auth := append([]byte{0x3a, byte(2 + len(testkit.Token)), 0x0a, byte(len(testkit.Token))}, testkit.Token...)
	for _, message := range [][]byte{auth, {0x42, 2, 8, 1}} { // an AuthRequest, and a SubscribeRequest for notifications
		if err := ws.Write(ctx, websocket.MessageBinary, message); err != nil {
			t.Fatal(err)
		}
		if _, _, err := ws.Read(ctx); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 1600 { // more than the system holds for a client
		node.MustPostRoom(t, fmt.Sprintf(`{"roomId":"%d-%s"}`, i, strings.Repeat("x", 250)))
	}
	node.WaitLog(t, 30*time.Second, "server WebSocket was closed because its client does not read")
	read := 0
	for ; err == nil; read++ {
		_, _, err = ws.Read(ctx)
	}
	var end websocket.CloseError
	if !errors.As(err, &end) || end.Code != websocket.StatusTryAgainLater || end.Reason != "slow consumer" {
		t.Errorf("after %d notifications: %v", read-1, err)
	}
	t.Logf("%d notifications, then %v", read-1, err)
}
