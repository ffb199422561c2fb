package egress

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// apiLab is the API of one node with the room "talk". Its components do not run and its webhooks are
// not sent, so no address in a request is contacted.
type apiLab struct {
	room.Service
	t        *testing.T
	tracker  *Tracker
	claims   auth.Claims
	silent   []string
	refusals map[string]error // by the type of the component
	running  map[string]bool
	webhooks []string
}

type onlyNode struct {
	nodes.Cluster
	lab *apiLab
}

func (onlyNode) Self() nodes.Run                                      { return nodes.Run{Node: "a"} }
func (onlyNode) Expected() []nodes.Member                             { return nil }
func (n onlyNode) Silent() []string                                   { return n.lab.silent }
func (onlyNode) AskAll(context.Context, string, []byte) []nodes.Reply { return nil }

type onlyRoom struct{ room.Service }

func (onlyRoom) Get(_ context.Context, id room.ID) (room.Room, error) {
	if id != "talk" {
		return room.Room{}, room.ErrNotFound
	}
	return room.Room{ID: id}, nil
}

func newAPILab(t *testing.T) *apiLab {
	t.Helper()
	l := &apiLab{t: t, running: map[string]bool{}}
	l.claims.Video.RoomRecord = true
	tracker, err := Open(Options{
		Records: sharedrecord.Options{Nodes: onlyNode{lab: l}, Logger: slog.Default()}, URL: func(room.ID) string { return "http://127.0.0.1/all" },
		Allow:  addressrule.Rule{Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}},
		Append: func(r eventlog.Record) { l.webhooks = append(l.webhooks, string(r.Message)) },
	})
	if err != nil {
		t.Fatal(err)
	}
	l.tracker = tracker
	return l
}

func (l *apiLab) AddComponent(_ context.Context, _ room.ID, c room.ComponentConfig) (room.Component, error) {
	if err := l.refusals[c.Type]; err != nil {
		return room.Component{}, err
	}
	l.running[c.Type] = true
	l.tracker.Report(component.Progress{Egress: fmt.Sprint(c.Options[component.EgressOption]), Component: c.Type, Stage: component.Starting})
	return room.Component{ID: c.Type}, nil
}

func (l *apiLab) DeleteComponent(_ context.Context, _ room.ID, id string) error {
	delete(l.running, id)
	return nil
}

