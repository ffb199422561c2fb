package mixed

// What a recording of the backend writes when its room's meetings are ended.

import (
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/marks"
	"github.com/fjord-media/fjord/internal/testkit/s3model"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// practice is the room "talk", in which each guest has a voice of its own.
type practice struct {
	*serviceLab
	bucket *recordedCalls // has only the store
	guests []*marks.Script
}

func withPractice(t *testing.T, nodes int, mode string, test func(*testing.T, *practice)) {
	t.Helper()
	withServices(t, nodes, mode, map[string]string{"FJ_COMPONENTS_USED": "hls recording"}, func(t *testing.T, l *serviceLab) {
		store := s3model.New(s3model.Kind{})
		l.Nodes[0].MustPostRoom(t, `{"roomId":"talk","persistent":true}`)
		test(t, &practice{serviceLab: l, bucket: &recordedCalls{store: store, endpoint: serveStore(t, l.Clients, store)}})
	})
}

// receive has the next guest speak for some seconds. It stays connected.
func (p *practice) receive() {
	script := &marks.Script{}
	speaker := &marks.Speaker{Number: len(p.guests), Sent: script.Add}
	p.guests = append(p.guests, script)
	p.Join(p.running()[0], "talk", speaker.Microphone("voice"))
	time.Sleep(4 * time.Second)
}

func (p *practice) end() {
	p.t.Helper()
	p.expect(p.running()[0].Fjord, apiRequest{http.MethodPost, "/room/talk/end", ""}, http.StatusNoContent)
}

func (p *practice) asHost(route string, into any) {
	p.t.Helper()
	n := p.running()[0]
	n.Request(http.MethodPost, "/call/"+route, admissionLab{t: p.t, room: "talk", owner: n}.linkWith(`{"host":true}`), into)
}

func (p *practice) record(options string) (id string) {
	p.t.Helper()
	var added struct{ ID string }
	p.Nodes[0].Request(http.MethodPost, "/room/talk/component", `{"type":"recording","options":{`+options+`}}`, &added)
	return added.ID
}

type recordingEvent struct {
	Type string
	Data struct{ ComponentID, Location, Problem string }
}

// notified waits for a number of notifications about recordings, and fails if there are more.
func (p *practice) notified(count int) (events []recordingEvent) {
	p.t.Helper()
	testkit.Within(p.t, time.Minute, fmt.Sprint(count, " recordings are reported"), func() bool {
		var page struct{ Events []recordingEvent }
		p.running()[0].Request(http.MethodGet, "/events?limit=1000", "", &page)
		events = slices.DeleteFunc(page.Events, func(e recordingEvent) bool { return !strings.HasPrefix(e.Type, "recording_") })
		return len(events) >= count
	})
	if len(events) > count {
		p.t.Fatalf("the notifications are %+v, want %d", events, count)
	}
	return events
}

// expectOnly checks that a file has nothing but one guest, and that guest's first seconds.
func (p *practice) expectOnly(guest int, found []marks.Mark, err error) {
	p.t.Helper()
	isOthers := func(m marks.Mark) bool { return m.Speaker != guest }
	isMissing := func(sent marks.Mark) bool {
		return !slices.ContainsFunc(found, func(m marks.Mark) bool { return m.Number == sent.Number })
	}

	sent := p.guests[guest].Since(time.Time{})[:3]
	if err != nil || slices.ContainsFunc(found, isOthers) || slices.ContainsFunc(sent, isMissing) {
		p.t.Errorf("guest %d has sent %q, and its file has %q: %v", guest, marks.Describe(sent, nil), marks.Describe(found, nil), err)
	}
}

func TestEndCompletesARecordingOfTheBackend(t *testing.T) {
	for mode, nodes := range map[string]int{standalone: 1, "spanning": 2} {
		t.Run(mode, func(t *testing.T) {
			withPractice(t, nodes, mode, func(t *testing.T, p *practice) {
				id := p.record(fmt.Sprintf(`"meetingFile":true,"audioOnly":true,"participantFiles":false,"filePath":"visit",
					"credentials":{"endpoint":%q,"bucket":%q,"region":"eu-west-1","accessKeyId":"key","secretAccessKey":"secret"}`, p.bucket.endpoint, s3model.Bucket))
				p.end() // before any media, so the first guest gets the requested name
				if len(p.Nodes[0].Matches("target=/room/talk/end status=204")) == 0 {
					t.Error("the audit log lacks the end")
				}

				p.receive()
				p.asHost("end", nil)
				p.notified(1)
				time.Sleep(15 * time.Second)
				p.receive()
				p.end()
				p.receive() // while the last file is being completed
				p.end()
				p.notified(3)

				writes := len(p.bucket.store.Writes())
				p.end()
				time.Sleep(time.Minute)
				p.expect(p.Nodes[0].Fjord, apiRequest{http.MethodGet, "/room/talk", ""}, http.StatusOK, "!"+id)
				if later := p.bucket.store.Writes()[writes:]; len(later) > 0 {
					t.Errorf("without media, the store has got %+v", later)
				}

				for guest, e := range p.notified(3) {
					key := path.Base(e.Data.Location)
					if e.Type != "recording_finished" || e.Data.ComponentID != id || e.Data.Problem != "" || (key == "visit.ogg") != (guest == 0) {
						t.Errorf("guest %d has %+v", guest, e)
					}
					found, err := p.bucket.inFile(key, time.Now())
					p.expectOnly(guest, found, err)
				}
			})
		})
	}
}

func TestEndCompletesTheFilesOfParticipants(t *testing.T) {
	withPractice(t, 1, standalone, func(t *testing.T, p *practice) {
		id := p.record(`"format":"mp4"`)
		for range 2 {
			p.receive()
			p.end()
		}
		p.Join(p.Nodes[0], "talk") // a guest without media begins no file
		time.Sleep(time.Minute)

		events := p.notified(2)
		for _, e := range events {
			files, _ := filepath.Glob(filepath.Join(p.Nodes[0].Env["FJ_RESOURCES_BASE_PATH"], e.Data.Location, "*.mp4"))
			if e.Type != "recording_finished" || e.Data.ComponentID != id || len(files) != 1 {
				t.Errorf("%+v has the files %q", e, files)
			}
		}
		p.expect(p.Nodes[0].Fjord, apiRequest{http.MethodGet, "/local-recording", ""}, http.StatusOK, `"total":2`)
	})
}

// The server stops or crashes just after the end, so the next run may have to complete the file.
func TestEndOutlastsARestart(t *testing.T) {
	for _, crashes := range []bool{false, true} {
		t.Run(fmt.Sprint("crash ", crashes), func(t *testing.T) {
			withPractice(t, 1, standalone, func(t *testing.T, p *practice) {
				n := p.Nodes[0]
				id := p.record(`"meetingFile":true,"audioOnly":true,"stopWhenEmpty":false,"filePath":"visit"`)
				p.receive()
				time.Sleep(unsavedOfFile + time.Second)
				if p.end(); crashes {
					(&recordedCalls{recordLab: p.recordLab}).replaceDisk(n)
					n.Kill(t)
				} else {
					n.Terminate()
				}
				p.launch(n)
				p.notified(1)

				time.Sleep(time.Hour)
				p.receive()
				p.expect(n.Fjord, apiRequest{http.MethodDelete, "/room/talk/component/" + id, ""}, http.StatusNoContent)
				p.notified(2)

				files, _ := filepath.Glob(filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "meeting_files", "visit*"))
				if len(files) != 2 {
					t.Fatalf("the files are %q", files)
				}
				for guest, name := range files {
					data, _ := os.ReadFile(name)
					found, err := marks.InFile(name, data, time.Now())
					p.expectOnly(guest, found, err)
				}
			})
		})
	}
}

