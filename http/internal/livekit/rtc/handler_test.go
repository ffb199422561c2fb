package rtc

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func TestRefusals(t *testing.T) {
	l, token := start(t, false), tokenOf("ana", "", "")
	l.refuses("", 401, "access_token")
	l.refuses(token+"x", 401, "signature")
	l.refuses(tokenOf("ana", `,"roomJoin":false`, ""), 401, "roomJoin")
	l.refuses(tokenOf("", "", ""), 400, "identity")
	l.refuses(tokenOf("ana", "", `,"name":"`+strings.Repeat("x", 257)+`"`), 400, "name")
	l.refuses(tokenOf("ana", `,"roomCreate":true`, `,"roomConfig":{"egress":{}}`), 400, "egress")
	l.refuses(token+"&join_request=!", 400, "join_request")
	l.refuses(token+"&join_request="+wrap(&lkpb.JoinRequest{Metadata: "mine"}), 401, "canUpdateOwnMetadata")
	l.refuses(token, 404, "requested room does not exist")
	l.responds("/rtc/v1/validate?access_token="+token, 400, "join_request")
	l.responds("/", 200, "OK")

	creator := tokenOf("ana", `,"roomCreate":true`, "")
	if l.responds("/rtc/validate?access_token="+creator, 200, "success"); l.Has("r") {
		t.Error("validate has created the room")
	}
	p := l.enter(creator)
	l.draining.Store(true)
	l.responds("/rtc?access_token="+p.resumption(), 503, "connect again")
}

// The request is that of nginx without proxy_http_version.
func TestUpgradeOverHTTP10(t *testing.T) {
	l := start(t, true)
	conn, err := new(net.Dialer).DialContext(l.ctx, "tcp", strings.TrimPrefix(l.url, "http://"))
	l.must(err)
	defer conn.Close()
	l.must(conn.SetDeadline(time.Now().Add(wait.Timeout)))
	_, err = fmt.Fprintf(conn, "GET /rtc?access_token=%s HTTP/1.0\r\nHost: proxy\r\nUpgrade: websocket\r\nConnection: upgrade\r\n"+
		"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n", tokenOf("ana", "", ""))
	l.must(err)
	in := bufio.NewReader(conn)
	r, err := http.ReadResponse(in, nil)
	l.must(err)
	defer r.Body.Close()
	if r.StatusCode != http.StatusSwitchingProtocols || !strings.EqualFold(r.Header.Get("Connection"), "upgrade") {
		t.Fatalf("%s %v", r.Status, r.Header)
	}
	const binaryFrame = 0x82
	if first, err := in.ReadByte(); err != nil || first != binaryFrame {
		t.Errorf("the websocket begins with %#x: %v", first, err)
	}
}

func TestLatestJoinDecidesTheGrants(t *testing.T) {
	l := start(t, true)
	_, err := l.Create(l.ctx, room.Config{RoomID: "r", MaxPeers: new(1)})
	l.must(err)
	_, err = l.AddPeer(l.ctx, "r", room.PeerConfig{Identity: room.Identity{Subject: "ana", Attributes: `{"role":"host"}`}})
	l.must(err)
	before := l.enter(tokenOf("ana", "", ""))
	if got := l.peers()[0].Identity.Attributes; got != `{"livekitKind":"standard","role":"host"}` {
		t.Errorf("attributes %s", got)
	}
	for _, grants := range []string{`,"canPublish":false`, "", `,"hidden":true`, ""} {
		next := l.enter(tokenOf("ana", grants, ""))
		before.isTold("DUPLICATE_IDENTITY DISCONNECT")
		l.dial(before.resumption()).isTold("STATE_MISMATCH RECONNECT")
		if next.ping(); l.frame().Number != 1 {
			t.Error("the resume of a replaced client has reached the dialect")
		}
		all := l.peers()
		if len(all) != 1 || all[0].Permissions.Effective().PublishAudio != (grants == "") || all[0].Identity.Hidden != strings.Contains(grants, "hidden") {
			t.Errorf("%s: %+v", grants, all)
		}
		before = next
	}
	l.must(l.Moderate(l.ctx, "r", room.SetPermissions{Peer: l.peers()[0].ID, Permissions: room.Publishing(false)}))
	if l.enter(tokenOf("ana", "", "")); l.peers()[0].Permissions.Effective().PublishAudio {
		t.Error("an older token has undone the backend's restriction")
	}
}

