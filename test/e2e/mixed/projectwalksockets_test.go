package mixed

// Every message of every websocket, with the ids of another project.

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	pb "github.com/fjord-media/fjord/proto"
)

// walkedSocket keeps all frames that it gets.
type walkedSocket struct {
	ws     *websocket.Conn
	heard  overheard
	closed atomic.Bool
}

func (l *clinicLab) dialWalked(n *spanlab.Node, path string) *walkedSocket {
	l.t.Helper()
	ws, _, err := websocket.Dial(l.t.Context(), "ws://"+n.Address+path, &websocket.DialOptions{HTTPClient: n.Client()})
	l.must(err)
	ws.SetReadLimit(-1)

	s := &walkedSocket{ws: ws}
	l.tasks.Go(func() {
		defer s.closed.Store(true)
		for {
			_, frame, err := ws.Read(l.t.Context())
			if err != nil {
				return
			}
			s.heard.add(string(frame))
		}
	})
	return s
}

// deliver reports whether the server has read the messages and continues to read.
func (s *walkedSocket) deliver(messages ...proto.Message) bool {
	ctx, cancel := context.WithTimeout(context.Background(), spanlab.Limit)
	defer cancel()
	for _, m := range messages {
		frame, _ := proto.Marshal(m)                        // its texts are UTF-8
		_ = s.ws.Write(ctx, websocket.MessageBinary, frame) // the ping fails too
	}
	return s.ws.Ping(ctx) == nil
}

// socketProtocol describes a websocket of one project.
type socketProtocol struct {
	// messages has a oneof with all that a client can send.
	messages proto.Message
	// connect returns a new socket, the messages with which a client begins, and its token.
	connect func() (*walkedSocket, []proto.Message, string)
}

func mediaEvent(text string) proto.Message {
	return &pb.PeerMessage{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: &pb.PeerMessage_MediaEvent{Data: text}}}
}

// protocolsOf connects at a node, to a room of a project. Each client has a new identity, and so new budgets.
func (l *clinicLab) protocolsOf(c *walkedClinic, n *spanlab.Node, room string) map[string]socketProtocol {
	key, name, clients := tenantKey(c.Key), strings.TrimPrefix(room, c.ID+"--"), 0
	identity := func() string {
		clients++
		return fmt.Sprint(c.mark, "-", clients)
	}

	return map[string]socketProtocol{
		"worker": {&lkpb.WorkerMessage{}, func() (*walkedSocket, []proto.Message, string) {
			register := &lkpb.WorkerMessage{Message: &lkpb.WorkerMessage_Register{Register: &lkpb.RegisterWorkerRequest{AgentName: "tutor"}}}
			return l.dialWalked(n, "/agent?access_token="+key.sign(`"agent":true`, "")), []proto.Message{register}, ""
		}},
		"LiveKit client": {&lkpb.SignalRequest{}, func() (*walkedSocket, []proto.Message, string) {
			token := key.sign(fmt.Sprintf(`"roomJoin":true,"canUpdateOwnMetadata":true,"room":%q`, name), fmt.Sprintf(`,"sub":%q`, identity()))
			return l.dialWalked(n, "/rtc?protocol=16&access_token="+token), nil, ""
		}},
		"server": {&pb.ServerMessage{}, func() (*walkedSocket, []proto.Message, string) {
			auth := &pb.ServerMessage{Content: &pb.ServerMessage_AuthRequest_{AuthRequest: &pb.ServerMessage_AuthRequest{Token: key.Secret}}}
			return l.dialWalked(n, "/socket/server/websocket"), []proto.Message{auth}, key.Secret
		}},
		"peer": {&pb.PeerMessage{}, func() (*walkedSocket, []proto.Message, string) {
			token := c.Key.sign(fmt.Sprintf(`"room":%q,"sub":%q`, room, identity()))
			auth := &pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: token}}}
			return l.dialWalked(n, "/socket/peer/websocket"), []proto.Message{auth, mediaEvent(`{"type":"connect","data":{"fjordExtensions":true}}`)}, token
		}},
		"agent": {&pb.AgentRequest{}, func() (*walkedSocket, []proto.Message, string) {
			_, token := agentlab.Add(l.t, n.As(key.Secret), room, "{}")
			auth := &pb.AgentRequest{Content: &pb.AgentRequest_AuthRequest_{AuthRequest: &pb.AgentRequest_AuthRequest{Token: token}}}
			return l.dialWalked(n, "/socket/agent/websocket"), []proto.Message{auth, agentlab.AddTrack("voice-of-"+identity(), agentlab.Rate)}, token
		}},
	}
}