// expect returns the response, whose status and body must match a pattern.
func (l *apiLab) expect(method, body, pattern string) string {
	l.t.Helper()
	mux := twirp.New(func(*http.Request) (auth.Claims, error) { return l.claims, nil }, slog.Default())
	API{Tracker: l.tracker, Rooms: rooms.Rooms{Service: onlyRoom{l}}, Keys: auth.Keys{Configured: []auth.Key{{Name: "first"}}}}.Register(mux)
	request := httptest.NewRequestWithContext(l.t.Context(), http.MethodPost, "/twirp/livekit.Egress/"+method, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	mux.ServeHTTP(response, request)
	got := fmt.Sprint(response.Code, " ", response.Body)
	if !regexp.MustCompile("^" + pattern).MatchString(got) {
		l.t.Errorf("%s %s: %s, want %s", method, body, got, pattern)
	}
	return got
}

func (l *apiLab) start(fields, pattern string) string {
	l.t.Helper()
	return l.expect("StartRoomCompositeEgress", `{"roomName":"talk",`+fields+`}`, pattern)
}

func (l *apiLab) refuses(fields, pattern string) {
	l.t.Helper()
	l.start(fields, pattern)
	if len(l.running) > 0 {
		l.t.Errorf("the refused egress has left the components %v", l.running)
	}
}

const oneStream = `"streamOutputs":[{"urls":["rtmp://127.0.0.1/live/hunter2"]}]`

func TestRefusedRequests(t *testing.T) {
	const hook = `{"url":"http://127.0.0.1/"}`
	for name, c := range map[string]struct{ fields, want string }{
		"custom base URL":      {`"file":{},"customBaseUrl":"http://127.0.0.1/"`, `501.*custom_base_url`},
		"audio mixing":         {`"file":{},"audioMixing":"DUAL_CHANNEL_ALTERNATE"`, `501.*audio_mixing`},
		"segments":             {`"fileOutputs":[{}],"segments":{"azure":{}}`, `501.*azure`},
		"segment outputs":      {`"file":{},"segmentOutputs":[{},{}]`, `400.*segment_outputs`},
		"layout":               {`"file":{},"layout":"tiles"`, `501.*layout`},
		"file type":            {`"file":{"fileType":"MP3"}`, `501.*file_type MP3`},
		"preset":               {`"file":{},"preset":"PASSTHROUGH"`, `501.*preset PASSTHROUGH`},
		"file in GCP":          {`"file":{"gcp":{}}`, `501.*gcp`},
		"file in Azure":        {`"file":{"azure":{}}`, `501.*azure`},
		"file in AliOSS":       {`"file":{"aliOSS":{}}`, `501.*aliOSS`},
		"images in GCP":        {`"file":{},"imageOutputs":[{"gcp":{}}]`, `501.*gcp`},
		"images in Azure":      {`"file":{},"imageOutputs":[{"azure":{}}]`, `501.*azure`},
		"images in AliOSS":     {`"file":{},"imageOutputs":[{"aliOSS":{}}]`, `501.*aliOSS`},
		"S3 proxy":             {`"file":{"s3":{"proxy":{}}}`, `501.*s3.proxy`},
		"S3 role":              {`"file":{"s3":{"assumeRoleArn":"a"}}`, `501.*s3.assume_role_arn`},
		"video codec":          {`"file":{},"advanced":{"videoCodec":"VP8"}`, `501.*video_codec`},
		"audio codec":          {`"file":{},"advanced":{"audioCodec":"AC_MP3"}`, `501.*audio_codec`},
		"audio frequency":      {`"file":{},"advanced":{"audioFrequency":8000}`, `501.*audio_frequency`},
		"stream protocol":      {`"stream":{"protocol":"SRT","urls":["rtmp://127.0.0.1/a/b"]}`, `501.*other than RTMP, such as SRT`},
		"stream scheme":        {`"stream":{"urls":[" SRT://127.0.0.1:1"]}`, `501.*other than RTMP, such as srt://`},
		"audio stream":         {oneStream + `,"audioOnly":true`, `501.*with audio_only`},
		"images alone":         {oneStream + `,"imageOutputs":[{}]`, `501.*without file_outputs`},
		"images elsewhere":     {`"file":{},"imageOutputs":[{"s3":{"bucket":"b"}}]`, `501.*another s3`},
		"two image outputs":    {`"file":{},"imageOutputs":[{},{}]`, `501.*several image_outputs`},
		"image suffix":         {`"file":{},"imageOutputs":[{"filenameSuffix":"IMAGE_SUFFIX_TIMESTAMP"}]`, `501.*filename_suffix`},
		"no output":            {`"layout":"grid"`, `400.*needs file_outputs`},
		"two files":            {`"fileOutputs":[{},{}]`, `400.*one entry each`},
		"two streams":          {`"streamOutputs":[{"urls":["rtmp://127.0.0.1/a/b"]},{}]`, `400.*one entry each`},
		"Ogg with video":       {`"file":{"fileType":"OGG"}`, `400.*OGG needs`},
		"Ogg with AAC":         {`"file":{"fileType":"OGG"},"audioOnly":true,"advanced":{"audioCodec":"AAC"}`, `400.*OGG needs`},
		"file path":            {`"file":{"filepath":"../a"}`, `400.*filepath`},
		"image prefix":         {`"file":{},"imageOutputs":[{"filenamePrefix":"../a"}]`, `400.*filename_prefix`},
		"component option":     {`"file":{},"advanced":{"width":9000}`, `400.*width`},
		"nine webhooks":        {`"file":{},"webhooks":[` + strings.Repeat(hook+",", 8) + hook + `]`, `400.*8 entries`},
		"webhook scheme":       {`"file":{},"webhooks":[{"url":"ftp://127.0.0.1/"}]`, `400.*must begin with http`},
		"webhook without host": {`"file":{},"webhooks":[{"url":"http:///a"}]`, `400.*must begin with http`},
		"webhook address":      {`"file":{},"webhooks":[{"url":"http://127.0.0.2/"}]`, `400.*FJ_WEBHOOK_ALLOW`},
		"webhook key":          {`"file":{},"webhooks":[{"url":"http://127.0.0.1/","signingKey":"second"}]`, `400.*signing_key`},
	} {
		t.Run(name, func(t *testing.T) { newAPILab(t).refuses(c.fields, c.want) })
	}
	t.Run("eight webhooks", func(t *testing.T) {
		newAPILab(t).start(`"file":{},"webhooks":[`+strings.Repeat(hook+",", 7)+hook+`]`, `200`)
	})
	t.Run("no room name", func(t *testing.T) { newAPILab(t).expect("StartRoomCompositeEgress", `{"file":{}}`, `400.*room_name`) })
	t.Run("unknown room", func(t *testing.T) {
		newAPILab(t).expect("StartRoomCompositeEgress", `{"roomName":"other","file":{}}`, `404`)
	})
}

func TestMethodsNeedTheGrant(t *testing.T) {
	l := newAPILab(t)
	l.claims.Video.RoomRecord, l.claims.Video.IngressAdmin = false, true
	for _, method := range []string{"StartRoomCompositeEgress", "StopEgress", "ListEgress"} {
		l.expect(method, `{}`, `401.*roomRecord`)
	}
}

func TestFullRoomIsNotBlamedOnTheFilepath(t *testing.T) {
	if text := refusal(room.ErrComponentLimit, "recording", true).Error(); !strings.Contains(text, "256 components") || strings.Contains(text, "filepath") {
		t.Error(text)
	}
}

func TestRefusalsOfTheRoom(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"disabled":     {room.ErrComponentsDisabled, `412.*add rtmp to FJ_COMPONENTS_USED`},
		"no ffmpeg":    {room.ErrNoFFmpeg, `412.*needs ffmpeg`},
		"limit":        {room.ErrComponentLimit, `412.*already has a recording`},
		"at the limit": {room.ErrCompositionLimit, `503.*FJ_MAX_COMPOSITIONS`},
		"full disk":    {room.ErrNoDiskSpace, `429.*FJ_MIN_FREE_DISK`},
		"bucket":       {room.ErrS3Settings, `400`},
		"file path":    {room.ErrFilePath, `400`},
		"invalid id":   {room.ErrInvalidID, `400`},
		"stream URL":   {component.ErrStreamURL, `400`},
	} {
		t.Run(name, func(t *testing.T) { // the recording has started by then
			l := newAPILab(t)
			l.refusals = map[string]error{room.ComponentRTMP: c.err}
			l.refuses(`"fileOutputs":[{}],`+oneStream, c.want)
		})
	}
}

