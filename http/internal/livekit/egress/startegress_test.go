package egress

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func decoded[M proto.Message](t *testing.T, into M, text string) M {
	t.Helper()
	if err := protojson.Unmarshal([]byte(text), into); err != nil {
		t.Fatal(err)
	}
	return into
}

const (
	testStore  = `{"s3":{"bucket":"b","access_key":"hunter2","secret":"hunter2","session_token":"hunter2"}}`
	testStream = `{"urls":["rtmp://127.0.0.1/live/hunter2hunter2"]}`
)

func TestStartEgressMakesTheComponentsOfTheOlderMethod(t *testing.T) {
	s3 := testStore[1 : len(testStore)-1]
	for newer, older := range map[string]string{
		`"template":{"audio_only":true},"outputs":[{"file":{"file_type":"OGG","filepath":"a.ogg"}}]`:                                                                                                                     `"audio_only":true,"file":{"file_type":"OGG","filepath":"a.ogg"}`,
		`"template":{"layout":"speaker"},"preset":"PORTRAIT_H264_1080P_30","storage":` + testStore + `,"outputs":[{"file":{"filepath":"a"}},{"images":{"filename_prefix":"i"}}]`:                                         `"layout":"speaker","preset":"PORTRAIT_H264_1080P_30","file":{"filepath":"a",` + s3 + `},"image_outputs":[{"filename_prefix":"i",` + s3 + `}]`,
		`"template":{"video_only":true},"advanced":{"width":640},"storage":{"s3":{"bucket":"other","secret":"hunter2"}},"outputs":[{"file":{"filepath":"a"},"storage":` + testStore + `},{"stream":` + testStream + `}]`: `"video_only":true,"advanced":{"width":640},"file":{"filepath":"a",` + s3 + `},"stream_outputs":[` + testStream + `]`,
	} {
		_, want, err := readRequest(decoded(t, &lkpb.RoomCompositeEgressRequest{}, `{"room_name":"talk",`+older+`}`)).plan("RM_a", nil)
		if err != nil {
			t.Fatal(err)
		}
		r, err := requestOfRoom(decoded(t, &lkpb.CreateRoomRequest{}, `{"name":"talk","egress":{"room_egress":{"room_name":"other",`+newer+`}}}`))
		if err != nil {
			t.Fatal(err)
		}
		stored, got, err := r.plan("RM_a", nil)
		if err != nil || r.check() != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %v, want %v: %v, %v", newer, got, want, err, r.check())
		}
		if info := stored.describe(time.Now()); info.GetEgress().GetRoomName() != "talk" || strings.Contains(string(stored.Info), "hunter2") {
			t.Errorf("the record lacks the request, or has a secret: %v", info)
		}
	}
}

func TestStartEgress(t *testing.T) {
	const file = `"outputs":[{"file":{"filepath":"a"}}]`
	for fields, pattern := range map[string]string{
		`"template":{},` + file:                    `200.*"egress":.*"template"`,
		`"web":{"url":"http://127.0.0.1"},` + file: `501.*source web`,
		`"media":{},` + file:                       `400.*media.audio or media.video`,
		file:                                       `400.*template`,
		`"template":{}`:                            `400.*outputs`,
		`"template":{},"outputs":[{}]`:             `400.*outputs`,
		`"template":{},"outputs":[{"segments":{"azure":{}}}]`:          `501.*azure`,
		`"template":{"custom_base_url":"x"},` + file:                   `501.*custom_base_url`,
		`"template":{},"storage":{"gcp":{}},` + file:                   `501.*storage.gcp`,
		`"template":{},"outputs":[{"file":{}},{"file":{}}]`:            `400.*one entry`,
		`"template":{},"webhooks":[{"url":"ftp://a"}],` + file:         `400.*webhooks.url`,
		`"template":{},"outputs":[{"file":{},"storage":{"azure":{}}}]`: `501.*storage.azure`,
	} {
		l := newAPILab(t)
		l.expect("StartEgress", `{"room_name":"talk",`+fields+`}`, pattern)
		if l.running["recording"] != strings.HasPrefix(pattern, "200") {
			t.Errorf("%s: running: %v", fields, l.running)
		}
	}
}

func TestRoomEgressIsCheckedBeforeTheRoomExists(t *testing.T) {
	const valid = `"room_egress":{"template":{},"outputs":[{"file":{}}]}`
	all := rooms.Rooms{Egress: API{Tracker: newAPILab(t).tracker}}
	for egress, refusal := range map[string]string{
		valid: "", `"room_egress":{"web":{}}`: "source web", valid + `,"room":{"file":{}}`: "only one of",
		valid + `,"track_egress":{}`: "only egress.room", valid + `,"participant_egress":{}`: "only egress.room",
	} {
		err := all.CheckEgress(decoded(t, &lkpb.CreateRoomRequest{}, `{"name":"talk","egress":{`+egress+`}}`))
		if (err == nil) != (refusal == "") || err != nil && !strings.Contains(err.Error(), refusal) {
			t.Errorf("%s: %v, want %q", egress, err, refusal)
		}
	}
}
