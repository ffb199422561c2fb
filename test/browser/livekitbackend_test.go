//go:build e2e

package browser

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// lkBackend runs livekit-server-sdk, and receives the webhooks. Its functions are in livekit/backend.mjs.
type lkBackend struct {
	*page
	lab      *lkLab
	expected []string // the webhooks of the room so far
}

func startLiveKitBackend(t *testing.T, setup lkSetup) (*lkLab, *lkBackend) {
	const port = 9400
	host, _, _ := net.SplitHostPort(spanlab.Balancer)
	url := fmt.Sprintf("http://%s:%d/hook", host, port)
	env := map[string]string{"FJ_LIVEKIT_WEBHOOK_URL": url}
	maps.Copy(env, setup.env)
	setup.env, setup.control = env, fmt.Sprintf("webhook: {api_key: %s, urls: [%q]}", lkKey, url)
	l := startLiveKit(t, setup)
	beside := startBridge(t, "node", lkProcesses, l.Clients) // the participants may be distant
	t.Cleanup(beside.close)
	b := &lkBackend{lab: l, page: beside.openProgram(t, "livekit/backend.mjs", "livekit-server-sdk", "backend")}
	b.call("listen", map[string]any{"key": lkKey, "secret": lkSecret, "port": port}, nil)
	return l, b
}

func (b *lkBackend) use(n *spanlab.Node, room string, protobuf bool) {
	b.lab.room, b.expected = room, nil
	b.call("use", map[string]any{"url": "http://" + n.Address, "room": room, "protobuf": protobuf}, nil)
}

// run awaits JavaScript statements, in which api, assert and the room's name are defined.
func (b *lkBackend) run(format string, args ...any) (result string) {
	b.t.Helper()
	b.call("evaluate", map[string]any{"code": fmt.Sprintf(format, args...)}, &result)
	return result
}

// receives waits for the next webhooks, each as its event and sid, and allows no others.
func (b *lkBackend) receives(events ...string) {
	b.t.Helper()
	b.expected = append(b.expected, events...)
	var got []string
	testkit.Within(b.t, mediaLimit, fmt.Sprint("the backend receives ", events), paced(func() bool {
		b.call("events", nil, &got)
		return len(got) >= len(b.expected)
	}))
	if lkControl() != "" { // it does not order simultaneous events
		slices.Sort(got)
		slices.Sort(b.expected)
	}
	if !slices.Equal(got, b.expected) {
		b.t.Fatalf("webhooks %q, want %q", got, b.expected)
	}
}

func (b *lkBackend) admit(identity string, node int) (*lkPeer, string) {
	b.t.Helper()
	p := b.lab.join(b.lab.t, lkNode, identity, lkJoin{at: b.lab.node(node)})
	return p, p.look().SID
}

// listsAsActive asks the RoomService of each node.
func (l *lkLab) listsAsActive(participants int) {
	l.t.Helper()
	for _, n := range l.Nodes {
		request, _ := http.NewRequestWithContext(l.t.Context(), http.MethodPost, "http://"+n.Address+"/twirp/livekit.RoomService/ListParticipants",
			strings.NewReader(fmt.Sprintf(`{"room":%q}`, l.room)))
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("Authorization", "Bearer "+lkToken(l.room, "backend", map[string]any{"video": map[string]any{"roomAdmin": true, "room": l.room}}))
		response, err := n.Client().Do(request)
		if err != nil {
			l.t.Fatal(err)
		}
		text, _ := io.ReadAll(response.Body)
		if _ = response.Body.Close(); strings.Count(string(text), `"ACTIVE"`) != participants {
			l.t.Errorf("%s lists %s", n.Name, text)
		}
	}
}

func (p *lkPeer) observes(expression string) {
	p.t.Helper()
	testkit.Within(p.t, mediaLimit, p.name+" observes "+expression, paced(func() (holds bool) {
		p.evaluate("Boolean("+expression+")", &holds)
		return holds
	}))
}

