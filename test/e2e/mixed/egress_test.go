package mixed

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	startEgress = "Egress/StartRoomCompositeEgress"
	audioEgress = `{"roomName":"talk","audioOnly":true,"file":{"filepath":"talk"}}`
)

// startEgress returns the body that stops or lists the egress.
func (l *serviceLab) startEgress(n *spanlab.Node) string {
	l.t.Helper()
	info := decodeResponse[map[string]any](l.t, l.twirp(n, startEgress, audioEgress, http.StatusOK, "EGRESS_STARTING"))
	id, _ := info["egress_id"].(string)
	return `{"egressId":"` + id + `"}`
}

func (l *serviceLab) awaitEgress(n *spanlab.Node, egress, status string) (listed string) {
	l.t.Helper()
	testkit.Within(l.t, spanlab.Limit, "the egress is "+status, func() bool {
		listed = l.twirp(n, "Egress/ListEgress", egress, http.StatusOK)
		return strings.Contains(listed, "EGRESS_"+status)
	})
	return listed
}

func TestEgressRefusals(t *testing.T) {
	bucket := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a refused egress has contacted its bucket") }))
	defer bucket.Close()
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n, endpoint := l.Nodes[0], `"endpoint":"`+bucket.URL+`"`
		l.twirp(n, startEgress, audioEgress, http.StatusNotFound)
		l.twirp(n, "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
		for _, c := range []struct {
			fields, want string
			status       int
		}{
			{`"file":{"azure":{"accountName":"a"}}`, "azure", 501},
			{`"fileOutputs":[{"gcp":{}}],"customBaseUrl":"` + l.hookURL + `"`, "custom_base_url; gcp", 501},
			{`"segmentOutputs":[{"playlistName":"../a"}]`, "playlist_name", 400},
			{`"file":{"fileType":"MP3"}`, "file_type", 501},
			{`"file":{"fileType":"MCAP"}`, "file_type MCAP", 501},
			{`"file":{},"preset":"PASSTHROUGH"`, "preset PASSTHROUGH", 501},
			{`"file":{"s3":{"assumeRoleArn":"a",` + endpoint + `}}`, "assume_role_arn", 501},
			{`"file":{},"layout":"tiles"`, "layout", 501},
			{`"streamOutputs":[{"urls":["srt://` + l.Clients.Addr() + `:1"]}]`, "stream_outputs", 501},
			{`"layout":"grid"`, "file_outputs", 400},
			{`"file":{"filepath":"../a"}`, "filepath", 400},
			{`"file":{"fileType":"OGG"}`, "audio_only", 400},
			{`"file":{},"advanced":{"width":9000}`, "width", 400},
			{`"audioOnly":true,"file":{"s3":{"bucket":"no key",` + endpoint + `}}`, "bucket", 400},
			{`"file":{},"webhooks":[{"url":"http://` + n.Address + `/"}]`, "FJ_WEBHOOK_ALLOW", 400},
			{`"file":{},"webhooks":[{"url":"` + l.hookURL + `","signingKey":"third"}]`, "signing_key", 400},
			{`"streamOutputs":[{"urls":["rtmp://` + l.Clients.Addr() + `/live/` + hiddenSecret + `"]}]`, "add rtmp to FJ_COMPONENTS_USED", 412},
			{`"file":{}`, "ffmpeg", 412},
		} {
			l.twirp(n, startEgress, `{"roomName":"talk",`+c.fields+`}`, c.status, c.want)
		}
		for _, method := range []string{startEgress, "Egress/StopEgress", "Egress/ListEgress"} {
			l.twirp(n, method, `{}`, http.StatusUnauthorized)
		}
		l.twirp(n, "Egress/StopEgress", `{"egressId":"EG_none"}`, http.StatusNotFound)
		l.twirp(n, "Egress/ListEgress", `{"egressId":"EG_none"}`, http.StatusNotFound)
		l.twirp(n, "Egress/StartWebEgress", `{}`, http.StatusNotImplemented)
		l.twirp(n, "Egress/ListEgress", `{}`, http.StatusOK, "!EG_")

		egress := l.startEgress(n)
		l.twirp(n, startEgress, audioEgress, http.StatusPreconditionFailed, "already has a recording")
		l.twirp(n, "Egress/ListEgress", `{"roomName":"other"}`, http.StatusOK, "!EG_")
		l.twirp(n, "Egress/StopEgress", egress, http.StatusOK)
		l.awaitEgress(n, egress, "ABORTED")
		l.expectWebhooks("egress_started STARTING", "egress_updated ENDING", "egress_ended ABORTED")
		l.twirp(n, "Egress/ListEgress", `{"roomName":"talk","active":true}`, http.StatusOK, "!EG_")
		l.twirp(n, "Egress/StopEgress", egress, http.StatusPreconditionFailed, "EGRESS_ABORTED")
	})
}

// The node that does not have the room starts and stops the egress.
func TestEgressWithoutRequestRouting(t *testing.T) {
	withServices(t, 2, "off", nil, func(t *testing.T, l *serviceLab) {
		l.twirp(l.Nodes[0], "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
		for i, n := range l.Nodes {
			egress := l.startEgress(n)
			l.twirp(l.Nodes[1-i], "Egress/StopEgress", egress, http.StatusOK)
			l.twirp(n, "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK, `!"active_recording":true`)
			l.awaitEgress(n, egress, "ABORTED")
		}
	})
}

func TestEgressOutlastsARestart(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		l.twirp(n, "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
		egress := l.startEgress(n)
		n.Terminate()
		l.launch(n)
		l.twirp(n, "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK, `"active_recording":true`)
		l.twirp(n, "Egress/StopEgress", egress, http.StatusOK, "EGRESS_ENDING")
		l.awaitEgress(n, egress, "ABORTED")
		l.expectWebhooks("egress_started STARTING", "egress_updated ENDING", "egress_ended ABORTED")
		n.Kill(t)
		l.launch(n)
		l.awaitEgress(n, egress, "ABORTED")
	})
}

// The location is that of the file, also if it could not be linked.
func TestEgressWhosePathIsTaken(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		if err := os.MkdirAll(filepath.Join(n.Env["FJ_RESOURCES_BASE_PATH"], "meeting_files/talk.ogg/taken"), 0o755); err != nil {
			t.Fatal(err)
		}
		l.Join(n, n.MustPostRoom(t, `{"roomId":"talk"}`).ID, &sfupeer.Source{ID: "voice", Kind: "audio", Codec: "opus"})
		egress := l.startEgress(n)
		l.awaitEgress(n, egress, "ACTIVE")
		time.Sleep(2 * time.Second)
		l.twirp(n, "Egress/StopEgress", egress, http.StatusOK)
		listed := l.awaitEgress(n, egress, "FAILED")
		file := decodeResponse[struct {
			Items []struct {
				Files []struct {
					Location string
					Size     int64 `json:",string"`
				} `json:"file_results"`
			}
		}](t, listed).Items[0].Files[0]
		if stat, err := os.Stat(file.Location); err != nil || stat.IsDir() || stat.Size() != file.Size {
			t.Errorf("%s: %v", listed, err)
		}
	})
}