func (l *clinicLab) openSocket(name string, p socketProtocol) *walkedSocket {
	l.t.Helper()
	s, greeting, _ := p.connect()
	if !s.deliver(greeting...) {
		l.t.Fatalf("a %s cannot connect", name)
	}
	return s
}

// filling describes the content of a message.
type filling struct {
	id, mark, token string
	// variant chooses among the values of each enum, of each boolean and of each inner oneof.
	variant int
}

// variants cover the largest enum that decides what a message does, JobStatus. JS_FAILED is the first, because
// only the first report about a job counts.
func variants() []int { return []int{int(lkpb.JobStatus_JS_FAILED), 0, 1, 2, 4} }

// message sets one field of an envelope, with all that it contains.
func (f filling) message(envelope proto.Message, field protoreflect.FieldDescriptor) proto.Message {
	m := envelope.ProtoReflect().New()
	f.set(m, field, 4)
	return m.Interface()
}

func (f filling) set(m protoreflect.Message, field protoreflect.FieldDescriptor, depth int) {
	switch {
	case field.IsMap():
		entries := m.Mutable(field).Map()
		entries.Set(f.value(field.MapKey(), protoreflect.Value{}, 0).MapKey(), f.value(field.MapValue(), entries.NewValue(), depth))
	case field.IsList():
		list := m.Mutable(field).List()
		list.Append(f.value(field, list.NewElement(), depth))
	default:
		m.Set(field, f.value(field, m.NewField(field), depth))
	}
}

// value returns empty for a number.
func (f filling) value(field protoreflect.FieldDescriptor, empty protoreflect.Value, depth int) protoreflect.Value {
	switch kind := field.Kind(); {
	case kind == protoreflect.StringKind && field.Name() == "token":
		return protoreflect.ValueOfString(f.token)
	case kind == protoreflect.StringKind && (field.Name() == "text" || field.Name() == "error"):
		return protoreflect.ValueOfString(f.mark)
	case kind == protoreflect.StringKind:
		return protoreflect.ValueOfString(f.id)
	case kind == protoreflect.BytesKind:
		return protoreflect.ValueOfBytes([]byte(f.mark))
	case kind == protoreflect.BoolKind:
		return protoreflect.ValueOfBool(f.variant%2 == 0)
	case kind == protoreflect.EnumKind:
		values := field.Enum().Values()
		return protoreflect.ValueOfEnum(values.Get(f.variant % values.Len()).Number())
	case kind == protoreflect.MessageKind && depth > 0:
		for _, inner := range listFields(field.Message().Fields()) {
			if oneof := inner.ContainingOneof(); oneof == nil || oneof.Fields().Get(f.variant%oneof.Fields().Len()) == inner {
				f.set(empty.Message(), inner, depth-1)
			}
		}
	}
	return empty
}

func listFields(fields protoreflect.FieldDescriptors) (list []protoreflect.FieldDescriptor) {
	for i := range fields.Len() {
		list = append(list, fields.Get(i))
	}
	return list
}

// fillings returns the different messages that a field has for the ids.
func fillings(envelope proto.Message, field protoreflect.FieldDescriptor, ids []string, mark string) (all []filling) {
	seen := map[string]bool{}
	for _, id := range ids {
		for _, variant := range variants() {
			f := filling{id: id, mark: mark, variant: variant}
			frame, _ := proto.MarshalOptions{Deterministic: true}.Marshal(f.message(envelope, field)) // its texts are UTF-8
			if !seen[string(frame)] {
				seen[string(frame)], all = true, append(all, f)
			}
		}
	}
	return all
}

