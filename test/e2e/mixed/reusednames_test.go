package mixed

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"

	"github.com/fjord-media/fjord/internal/testkit/s3model"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// A backend stops an egress while its first node is away, and starts another with the same names.
func TestReturningNodeSparesALaterEgress(t *testing.T) {
	for name, kind := range map[string]s3model.Kind{"Amazon": {}, "write-only": {PutOnly: true}} {
		for _, fault := range []string{"unplug, store first", "pause", "split", "kill"} {
			t.Run(name+"/"+fault, func(t *testing.T) {
				simlab.Simulate(t, func(t *testing.T) { reuseNames(t, kind, fault) })
			})
		}
	}
}

func reuseNames(t *testing.T, kind s3model.Kind, fault string) {
	h := startHistory(t, rand.New(rand.NewPCG(1, 0)), kind)
	r := h.rooms[0]
	r.egress = `null,"departureTimeout":300`
	h.create(r)
	start := func() string {
		h.asked["lesson"] = time.Now()
		output := fmt.Sprintf(`{"playlistName":"lesson","segmentDuration":%d,%s}`, segmentSeconds, s3Field(h.endpoint))
		h.start(startEgress, fmt.Sprintf(`{"roomName":%q,"audioOnly":true,"segmentOutputs":[%s]}`, r.name, output))
		return h.accepted[len(h.accepted)-1]
	}
	stop := func(id string) {
		h.noteStop(id)
		h.call("Egress/StopEgress", fmt.Sprintf(`{"egressId":%q}`, id), &lkpb.EgressInfo{})
	}
	first := start()
	time.Sleep(5 * time.Second)

	n := h.recorderOf(r.name)
	f := &historyFault{name: fault, node: n, ends: time.Now().Add(50 * time.Second), end: n.Host.Mend}
	h.begin(f)
	switch fault {
	case "unplug, store first":
		h.Unplug(n)
		f.end = func() {
			n.Host.Mend()
			h.Split(n)
			time.Sleep(5 * time.Second)
			n.Host.Mend()
		}
	case "pause":
		f.end = h.Freeze(n, 50*time.Second)
	case "split":
		h.Split(n)
	case "kill":
		h.killNode(n)
		f.end = func() { h.restartNode(n) }
	}

	h.pass(20 * time.Second)
	stop(first)
	h.pass(5 * time.Second)
	h.join(r, r.speakers[1])
	second := start()
	h.pass(16 * time.Second)
	stop(second)
	if first == second {
		t.Fatal("the second egress has not begun")
	}

	h.pass(30 * time.Second)
	h.dismiss()
	h.check()
}

// The files go to the disk, and the second one ends first.
func TestFilenameIsNotThatOfAnotherRoomsRecording(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		for _, id := range []string{"talk", "other"} {
			l.Join(n, n.MustPostRoom(t, fmt.Sprintf(`{"roomId":%q}`, id)).ID, &mediaclient.Source{ID: "voice", Kind: "audio", Codec: "opus"})
		}
		egress := l.recordTalk()
		n.Request(http.MethodPost, "/room/other/component", `{"type":"recording","options":{"meetingFile":true,"audioOnly":true,"filePath":"talk.ogg"}}`, nil)
		time.Sleep(3 * time.Second)
		n.Request(http.MethodDelete, "/room/other", "", nil)
		time.Sleep(3 * time.Second)

		l.twirp(n, "Egress/StopEgress", egress, http.StatusOK)
		var list lkpb.ListEgressResponse
		if err := protojson.Unmarshal([]byte(l.awaitEgress(n, egress, "COMPLETE")), &list); err != nil {
			t.Fatal(err)
		}
		f := list.Items[0].FileResults[0]
		if f.Filename == "talk.ogg" || f.Location != filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "meeting_files", f.Filename) {
			t.Errorf("%s is at %s", f.Filename, f.Location)
		}
	})
}
