package mixed

// The lab for the tests of projects.

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	pb "github.com/fjord-media/fjord/proto"
)

// clinicLab has the clients of meetingsLab, and servers with default settings for projects.
type clinicLab struct{ *meetingsLab }

type clinic struct {
	ID, Name, WebhookSecret string
	Key                     clinicKey
}

type clinicKey struct{ ID, Secret string }

func withClinics(t *testing.T, nodes int, mode string, test func(*testing.T, *clinicLab)) {
	t.Helper()
	env := map[string]string{
		"FJ_JOIN_KEY": "", "FJ_LIVEKIT_KEYS": "", "FJ_LIVEKIT_WEBHOOK_URL": "", "FJ_WEBHOOK_ALLOW": "", "FJ_MIN_FREE_DISK": "1",
		"FJ_REQUIRE_SIGNED_URLS": "true", "FJ_COMPONENTS_USED": "sip recording hls file",
	}
	withServices(t, nodes, mode, env, func(t *testing.T, services *serviceLab) {
		l := &clinicLab{&meetingsLab{serviceLab: services, random: rand.New(rand.NewPCG(1, 147)), began: time.Now(), probes: []int{0}}}
		t.Cleanup(l.tasks.Wait)
		test(t, l)
	})
}

func (l *clinicLab) node(i int) *spanlab.Node { return l.Nodes[i%len(l.Nodes)] }

func (l *clinicLab) addClinic(name, settings string) (c clinic) {
	l.t.Helper()
	l.node(0).Request(http.MethodPost, "/project", fmt.Sprintf(`{"name":%q%s}`, name, settings), &c)
	return c
}

// addKey takes the path of a project, or "" for the whole server.
func (l *clinicLab) addKey(below, fields string) (k clinicKey) {
	l.t.Helper()
	l.node(0).Request(http.MethodPost, below+"/key", fields, &k)
	return k
}

func (c clinic) path() string { return "/project/" + c.ID }

// send is expect with a key. It takes a request such as "POST /room {}".
func (l *clinicLab) send(n *spanlab.Node, k clinicKey, request string, want int, parts ...string) string {
	l.t.Helper()
	fields := append(strings.SplitN(request, " ", 3), "")
	return l.expect(n.As(k.Secret), apiRequest{fields[0], fields[1], fields[2]}, want, parts...)
}

func (k clinicKey) sign(claims string) string {
	return testkit.SignJWT(k.Secret, `{"alg":"HS256"}`, fmt.Sprintf(`{"iss":%q,"iat":%d,"exp":4e9,%s}`, k.ID, time.Now().Unix(), claims))
}

// enter uses a join token, which creates the room if the servers let it.
func (l *clinicLab) enter(n *spanlab.Node, k clinicKey, room, who string) attempt {
	return l.dialWebsocket(n, &attendee{name: who, token: k.sign(fmt.Sprintf(`"room":%q,"sub":%q,"create":true`, room, who))})
}

func (l *clinicLab) mustEnter(n *spanlab.Node, k clinicKey, room, who string) *meetingClient {
	l.t.Helper()
	a := l.enter(n, k, room, who)
	if a.client == nil {
		l.t.Fatalf("%s cannot enter %s at %s: %s", who, room, n.Name, a.detail)
	}
	return a.client
}

func (l *clinicLab) expectRefusal(a attempt, cause string) {
	l.t.Helper()
	if a.client != nil || !strings.Contains(a.detail, cause) {
		l.t.Errorf("the attempt has the result %q, want a refusal with %q", a.detail, cause)
	}
}

// overheard is all that a backend has got, as text.
type overheard struct {
	mu   sync.Mutex
	text string
}

func (o *overheard) add(text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text += text + "\n"
}

func (o *overheard) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text
}

// listen subscribes a server websocket to every type of event. The text ends with the reason of a close.
func (l *clinicLab) listen(n *spanlab.Node, k clinicKey) *overheard {
	l.t.Helper()
	ws, _, err := websocket.Dial(l.t.Context(), "ws://"+n.Address+"/socket/server/websocket", &websocket.DialOptions{HTTPClient: n.Client()})
	l.must(err)
	ws.SetReadLimit(-1)

	messages := []*pb.ServerMessage{{Content: &pb.ServerMessage_AuthRequest_{AuthRequest: &pb.ServerMessage_AuthRequest{Token: k.Secret}}}}
	for number := range pb.ServerMessage_EventType_name {
		if number != 0 {
			request := &pb.ServerMessage_SubscribeRequest{EventType: pb.ServerMessage_EventType(number)}
			messages = append(messages, &pb.ServerMessage{Content: &pb.ServerMessage_SubscribeRequest_{SubscribeRequest: request}})
		}
	}
	for _, m := range messages {
		frame, _ := proto.Marshal(m)                                // its texts are UTF-8
		_ = ws.Write(l.t.Context(), websocket.MessageBinary, frame) // the read reports the close reason
	}

	heard := &overheard{}
	l.tasks.Go(func() { heard.add(fmt.Sprint(readEvents(l.t.Context(), ws, heard))) })
	time.Sleep(settleTime)
	return heard
}

func readEvents(ctx context.Context, ws *websocket.Conn, into *overheard) error {
	for {
		var m pb.ServerMessage
		_, frame, err := ws.Read(ctx)
		if err == nil {
			err = proto.Unmarshal(frame, &m)
		}
		if err != nil {
			return err
		}
		into.add(protojson.Format(&m))
	}
}

type usedMinutes struct {
	ParticipantMinutes, RecordedMinutes float64
	MissingNodes                        []string
}

func (l *clinicLab) usageOf(n *spanlab.Node, c clinic) (u usedMinutes) {
	l.t.Helper()
	n.Request(http.MethodGet, "/usage?project="+c.ID, "", &u)
	return u
}

// openTalk creates the room "talk", and returns its node.
func (l *clinicLab) openTalk(c clinic) *spanlab.Node {
	l.t.Helper()
	text := l.send(l.node(0), c.Key, `POST /room {"roomId":"talk"}`, http.StatusCreated)
	return l.node(max(0, slices.IndexFunc(l.Nodes, func(n *spanlab.Node) bool { return strings.Contains(text, n.Address) })))
}