func TestOnlyRefusedGoogleSettingsLoseTheNameS3(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want string
	}{
		"Google":        {fmt.Errorf("%w: gcp.bucket was rejected", room.ErrS3Settings), `400.*"invalid storage settings: gcp.bucket was rejected"`},
		"S3":            {fmt.Errorf("%w: s3.bucket was rejected", room.ErrS3Settings), `400.*"invalid storage settings: s3.bucket was rejected"`},
		"another cause": {fmt.Errorf("%w: gcp.mp4", room.ErrFilePath), `400.*"` + room.ErrFilePath.Error() + `: gcp.mp4"`},
	} {
		t.Run(name, func(t *testing.T) {
			l := newAPILab(t)
			l.refusals = map[string]error{room.ComponentRecording: c.err}
			l.refuses(`"file":{}`, c.want)
		})
	}
}

func TestUnknownEgress(t *testing.T) {
	t.Run("no id", func(t *testing.T) {
		l := newAPILab(t)
		l.start(`"file":{}`, `200`)
		l.expect("StopEgress", `{}`, `400.*egress_id`)
	})
	t.Run("silent node", func(t *testing.T) {
		l := newAPILab(t)
		l.expect("StopEgress", `{"egressId":"EG_none"}`, `404`)
		l.silent = []string{"b"}
		l.expect("StopEgress", `{"egressId":"EG_none"}`, `503.*b does not respond`)
	})
}

