package mixed

// Random histories of two recorded rooms. randomrecordingfaults_test.go has their faults, randomrecordingruns_test.go
// finds out what each egress has received, and randomrecordingcheck_test.go compares that with the bucket.

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/marks"
	"github.com/fjord-media/fjord/internal/testkit/s3model"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	historySteps   = 12
	segmentSeconds = 2
	// maxMixes limits the egresses of a history that encode audio, which takes most of its CPU time.
	maxMixes = 3
)

// TestRandomRecordings checks that every egress ends, and that the objects which its result names have all that it has
// received, at its time. Consecutive seeds take the kinds of stores in turn.
func TestRandomRecordings(t *testing.T) {
	// The first six are those of the plain seeds.
	kinds := []s3model.Kind{
		{}, {PutOnly: true}, {Conditions: s3model.Refuses}, {}, {Conditions: s3model.Ignores}, {WriteOnce: true},
		{Conditions: s3model.BareETags}, {Conditions: s3model.BareETags, PutOnly: true}, {PutOnly: true, WriteOnce: true},
		{Conditions: s3model.Refuses, PutOnly: true}, {Conditions: s3model.Ignores, PutOnly: true},
	}

	// These histories have no repeated name, no slow disk and no move between rooms, which would change their timing.
	plain := []uint64{
		177,   // A node is killed after it has stored the segments that waited, and before it has listed them.
		331,   // A mix begins while the node of a speaker is paused.
		10011, // The only frame of a track still waits for its time when the room ends.
		10168, // A speaker begins a beep before its handshake has ended.
		10083, // The first packet of a speaker who has moved is held up.
		10410, // A node exits with segments that neither the store nor its successor has taken.
		20013, // A file moves while two speakers' tracks have the same id and similar timestamps.
		20249, // The video that a failed move has held up arrives in two bursts.
		20419, // A run is suspended during a beep, before its successor has begun.
		20429, // After a pause, old reports of another node look like a reset of its clock.
		30140, // A component is deleted before it has begun to run.
		30194, // A split and a move leave each run only the first packet of a beep.
		30501, // Two nodes take a room over at the same instant.
		30586, // A track ends while its new node waits for an answer of the previous one.
		30816, // A node resumes a run that it has released, and the successor does not receive the tracks yet.
		31025, // The mix waits for the first packets of the first track.
		31259, // The exit of a component's actor overtakes its start.
		77003, // A speaker's new connection repeats the timestamps of its earlier one.
	}
	pinned := slices.Concat(plain, []uint64{
		610471, // The retransmission of a mark arrives just after the next one was sent.
		620166, // Each probe of a node meets its start or a network partition.
		620177, // A record of DTLS has the size and the time of a mark.
		620191, // A single retransmitted packet fills a window of the timeline.
		740049, // A node is killed between the upload of a file and its report.
		750122, // A node is killed before it has written the journal of an egress.
		750223, // A file moves to a node that has joined the room during the outage of a speaker's node.
		750277, // A paused run answers its successor, and lacks what that has received meanwhile.
		750413, // So does a run of segments at the end of a network partition.
		770227, // A new track of a mix begins with a burst of six seconds.
		780111, // A node hands a mix over while it has no relay link to a speaker's node.
		790268, // Both sides of a network partition record a file with one name.
		800173, // A run collects the segments of an isolated one before it has got its next sample.
		810027, // Two nodes continue the same segments, and only one of them knows that the third has died.
		820094, // A network partition of one second lies within the overlap of a move.
		830405, // A run is suspended during a beep that does not reach its successor.
	})

	for number := range simlab.Seeds(t, len(kinds), 300, pinned...) {
		t.Run(fmt.Sprint("seed ", number), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				kind, twists := kinds[number%uint64(len(kinds))], rand.New(rand.NewPCG(number, 145))
				if slices.Contains(plain, number) {
					kind, twists = kinds[number%6], nil
				}

				h := startHistory(t, rand.New(rand.NewPCG(number, 0)), kind)
				h.twists = twists
				h.perform()
				h.check()
			})
		})
	}
}

// recordedCalls is one history. It has three nodes, and a store on the clients' machine. Only the test's goroutine uses it.
type recordedCalls struct {
	recordLab
	random   *rand.Rand
	twists   *rand.Rand // chooses names, disks and moves; nil: the history is plain
	endings  *rand.Rand // chooses the ends of meetings; nil: there are none
	kind     s3model.Kind
	store    *s3model.Store
	endpoint string
	traffic  traffic
	lives    []*nodeLife
	faults   []*historyFault // that have not ended
	stalls   []nodeStall

	rooms    [2]*recordedRoom
	tracks   map[string]peerTrack // by sid
	accepted []string             // ids of the egresses that a request has started
	stops    map[string]time.Time // the first attempts, by the egress's id or the room's sid
	ended    []endedMeeting
	mixes    int
	visitor  *visitor             // nil: there is none
	asked    map[string]time.Time // the last request for each name
}

