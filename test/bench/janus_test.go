//go:build bench && linux

package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/cli/loadtest"
	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit"
)

// janus is a Janus server with its plugin VideoRoom: JSON over a websocket, one
// connection for each who sends or watches. Nobody can do both, so there are no meetings.
type janus struct {
	process
	at    string
	tasks *run.Group

	mu    sync.Mutex
	made  map[string]bool
	feeds map[string][]uint64 // publishers by room
}

// startJanus starts the one that Debian's package janus installs. It loads the plugin and
// the transport that are used, and has one thread for media: with one for each client it
// takes nearly twice as long.
func startJanus(t *testing.T) loadtest.Server {
	binary, err := exec.LookPath("janus")
	plugins, _ := filepath.Glob("/usr/lib/*/janus/plugins/libjanus_videoroom.so")
	transports, _ := filepath.Glob("/usr/lib/*/janus/transports/libjanus_websockets.so")
	if err != nil || len(plugins) == 0 || len(transports) == 0 {
		return nil
	}
	dir, port := t.TempDir(), testkit.FreePorts(t, 1)[0]
	for folder, library := range map[string]string{"plugins": plugins[0], "transports": transports[0], "none": ""} {
		if err := os.Mkdir(filepath.Join(dir, folder), 0o700); err != nil {
			t.Fatal(err)
		}
		if library != "" {
			if err := os.Symlink(library, filepath.Join(dir, folder, filepath.Base(library))); err != nil {
				t.Fatal(err)
			}
		}
	}
	for name, text := range map[string]string{
		"janus.jcfg": fmt.Sprintf(`general: { configs_folder = "%[1]s"; plugins_folder = "%[1]s/plugins"; transports_folder = "%[1]s/transports";
  events_folder = "%[1]s/none"; loggers_folder = "%[1]s/none"; interface = "%[2]s"; debug_level = 2; event_loops = 1; }
nat: { ice_enforce_list = "%[2]s" }`, dir, benchIP),
		"janus.transport.websockets.jcfg": fmt.Sprintf(`general: { ws = true; ws_port = %d; ws_ip = "%s"; json = "compact" }`, port, benchIP),
		"janus.plugin.videoroom.jcfg":     "general: {}",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	server := exec.Command("taskset", "-c", "0", binary, "-F", dir, "-C", filepath.Join(dir, "janus.jcfg"))
	server.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	j := &janus{
		process: process{t, server.Process.Pid}, at: fmt.Sprintf("%s:%d", benchIP, port), tasks: run.NewGroup(context.Background(), "janus", nil),
		made: map[string]bool{}, feeds: map[string][]uint64{},
	}
	t.Cleanup(func() {
		j.tasks.Stop()
		_ = server.Process.Kill()
		_ = server.Wait()
	})
	testkit.Within(t, 20*time.Second, "Janus listens", func() bool { return testkit.PortOpen(nil, j.at) })
	return j
}

// janusAnswer is what matters of an answer.
type janusAnswer struct {
	Janus       string
	Transaction string
	Data        struct{ ID uint64 }
	Error       struct{ Reason string }
	Plugindata  struct {
		Data struct {
			ID    uint64
			Error string
		}
	}
	JSEP *webrtc.SessionDescription
}

// janusClient is a session of the API with its one handle.
type janusClient struct {
	ws              *websocket.Conn
	pc              *webrtc.PeerConnection
	person          loadtest.Person
	session, handle uint64
	over            chan struct{}

	mu      sync.Mutex
	asked   int
	waiting map[string]chan janusAnswer
}

// roomNumber is what Janus wants for a name.
func roomNumber(name string) uint32 {
	h := fnv.New32a()
	_, _ = h.Write([]byte(name))
	return h.Sum32()>>1 + 1
}

func (j *janus) open(ctx context.Context) (*janusClient, error) {
	ws, _, err := websocket.Dial(ctx, "ws://"+j.at, &websocket.DialOptions{Subprotocols: []string{"janus-protocol"}})
	if err != nil {
		return nil, err
	}
	ws.SetReadLimit(8 << 20)
	c := &janusClient{ws: ws, over: make(chan struct{}), waiting: map[string]chan janusAnswer{}}
	go c.read()
	created, err := c.ask(ctx, map[string]any{"janus": "create"})
	if err == nil {
		c.session = created.Data.ID
		created, err = c.ask(ctx, map[string]any{"janus": "attach", "plugin": "janus.plugin.videoroom"})
	}
	if err != nil {
		_ = ws.CloseNow()
		return nil, err
	}
	c.handle = created.Data.ID
	go c.live()
	return c, nil
}

// Join implements loadtest.Server.
func (j *janus) Join(ctx context.Context, p loadtest.Person) (leave func(), err error) {
	if len(p.Sources) > 0 && p.Watches {
		return nil, errors.New("nobody can both send and watch")
	}
	c, err := j.open(ctx)
	if err != nil {
		return nil, err
	}
	c.person = p
	api, err := mediaclient.NewAPI(p.Client)
	if err == nil {
		err = j.makeRoom(ctx, c, p.Room)
	}
	if err == nil {
		c.pc, err = api.NewPeerConnection(webrtc.Configuration{})
	}
	if err == nil && p.Client.Connection != nil {
		p.Client.Connection(c.pc)
	}
	if err == nil && p.Watches {
		err = j.watch(ctx, c)
	} else if err == nil {
		err = j.publish(ctx, c)
	}
	if err != nil {
		c.leave()
		return nil, err
	}
	return c.leave, nil
}

func (j *janus) makeRoom(ctx context.Context, c *janusClient, room string) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.made[room] {
		return nil
	}
	j.made[room] = true
	_, err := c.order(ctx, nil, map[string]any{"request": "create", "room": roomNumber(room), "publishers": 1000, "audiocodec": "opus", "videocodec": "vp8"})
	return err
}

