package httpapi_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
)

// TestNodeRooms: a request about another node's room is answered with that node's address
// and signature, and rooms that are not known are not none.
func TestNodeRooms(t *testing.T) {
	s := startSurface(t, nil)
	api := surfaceAPI(s, func(o *httpapi.Options) { o.Nodes, o.PeersDisabled = nodes{s}, true }) // here, not there
	newRoom(t, s, room.Config{RoomID: "r"})
	for _, c := range []struct{ method, path, body, want string }{
		{http.MethodGet, "/cluster/room", "", `{"node":"failing","address":"","rooms":null}`},
		{http.MethodGet, "/cluster/room", "", `{"node":"other","address":"other.test","rooms":[{`},
		{http.MethodPost, "/cluster/nodes/other/room/r/peer", `{"type":"webrtc"}`, `"peer_websocket_url":"other.test/socket/peer/websocket","token":"signed by other"`},
		{http.MethodPost, "/cluster/nodes/other/room/r/invitation", "", `"url":"http://other.test/call#signed-by-other"`},
		{http.MethodPost, "/cluster/nodes/original/room/r/invitation", "", "has no page for calls"},
		{http.MethodDelete, "/cluster/nodes/away/room/r", "", "Node away is not linked"},
	} {
		body, err := io.ReadAll(drive(t, api, c.method, c.path, c.body).Body)
		if err != nil || !strings.Contains(string(body), c.want) {
			t.Errorf("%s %s: %s %v", c.method, c.path, body, err)
		}
	}
}