func TestOnlyLeaveFreesThePlace(t *testing.T) {
	l := start(t, true)
	ana := l.enter(tokenOf("ana", "", `,"roomConfig":{"max_participants":1}`))
	l.must(ana.ws.Close(websocket.StatusNormalClosure, ""))
	l.refuses(tokenOf("bo", "", ""), 403, "room is full")
	ana = l.enter(ana.resumption())
	l.must(ana.ws.Write(l.ctx, websocket.MessageBinary, encode(&lkpb.SignalRequest{Message: &lkpb.SignalRequest_Leave{Leave: &lkpb.LeaveRequest{}}})))
	ana.isTold("CLIENT_INITIATED DISCONNECT")
	ana.closes(websocket.StatusNormalClosure)
	wait.For(t, "the peer is disconnected", func() bool { return l.peers()[0].Status == room.Disconnected })
	l.dial(ana.resumption()).isTold("STATE_MISMATCH RECONNECT")
	l.enter(tokenOf("bo", "", ""))
}

func TestLeaveGetsAResponseWithItsReason(t *testing.T) {
	l := start(t, true)
	for reason, want := range map[lkpb.DisconnectReason]string{
		lkpb.DisconnectReason_USER_REJECTED: "USER_REJECTED DISCONNECT",
		lkpb.DisconnectReason_ROOM_DELETED:  "CLIENT_INITIATED DISCONNECT",
	} {
		p := l.enter(tokenOf(reason.String(), "", "") + "&sdk=flutter")
		request := &lkpb.SignalRequest{Message: &lkpb.SignalRequest_Leave{Leave: &lkpb.LeaveRequest{Reason: reason}}}
		l.must(p.ws.Write(l.ctx, websocket.MessageBinary, encode(request)))

		p.isTold(want)
		p.closes(websocket.StatusNormalClosure)
	}
}

func TestDependentParticipantsTakeNoPlace(t *testing.T) {
	l := start(t, true)
	l.enter(tokenOf("bot", `,"agent":true`, `,"roomConfig":{"max_participants":1}`))
	l.enter(tokenOf("recorder", `,"recorder":true`, ""))
	l.enter(tokenOf("egress", "", `,"kind":"egress"`))
	l.enter(tokenOf("ana", "", ""))
	l.enter(tokenOf("agent", "", `,"kind":"agent"`))
	l.refuses(tokenOf("bo", "", ""), 403, "room is full")
}

func TestLatestJoinDecidesWhoIsDependent(t *testing.T) {
	l := start(t, true)
	for _, grant := range []string{`,"agent":true`, "", `,"recorder":true`} {
		l.enter(tokenOf("ana", grant, ""))
		if got := rooms.OfPeer(&l.peers()[0]).Dependent(); got != (grant != "") {
			t.Errorf("with %q, dependent is %t", grant, got)
		}
	}
}

func TestMuteAllLeavesAgentsOut(t *testing.T) {
	l := start(t, true)
	l.enter(tokenOf("ana", "", ""))
	l.enter(tokenOf("agent", "", `,"kind":"agent"`))
	r, err := l.Get(l.ctx, "r")
	l.must(err)
	plan, err := room.HostAction{Command: admit.Command{Tool: admit.MuteAll}}.Plan(r, 1)
	if err != nil || len(plan.Audio) != 1 || plan.Audio[0] != r.Peers[0].ID {
		t.Errorf("it mutes %v of %+v: %v", plan.Audio, r.Peers, err)
	}
}

func TestRemovalAndDeletion(t *testing.T) {
	l := start(t, true)
	ana := l.enter(tokenOf("ana", "", ""))
	l.must(l.DeletePeer(l.ctx, "r", l.peers()[0].ID))
	ana.isTold("PARTICIPANT_REMOVED DISCONNECT")
	ana.closes(websocket.StatusNormalClosure)
	l.dial(ana.resumption()).isTold("PARTICIPANT_REMOVED DISCONNECT")
	l.refuses(tokenOf("ana", "", ""), 401, "removed")

	ana = l.enter(tokenOf("ana", "", `,"nbf":0`))
	l.must(l.Delete(l.ctx, "r"))
	ana.isTold("ROOM_DELETED DISCONNECT")
	if l.dial(ana.resumption()).isTold("STATE_MISMATCH RECONNECT"); l.Has("r") {
		t.Error("a resume has created the room")
	}
	l.handler.Admission.Deletions.Add("r", time.Now().UnixMilli()+1)
	l.dial(ana.resumption()).isTold("ROOM_DELETED DISCONNECT")
	l.refuses(ana.token, 401, "deleted")
}