func TestEgressListsTheFilesOfAllMeetings(t *testing.T) {
	for name, output := range map[string]string{
		"file":     `"fileOutputs":[{"filepath":"visit",%s}]`,
		"segments": `"segmentOutputs":[{"playlistName":"visit","segmentDuration":2,%s}]`,
	} {
		t.Run(name, func(t *testing.T) {
			withPractice(t, 2, "spanning", func(t *testing.T, p *practice) {
				request := `{"roomName":"talk","audioOnly":true,` + fmt.Sprintf(output, s3Field(p.bucket.endpoint)) + `}`
				egress := `{"egressId":"` + decodeResponse[listedEgress](t, p.twirp(p.Nodes[0], startEgress, request, http.StatusOK)).ID + `"}`
				p.receive()
				p.end()
				for _, n := range p.Nodes { // it moves between the meetings
					n.Terminate()
					p.launch(n)
				}
				p.twirp(p.Nodes[0], "Egress/ListEgress", egress, http.StatusOK, "EGRESS_ACTIVE", "/visit.")

				p.receive()
				mend := p.bucket.store.Fail(s3model.Unavailable)
				p.end()
				p.twirp(p.Nodes[1], "Egress/StopEgress", egress, http.StatusOK)
				time.Sleep(10 * time.Second)
				p.twirp(p.Nodes[0], "Egress/ListEgress", egress, http.StatusOK, "EGRESS_ENDING")
				mend()
				time.Sleep(time.Minute)

				var list lkpb.ListEgressResponse
				if err := protojson.Unmarshal([]byte(p.awaitEgress(p.Nodes[1], egress, "COMPLETE")), &list); err != nil {
					t.Fatal(err)
				}
				e := list.Items[0]
				if len(e.FileResults)+len(e.SegmentResults) != 2 || e.Details != "" {
					t.Fatal(e)
				}
				for guest, f := range e.FileResults {
					found, err := p.bucket.inFile(f.Location, time.Now())
					p.expectOnly(guest, found, err)
				}
				for guest, s := range e.SegmentResults {
					found, err := p.bucket.inPlaylist(s.PlaylistLocation, time.Now())
					p.expectOnly(guest, found, err)
				}

				p.mu.Lock()
				defer p.mu.Unlock()
				if ended := slices.Index(p.seen, "egress_ended COMPLETE"); ended != len(p.seen)-1 {
					t.Errorf("the webhooks are %q", p.seen)
				}
			})
		})
	}
}

