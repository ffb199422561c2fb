package mixed

// A request succeeds only with what it has asked for.

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func TestHostRecordsBesideTheBackend(t *testing.T) {
	const restRecording = `{"type":"recording","options":{"meetingFile":true,"audioOnly":true}}`
	for _, c := range []struct {
		mode  string
		nodes int
	}{{standalone, 1}, {"spanning", 2}, {"transparent", 2}} {
		t.Run(c.mode, func(t *testing.T) {
			withServices(t, c.nodes, c.mode, nil, func(t *testing.T, l *serviceLab) {
				n, last := l.Nodes[0], l.Nodes[c.nodes-1]
				if n.MustPostRoom(t, `{"roomId":"talk"}`).Address != n.Address {
					n, last = last, n
				}
				l.Join(n, "talk", &sfupeer.Source{ID: "voice", Kind: "audio", Codec: "opus"})
				host := admissionLab{t: t, room: "talk", owner: n}.linkWith(`{"host":true}`)
				components := func() int {
					var r listedRoom
					last.Request(http.MethodGet, "/room/talk", "", &r)
					return len(r.Components)
				}

				last.Request(http.MethodPost, "/call/recording/start", host, nil)
				n.Request(http.MethodPost, "/room/talk/component", restRecording, nil)
				wantStatus(t, n, http.StatusBadRequest, http.MethodPost, "/room/talk/component", restRecording)
				egress := l.recordTalk()

				for round := 1; round <= 2; round++ {
					for _, at := range l.Nodes { // two hosts press
						at.Request(http.MethodPost, "/call/recording/start", host, nil)
					}
					testkit.Within(t, spanlab.Limit, "one host's recording runs beside the backend's two", func() bool { return components() == 3 })
					time.Sleep(2 * time.Second)

					last.Request(http.MethodPost, "/call/recording/stop", host, nil)
					var list []struct{ ID, State string }
					testkit.Within(t, spanlab.Limit, "the host's recording has finished", func() bool {
						last.Request(http.MethodPost, "/call/recordings", host, &list)
						return len(list) == round && list[0].State == "finished"
					})

					var found struct{ Files []struct{ Name string } }
					last.Request(http.MethodPost, "/call/recordings/"+list[0].ID, host, &found)
					if len(found.Files) == 0 || !strings.HasPrefix(found.Files[0].Name, "meeting.") || components() != 2 {
						t.Fatalf("the host gets %v, and %d components run", found.Files, components())
					}
					l.twirp(n, "Egress/ListEgress", egress, http.StatusOK, "EGRESS_ACTIVE")
				}
			})
		})
	}
}

func TestRoomShowsTheWebhookURLInUse(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := newServiceLab(t, 1, standalone, nil)
		n := l.Nodes[0]
		l.hookURL = "http://" + l.Clients.Addr() + ":1" // the lab's receiver takes only LiveKit's format
		l.launch(n)
		n.MustPostRoom(t, `{"roomId":"before","persistent":true}`)
		n.MustPostRoom(t, fmt.Sprintf(`{"roomId":"own","persistent":true,"webhookUrl":"%s/own"}`, l.hookURL))

		for _, path := range []string{"/first", "/second"} {
			n.Terminate()
			n.Env["FJ_WEBHOOK_URL"] = l.hookURL + path
			l.launch(n)
			n.MustPostRoom(t, fmt.Sprintf(`{"roomId":%q,"persistent":true}`, path[1:]))
		}

		for id, want := range map[string]string{"before": "/second", "first": "/second", "own": "/own"} {
			var r struct{ Config struct{ WebhookURL string } }
			n.Request(http.MethodGet, "/room/"+id, "", &r)
			if r.Config.WebhookURL != l.hookURL+want {
				t.Errorf("%s shows %q, want %s", id, r.Config.WebhookURL, want)
			}
		}
	})
}