func TestLockAndWaitingRoom(t *testing.T) {
	l := start(t, true)
	configure := func(locked, waiting int) error {
		return l.Moderate(l.ctx, "r", room.HostAction{Command: admit.Command{Tool: admit.Configure, Settings: map[string]int{admit.Locked: locked, admit.WaitingRoom: waiting}}})
	}
	ana := l.enter(tokenOf("ana", "", ""))
	l.must(configure(1, 0))
	l.refuses(tokenOf("bo", "", ""), 403, "locked")
	l.enter(ana.token)
	l.must(configure(0, 1))
	l.responds("/rtc/validate?access_token="+tokenOf("bo", "", ""), 503, "waiting")
	go wait.Poll(func() bool {
		return l.Moderate(l.ctx, "r", room.HostAction{Command: admit.Command{Tool: admit.Admit, Target: "bo"}}) == nil
	})
	l.enter(tokenOf("bo", "", ""))
}

func TestWebsocketOutlastsAMove(t *testing.T) {
	l := start(t, true)
	p := l.enter(tokenOf("ana", "", "") + "&join_request=" + wrap(&lkpb.JoinRequest{}))
	p.ping()
	l.frame()
	l.sink.Load().Close(1012, "Moved")
	if h := l.frame().Hello; p.hello.Continues || !h.Continues || !h.OneConnection || h.Profile.SID != p.hello.Profile.SID || p.read().GetRefreshToken() == "" {
		t.Errorf("%+v after %+v", h, p.hello)
	}
	p.ping()
	if repeated, next := l.frame().Number, l.frame().Number; repeated != 1 || next != 2 {
		t.Errorf("requests %d and %d", repeated, next)
	}
	l.draining.Store(true)
	l.sink.Load().Close(1012, "Moved")
	p.closes(websocket.StatusServiceRestart)
}

func TestRejoinHasTimeForAPause(t *testing.T) {
	l := start(t, true)
	l.enter(tokenOf("ana", "", ""))
	l.sink.Load().Close(1012, "Moved")
	l.frame()

	if given := time.Duration(l.joinTime.Load()); given <= admit.LongestPause || given > retryLimit {
		t.Errorf("it has %v", given)
	}
}

// The websocket of a resume stays open until the SDK has finished that resume.
func TestDrainingNodeForwardsRequestsUntilItCloses(t *testing.T) {
	l := start(t, true)
	first := l.enter(tokenOf("ana", "", ""))
	p := l.dial(first.resumption())
	l.frame()
	p.ping()
	l.frame()
	l.draining.Store(true)
	l.sink.Load().Close(1012, "Moved, connect again")
	if h := l.frame().Hello; h == nil || !h.Continues {
		t.Fatalf("the new media node gets %+v", h)
	}
	if repeated := l.frame().Number; repeated != 1 {
		t.Errorf("request %d is repeated", repeated)
	}
	for {
		if _, _, err := p.ws.Read(l.ctx); err != nil {
			if websocket.CloseStatus(err) != websocket.StatusServiceRestart {
				t.Error(err)
			}
			return
		}
	}
}

func TestDrainingNodeFollowsOnlyOneMove(t *testing.T) {
	l := start(t, true)
	p := l.dial(l.enter(tokenOf("ana", "", "")).resumption())
	l.frame()
	l.draining.Store(true)
	l.sink.Load().Close(1012, "Moved")
	l.frame()

	moved := l.sink.Load()
	moved.Close(1012, "Moved")
	var err error
	for err == nil {
		_, _, err = p.ws.Read(l.ctx)
	}

	if rejoined := l.sink.Load() != moved; rejoined || websocket.CloseStatus(err) != websocket.StatusServiceRestart {
		t.Errorf("it has joined again: %t, and ends with %v", rejoined, err)
	}
}

func TestClientsReturnAfterACrashOrAStop(t *testing.T) {
	l := start(t, true)
	p := l.enter(tokenOf("ana", "", ""))
	l.sink.Load().Close(1011, "Internal server error")
	p.isTold("STATE_MISMATCH RECONNECT")

	p = l.enter(p.token)
	l.sink.Load().Close(1012, "Connection timed out, connect again")
	p.isTold("CONNECTION_TIMEOUT RECONNECT")

	p = l.enter(p.token)
	frame, _ := livekit.EncodeResponse(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_Leave{Leave: &lkpb.LeaveRequest{}}})
	l.sink.Load().Send(frame)
	p.isTold("UNKNOWN_REASON DISCONNECT")
	p.closes(websocket.StatusNormalClosure)

	p = l.enter(p.token)
	l.draining.Store(true)
	l.must(l.StopAll(l.ctx, true))
	p.closes(websocket.StatusServiceRestart)

	l.draining.Store(false)
	l.Drain(false)
	p = l.enter(p.token)
	l.must(l.handler.Sockets.Close(l.ctx))
	p.closes(websocket.StatusGoingAway)
}

