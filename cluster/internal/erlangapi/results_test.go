package erlangapi

import (
	"encoding/json"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

func richRoom() room.Room {
	track := room.Track{ID: "t", Type: "audio", Metadata: json.RawMessage(`{"a":1,"a":[2.0,36893488147419103232]}`), MutedBy: "server", Speaking: true}
	return room.Room{
		ID: "r",
		Config: room.Config{
			MaxPeers: new(9), VideoCodec: new("vp8"), WebhookURL: new("http://localhost/"),
			PeerlessPurgeTimeout: new(1), PeerDisconnectedTimeout: new(300), Persistent: true,
		},
		Peers: []room.Peer{{
			ID: "p", Type: "webrtc", Status: room.Connected, Node: "f@h", Tracks: []room.Track{track},
			Metadata:      map[string]any{"whole": 2.0, "half": 0.5, "number": json.Number("7"), "list": []any{nil, true, "nil"}},
			Permissions:   room.Permissions{PublishVideo: new(false), SendMessages: new(true)},
			Identity:      room.Identity{Subject: "ana", Attributes: `{"n":1}`, Hidden: true},
			Subscriptions: &room.Subscriptions{Peers: []string{"q"}, Except: []string{"u"}},
		}, {
			ID: "q", Type: "agent", Status: room.Disconnected,
			Metadata: map[string]any{"name": "Bo", "none": nil, "on": true, "empty": map[string]any{}},
		}},
		Components: []room.Component{{ID: "c", Type: "hls", Properties: map[string]any{"lowLatency": true, "targetWindowDuration": nil}, Tracks: []room.Track{{ID: "v"}}}},
	}
}

// Applications match on these terms, so a renamed field must not change them.
func TestRoomTerm(t *testing.T) {
	want := term(t, `#{id => <<"r">>, node => f@h,
		config => #{room_id => <<"r">>, max_peers => 9, video_codec => vp8, webhook_url => <<"http://localhost/">>,
			peerless_purge_timeout => 1, peer_disconnected_timeout => 300, persistent => true},
		peers => [
			#{id => <<"p">>, type => webrtc, status => connected, node => f@h, identity => <<"ana">>, attributes => #{<<"n">> => 1}, hidden => true,
				metadata => #{<<"whole">> => 2, <<"half">> => 0.5, <<"number">> => 7, <<"list">> => [nil, true, <<"nil">>]},
				permissions => #{publish_audio => true, publish_video => false, publish_screen => false, subscribe => true, send_messages => true},
				subscribe_mode => manual, subscriptions => #{peers => [<<"q">>], tracks => [], except_tracks => [<<"u">>]},
				tracks => [#{id => <<"t">>, type => audio, metadata => #{<<"a">> => [2.0, 36893488147419103232]}, muted_by => server, speaking => true}]},
			#{id => <<"q">>, type => agent, status => disconnected, node => nil, identity => nil, attributes => #{}, hidden => false,
				metadata => #{<<"name">> => <<"Bo">>, <<"none">> => nil, <<"on">> => true, <<"empty">> => #{}},
				permissions => #{publish_audio => true, publish_video => true, publish_screen => true, subscribe => true, send_messages => false},
				subscribe_mode => auto, subscriptions => nil, tracks => []}],
		components => [#{id => <<"c">>, type => hls, properties => #{low_latency => true, target_window_duration => nil},
			tracks => [#{id => <<"v">>, type => nil, metadata => nil, muted_by => nil, speaking => false}]}]}`)

	if got := wire(t, locatedRoom{roomTerm(richRoom(), room.WebhookDefaults{}), "f@h"}); !etf.Equal(got, want) {
		t.Error(etf.String(got))
	}
}

func TestKeysOfNewRoomsAndPeers(t *testing.T) {
	for _, c := range []struct {
		base, result any
		added        string
	}{
		{roomResult{}, createdRoom{Address: "a"}, `#{address => <<"a">>}`},
		{roomResult{}, createdRoom{Address: "a", Warning: "w"}, `#{address => <<"a">>, warning => <<"w">>}`},
		{peerResult{}, addedPeer{}, `#{room_id => <<>>, token => <<>>, peer_websocket_url => <<>>, url => <<>>}`},
		{peerResult{}, addedPeer{Warning: "w"}, `#{room_id => <<>>, token => <<>>, peer_websocket_url => <<>>, url => <<>>, warning => <<"w">>}`},
	} {
		want := append(wire(t, c.base).(etf.Map), term(t, c.added).(etf.Map)...)
		if got := wire(t, c.result); !etf.Equal(got, want) {
			t.Errorf("%s, want %s", etf.String(got), etf.String(want))
		}
	}
}