// Each method of RoomService has its effect on clients of two nodes, and each webhook arrives once.
//
//fjord:soak unit tests check the methods and grants; this adds the SDKs
func TestLiveKitRoomService(t *testing.T) {
	overlap(t, light)
	l, b := startLiveKitBackend(t, lkSetup{nodes: 2})
	for i, name := range []string{"json", "protobuf: /+= Zürich"} {
		b.use(l.node(i), name, i == 1)
		sid := b.run(`const room = await api.createRoom({name, metadata: "first"});
			assert.deepEqual([room.name, room.metadata, room.emptyTimeout, room.departureTimeout], [name, "first", 300, 20]);
			assert.equal((await api.createRoom({name})).sid, room.sid);
			assert.deepEqual((await api.listRooms([name, "missing"])).map((r) => r.sid), [room.sid]);
			assert((await api.listRooms()).some((r) => r.name === name));
			return room.sid`)
		ana, anaSID := b.admit("ana", 0)
		voice := ana.microphone()
		b.receives("room_started "+sid, "participant_joined "+anaSID, "track_published "+anaSID)
		ben, benSID := b.admit("ben", 1)
		b.receives("participant_joined " + benSID)
		track := ben.decodes(voice).track(voice).SID
		ben.observes(`room.metadata === "first"`)
		b.call("refusesOtherRoom", map[string]any{"identity": "ana"}, nil)

		b.run(`assert.deepEqual((await api.listParticipants(name)).map((p) => p.identity).sort(), ["ana", "ben"]);
			assert.equal((await api.getParticipant(name, "ana")).tracks[0].sid, %q);
			await assert.rejects(api.getParticipant(name, "nobody"), {status: 404, code: "not_found"});
			await assert.rejects(api.deleteRoom("missing"), {status: 404, code: "not_found"});
			assert.equal((await api.updateRoomMetadata(name, "second")).metadata, "second");
			const p = await api.updateParticipant(name, "ben", {name: "Ben", metadata: "m", attributes: {role: "host"}, permission: {canSubscribe: true}});
			assert.deepEqual([p.name, p.metadata, p.attributes.role, p.permission.canPublish], ["Ben", "m", "host", false]);
			await api.sendData(name, Buffer.from("to ben"), 0, {destinationIdentities: ["ben"]});
			await api.sendData(name, Buffer.from("to all"), 0, {topic: "news"});
			await api.sendData(name, Buffer.from("[1]"), 0, {topic: "fjord.message"})`, track)
		ana.observes(`room.remoteParticipants.get("ben")?.attributes.role === "host"`)
		for p, want := range map[*lkPeer][]string{ana: {"[1]", "to all"}, ben: {"[1]", "to all", "to ben"}} {
			p.observes(`room.metadata === "second"`)
			p.until(fmt.Sprint("receives ", want), func(v lkView) bool { return slices.Equal(slices.Sorted(slices.Values(v.received("data", ""))), want) })
		}

		b.run(`await api.updateSubscriptions(name, "ben", [%q], false)`, track)
		readings := map[float64]int{}
		ben.until("no longer hears ana", func(v lkView) bool { // this SDK has no event for it
			readings[v.track(voice).Value]++
			return readings[v.track(voice).Value] > 5
		})
		b.run(`await api.updateSubscriptions(name, "ben", [%q], true)`, track)
		ben.decodes(voice)
		b.run(`assert((await api.mutePublishedTrack(name, "ana", %q, true)).muted);
			await assert.rejects(api.mutePublishedTrack(name, "ana", %[1]q, false), {status: 412, code: "failed_precondition"})`, track)
		ben.until("sees the mute", func(v lkView) bool { return v.emitted("TrackMuted") > 0 })

		b.run(`await api.removeParticipant(name, "ana")`)
		b.receives("track_unpublished "+anaSID, "participant_left "+anaSID)
		b.run(`await api.deleteRoom(name)`)
		b.receives("participant_left "+benSID, "room_finished "+sid)
		for _, p := range []*lkPeer{ana, ben} {
			p.until("is disconnected", func(v lkView) bool { return v.emitted("Disconnected") > 0 })
		}
	}
}

// The configured address is that of a NAT, to which the server's own network has no route.
//
//fjord:soak TestMediaAddresses checks the choice; this adds the SDK of agents
func TestLiveKitClientBehindTheServersNAT(t *testing.T) {
	overlap(t, light)
	l := startLiveKit(t, lkSetup{env: map[string]string{"FJ_WEBRTC_TURN_IP": "192.0.2.1"}})
	voice := l.join(t, lkNode, "ana", lkJoin{}).microphone()
	l.join(t, lkNodeTwo, "ben", lkJoin{}).decodes(voice)
}