func (j *janus) publish(ctx context.Context, c *janusClient) error {
	joined, err := c.order(ctx, nil, map[string]any{"request": "join", "ptype": "publisher", "room": roomNumber(c.person.Room)})
	if err != nil {
		return err
	}
	for _, s := range c.person.Sources {
		if err := s.Attach(c.pc, j.tasks); err != nil {
			return err
		}
	}
	offer, err := c.pc.CreateOffer(nil)
	if err != nil {
		return err
	}
	answer, err := c.describe(ctx, offer, map[string]any{"request": "publish"})
	if err != nil {
		return err
	}
	if answer.JSEP == nil {
		return errors.New("Janus has no answer to an offer")
	}
	if err := c.pc.SetRemoteDescription(*answer.JSEP); err != nil {
		return err
	}
	j.mu.Lock()
	j.feeds[c.person.Room] = append(j.feeds[c.person.Room], joined.Plugindata.Data.ID)
	j.mu.Unlock()
	return c.connected(ctx)
}

func (j *janus) watch(ctx context.Context, c *janusClient) error {
	var streams []map[string]uint64
	j.mu.Lock()
	for _, id := range j.feeds[c.person.Room] {
		streams = append(streams, map[string]uint64{"feed": id})
	}
	j.mu.Unlock()
	c.pc.OnTrack(func(t *webrtc.TrackRemote, _ *webrtc.RTPReceiver) { c.person.Client.Take(t.ID(), t) })
	offered, err := c.order(ctx, nil, map[string]any{"request": "join", "ptype": "subscriber", "room": roomNumber(c.person.Room), "streams": streams})
	if err != nil {
		return err
	}
	if offered.JSEP == nil {
		return errors.New("Janus makes no offer")
	}
	if err := c.pc.SetRemoteDescription(*offered.JSEP); err != nil {
		return err
	}
	answer, err := c.pc.CreateAnswer(nil)
	if err != nil {
		return err
	}
	if _, err := c.describe(ctx, answer, map[string]any{"request": "start"}); err != nil {
		return err
	}
	return c.connected(ctx)
}

// describe sends our description with all candidates.
func (c *janusClient) describe(ctx context.Context, d webrtc.SessionDescription, order map[string]any) (janusAnswer, error) {
	gathered := webrtc.GatheringCompletePromise(c.pc)
	if err := c.pc.SetLocalDescription(d); err != nil {
		return janusAnswer{}, err
	}
	select {
	case <-gathered:
	case <-ctx.Done():
		return janusAnswer{}, ctx.Err()
	}
	return c.order(ctx, c.pc.LocalDescription(), order)
}

func (c *janusClient) connected(ctx context.Context) error {
	for c.pc.ConnectionState() != webrtc.PeerConnectionStateConnected {
		select {
		case <-ctx.Done():
			return fmt.Errorf("no connection for media: %w", ctx.Err())
		case <-time.After(20 * time.Millisecond):
		}
	}
	return nil
}

// order asks the plugin for something.
func (c *janusClient) order(ctx context.Context, jsep *webrtc.SessionDescription, body map[string]any) (janusAnswer, error) {
	message := map[string]any{"janus": "message", "body": body}
	if jsep != nil {
		message["jsep"] = map[string]any{"type": jsep.Type, "sdp": jsep.SDP, "rid_order": "lmh"} // Janus expects the top layer first otherwise
	}
	return c.ask(ctx, message)
}

func (c *janusClient) ask(ctx context.Context, message map[string]any) (janusAnswer, error) {
	heard := make(chan janusAnswer, 1)
	c.mu.Lock()
	c.asked++
	id := strconv.Itoa(c.asked)
	c.waiting[id] = heard
	c.mu.Unlock()
	if err := c.say(ctx, id, message); err != nil {
		return janusAnswer{}, err
	}
	select {
	case a := <-heard:
		if trouble := a.Error.Reason + a.Plugindata.Data.Error; trouble != "" {
			return a, errors.New("Janus: " + trouble)
		}
		return a, nil
	case <-c.over:
		return janusAnswer{}, errors.New("Janus has closed the websocket")
	case <-ctx.Done():
		return janusAnswer{}, fmt.Errorf("Janus does not answer: %w", ctx.Err())
	}
}

func (c *janusClient) say(ctx context.Context, id string, message map[string]any) error {
	message["transaction"] = id
	if c.session != 0 {
		message["session_id"] = c.session
	}
	if c.handle != 0 {
		message["handle_id"] = c.handle
	}
	b, err := json.Marshal(message)
	if err != nil {
		return err
	}
	return c.ws.Write(ctx, websocket.MessageText, b)
}

func (c *janusClient) read() {
	defer close(c.over)
	for {
		_, b, err := c.ws.Read(context.Background())
		if err != nil {
			return
		}
		var a janusAnswer
		if json.Unmarshal(b, &a) != nil || a.Janus == "ack" { // what counts follows as an event
			continue
		}
		c.mu.Lock()
		heard := c.waiting[a.Transaction]
		delete(c.waiting, a.Transaction)
		c.mu.Unlock()
		if heard != nil {
			heard <- a
		}
	}
}

// live keeps the session: Janus ends it after a minute of silence.
func (c *janusClient) live() {
	for {
		select {
		case <-c.over:
			return
		case <-time.After(20 * time.Second):
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			_ = c.say(ctx, "live", map[string]any{"janus": "keepalive"}) // reading tells what is wrong
			cancel()
		}
	}
}

func (c *janusClient) leave() {
	for _, s := range c.person.Sources {
		s.Stop()
	}
	if c.pc != nil {
		_ = c.pc.Close()
	}
	_ = c.ws.CloseNow()
}