func TestSecretsAreHidden(t *testing.T) {
	s3 := func(secret string) string {
		const all = `"s3":{"bucket":"bucket","endpoint":"http://127.0.0.1","accessKey":"a","secret":"b","sessionToken":"c"}`
		return regexp.MustCompile(`"`+secret+`":"."`).ReplaceAllString(all, `"`+secret+`":"hunter2"`)
	}
	for name, fields := range map[string]string{
		"access key":     `"fileOutputs":[{` + s3("accessKey") + `}]`,
		"secret":         `"fileOutputs":[{` + s3("secret") + `}]`,
		"session token":  `"fileOutputs":[{` + s3("sessionToken") + `}]`,
		"single file":    `"file":{` + s3("secret") + `}`,
		"images":         `"fileOutputs":[{` + s3("secret") + `}],"imageOutputs":[{` + s3("secret") + `}]`,
		"stream outputs": oneStream,
		"single stream":  `"stream":{"urls":["rtmp://127.0.0.1/live/hunter2"]}`,
		"webhook URL":    `"file":{},"webhooks":[{"url":"http://127.0.0.1/?token=hunter2","filterParams":{"includeEvents":["egress_ended"]}}]`,
	} {
		t.Run(name, func(t *testing.T) {
			l := newAPILab(t)
			started := l.start(fields, `200`)
			stopped := l.expect("StopEgress", `{"egressId":"`+regexp.MustCompile(`EG_\w+`).FindString(started)+`"}`, `200`)
			if len(l.webhooks) != 1 {
				t.Errorf("the webhooks are %q, want only egress_started", l.webhooks)
			}
			for _, text := range append(l.webhooks, started, stopped, l.expect("ListEgress", `{}`, `200`)) {
				if strings.Contains(text, "hunter2") || !strings.Contains(text, "EG_") {
					t.Error(text)
				}
			}
		})
	}
}

func TestInvalidTagIsNotReported(t *testing.T) {
	l := newAPILab(t)
	for _, text := range []string{`x`, `{"record":{"id":"EG_1","outputs":{}},"output":"rtmp"}`} {
		l.tracker.Report(component.Progress{Egress: text, Stage: component.Active})
	}
	if len(l.webhooks) > 0 {
		t.Error(l.webhooks)
	}
}

func TestStreamHasItsURLsAndDestinations(t *testing.T) {
	const destinations = `"destinations":[{"id":"second","url":"rtmp://127.0.0.1/b/hunter2"}]`
	for fields, want := range map[string]string{
		destinations: `200.*"stream_results":\s*\[.*/b/.*"id":\s*"second"}\]`,
		`"urls":["rtmp://127.0.0.1/a/hunter2"],` + destinations: `200.*"stream_results".*/a/.*/b/.*"id":\s*"second"`,
		`"destinations":[{"url":"srt://127.0.0.1:1"}]`:          `501.*srt://`,
	} {
		l := newAPILab(t)
		got := l.start(`"streamOutputs":[{`+fields+`}]`, want)
		if strings.Contains(got+strings.Join(l.webhooks, ""), "hunter2") {
			t.Errorf("the key is in %s, or in %q", got, l.webhooks)
		}
	}
}
