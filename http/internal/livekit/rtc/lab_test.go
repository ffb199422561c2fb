package rtc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/sockets"
	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/silentmedia"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

var testKeys = auth.Keys{Configured: []auth.Key{{Name: "key", Secret: "secret"}}}

// tokenOf is for the room "r", and a minute old. grants and claims begin with a comma.
func tokenOf(identity, grants, claims string) string {
	return testkit.SignJWT("secret", `{"alg":"HS256"}`, fmt.Sprintf(`{"iss":"key","sub":%q,"nbf":%d,"exp":4e9,"video":{"roomJoin":true,"room":"r"%s}%s}`,
		identity, time.Now().Unix()-60, grants, claims))
}

// media stands for the dialect. It responds to a Hello with a profile, and passes all frames to the test.
type media struct {
	silentmedia.Room
	silentmedia.Peer
	frames chan livekit.Inbound
	send   func([]byte)
}

func (m *media) NewRoom(roomactor.MediaRoomOptions) (roomactor.MediaRoom, error) { return m, nil }
func (m *media) AddPeer(roomactor.MediaPeerOptions) (roomactor.MediaPeer, error) {
	return &media{frames: m.frames}, nil
}
func (m *media) Attach(send func([]byte))   { m.send = send }
func (m *media) Reattach(send func([]byte)) { m.send = send }
func (m *media) Resumable() bool            { return true }
func (m *media) Silence() time.Duration     { return 0 }
func (m *media) Close()                     {}

func (m *media) Receive(frame []byte) error {
	in, err := livekit.DecodeInbound(frame)
	if h := in.Hello; h != nil {
		h.Profile.Permission = h.Permission
		m.send(livekit.EncodeProfile(h.Profile))
	}
	m.frames <- in
	return err
}

// lab has real rooms and websockets.
type lab struct {
	*roomactor.Local
	t        *testing.T
	ctx      context.Context
	handler  *Handler
	url      string
	frames   chan livekit.Inbound
	sink     atomic.Pointer[sink] // of the latest join
	joinTime atomic.Int64         // that the latest join was given
	draining atomic.Bool
	removals admit.Revocations[string]
}

func (l *lab) Join(ctx context.Context, id room.ID, peer string, s room.PeerSink) (room.PeerSession, error) {
	if l.draining.Load() && !admit.TicketOf(s).Finishes {
		return nil, room.ErrDraining
	}
	if deadline, ok := ctx.Deadline(); ok {
		l.joinTime.Store(int64(time.Until(deadline)))
	}
	l.sink.Store(s.(*sink))
	return l.Local.Join(ctx, id, peer, s)
}

func (l *lab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func start(t *testing.T, autoCreate bool) *lab {
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), 3*wait.Timeout)
	l, text := &lab{t: t, ctx: ctx, frames: make(chan livekit.Inbound, 100)}, &logtest.Buffer{}
	system, err := actor.Start(ctx, "rtc", nil)
	l.must(err)
	l.Local = roomactor.NewLocal(roomactor.LocalOptions{System: system, Media: &media{frames: l.frames}, Events: func(e room.Event) {
		if deleted, _ := e.(room.PeerDeleted); deleted.Requested {
			l.removals.Add(deleted.Peer, 1)
		}
	}})
	_, err = system.Supervise(l.SupervisorSpec())
	l.must(err)
	log := slog.New(slog.NewTextHandler(text, nil))
	l.handler = &Handler{
		Keys: testKeys, Sockets: sockets.New(ctx, sockets.Options{Logger: log}), Draining: l.draining.Load, Log: log, Refusals: logx.NewRepeats(log),
		Admission: Admission{
			Rooms: rooms.Rooms{Service: l}, AutoCreate: autoCreate, Deletions: &admit.Deletions{},
			Removed: func(_ room.ID, peer string) bool { return l.removals.Until(peer) != 0 },
		},
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { l.handler.Route(r)(w, r) }))
	l.url = server.URL
	t.Cleanup(func() {
		defer cancel()
		server.Close()
		l.must(errors.Join(l.handler.Sockets.Close(ctx), l.StopAll(ctx, false), system.Stop(ctx)))
		if strings.Contains(text.String(), "eyJ") {
			t.Errorf("a token is in the log:\n%s", text)
		}
	})
	return l
}

func (l *lab) peers() []room.Peer {
	r, _ := l.Get(l.ctx, "r")
	return r.Peers
}

// responds checks a request that does not become a websocket.
func (l *lab) responds(path string, status int, text string) {
	l.t.Helper()
	_, r, err := websocket.Dial(l.ctx, l.url+path, nil)
	if err == nil || r == nil {
		l.t.Fatalf("want %d %s, got %v", status, text, err)
	}
	body, _ := io.ReadAll(r.Body)
	if r.StatusCode != status || !strings.Contains(string(body), text) || r.Header.Get("Access-Control-Allow-Origin") != "*" {
		l.t.Errorf("%.14s: %d %s %v, want %d %s", path, r.StatusCode, body, r.Header, status, text)
	}
}

func (l *lab) refuses(token string, status int, text string) {
	l.t.Helper()
	l.responds("/rtc?access_token="+token, status, text)
	l.responds("/rtc/validate?access_token="+token, status, text)
}

type participant struct {
	*lab
	ws    *websocket.Conn
	hello *livekit.Hello
	token string // the refresh token
}

func (l *lab) dial(token string) *participant {
	l.t.Helper()
	ws, _, err := websocket.Dial(l.ctx, l.url+"/rtc?access_token="+token, &websocket.DialOptions{HTTPHeader: http.Header{"Origin": {"https://app.example"}}})
	l.must(err)
	l.t.Cleanup(func() { _ = ws.CloseNow() })
	return &participant{lab: l, ws: ws}
}

func (l *lab) enter(token string) *participant {
	l.t.Helper()
	p := l.dial(token)
	p.token, p.hello = p.read().GetRefreshToken(), l.frame().Hello
	return p
}

func (l *lab) frame() livekit.Inbound { return wait.Receive(l.t, "a frame", l.frames) }

func (p *participant) resumption() string { return p.token + "&reconnect=1&sid=" + p.hello.Profile.SID }

func (p *participant) read() *lkpb.SignalResponse {
	p.t.Helper()
	_, data, err := p.ws.Read(p.ctx)
	r := &lkpb.SignalResponse{}
	p.must(errors.Join(err, proto.Unmarshal(data, r)))
	return r
}

func (p *participant) ping() {
	p.must(p.ws.Write(p.ctx, websocket.MessageBinary, encode(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Ping{}})))
}

func (p *participant) isTold(want string) {
	p.t.Helper()
	if leave := p.read().GetLeave(); fmt.Sprint(leave.GetReason(), leave.GetAction()) != want {
		p.t.Errorf("got leave %v, want %s", leave, want)
	}
}

func (p *participant) closes(code websocket.StatusCode) {
	p.t.Helper()
	if _, _, err := p.ws.Read(p.ctx); websocket.CloseStatus(err) != code {
		p.t.Errorf("got %v, want %v", err, code)
	}
}
