package mixed

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	pb "github.com/fjord-media/fjord/proto"
)

// account is a peer as POST …/peer answers it.
type account struct{ peer, token, url string }

// addPeer adds a peer through a node.
func addPeer(t testing.TB, f *testkit.Fjord, room string) account {
	t.Helper()
	status, body, err := f.Do(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc","options":{}}`)
	var answer struct {
		Data struct {
			Token string
			URL   string `json:"peer_websocket_url"`
			Peer  struct{ ID string }
		}
	}
	if err != nil || status != http.StatusCreated || json.Unmarshal([]byte(body), &answer) != nil {
		t.Fatalf("add a peer: %d %s %v", status, body, err)
	}
	return account{answer.Data.Peer.ID, answer.Data.Token, answer.Data.URL}
}

// enter opens a peer socket of a node with a token: nil, or how it was closed.
func enter(t testing.TB, f *testkit.Fjord, token string) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	t.Cleanup(cancel)
	ws, _, err := websocket.Dial(ctx, "ws"+strings.TrimPrefix(f.API, "http")+"/socket/peer/websocket", nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ws.CloseNow() })
	b, err := proto.Marshal(&pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: token}}})
	if err == nil {
		err = ws.Write(ctx, websocket.MessageBinary, b)
	}
	if err == nil {
		_, b, err = ws.Read(ctx)
	}
	if err == nil && string(b) != "\x0a\x00" {
		t.Fatalf("the peer's socket says %x", b)
	}
	return err
}