// mediaEventTypes are read from the tables of the decoder, because media events are JSON.
func (l *clinicLab) mediaEventTypes() (types []string) {
	for _, name := range []string{"decode.go", "extensions.go"} {
		source, err := os.ReadFile(filepath.Join(testkit.Root(l.t), "sfu", "signal", name))
		l.must(err)
		for _, match := range regexp.MustCompile(`(?m)^\tcase "(.+)":`).FindAllStringSubmatch(string(source), -1) {
			types = append(types, strings.Split(match[1], `", "`)...)
		}
	}
	if !slices.Contains(types, "sdpOffer") || !slices.Contains(types, "sendMessage") {
		l.t.Fatalf("the decoder's tables have moved: %q", types)
	}
	return types
}

// mediaEvents has each type both plain and wrapped. The server ignores the form that it does not know.
func mediaEvents(types []string, id, mark string) (events []proto.Message) {
	for _, name := range types {
		tracks := `{"$id":true}`
		if name == "showTracks" {
			tracks = `[{"trackId":"$id"}]`
		}

		event := strings.NewReplacer("$id", id, "$mark", mark).Replace(`{"type":"` + name + `","data":{"trackId":"$id","to":"$id","resume":"$id",` +
			`"endpoints":{"$id":true},"tracks":` + tracks + `,"midToTrackId":{"0":"$id"},"muted":true,"paused":true,"encoding":"h","variant":"l",` +
			`"message":"$mark","metadata":"$mark","trackMetadata":"$mark"}}`)
		events = append(events, mediaEvent(event), mediaEvent(`{"type":"custom","data":`+event+`}`))
	}
	return events
}

// socketWalk sends the messages of one protocol, and replaces each socket that the server closes.
type socketWalk struct {
	*clinicLab
	socketProtocol
	name    string
	current *walkedSocket
	all     []*walkedSocket
}

// send repeats a message on a new socket if an earlier message may have closed the last one.
func (w *socketWalk) send(m proto.Message) {
	if w.current != nil && w.current.deliver(m) {
		return
	}

	w.current = w.openSocket(w.name, w.socketProtocol)
	w.all = append(w.all, w.current)
	if !w.current.deliver(m) {
		w.current = nil
	}
}

// sendField sends a message with which clients begin as the first one.
func (w *socketWalk) sendField(field protoreflect.FieldDescriptor, f filling) {
	if field.Name() != "auth_request" && field.Name() != "register" {
		w.send(f.message(w.messages, field))
		return
	}

	s, _, token := w.connect()
	f.token, w.all = token, append(w.all, s)
	s.deliver(f.message(w.messages, field))
	_ = s.ws.CloseNow()
}

// walkedCall is a room with a client of each protocol, and with an agent's job.
type walkedCall struct {
	*walkedClinic
	home    *spanlab.Node
	worker  agentWorker
	sockets map[string]*walkedSocket
}

const privateText = "private-text"

func (l *clinicLab) callTwirp(c walkedCall, method, fields string) string {
	l.t.Helper()
	return l.expect(tenantKey(c.Key).backend(c.home, "sockets"), liveKitRequest(method, `{"room":"sockets"`+fields+`}`), http.StatusOK)
}

// openSocketRoom returns the room's id and its node.
func (l *clinicLab) openSocketRoom(c *walkedClinic) (string, *spanlab.Node) {
	l.t.Helper()
	l.expect(tenantKey(c.Key).backend(l.node(0), "sockets"), liveKitRequest("RoomService/CreateRoom", `{"name":"sockets"}`), http.StatusOK)
	return c.ID + "--sockets", l.nodeOf(c.ID + "--sockets")
}

func (l *clinicLab) holdSocketCall(of *walkedClinic) walkedCall {
	l.t.Helper()
	room, home := l.openSocketRoom(of)
	c := walkedCall{walkedClinic: of, home: home, sockets: map[string]*walkedSocket{}}
	l.callTwirp(c, "RoomService/UpdateRoomMetadata", `,"metadata":"`+privateText+`"`)

	c.worker = registerWorkerWith(l.t, l.node(1), tenantKey(c.Key).sign(`"agent":true`, ""), "")
	l.callTwirp(c, "AgentDispatchService/CreateDispatch", `,"agentName":"tutor","metadata":"`+privateText+`"`)
	c.sockets["job"] = l.dialWalked(home, "/rtc?protocol=16&access_token="+c.worker.takes("sockets").Token)

	protocols := l.protocolsOf(of, home, room)
	for _, name := range []string{"LiveKit client", "peer", "agent"} {
		c.sockets[name] = l.openSocket(name, protocols[name])
	}
	time.Sleep(settleTime)
	return c
}