func TestIdleEgressEndsWithItsLostRoom(t *testing.T) {
	withPractice(t, 1, standalone, func(t *testing.T, p *practice) {
		n := p.Nodes[0]
		p.expect(n.Fjord, apiRequest{http.MethodDelete, "/room/talk", ""}, http.StatusNoContent)
		n.MustPostRoom(t, `{"roomId":"talk","persistent":false}`)
		egress := p.startEgress(n)
		p.receive()
		p.end()
		p.notified(1)
		time.Sleep(5 * time.Second)

		n.Kill(t)
		p.launch(n)
		time.Sleep(2 * time.Minute)
		p.twirp(n, "Egress/ListEgress", egress, http.StatusOK, "EGRESS_COMPLETE", "talk.ogg")
	})
}

func TestHostKeepsEachRecordingUntilItIsDeleted(t *testing.T) {
	withPractice(t, 1, standalone, func(t *testing.T, p *practice) {
		n := p.Nodes[0]
		link := func() string { return admissionLab{t: t, room: "talk", owner: n}.linkWith(`{"host":true}`) }
		host := link()
		list := func(query string) (page []struct{ ID, StartedAt string }) {
			n.Request(http.MethodPost, "/call/recordings"+query, host, &page)
			return page
		}
		files := func(id string, status int) string {
			t.Helper()
			return p.expect(n.Fjord, apiRequest{http.MethodPost, "/call/recordings/" + id, host}, status)
		}

		backends := p.record(`"format":"mp4"`)
		p.receive()
		p.expect(n.Fjord, apiRequest{http.MethodDelete, "/room/talk/component/" + backends, ""}, http.StatusNoContent)
		for range 21 {
			n.Request(http.MethodPost, "/call/recording/start", host, nil)
			time.Sleep(time.Second)
			n.Request(http.MethodPost, "/call/recording/stop", host, nil)
		}
		events := p.notified(22)

		newest := list("")
		oldest := list("?before=" + newest[len(newest)-1].StartedAt)
		if len(newest) != 20 || len(oldest) != 1 || !strings.Contains(files(oldest[0].ID, http.StatusOK), "meeting.ogg") {
			t.Fatalf("the pages are %v and %v", newest, oldest)
		}
		files(backends, http.StatusNotFound)
		p.expect(n.Fjord, apiRequest{http.MethodPost, "/call/recordings?before=yesterday", host}, http.StatusBadRequest, "startedAt")

		first := events[slices.IndexFunc(events, func(e recordingEvent) bool { return e.Data.ComponentID == oldest[0].ID })]
		part := strings.ReplaceAll(path.Base(path.Dir(first.Data.Location)), " ", "%20")
		p.expect(n.Fjord, apiRequest{http.MethodDelete, "/local-recording/talk/" + part, ""}, http.StatusNoContent)
		testkit.Within(t, spanlab.Limit, "only the deleted one leaves the list", func() bool { return slices.Equal(list("?limit=100"), newest) })

		p.expect(n.Fjord, apiRequest{http.MethodDelete, "/room/talk", ""}, http.StatusNoContent)
		n.MustPostRoom(t, `{"roomId":"talk"}`)
		if host = link(); len(list("")) > 0 {
			t.Errorf("a later room with the id lists %v", list(""))
		}
		files(newest[0].ID, http.StatusNotFound)
	})
}
