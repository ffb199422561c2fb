package erlangapi

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

func term(t *testing.T, text string) etf.Term {
	t.Helper()
	x, err := etf.Parse(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return x
}

func wire(t *testing.T, x etf.Term) etf.Term {
	t.Helper()
	b, err := encode(x)
	if err == nil {
		x, _, err = etf.Decode(b)
	}
	if err != nil {
		t.Fatal(err)
	}
	return x
}

func TestSpellingsOfOptions(t *testing.T) {
	want := room.Config{RoomID: "r", MaxPeers: new(2), VideoCodec: new("vp8")}
	returned, _ := wire(t, roomTerm(room.Room{ID: "r", Config: want}, room.WebhookDefaults{})).(etf.Map).Get(etf.Atom("config"))
	for _, options := range []etf.Term{
		term(t, `#{room_id => <<"r">>, max_peers => 2, video_codec => vp8, webhook_url => nil}`),
		term(t, `#{<<"room_id">> => <<"r">>, <<"maxPeers">> => 2, videoCodec => <<"vp8">>}`),
		term(t, `[{room_id, <<"r">>}, {max_peers, 2}, {video_codec, vp8}, {max_peers, 9}]`),
		returned,
	} {
		if got, err := roomConfig(options); err != nil || !cmp.Equal(got, want) {
			t.Errorf("%s: %+v, %v", etf.String(options), got, err)
		}
	}
	wantPeer := room.PeerConfig{Type: room.PeerWebRTC, Metadata: map[string]any{"role": "host"}, Permissions: room.Permissions{SendMessages: new(true)}}
	options := term(t, `[{type, webrtc}, {enable_simulcast, false}, {metadata, [{role, host}]}, {permissions, #{<<"sendMessages">> => true}}]`)
	if got, err := peerConfig(options); err != nil || !cmp.Equal(got, wantPeer) {
		t.Errorf("%+v, %v", got, err)
	}
	options = term(t, `#{<<"type">> => <<"webrtc">>, <<"options">> => #{<<"enableSimulcast">> => false, <<"metadata">> => #{role => host}},
		<<"permissions">> => #{<<"sendMessages">> => true}}`)
	if got, err := peerConfig(options); err != nil || !cmp.Equal(got, wantPeer) {
		t.Errorf("as a REST body: %+v, %v", got, err)
	}
}

func TestErrorsNameTheKey(t *testing.T) {
	check := func(text, want string, err error) {
		if got := etf.String(wire(t, reasonOf(err))); err == nil || !strings.HasPrefix(got, want) || len(got) > 2000 {
			t.Errorf("%.80s: %.200s, want %s", text, got, want)
		}
	}
	long := `<<"` + strings.Repeat("x", 300<<10) + `">>`
	for text, want := range map[string]string{
		`[1]`:                                   "{invalid,options,",
		`#{1 => 1}`:                             `{unknown_key,<<"1">>}`,
		`#{<<"id">> => nil}`:                    `{unknown_key,<<"id">>}`,
		`#{` + long + ` => 1}`:                  "{unknown_key,",
		`#{max_peers => 1, maxPeers => 2}`:      "{invalid,max_peers,",
		`#{max_peers => -1}`:                    "{invalid,max_peers,",
		`#{max_peers => 1.0}`:                   "{invalid,max_peers,",
		`#{room_id => <<>>}`:                    "{invalid,room_id,",
		`#{room_id => <<"a b">>}`:               "{invalid,room_id,",
		`#{room_id => ` + long + `}`:            "{invalid,room_id,",
		`#{video_codec => 5}`:                   "{invalid,video_codec,",
		`#{webhook_url => <<"localhost/x">>}`:   "{invalid,webhook_url,",
		`#{webhook_url => <<"http://", 255>>}`:  "{invalid,webhook_url,",
		`#{peer_disconnected_timeout => 0}`:     "{invalid,peer_disconnected_timeout,",
		`#{peerless_purge_timeout => infinity}`: "{invalid,peerless_purge_timeout,",
	} {
		_, err := roomConfig(term(t, text))
		check(text, want, err)
	}
	for text, want := range map[string]string{
		`#{type => sip}`:                                         "{invalid,type,",
		`#{enable_simulcast => 1}`:                               "{invalid,enable_simulcast,",
		`#{permissions => true}`:                                 "{invalid,permissions,",
		`#{permissions => #{publish_audio => no}}`:               "{invalid,publish_audio,",
		`#{metadata => #{a => {1, 2, 3}}}`:                       "{invalid,metadata,",
		`#{metadata => #{'__struct__' => a}}`:                    "{invalid,metadata,",
		`#{metadata => <<255>>}`:                                 "{invalid,metadata,",
		`#{metadata => ` + long + `}`:                            "{invalid,metadata,",
		`#{metadata => [` + strings.Repeat("1,", 10_000) + `1]}`: "{invalid,metadata,",
		`#{metadata => ` + strings.Repeat("[", 102) + strings.Repeat("]", 102) + `}`: "{invalid,metadata,",
	} {
		_, err := peerConfig(term(t, text))
		check(text, want, err)
	}
}

func TestComponentsShowNoPassword(t *testing.T) {
	c := room.Component{ID: "c", Type: "sip", Properties: map[string]any{"registrarCredentials": map[string]any{"password": "secret"}}}
	want := term(t, `#{id => <<"c">>, type => sip, tracks => [], properties => #{registrar_credentials => #{<<"password">> => <<"********">>}}}`)
	if got := wire(t, componentTerm(c)); !etf.Equal(got, want) {
		t.Error(etf.String(got))
	}
}

// Applications match on these terms, so they must not change.
func TestNotifications(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/elixir-api.md")
	if err != nil {
		t.Fatal(err)
	}
	track := room.Track{ID: "t", Type: "audio", Metadata: json.RawMessage(`{"a":1}`), MutedBy: "server"}
	recording := room.Recording{ID: "r", Component: "c", Type: "hls", Location: "l", NodeAddress: "a"}
	stream := recording
	stream.StreamID = "0a"
	const (
		peer      = `peer_id => <<"p">>, `
		component = `component_id => <<"c">>, `
		tracked   = `track => #{id => <<"t">>, type => audio, metadata => #{<<"a">> => 1}, muted_by => server}, `
		recorded  = component + `type => hls, location => <<"l">>, node_address => <<"a">>, `
	)
	for _, c := range []struct {
		event         room.Event
		kind, details string
	}{
		{room.RoomCreated{ID: "r", WebhookURL: "http://localhost/"}, "room_created", ""},
		{room.RoomDeleted{ID: "r"}, "room_deleted", ""},
		{room.RoomCrashed{ID: "r"}, "room_crashed", ""},
		{room.PeerAdded{ID: "r", Peer: "p"}, "peer_added", peer},
		{room.PeerDeleted{ID: "r", Peer: "p"}, "peer_deleted", peer},
		{room.PeerConnected{ID: "r", Peer: "p"}, "peer_connected", peer},
		{room.PeerDisconnected{ID: "r", Peer: "p"}, "peer_disconnected", peer},
		{room.PeerCrashed{ID: "r", Peer: "p"}, "peer_crashed", peer + "reason => nil, "},
		{room.PeerMetadataUpdated{ID: "r", Peer: "p", Metadata: []any{true}}, "peer_metadata_updated", peer + "metadata => [true], "},
		{room.PeerPermissionsUpdated{ID: "r", Peer: "p", Permissions: room.Permissions{PublishVideo: new(false)}}, "peer_permissions_updated",
			peer + "permissions => #{publish_audio => true, publish_video => false, publish_screen => false, subscribe => true, send_messages => false}, "},
		{room.TrackAdded{ID: "r", Endpoint: room.Endpoint{Peer: "p"}, Track: track}, "track_added", peer + tracked + "component_id => nil, "},
		{room.TrackRemoved{ID: "r", Endpoint: room.Endpoint{Component: "c"}, Track: track}, "track_removed", component + tracked + "peer_id => nil, "},
		{room.TrackMetadataUpdated{ID: "r", Endpoint: room.Endpoint{Peer: "p"}, Track: track}, "track_metadata_updated", peer + tracked + "component_id => nil, "},
		{room.ComponentCrashed{ID: "r", Component: "c"}, "component_crashed", component},
		{room.HLSPlayable{ID: "r", Component: "c"}, "hls_playable", component},
		{room.HLSUploaded{ID: "r"}, "hls_uploaded", ""},
		{room.HLSUploadCrashed{ID: "r"}, "hls_upload_crashed", ""},
		{room.CallStateChanged{ID: "r", Component: "c", State: "ended", PhoneNumber: "1", Reason: "busy", SIPStatus: 486},
			"call_state_changed", component + `state => ended, phone_number => <<"1">>, reason => busy, sip_status => 486, detail => nil, `},
		{room.RecordingFinished{Recording: recording}, "recording_finished", recorded},
		{room.RecordingFinished{Recording: recording, Duration: time.Minute, Size: 5 << 30}, "recording_finished", recorded + "duration_ms => 60000, size => 5368709120, "},
		{room.RecordingFinished{Recording: stream}, "recording_finished", recorded + `stream_id => <<"0a">>, `},
		{room.RecordingFailed{Recording: recording, Reason: "x"}, "recording_failed", recorded + `reason => <<"x">>, retrying => false, `},
	} {
		want := term(t, "{fjord, "+c.kind+", #{"+c.details+`room_id => <<"r">>, node => f@h}}`)
		message, optIn := notificationTerm(c.event, "f@h", nil)
		if got := wire(t, message); optIn || !etf.Equal(got, want) {
			t.Errorf("%s, want %s", etf.String(got), etf.String(want))
		}
		if !strings.Contains(string(page), "`:"+c.kind+"`") {
			t.Errorf("docs/reference/elixir-api.md does not list %s", c.kind)
		}
	}
}
