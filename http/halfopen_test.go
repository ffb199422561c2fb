package httpapi_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	pb "github.com/fjord-media/fjord/proto"
)

// TestHalfOpenSocketMakesRoom: a client whose network went without a word comes
// back with the same token. A client that is there keeps its place.
func TestHalfOpenSocketMakesRoom(t *testing.T) {
	s := startSurface(t, nil)
	id, peer := s.person(t)
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	enter := func() (*websocket.Conn, error) {
		ws, _, err := websocket.Dial(ctx, "ws"+strings.TrimPrefix(s.URL, "http")+"/socket/peer/websocket", nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ws.CloseNow() })
		text := s.tokens.Sign(token.Claims{Room: string(id), Peer: peer}, time.Now())
		auth, _ := proto.Marshal(&pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: text}}})
		if err := ws.Write(ctx, websocket.MessageBinary, auth); err != nil {
			t.Fatal(err)
		}
		_, _, err = ws.Read(ctx)
		return ws, err
	}
	if _, err := enter(); err != nil { // and is not heard of again: who does not read answers no ping
		t.Fatal(err)
	}
	second, err := enter()
	if err != nil {
		t.Fatalf("the second socket: %v", err)
	}
	alive := second.CloseRead(ctx)
	if _, err := enter(); websocket.CloseStatus(err) != websocket.StatusNormalClosure || !strings.Contains(err.Error(), "peer already connected") {
		t.Errorf("a third socket, while the second is alive: %v", err)
	}
	if alive.Err() != nil {
		t.Error("the second socket has ended")
	}
}