// describe is all that the backend can read of the call, and all that its webhook has got.
func (l *clinicLab) describe(c walkedCall) string {
	l.t.Helper()
	return strings.Join([]string{
		l.send(c.home, c.Key, "GET /room/"+c.ID+"--sockets", http.StatusOK, "voice-of-"),
		l.callTwirp(c, "RoomService/ListParticipants", ""), l.callTwirp(c, "AgentDispatchService/ListDispatch", ""),
		fmt.Sprint(len(c.webhooks.String()), " bytes of webhooks"),
	}, "\n")
}

// idsIn finds those of the room, its peers, participants and tracks, and of its dispatch, job and worker.
func (l *clinicLab) idsIn(description string) (ids []string) {
	l.t.Helper()
	for _, match := range regexp.MustCompile(`"(?:id|sid|identity|worker_id)": ?"([^"]+)"`).FindAllStringSubmatch(description, -1) {
		ids = append(ids, match[1])
	}

	slices.Sort(ids)
	for _, prefix := range []string{"AJ_", "AD_", "AW_", "PA_", "TR_", "RM_", "agent-AJ_"} {
		if !slices.ContainsFunc(ids, func(id string) bool { return strings.HasPrefix(id, prefix) }) {
			l.t.Fatalf("no id begins with %s: %s", prefix, description)
		}
	}
	return slices.Compact(ids)
}

// walkSockets names the items of b on the websockets of a.
func (l *clinicLab) walkSockets(a, b *walkedClinic) {
	l.t.Helper()
	victim := l.holdSocketCall(b)
	before := l.describe(victim)
	ids, types := l.idsIn(before), l.mediaEventTypes()

	room, home := l.openSocketRoom(a)
	for name, protocol := range l.protocolsOf(a, home, room) {
		w := socketWalk{clinicLab: l, socketProtocol: protocol, name: name}
		for _, field := range listFields(w.messages.ProtoReflect().Descriptor().Oneofs().Get(0).Fields()) {
			for _, f := range fillings(w.messages, field, ids, a.mark) {
				w.sendField(field, f)
			}
		}

		for _, id := range ids {
			switch name {
			case "peer":
				for _, event := range mediaEvents(types, id, a.mark) {
					w.send(event)
				}
			case "LiveKit client":
				w.all = append(w.all, l.dialWalked(home, "/rtc?protocol=16&reconnect=1&sid="+id+"&access_token="+tenantKey(a.Key).joinToken("sockets", id)))
			}
		}

		for _, s := range w.all {
			if strings.Contains(s.heard.String(), privateText) {
				l.t.Errorf("a %s gets a text of the other project", name)
			}
			_ = s.ws.CloseNow()
		}
	}

	time.Sleep(5 * time.Second) // a report takes a second, and the removal of its participant three
	l.expectUntouched(victim, a, before)
}

func (l *clinicLab) expectUntouched(c walkedCall, by *walkedClinic, before string) {
	l.t.Helper()
	if after := l.describe(c); after != before {
		l.t.Errorf("the messages of another project have changed\n%s\nto\n%s", before, after)
	}

	for name, s := range c.sockets {
		l.noTrace(by, "the "+name, s.heard.String())
		if s.closed.Load() {
			l.t.Errorf("the messages of another project have disconnected the %s", name)
		}
	}
	l.noTrace(by, "the server websocket", c.socket.String())

	c.worker.send(&lkpb.WorkerMessage{Message: &lkpb.WorkerMessage_Ping{Ping: &lkpb.WorkerPing{}}})
	if got := c.worker.read(); got.GetPong() == nil {
		l.t.Errorf("the worker has got %v", got)
	}
}
