package server

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"
	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/statestore"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	pb "github.com/fjord-media/fjord/proto"
)

// inbox keeps server messages as text: the kind, then the fields that are set, in order.
type inbox struct {
	mu    sync.Mutex
	lines []string
}

func (b *inbox) add(body []byte) {
	var m pb.ServerMessage
	line := "malformed"
	if proto.Unmarshal(body, &m) == nil {
		m.ProtoReflect().Range(func(kind protoreflect.FieldDescriptor, v protoreflect.Value) bool {
			line = string(kind.Name())
			for i := range kind.Message().Fields().Len() {
				if field := kind.Message().Fields().Get(i); v.Message().Has(field) {
					line += " " + v.Message().Get(field).String()
				}
			}
			return false
		})
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = append(b.lines, line)
}

// matching returns the lines that begin with one of the prefixes.
func (b *inbox) matching(prefixes ...string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(b.lines), func(line string) bool {
		return !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(line, prefix) })
	})
}

func (b *inbox) await(t *testing.T, line string) {
	t.Helper()
	wait.For(t, "received: "+line, func() bool { return len(b.matching(line)) > 0 })
}

// expectOutcomes waits for the last of the lines, and compares all outcomes with them.
func (b *inbox) expectOutcomes(t *testing.T, who string, want ...string) {
	t.Helper()
	if len(want) > 0 {
		b.await(t, want[len(want)-1])
	}
	got := slices.DeleteFunc(b.matching("hls_", "recording_"), func(line string) bool { return strings.HasSuffix(line, " probe") })
	if diff := cmp.Diff(strings.Join(want, "\n"), strings.Join(got, "\n")); diff != "" {
		t.Errorf("%s:\n%s", who, diff)
	}
}

func signedWebhook(t *testing.T) (*inbox, string) {
	b := &inbox{}
	server := testkit.HTTPServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Webhook-Id") == "" || r.Header.Get("Webhook-Signature") == "" {
			t.Errorf("unsigned webhook: %v", r.Header)
		}
		body, _ := io.ReadAll(r.Body)
		b.add(body)
	}))
	t.Cleanup(server.Close)
	return b, server.URL
}

func (r *running) subscribe(t *testing.T, kind pb.ServerMessage_EventType) *inbox {
	t.Helper()
	ws, _, err := websocket.Dial(t.Context(), fmt.Sprintf("ws://127.0.0.1:%d/socket/server/websocket", r.cfg.Port), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range []*pb.ServerMessage{
		{Content: &pb.ServerMessage_AuthRequest_{AuthRequest: &pb.ServerMessage_AuthRequest{Token: string(r.cfg.ServerAPIToken)}}},
		{Content: &pb.ServerMessage_SubscribeRequest_{SubscribeRequest: &pb.ServerMessage_SubscribeRequest{EventType: kind}}},
	} {
		body, _ := proto.Marshal(m)
		if err := ws.Write(t.Context(), websocket.MessageBinary, body); err != nil {
			t.Fatal(err)
		}
	}
	b := &inbox{}
	var reader sync.WaitGroup
	t.Cleanup(reader.Wait)
	reader.Go(func() {
		for {
			_, body, err := ws.Read(t.Context())
			if err != nil {
				return
			}
			b.add(body)
		}
	})
	b.await(t, "subscribe_response")
	return b
}

// simulateAs is t.Run on simulated time, where no load makes a node miss the deadline of another.
func simulateAs(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { testkit.Simulate(t, nil, test) })
}

// startPair starts two connected nodes. Only the first sends recording notifications by webhook.
func startPair(t *testing.T, routing string) [2]*running { return startPairWith(t, routing, nil) }

func startPairWith(t *testing.T, routing string, further map[string]string) (nodes [2]*running) {
	epmd := fmt.Sprint(mapper.Start(t).Port())
	for i, topics := range []string{" Recording,", ""} {
		env := map[string]string{
			"FJ_DIST_ENABLED": "true", "FJ_DIST_NODE_NAME": fmt.Sprintf("n%d@localhost", i), "FJ_DIST_NODES": "n0@localhost",
			"FJ_DIST_EPMD": "external", "ERL_EPMD_PORT": epmd, "FJ_ROOM_ROUTING": routing, "FJ_HOST": fmt.Sprintf("n%d:1", i),
			"FJ_WEBRTC_USED": "true", "FJ_IP": "127.0.0.1", "FJ_WEBRTC_TURN_IP": "127.0.0.1", "FJ_WEBRTC_TURN_LISTEN_IP": "127.0.0.1",
			"FJ_SERVER_API_TOKEN": "a-token-of-this-test", "FJ_WEBHOOK_TOPICS": topics, "FJ_WEBHOOK_SECRET": base64.StdEncoding.EncodeToString(make([]byte, 32)),
		}
		maps.Copy(env, further)
		r := startServer(t, env)
		t.Cleanup(func() {
			if err := r.server.stop(t.Context()); err != nil {
				t.Error(err)
			}
		})
		nodes[i] = r
	}
	for i, from := range nodes {
		for _, kind := range []pb.ServerMessage_EventType{pb.ServerMessage_EVENT_TYPE_SERVER_NOTIFICATION, pb.ServerMessage_EVENT_TYPE_RECORDING} {
			to := nodes[1-i].subscribe(t, kind)
			wait.For(t, "connected", func() bool {
				from.bus.Publish(room.HLSUploaded{ID: "probe"})
				from.bus.Publish(room.RecordingFinished{ID: "probe"})
				return len(to.matching("hls_", "recording_")) > 0
			})
		}
	}
	return nodes
}