// recordedRoom is a name. The room may be deleted, and return with the same configuration.
type recordedRoom struct {
	name, egress string
	sid          string // "": it does not exist, or a request has failed so that the test does not know
	speakers     [marks.Speakers / 2]*markSpeaker
}

// markSpeaker joins as a new peer each time, as after the reload of a page.
type markSpeaker struct {
	marks.Speaker
	peer    string
	session *sfupeer.Session // nil: it is away
	signals bool             // it tells the server of a mute, which then drops its packets
	unmutes []time.Time      // that it has reported
}

type peerTrack struct {
	marks.Track
	peer string
}

func startHistory(t *testing.T, random *rand.Rand, kind s3model.Kind) *recordedCalls {
	t.Helper()
	h := &recordedCalls{recordLab: newRecordLab(t, 3, "spanning"), random: random, kind: kind, asked: map[string]time.Time{}, store: s3model.New(kind)}
	h.tracks, h.stops = map[string]peerTrack{}, map[string]time.Time{}
	h.endpoint = serveStore(t, h.Clients, h.store)
	h.Clients.CarryRequests()
	h.note("the store: %+v", kind)

	for _, n := range h.Nodes {
		maps.Copy(n.Env, map[string]string{"FJ_COMPONENTS_USED": "hls recording", "FJ_STRUCTURED_LOGGING": "true", "FJ_REGION": n.Name})
		delete(n.Env, "FJ_RPC_TIMEOUT")
		h.traffic.watch(n, netip.MustParseAddr(h.Clients.Addr()))
		h.launchNode(n)
	}
	h.awaitReady(h.Nodes...)

	for i, name := range []string{"maths", "music"} {
		r := &recordedRoom{name: name, egress: h.egressOfRoom()}
		for j := range r.speakers {
			s := &markSpeaker{}
			s.Number, s.DTX, s.signals = i*len(r.speakers)+j, random.IntN(3) > 0, random.IntN(3) > 0
			r.speakers[j] = s
		}
		h.rooms[i] = r
	}
	t.Cleanup(h.dismiss)
	return h
}

func (h *recordedCalls) note(format string, args ...any) {
	h.t.Helper()
	h.t.Log(clockOf(time.Now()) + " " + fmt.Sprintf(format, args...))
}

func clockOf(at time.Time) string { return at.UTC().Format("04:05.000") }

// perform ends with all nodes and the store in order, and without rooms.
func (h *recordedCalls) perform() {
	h.slowDisks()
	for _, r := range h.rooms {
		h.create(r)
	}
	h.inviteVisitor()
	h.startMix(h.rooms[0])

	for range historySteps {
		h.pass(upTo(h.random, 3*time.Second))
		h.step(h.rooms[h.random.IntN(3)/2])
		h.moveVisitor()
		h.endMeeting(h.rooms[0])
	}
	h.dismissVisitor()

	// Some egresses end before the faults do, and the others record their end.
	for _, r := range h.rooms {
		if h.pass(upTo(h.random, 3*time.Second)); h.random.IntN(3) == 0 {
			h.deleteRoom(r)
		}
	}
	for len(h.faults) > 0 {
		h.pass(time.Until(h.faults[0].ends))
	}
	h.pass(upTo(h.random, 6*time.Second))

	// A node that returns may bring a room back, whose deletion has failed.
	h.awaitReady(h.Nodes...)
	for _, r := range h.rooms {
		testkit.Within(h.t, time.Minute, r.name+" is deleted", func() bool { return h.deleteRoom(r) })
	}
	h.dismiss()
}

func (h *recordedCalls) step(r *recordedRoom) {
	s, dice := r.speakers[h.random.IntN(3)/2], h.random.IntN(20)
	switch {
	case dice < 5:
		h.failNode(r)
	case dice < 7:
		h.failStore()
	case r.sid == "":
		h.create(r)
	case s.session == nil:
		h.join(r, s)
	case dice < 10:
		h.mute(s, !s.Muted.Load())
	case dice < 12:
		h.leave(r, s)
		h.pass(upTo(h.random, 2*time.Second))
		h.join(r, s)
	case dice < 14:
		h.makeWay(r)
		h.startMix(r)
	case dice < 17:
		h.makeWay(r)
		h.startTrack(r, s)
	case dice < 19:
		h.stopAny(r)
	default:
		h.deleteRoom(r)
	}
}

