package rest_test

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	pb "github.com/fjord-media/fjord/proto"
)

func TestDevelopmentTokenBehindAProxy(t *testing.T) {
	t.Parallel()
	ports := testkit.FreePorts(t, 2)
	unset := testkit.StartFjord(t, testkit.FjordOptions{Bare: true, Env: map[string]string{
		"FJ_PORT": strconv.Itoa(ports[0]), "FJ_METRICS_PORT": strconv.Itoa(ports[1]),
	}}).WaitUp(t)
	explicit := testkit.StartFjord(t, testkit.FjordOptions{}).WaitUp(t)
	for _, c := range []struct {
		server  *testkit.Fjord
		client  string
		refused bool
	}{{unset, "127.0.0.1", false}, {unset, "192.0.2.1", true}, {explicit, "192.168.1.20", false}, {explicit, "192.0.3.9", true}} {
		header := http.Header{"Authorization": {"Bearer " + testkit.Token}, "X-Forwarded-For": {c.client}}
		status, body := listRooms(t, c.server, header)
		if (status != http.StatusOK) != c.refused || strings.Contains(body, "FJ_SERVER_API_TOKEN") != c.refused {
			t.Errorf("REST from %s: %d %s", c.client, status, body)
		}
		err := authenticateServer(t, c.server, header)
		if (err != nil) != c.refused || err != nil && !strings.Contains(err.Error(), "FJ_SERVER_API_TOKEN") {
			t.Errorf("server websocket from %s: %v", c.client, err)
		}
	}
	unset.WaitLog(t, wait.Timeout, `\[warning\] .*only from this machine: set FJ_SERVER_API_TOKEN`)
}

func listRooms(t *testing.T, f *testkit.Fjord, header http.Header) (status int, body string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, f.API+"/room", nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header = header
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(text)
}

func authenticateServer(t *testing.T, f *testkit.Fjord, header http.Header) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, f.API+"/socket/server/websocket", &websocket.DialOptions{HTTPHeader: header})
	if err != nil {
		t.Fatal(err)
	}
	defer ws.CloseNow()
	request, _ := proto.Marshal(&pb.ServerMessage{Content: &pb.ServerMessage_AuthRequest_{AuthRequest: &pb.ServerMessage_AuthRequest{Token: testkit.Token}}})
	if err := ws.Write(ctx, websocket.MessageBinary, request); err != nil {
		t.Fatal(err)
	}
	_, _, err = ws.Read(ctx)
	return err
}
