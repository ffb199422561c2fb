//go:build e2e

package mixed

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/elixir"
)

// What REST refuses is also refused over distribution, with a response that Fishjam's controllers match.
func TestValidationOverDistribution(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	f := w.fjord("f1@localhost", "FJ_COMPONENTS_USED", "hls rtsp file recording sip", "FJ_SIP_IP", "127.0.0.1", "FJ_RESOURCES_BASE_PATH", t.TempDir())
	f.MustPostRoom(t, `{"roomId":"r","videoCodec":"h264"}`)
	d := w.double("d1@localhost", elixir.Main, "f1@localhost")
	members(t, 3*time.Second, 2, f)
	restRefuses := func(path, body string) {
		t.Helper()
		if status, text, err := f.Do(http.MethodPost, path, body); err != nil || status != http.StatusBadRequest {
			t.Errorf("POST %s %.80s: %d %s %v", path, body, status, text, err)
		}
	}
	config := func(fields string) string { return `#{'__struct__' => 'Elixir.Fishjam.Room.Config', ` + fields + `}` }
	inRoom := func(function, args string) string {
		return fmt.Sprintf(`erpc:call(f1@localhost, 'Elixir.Fishjam.Local.Room', %s, [<<"r">>, %s]).`, function, args)
	}

	for body, fields := range map[string]string{
		`{"roomId":"../r"}`:                             `room_id => <<"../r">>`,
		`{"roomId":"r\n"}`:                              `room_id => <<"r\n">>`,
		`{"roomId":""}`:                                 `room_id => <<>>`,
		`{"maxPeers":-1}`:                               `max_peers => -1`,
		`{"videoCodec":"av1"}`:                          `video_codec => av1`,
		`{"webhookUrl":"localhost"}`:                    `webhook_url => <<"localhost">>`,
		`{"peerlessPurgeTimeout":0}`:                    `peerless_purge_timeout => 0`,
		`{"peerDisconnectedTimeout":0}`:                 `peer_disconnected_timeout => 0`,
		`{"roomId":"` + strings.Repeat("x", 256) + `"}`: `room_id => binary:copy(<<"x">>, 256)`,
	} {
		restRefuses("/room", body)
		d.Expect(t, `C = `+config(fields)+`, lists:usort([erpc:call(f1@localhost, 'Elixir.Fishjam.Local.RoomService', create_room, [C]) |
			[gen_server:call({Name, f1@localhost}, {create_room, C}, 60000) || Name <- ['Elixir.Fishjam.RoomService', 'Elixir.Jellyfish.RoomService']]]).`,
			"[{error,room_doesnt_start}]")
	}

	for _, c := range []struct{ module, json, term, want string }{
		{"Peer.WebRTC", `5`, `5`, "error"},
		{"Peer.WebRTC", `{"enableSimulcast":"x"}`, `#{<<"enableSimulcast">> => <<"x">>}`, "error"},
		{"Peer.WebRTC", `{"permissions":{"publish_audio":false}}`, `#{<<"permissions">> => #{<<"publish_audio">> => false}}`, "error"},
		{"Peer.WebRTC", `{"permissions":{"subscribe":0}}`, `#{<<"permissions">> => #{<<"subscribe">> => 0}}`, "error"},
		{"Component.HLS", `[]`, `[]`, "error"},
		{"Component.HLS", `{"targetWindowDuration":-1}`, `#{<<"targetWindowDuration">> => -1}`, "error"},
		{"Component.HLS", `{"subscribeMode":"x"}`, `#{<<"subscribeMode">> => <<"x">>}`, "error"},
		{"Component.HLS", `{"s3":{"bucket":"b"}}`, `#{<<"s3">> => #{<<"bucket">> => <<"b">>}}`, "error"},
		{"Component.RTSP", `{}`, `#{}`, "{error,{missing_parameter,sourceUri}}"},
		{"Component.RTSP", `{"sourceUri":"x"}`, `#{<<"sourceUri">> => <<"x">>}`, "error"},
		{"Component.RTSP", `{"sourceUri":"x","rtpPort":0}`, `#{<<"sourceUri">> => <<"x">>, <<"rtpPort">> => 0}`, "error"},
		{"Component.File", `{"filePath":"a.h264","loop":1}`, `#{<<"filePath">> => <<"a.h264">>, <<"loop">> => 1}`, "error"},
		{"Component.SIP", `{"registrarCredentials":{}}`, `#{<<"registrarCredentials">> => #{}}`, "{error,{missing_parameter,address}}"},
		{"Component.Recording", `{"format":"avi"}`, `#{<<"format">> => <<"avi">>}`, "error"},
	} {
		what, kind, _ := strings.Cut(strings.ToLower(c.module), ".")
		restRefuses("/room/r/"+what, `{"type":"`+kind+`","options":`+c.json+`}`)
		d.Expect(t, inRoom("add_"+what, `'Elixir.Fishjam.`+c.module+`', `+c.term), c.want)
	}
	for _, call := range []string{
		`reserve_room, [<<"../r">>, <<"token">>]`,
		`invitation, [<<"r">>, os:system_time(second) + 31 * 86400]`,
	} {
		d.Expect(t, `try erpc:call(f1@localhost, fjord, `+call+`) catch error:{exception, Why, _} when Why =/= undef -> error end.`, "error")
	}
	for _, cause := range []string{"'roomId' must be", "'enableSimulcast' must be", "'options.rtpPort' must be"} {
		f.WaitLog(t, time.Second, cause)
	}
	if _, body, err := f.Do(http.MethodGet, "/room/r", ""); err != nil || !strings.Contains(body, `"components":[]`) || !strings.Contains(body, `"peers":[]`) {
		t.Errorf("a refused request changed the room: %s %v", body, err)
	}
	if ids := roomIDs(f); !slices.Equal(ids, []string{"r"}) {
		t.Errorf("rooms %q", ids)
	}

	// What REST accepts passes too.
	d.Expect(t, `element(1, erpc:call(f1@localhost, 'Elixir.Fishjam.Local.RoomService', create_room, [`+config("max_peers => 3000000000")+`])).`, "ok")
	d.Expect(t, `element(1, `+strings.TrimSuffix(inRoom("add_component", `'Elixir.Fishjam.Component.HLS', #{<<"targetWindowDuration">> => 5.0, <<"lowLatency">> => <<"true">>, <<"other">> => 1}`), ".")+`).`, "ok")
	d.Clean(t)
}