func TestAndroidGetsNoCloseFrame(t *testing.T) {
	l := start(t, true)
	p := l.enter(tokenOf("ana", "", "") + "&sdk=android")
	l.draining.Store(true)
	l.sink.Load().Close(1012, "Moved")
	if _, _, err := p.ws.Read(l.ctx); !errors.Is(err, io.EOF) || websocket.CloseStatus(err) != -1 {
		t.Errorf("got %v, want the end of the connection", err)
	}
}

func TestBadMessagesEndTheirConnection(t *testing.T) {
	l := start(t, true)
	for _, c := range []struct {
		kind websocket.MessageType
		size int
		code websocket.StatusCode
	}{{websocket.MessageText, 1, 1007}, {websocket.MessageBinary, 1, 1007}, {websocket.MessageBinary, maxMessage + 1, 1009}} {
		p := l.enter(tokenOf("ana", "", ""))
		l.must(p.ws.Write(l.ctx, c.kind, make([]byte, c.size)))
		p.closes(c.code)
	}
}

func TestRefreshTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, _ := testKeys.Verify(context.Background(), tokenOf("ana", `,"roomAdmin":true`, `,"kind":"agent","metadata":"first","sip":{"admin":true}`))
		first.ExpiresAt.Time = time.Now()
		sent := make(chan []byte, 1)
		r := &refresher{keys: testKeys, first: first, log: slog.New(slog.DiscardHandler), send: func(m []byte) { sent <- m }}
		defer r.stop()
		may := &lkpb.ParticipantPermission{CanPublish: true, CanPublishSources: []lkpb.TrackSource{lkpb.TrackSource_SCREEN_SHARE}}
		for metadata, want := range map[string]string{"new": "new", strings.Repeat("x", livekit.MaxMetadata): "first"} {
			r.update("peer", livekit.Profile{Metadata: metadata, Permission: may})
			for range 5 {
				var m lkpb.SignalResponse
				_ = proto.Unmarshal(<-sent, &m)
				c, err := testKeys.Verify(context.Background(), m.GetRefreshToken())
				if err != nil || c.Metadata != want || c.Kind != "agent" || c.Video.RoomAdmin || c.SIP.Admin || !proto.Equal(c.Video.Permission(), may) || time.Until(c.ExpiresAt.Time) != refreshLife {
					t.Fatalf("%+v %v", c, err)
				}
			}
		}
	})
}

func TestAnOwnNameIsNotTheBackendsAfterAReconnect(t *testing.T) {
	for _, given := range []string{"Ana", ""} {
		first := mustJoinOf(t, tokenOf("ana", "", `,"name":"`+given+`"`))
		renamed, _ := first.profile.WithOwn("The host", "", nil)
		r := &refresher{keys: testKeys, first: first.claims}
		token, err := r.sign(r.claims("peer", renamed))
		if err != nil {
			t.Fatal(err)
		}

		again := mustJoinOf(t, token).profile
		if again.Name != "The host" || again.BackendName() != given {
			t.Errorf("the name is %q, and the backend's %q, want %q", again.Name, again.BackendName(), given)
		}
		if updated, _ := again.With("Anna", "", nil); updated.BackendName() != "Anna" {
			t.Errorf("after an update, the backend's name is %q", updated.BackendName())
		}
	}
}

// See docs/develop/formats.md.
func TestSampleTokenHasTheBackendsName(t *testing.T) {
	claims, err := os.ReadFile("../../../../testdata/formats/given-name-1/claims.json")
	if err != nil {
		t.Fatal(err)
	}

	p := mustJoinOf(t, testkit.SignJWT("secret", `{"alg":"HS256"}`, string(claims))).profile
	if p.Name != "The host" || p.BackendName() != "Ana" {
		t.Errorf("the name is %q, and the backend's %q", p.Name, p.BackendName())
	}
}

func TestRecentRequestsAreBounded(t *testing.T) {
	var r requests
	now := time.Now()
	for i := range 4 * maxRecent {
		if r.add(make([]byte, 4*i), now); len(r.list) > maxRecent || r.bytes > maxRecentBytes {
			t.Fatalf("%d requests with %d bytes", len(r.list), r.bytes)
		}
	}
	if frame := r.add(nil, now.Add(time.Minute)); r.bytes != len(frame) {
		t.Errorf("%d bytes are kept after a minute", r.bytes)
	}
}
