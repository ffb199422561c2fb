package rest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	pb "github.com/fjord-media/fjord/proto"
)

const maxMetadata = 256 << 10

// startMedia starts a node that takes peers.
func startMedia(t *testing.T) *testkit.Fjord {
	t.Helper()
	return testkit.StartFjord(t, testkit.FjordOptions{Env: map[string]string{
		"FJ_WEBRTC_TURN_TCP_PORT": strconv.Itoa(testkit.FreePorts(t, 1)[0]),
	}}).WaitUp(t)
}

// chatter is a peer that says media events and has no media.
type chatter struct {
	id string
	ws *websocket.Conn
}

// enter adds a peer to a room and lets it authenticate.
func enter(t *testing.T, f *testkit.Fjord, room string) *chatter {
	t.Helper()
	status, body, err := f.Do(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`)
	var added struct {
		Data struct {
			Token string
			Peer  struct{ ID string }
		}
	}
	if err != nil || status != http.StatusCreated || json.Unmarshal([]byte(body), &added) != nil {
		t.Fatalf("add peer: %d %s %v", status, body, err)
	}
	c := &chatter{id: added.Data.Peer.ID}
	if c.ws, err = sfupeer.DialSocket(f.API); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.ws.CloseNow() })
	c.ws.SetReadLimit(64 << 20)
	c.write(t, &pb.PeerMessage{Content: &pb.PeerMessage_AuthRequest_{AuthRequest: &pb.PeerMessage_AuthRequest{Token: added.Data.Token}}})
	if m := c.next(t); m.GetAuthenticated() == nil {
		t.Fatalf("not authenticated: %v", m)
	}
	return c
}

func (c *chatter) write(t *testing.T, m *pb.PeerMessage) {
	t.Helper()
	b, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	if err := c.ws.Write(ctx, websocket.MessageBinary, b); err != nil {
		t.Fatal(err)
	}
}

func (c *chatter) next(t *testing.T) *pb.PeerMessage {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	_, b, err := c.ws.Read(ctx)
	if err != nil {
		t.Fatal(err)
	}
	var m pb.PeerMessage
	if err := proto.Unmarshal(b, &m); err != nil {
		t.Fatal(err)
	}
	return &m
}

func (c *chatter) say(t *testing.T, event string) {
	t.Helper()
	c.write(t, &pb.PeerMessage{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: &pb.PeerMessage_MediaEvent{Data: event}}})
}

// hear waits for a media event of a type and returns its data.
func (c *chatter) hear(t *testing.T, kind string) string {
	t.Helper()
	for {
		var event struct {
			Type string
			Data json.RawMessage
		}
		if err := json.Unmarshal([]byte(c.next(t).GetMediaEvent().GetData()), &event); err != nil {
			t.Fatal(err)
		}
		if event.Type == kind {
			return string(event.Data)
		}
	}
}

// readOn reads until the socket is closed.
func (c *chatter) readOn() {
	for {
		if _, _, err := c.ws.Read(context.Background()); err != nil {
			return
		}
	}
}

func connect(metadata string) string {
	return `{"type":"connect","data":{"metadata":` + metadata + `}}`
}

func update(metadata string) string {
	return `{"type":"updateEndpointMetadata","data":{"metadata":` + metadata + `}}`
}

// TestMetadataMemory: peers whose metadata would take 10 MB each when decoded cost the
// node little more than their text, and each is told of all others.
func TestMetadataMemory(t *testing.T) {
	const peers, mayMB = 24, 160
	f := startMedia(t)
	room := f.MustPostRoom(t, "").ID
	before := highestMB(t, f.Pid)
	list := strings.Repeat(`{"":0},`, maxMetadata/7-1) + "{}"
	for others := range peers {
		c := enter(t, f, room)
		c.say(t, connect("["+list+"]"))
		var got string // not decoded: that would take most of the test's CPU time
		for !strings.Contains(got, `"type":"connected"`) {
			got = c.next(t).GetMediaEvent().GetData()
		}
		if len(got) < others*maxMetadata*9/10 {
			t.Fatalf("told of %d others in %d bytes", others, len(got))
		}
		go c.readOn()
	}
	if now := highestMB(t, f.Pid); now > before+mayMB {
		t.Errorf("%d peers with metadata of 256 KB: from %d to %d MB", peers, before, now)
	} else {
		t.Logf("from %d to %d MB", before, now)
	}
}

// TestMetadataText: everybody gets metadata as the peer wrote them.
func TestMetadataText(t *testing.T) {
	t.Parallel()
	f := startMedia(t)
	room := f.MustPostRoom(t, "").ID
	const text = `{"z":1.0,"a":12345678901234567890,"b":[1e3,"<é>&"]}`
	first, second := enter(t, f, room), enter(t, f, room)
	first.say(t, connect(text))
	first.hear(t, "connected")
	second.say(t, connect("null"))
	if got := second.hear(t, "connected"); !strings.Contains(got, `"metadata":`+text) {
		t.Errorf("connected: %s", got)
	}
	for want, say := range map[string]string{text: update(text), "7": update(" 7 ")} {
		second.say(t, say)
		if got := first.hear(t, "endpointUpdated"); !strings.Contains(got, `"metadata":`+want) {
			t.Errorf("endpointUpdated: %s", got)
		}
	}
	wait.For(t, "GET /room has the text", func() bool { // peers may be notified before the room
		status, body, err := f.Do(http.MethodGet, "/room/"+room, "")
		if err != nil || status != http.StatusOK {
			t.Fatalf("GET /room: %d %s, %v", status, body, err)
		}
		return strings.Contains(body, `"metadata":`+text)
	})
}

// TestMetadataRefused: who sends too much is told why, and nobody else is disturbed.
func TestMetadataRefused(t *testing.T) {
	t.Parallel()
	f := startMedia(t)
	room := f.MustPostRoom(t, "").ID
	calm := enter(t, f, room)
	calm.say(t, connect(`"calm"`))
	calm.hear(t, "connected")
	sized := func(n int) string { return `"` + strings.Repeat("x", n-2) + `"` }
	reason := fmt.Sprintf("metadata of %d bytes are too large: at most %d are allowed", maxMetadata+1, maxMetadata)

	// SDKs read an error only after connected, and emit joinError then.
	early := enter(t, f, room)
	early.say(t, connect(sized(maxMetadata+1)))
	early.hear(t, "connected")
	if got := early.hear(t, "error"); got != `{"message":"`+reason+`"}` {
		t.Errorf("error: %s", got)
	}
	early.say(t, connect(sized(maxMetadata)))
	early.hear(t, "connected")
	if got := calm.hear(t, "endpointAdded"); !strings.Contains(got, early.id) || len(got) < maxMetadata {
		t.Errorf("endpointAdded: %.200s", got)
	}
	for text, why := range map[string]string{
		sized(maxMetadata + 1): reason, "1e999": "number out of range",
		strings.Repeat("[", 101) + strings.Repeat("]", 101): "nested too deep",
	} {
		early.say(t, update(text))
		if got := early.hear(t, "metadataRefused"); !strings.Contains(got, why) {
			t.Errorf("%.20s: %s", text, got)
		}
	}
	// Of a flood of changes, the others get a few and the last, so their sockets stay open.
	for i := range 40 {
		early.say(t, update(fmt.Sprintf("[%d,%s]", i, sized(maxMetadata-10))))
	}
	for n := 1; !strings.Contains(calm.hear(t, "endpointUpdated"), `"metadata":[39,`); n++ {
		if n == 39 {
			t.Error("every change of a flood is sent")
		}
	}
	calm.say(t, update(`"still here"`))
	for !strings.Contains(early.hear(t, "endpointUpdated"), `"still here"`) {
	}
}

// TestFloodMemory: peers that send the largest media events as fast as they can take a few
// megabytes each.
//
//fjord:soak load
func TestFloodMemory(t *testing.T) {
	t.Parallel()
	const peers, events, mayMB = 6, 50, 200
	f := startMedia(t)
	room := f.MustPostRoom(t, "").ID
	before := highestMB(t, f.Pid)
	event := `{"type":"custom","data":{"type":"sdpOffer","data":{"sdpOffer":{"type":"offer","sdp":"` + strings.Repeat("x", 1_000_000) + `"}}}}`
	var senders sync.WaitGroup
	for range peers {
		c := enter(t, f, room)
		c.say(t, connect("null"))
		c.hear(t, "connected")
		go c.readOn()
		senders.Go(func() {
			for range events {
				c.say(t, event)
			}
			c.say(t, update(`"done"`))
		})
	}
	senders.Wait()
	if now := highestMB(t, f.Pid); now > before+mayMB {
		t.Errorf("%d peers that flood: from %d to %d MB", peers, before, now)
	} else {
		t.Logf("from %d to %d MB", before, now)
	}
}