// An outcome reaches the sockets of all nodes and the webhook that the recording stored, although its
// room is deleted and another one has the id. Only those who opted in get the new types.
func TestRecordingOutcomesReachBackends(t *testing.T) {
	for _, routing := range []string{"transparent", config.RoutingSpanning} {
		simulateAs(t, routing, func(t *testing.T) {
			nodes := startPair(t, routing)
			first, firstURL := signedWebhook(t)
			later, laterURL := signedWebhook(t)
			plain, plainURL := signedWebhook(t)
			rooms := nodes[0].cluster.Hosted()
			_, err := rooms.Create(t.Context(), room.Config{RoomID: "r", WebhookURL: &firstURL})
			if err = errors.Join(err, rooms.Delete(t.Context(), "r")); err != nil {
				t.Fatal(err)
			}
			if _, err := rooms.Create(t.Context(), room.Config{RoomID: "r", WebhookURL: &laterURL}); err != nil {
				t.Fatal(err)
			}
			var usual, opted []*inbox
			for _, r := range nodes {
				usual = append(usual, r.subscribe(t, pb.ServerMessage_EVENT_TYPE_SERVER_NOTIFICATION))
				opted = append(opted, r.subscribe(t, pb.ServerMessage_EVENT_TYPE_RECORDING))
			}

			for _, o := range []store.Outcome{
				{Room: "r", Kind: "hls", Location: "recordings/r", Err: errors.New("status 503 \xff"), Retrying: true},
				{Room: "r", Kind: "recording", Location: "raw_recordings/r/1", Err: errors.New("disk full")},
				{Room: "r", Kind: "hls", Location: "recordings/r", Stream: "0a"},
				{Room: "r", Kind: "recording", Location: "s3://b/r/1", Uploaded: true},
				{Room: "r", Kind: "hls", Location: "s3://b/r", Uploaded: true},
			} {
				o.Component, o.Webhook = "c", firstURL
				nodes[0].recordings.RecordingOutcome(o)
			}
			all := []string{
				"hls_upload_crashed r",
				"recording_failed r c hls recordings/r n0:1 status 503 \uFFFD true",
				"recording_failed r c recording raw_recordings/r/1 n0:1 disk full",
				"recording_finished r c hls recordings/r n0:1 0a",
				"recording_finished r c recording s3://b/r/1 n0:1",
				"hls_uploaded r",
				"recording_finished r c hls s3://b/r n0:1",
			}
			first.expectOutcomes(t, "the room's webhook", all...)
			for i := range nodes {
				usual[i].expectOutcomes(t, fmt.Sprint("notifications on node ", i), all[0], all[5])
				opted[i].expectOutcomes(t, fmt.Sprint("recordings on node ", i), all[1], all[2], all[3], all[4], all[6])
			}
			if err := rooms.Delete(t.Context(), "r"); err != nil {
				t.Fatal(err)
			}
			later.await(t, "room_deleted r")
			later.expectOutcomes(t, "the later room's webhook")

			nodes[1].recordings.RecordingOutcome(store.Outcome{Room: "gone", Kind: "recording", Webhook: plainURL})
			nodes[1].recordings.RecordingOutcome(store.Outcome{Room: "gone", Kind: "hls", Uploaded: true, Webhook: plainURL})
			plain.expectOutcomes(t, "a webhook of the node that has not opted in", "hls_uploaded gone")
			usual[0].await(t, "hls_uploaded gone")
			opted[0].await(t, "recording_finished gone recording n1:1")
		})
	}
}

func TestWebhookTopicsAreThoseOfRooms(t *testing.T) {
	cfg, _, err := config.Load(config.Env(map[string]string{"FJ_WEBHOOK_TOPICS": strings.Join(room.Topics(), ",")}), nil)
	if err != nil || !slices.Equal(cfg.WebhookTopics, room.Topics()) {
		t.Errorf("topics %q: %v", cfg.WebhookTopics, err)
	}
	_, _, err = config.Load(config.Env(map[string]string{"FJ_WEBHOOK_TOPICS": "recordings"}), nil)
	if err == nil || !strings.Contains(err.Error(), "one or more of: "+strings.Join(room.Topics(), ", ")) {
		t.Errorf("a misspelled topic: %v", err)
	}
}

// The earlier run had deleted the journal, and then crashed.
func TestUnreportedOutcomeIsReportedAtTheStart(t *testing.T) {
	testkit.Simulate(t, nil, func(t *testing.T) {
		hooks, url := signedWebhook(t)
		env := map[string]string{
			"FJ_RESOURCES_BASE_PATH": t.TempDir(), "FJ_WEBHOOK_TOPICS": "recording", "FJ_WEBHOOK_SECRET": base64.StdEncoding.EncodeToString(make([]byte, 32)),
		}
		stop := func(r *running) {
			if err := r.server.stop(t.Context()); err != nil {
				t.Error(err)
			}
		}
		r := startServer(t, env)
		r.state.Put(statestore.Outcomes, "unreported", "hls/r/c/p",
			fmt.Appendf(nil, `{"journal":"gone/upload.json","room":"r","component":"c","kind":"hls","part":"p","uploaded":true,"webhook":%q}`, url))
		stop(r)
		r = startServer(t, env)
		defer stop(r)
		hooks.await(t, "hls_uploaded r")
		hooks.await(t, "recording_finished r c")
		if r.state.HasRecords(statestore.Outcomes) {
			t.Error("the next start would report it again")
		}
	})
}