// ask sends a request to a node that the backend can reach. It may fail, as it may for any backend.
func (h *recordedCalls) ask(r apiRequest) (status int, body string) {
	h.t.Helper()
	n := oneOf(h.random, h.reachable()...)
	status, body = askWithGrants(n, r)

	shown := ""
	if status >= http.StatusBadRequest {
		shown = body
	}
	h.note("%s: %s %s %s: %d %s", n.Name, r.method, strings.TrimPrefix(r.path, "/twirp/livekit."), strings.ReplaceAll(r.body, s3Field(h.endpoint), "s3"), status, shown)
	return status, body
}

// askWithGrants returns the status 0 if there is no response.
func askWithGrants(n *spanlab.Node, r apiRequest) (status int, body string) {
	api := n.Fjord
	if strings.HasPrefix(r.path, "/twirp/") {
		api = n.As(testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`, `{"iss":"key","exp":4e9,"video":{"roomRecord":true,"roomCreate":true}}`))
	}
	status, body, _ = api.Do(r.method, r.path, r.body)
	return status, body
}

// call is ask for one of LiveKit's methods, and reports whether it has succeeded.
func (h *recordedCalls) call(method, request string, response proto.Message) bool {
	h.t.Helper()
	status, body := h.ask(liveKitRequest(method, request))
	if status != http.StatusOK {
		return false
	}
	if err := protojson.Unmarshal([]byte(body), response); err != nil {
		h.t.Fatal(body, err)
	}
	return true
}

// serveStore returns the store's endpoint.
func serveStore(t *testing.T, host *testkit.Host, store *s3model.Store) string {
	t.Helper()
	listener, err := host.Listen("tcp", host.Addr()+":9000")
	if err != nil {
		t.Fatal(err)
	}

	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: store}}
	server.Start()
	t.Cleanup(func() { _ = server.Config.Close() }) // unlike server.Close, it does not wait for a request that hangs
	return server.URL
}

func s3Field(endpoint string) string {
	return fmt.Sprintf(`"s3":{"endpoint":%q,"bucket":%q,"accessKey":"key","secret":"secret"}`, endpoint, s3model.Bucket)
}

// mixedOutput is a file or segments. Only the prefix of the segments may lack the name.
func (h *recordedCalls) mixedOutput(name, prefix string) string {
	h.mixes++
	if h.random.IntN(3) == 0 {
		return fmt.Sprintf(`"audioOnly":true,"fileOutputs":[{"filepath":"%s.%s",%s}]`, name, oneOf(h.random, "mp4", "mp4", "ogg"), s3Field(h.endpoint))
	}

	options := oneOf(h.random, "", `"protocol":"HLS_FMP4_PROTOCOL",`) + oneOf(h.random, "", `"livePlaylistName":"`+name+`-live",`)
	return fmt.Sprintf(`"audioOnly":true,"segmentOutputs":[{"playlistName":%q,"filenamePrefix":%q,"segmentDuration":%d,%s%s}]`,
		name, prefix, segmentSeconds, options, s3Field(h.endpoint))
}

// egressOfRoom has names that return with the room, and that both rooms may share.
func (h *recordedCalls) egressOfRoom() string {
	var fields []string
	if h.random.IntN(2) == 0 {
		fields = append(fields, `"tracks":{"filepath":"{room_name}/{track_type}",`+s3Field(h.endpoint)+`}`)
	}
	if h.random.IntN(3) == 0 {
		fields = append(fields, `"room":{`+h.mixedOutput("{room_name}", oneOf(h.random, "{room_name}", "shared"))+`}`)
	}
	if fields == nil {
		return "null"
	}
	return `{` + strings.Join(fields, ",") + `}`
}

func (h *recordedCalls) create(r *recordedRoom) {
	var created lkpb.Room
	if h.call("RoomService/CreateRoom", fmt.Sprintf(`{"name":%q,"egress":%s}`, r.name, r.egress), &created) {
		r.sid = created.Sid
		h.join(r, r.speakers[0])
	}
}

// deleteRoom reports whether the room is gone.
func (h *recordedCalls) deleteRoom(r *recordedRoom) bool {
	h.noteStop(r.sid)
	status, _ := h.ask(liveKitRequest("RoomService/DeleteRoom", fmt.Sprintf(`{"room":%q}`, r.name)))
	r.sid = ""
	for _, s := range r.speakers {
		s.hangUp()
	}
	return status == http.StatusOK || status == http.StatusNotFound
}

func (h *recordedCalls) noteStop(id string) {
	if h.stops[id].IsZero() {
		h.stops[id] = time.Now()
	}
}

func (h *recordedCalls) join(r *recordedRoom, s *markSpeaker) {
	s.hangUp()
	status, body := h.ask(apiRequest{http.MethodPost, "/room/" + r.name + "/peer", `{"type":"webrtc"}`})
	if status != http.StatusCreated {
		return
	}
	account := decodeResponse[struct{ Data spanlab.Account }](h.t, body).Data

	sources := []*sfupeer.Source{s.Microphone("audio")}
	if s == r.speakers[0] {
		sources = append(sources, s.Camera("video"))
	}
	for _, source := range sources {
		h.tracks[livekit.TrackSID(account.Peer.ID, source.ID)] = peerTrack{marks.Track{Speaker: s.Number, Video: source.Kind == "video"}, account.Peer.ID}
	}

	var connections atomic.Int64
	at, o := oneOf(h.random, h.Nodes...), h.ClientOptions()
	o.Connection = func(*webrtc.PeerConnection) { connections.Add(1) }
	s.Sent = func(m marks.Mark) {
		h.traffic.send(sentMark{Mark: m, peer: account.Peer.ID, publication: connections.Load()})
	}
	s.Muted.Store(false)
	s.peer, s.session = account.Peer.ID, sfupeer.NewSession(h.Addresses(at), account.Token, o, sources...)
	h.note("speaker %d joins %s at %s as %s; DTX: %t", s.Number, r.name, at.Name, s.peer, s.DTX)
}

func (h *recordedCalls) leave(r *recordedRoom, s *markSpeaker) {
	h.note("speaker %d leaves", s.Number)
	if s.hangUp(); h.random.IntN(2) == 0 {
		h.ask(apiRequest{http.MethodDelete, "/room/" + r.name + "/peer/" + s.peer, ""})
	}
}

func (s *markSpeaker) hangUp() {
	if s.session != nil {
		s.session.Close()
		s.session = nil
	}
}

func (h *recordedCalls) dismiss() {
	for _, r := range h.rooms {
		for _, s := range r.speakers {
			s.hangUp()
		}
	}
}

func (h *recordedCalls) mute(s *markSpeaker, muted bool) {
	h.note("speaker %d is muted: %t", s.Number, muted)
	if s.Muted.Store(muted); muted {
		time.Sleep(2 * marks.PacketTime) // the server would drop the rest of a beep
	}

	if client := s.session.Client(); client != nil && s.signals {
		_ = client.Say("muteTrack", false, map[string]any{"trackId": "audio", "muted": muted}) // a session queues it
		if !muted {
			s.unmutes = append(s.unmutes, time.Now())
		}
	}
}

// newName is for a request, which may replace the file or the playlists of an egress that has ended. A store with
// neither reads nor conditions cannot protect a name that is repeated.
func (h *recordedCalls) newName() string {
	name := fmt.Sprint("asked", time.Now().UnixMilli()%1e6)
	isBlind := h.kind.PutOnly && (h.kind.Conditions == s3model.Refuses || h.kind.Conditions == s3model.Ignores)
	if h.twists != nil && !isBlind && h.twists.IntN(5) > 0 {
		name = "lesson"
	}

	h.asked[name] = time.Now()
	return name
}

// makeWay often stops an egress just before a request for its name.
func (h *recordedCalls) makeWay(r *recordedRoom) {
	if h.twists != nil && h.twists.IntN(3) > 0 {
		h.stopAny(r)
		h.pass(upTo(h.twists, oneOf(h.twists, 10*time.Millisecond, 3*time.Second)))
	}
}

func (h *recordedCalls) startMix(r *recordedRoom) {
	if h.mixes < maxMixes {
		name := h.newName()
		h.start(startEgress, fmt.Sprintf(`{"roomName":%q,%s}`, r.name, h.mixedOutput(name, name)))
	}
}

func (h *recordedCalls) startTrack(r *recordedRoom, s *markSpeaker) {
	sid := livekit.TrackSID(s.peer, oneOf(h.random, "audio", "video"))
	if _, exists := h.tracks[sid]; exists {
		h.start("Egress/StartTrackEgress", fmt.Sprintf(`{"roomName":%q,"trackId":%q,"file":{"filepath":%q,%s}}`, r.name, sid, h.newName(), s3Field(h.endpoint)))
	}
}

func (h *recordedCalls) start(method, request string) {
	var info lkpb.EgressInfo
	if h.call(method, request, &info) {
		h.note("it is %s", info.EgressId)
		h.accepted = append(h.accepted, info.EgressId)
	}
}

func (h *recordedCalls) stopAny(r *recordedRoom) {
	var list lkpb.ListEgressResponse
	h.call("Egress/ListEgress", fmt.Sprintf(`{"roomName":%q,"active":true}`, r.name), &list)
	running := slices.DeleteFunc(list.Items, func(e *lkpb.EgressInfo) bool { return e.Status == lkpb.EgressStatus_EGRESS_ENDING })

	if choice := h.random.IntN(12); len(running) > 0 { // the seed's further steps do not depend on the list
		id := running[choice%len(running)].EgressId
		h.noteStop(id)
		h.call("Egress/StopEgress", fmt.Sprintf(`{"egressId":%q}`, id), &lkpb.EgressInfo{})
	}
}
