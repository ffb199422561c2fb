package httpapi_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/base/brand"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/roomactor"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// described are requests that reach every operation, and most answers of
// each, in order. {peer} stands for the id of the peer added last, {invitation}
// for one to room r.
var described = []struct {
	operation, method, path, body string
	status                        int
}{
	{"validate_credentials", "GET", "/validate", "", 200},
	{"create_room", "POST", "/room", `{"roomId":"r","maxPeers":1,"webhookUrl":"http://127.0.0.1:1/x"}`, 201},
	{"create_room", "POST", "/room", ``, 201},
	{"create_room", "POST", "/room", `{"roomId":"r"}`, 400},
	{"create_room", "POST", "/room", `{`, 400},
	{"get_all_rooms", "GET", "/room", "", 200},
	{"get_room", "GET", "/room/r", "", 200},
	{"get_room", "GET", "/room/x", "", 404},
	{"add_peer", "POST", "/room/r/peer", `{"type":"webrtc","options":{"enableSimulcast":false}}`, 201},
	{"get_room", "GET", "/room/r", "", 200},
	{"get_all_rooms", "GET", "/room", "", 200},
	{"add_peer", "POST", "/room/r/peer", `{"type":"webrtc"}`, 503},
	{"add_peer", "POST", "/room/r/peer", `{}`, 400},
	{"add_peer", "POST", "/room/x/peer", `{"type":"webrtc"}`, 404},
	{"add_peer", "POST", "/room/r/peer", `{"type":"webrtc","permissions":{"publish_audio":false}}`, 400},
	{"add_peer", "POST", "/room/r/peer", `{"type":"webrtc","options":{"permissions":["subscribe"]}}`, 400},
	{"update_peer", "PATCH", "/room/r/peer/{peer}", `{"permissions":{"publishAudio":false}}`, 204},
	{"update_peer", "PATCH", "/room/r/peer/{peer}", `{"identity":"ana","attributes":{"name":"Ana"}}`, 204},
	{"add_peer", "POST", "/room/r/peer", `{"type":"agent","identity":"ana"}`, 409},
	{"get_room", "GET", "/room/r", "", 200},
	{"update_peer", "PATCH", "/room/r/peer/{peer}", `{"permissions":{"publishAudio":"no"}}`, 400},
	{"update_peer", "PATCH", "/room/r/peer/{peer}", `{"publishAudio":false}`, 400},
	{"update_peer", "PATCH", "/room/r/peer/x", `{"permissions":{"subscribe":true}}`, 404},
	{"mute_track", "PATCH", "/room/r/peer/{peer}/track/x", `{"muted":true}`, 404},
	{"mute_track", "PATCH", "/room/r/peer/{peer}/track/x", `{"muted":1}`, 400},
	{"message_peer", "POST", "/room/r/peer/{peer}/message", `{"message":"hello"}`, 409},
	{"message_peer", "POST", "/room/r/peer/x/message", `{"message":"hello"}`, 404},
	{"refresh_token", "POST", "/room/r/peer/{peer}/refresh_token", ``, 201},
	{"refresh_token", "POST", "/room/r/peer/x/refresh_token", ``, 404},
	{"subscribe_peer", "POST", "/room/r/peer/{peer}/subscribe_peer?peer_id=x", ``, 400},
	{"subscribe_peer", "POST", "/room/r/peer/x/subscribe_peer?peer_id=x", ``, 404},
	{"subscribe_tracks", "POST", "/room/r/peer/{peer}/subscribe_tracks", `{"track_ids":[1]}`, 400},
	{"subscribe_tracks", "POST", "/room/r/peer/x/subscribe_tracks", `{"track_ids":["x"]}`, 404},
	{"unsubscribe_peer", "POST", "/room/r/peer/{peer}/unsubscribe_peer?peer_id=x", ``, 400},
	{"unsubscribe_peer", "POST", "/room/r/peer/x/unsubscribe_peer?peer_id=x", ``, 404},
	{"unsubscribe_tracks", "POST", "/room/r/peer/{peer}/unsubscribe_tracks", `{"track_ids":[1]}`, 400},
	{"unsubscribe_tracks", "POST", "/room/r/peer/x/unsubscribe_tracks", `{"track_ids":["x"]}`, 404},
	{"create_stream_key", "POST", "/room/r/peer/{peer}/stream_key", ``, 201},
	{"create_stream_key", "POST", "/room/r/peer/x/stream_key", ``, 404},
	{"message_room", "POST", "/room/r/message", `{"message":"` + strings.Repeat("<", room.MaxMessage-2) + `"}`, 204},
	{"message_room", "POST", "/room/r/message", `{"message":"` + strings.Repeat("<", room.MaxMessage-1) + `"}`, 400},
	{"message_room", "POST", "/room/r/message", `{}`, 400},
	{"delete_peer", "DELETE", "/room/r/peer/{peer}?reason=" + strings.Repeat("loud", 28), "", 400},
	{"delete_peer", "DELETE", "/room/r/peer/{peer}?reason=too+loud", "", 204},
	{"delete_peer", "DELETE", "/room/r/peer/{peer}", "", 404},
	{"create_invitation", "POST", "/room/r/invitation", "", 201},
	{"create_invitation", "POST", "/room/r/invitation", `{"validSeconds":0}`, 400},
	{"create_invitation", "POST", "/room/x/invitation", "", 404},
	{"join_call", "POST", "/call/join", `{"invitation":"{invitation}"}`, 201},
	{"join_call", "POST", "/call/join", `{}`, 400},
	{"get_call_info", "POST", "/call/info", `{"invitation":"{invitation}"}`, 200},
	{"get_call_logo", "GET", "/call/logo/a.png", "", 200},
	{"get_call_logo", "GET", "/call/logo/b.png", "", 404},
	{"update_meeting", "PATCH", "/room/r/meeting", `{"locked":true,"joinMutedAbove":5}`, 204},
	{"join_call", "POST", "/call/join", `{"invitation":"{invitation}"}`, 423},
	{"add_peer", "POST", "/room/r/peer", `{"type":"webrtc"}`, 423},
	{"add_peer", "POST", "/room/r/peer", `{"type":"webrtc","exempt":"yes"}`, 400},
	{"update_meeting", "PATCH", "/room/r/meeting", `{"locked":false,"waitingRoom":true}`, 204},
	{"add_peer", "POST", "/room/r/peer", `{"type":"webrtc","identity":"eve"}`, 201},
	{"deny_visitor", "POST", "/room/r/waiting/eve/deny", "", 204},
	{"add_peer", "POST", "/room/r/peer", `{"type":"webrtc","identity":"eve"}`, 403},
	{"update_meeting", "PATCH", "/room/r/meeting", `{"waitingRoom":false}`, 204},
	{"update_meeting", "PATCH", "/room/r/meeting", `{"lock":true}`, 400},
	{"update_meeting", "PATCH", "/room/r/meeting", `{"joinMutedAbove":-1}`, 400},
	{"update_peer", "PATCH", "/room/r/peer/x", `{"hidden":true}`, 400},
	{"create_invitation", "POST", "/room/r/invitation", `{"host":true,"viewer":true}`, 400},
	{"get_meeting", "GET", "/room/r/meeting", "", 200},
	{"mute_all", "POST", "/room/r/mute_all", `{"except":[1]}`, 400},
	{"list_away_as_host", "POST", "/call/away", `{"invitation":"{invitation}"}`, 403},
	{"get_meeting_as_host", "POST", "/call/meeting", `{"invitation":"{invitation}"}`, 403},
	{"update_meeting_as_host", "POST", "/call/settings", `{"invitation":"{invitation}"}`, 403},
	{"mute_all_as_host", "POST", "/call/mute_all", `{"invitation":"{invitation}"}`, 403},
	{"mute_all", "POST", "/room/r/mute_all", "", 204},
	{"unmute_all_as_host", "POST", "/call/unmute_all", `{"invitation":"{invitation}"}`, 403},
	{"unmute_all", "POST", "/room/r/unmute_all", "", 204},
	{"admit_all_as_host", "POST", "/call/admit_all", `{"invitation":"{invitation}"}`, 403},
	{"admit_all", "POST", "/room/r/admit_all", "", 204},
	{"admit_visitor_as_host", "POST", "/call/waiting/x/admit", `{"invitation":"{invitation}"}`, 403},
	{"admit_visitor", "POST", "/room/r/waiting/x/admit", "", 404},
	{"deny_visitor_as_host", "POST", "/call/waiting/x/deny", `{"invitation":"{invitation}"}`, 403},
	{"deny_visitor", "POST", "/room/r/waiting/x/deny", "", 404},
	{"lower_hand_as_host", "POST", "/call/peer/x/lower_hand", `{"invitation":"{invitation}"}`, 403},
	{"lower_hand", "POST", "/room/r/peer/x/lower_hand", "", 404},
	{"promote_viewer_as_host", "POST", "/call/peer/x/promote", `{"invitation":"{invitation}"}`, 403},
	{"mute_source_as_host", "POST", "/call/peer/x/mute?source=camera", `{"invitation":"{invitation}"}`, 403},
	{"unmute_source_as_host", "POST", "/call/peer/x/unmute?source=camera", `{"invitation":"{invitation}"}`, 403},
	{"unmute_microphones_as_host", "POST", "/call/unmute_microphones", `{"invitation":"{invitation}"}`, 403},
	{"promote_viewer", "POST", "/room/r/peer/x/promote", "", 404},
	{"void_pass", "POST", "/call/peer/x/void_pass", `{"invitation":"{invitation}"}`, 403},
	{"remove_guest", "POST", "/call/peer/x/remove", `{"invitation":"{invitation}"}`, 403},
	{"mute_guest", "POST", "/call/peer/x/track/x/mute", `{"invitation":"{invitation}"}`, 403},
	{"unmute_guest", "POST", "/call/peer/x/track/x/unmute", `{}`, 400},
	{"start_call_recording", "POST", "/call/recording/start", `{"invitation":"{invitation}"}`, 403},
	{"stop_call_recording", "POST", "/call/recording/stop", `{"invitation":"{invitation}"}`, 403},
	{"get_call_recordings", "POST", "/call/recordings", `{"invitation":"{invitation}"}`, 403},
	{"get_call_recording", "POST", "/call/recordings/x", `{"invitation":"{invitation}"}`, 403},
	{"leave", "POST", "/call/leave", `{"invitation":"{invitation}"}`, 400},
	{"stop_waiting", "POST", "/call/stop_waiting", `{"invitation":"{invitation}"}`, 400},
	{"end_meeting_as_host", "POST", "/call/end", `{"invitation":"{invitation}"}`, 403},
	{"end_meeting", "POST", "/room/x/end", "", 404},
	{"end_meeting", "POST", "/room/r/end", "", 204},
	{"create_invitation", "POST", "/room/r/invitation", `{"permanent":true}`, 201},
	{"revoke_invitations_as_host", "POST", "/call/revoke_invitations", `{"invitation":"{invitation}"}`, 403},
	{"revoke_invitations", "POST", "/room/r/revoke_invitations", `{"host":true}`, 400},
	{"revoke_invitations", "POST", "/room/x/revoke_invitations", "", 404},
	{"revoke_node_invitations", "POST", "/cluster/nodes/other/room/x/revoke_invitations", "", 404},
	{"add_component", "POST", "/room/r/component", `{"type":"file","options":{"filePath":"x"}}`, 400},
	{"add_component", "POST", "/room/x/component", `{"type":"file"}`, 404},
	{"delete_component", "DELETE", "/room/r/component/x", "", 404},
	{"subscribe_to", "POST", "/room/r/component/x/subscribe", `{"origins":[]}`, 400},
	{"subscribe_to", "POST", "/room/x/component/x/subscribe", `{"origins":[]}`, 404},
	{"dial", "POST", "/sip/r/x/call", `{"phoneNumber":"1"}`, 400},
	{"dial", "POST", "/sip/x/x/call", `{"phoneNumber":"1"}`, 404},
	{"end_call", "DELETE", "/sip/r/x/call", "", 400},
	{"end_call", "DELETE", "/sip/x/x/call", "", 404},
	{"get_phone_call", "GET", "/sip/r/x/call", "", 404},
	{"send_dtmf", "POST", "/sip/r/x/dtmf", `{"digits":1}`, 400},
	{"send_dtmf", "POST", "/sip/r/x/dtmf", `{"digits":"1"}`, 404},
	{"whip_publish", "POST", "/whip/r", "", 401}, // test/backends has whole sessions
	{"whip_update", "PATCH", "/whip/r/x/x", "", 401},
	{"whip_end", "DELETE", "/whip/r/x/x", "", 401},
	{"whep_play", "POST", "/whep/r", "", 401},
	{"whep_update", "PATCH", "/whep/r/x/x", "", 401},
	{"whep_end", "DELETE", "/whep/r/x/x", "", 401},
	{"get_recordings", "GET", "/recording", "", 200},
	{"get_stored_streams", "GET", "/stored-stream?search=one", "", 200},
	{"get_stored_streams", "GET", "/stored-stream?limit=0", "", 400},
	{"sign_stored_stream_url", "POST", "/stored-stream/one/x/url", "", 404},
	{"sign_stored_stream_url", "POST", "/stored-stream/one/x/url", `{"validSeconds":0}`, 400},
	{"delete_stored_stream", "DELETE", "/stored-stream/one/x", "", 404},
	{"get_recording_content", "GET", "/recording/one/index.m3u8", "", 200},
	{"get_recording_content", "GET", "/recording/one/other", "", 404},
	{"get_recording_content", "GET", "/recording/one/..", "", 400},
	{"sign_recording_url", "POST", "/recording/one/url", "", 201},
	{"sign_recording_url", "POST", "/recording/other/url", "", 404},
	{"get_signed_recording_content", "GET", "/recording/one/signed/x/index.m3u8", "", 200},
	{"sign_hls_url", "POST", "/hls/r/url", `{"validSeconds":60}`, 201},
	{"sign_hls_url", "POST", "/hls/r/url", `{"validSeconds":0}`, 400},
	{"sign_hls_url", "POST", "/hls/x/url", "", 404},
	{"get_signed_hls_content", "GET", "/hls/r/signed/x/index.m3u8", "", 404},
	{"get_local_recordings", "GET", "/local-recording", "", 200},
	{"get_local_recordings", "GET", "/local-recording?limit=0", "", 400},
	{"get_local_recording", "GET", "/local-recording/r/finished", "", 200},
	{"get_local_recording", "GET", "/local-recording/r/none", "", 404},
	{"get_local_recording_file", "GET", "/local-recording/r/finished/a.mp4", "", 200},
	{"get_signed_local_recording_file", "GET", "/local-recording/r/finished/signed/x/b.mp4", "", 404},
	{"sign_local_recording_url", "POST", "/local-recording/r/finished/a.mp4/url", "", 201},
	{"delete_local_recording", "DELETE", "/local-recording/r/uploading", "", 409},
	{"delete_local_recording", "DELETE", "/local-recording/r/finished", "", 204},
	{"delete_local_recording", "DELETE", "/local-recording/r/finished", "", 404},
	{"delete_recording", "DELETE", "/recording/one", "", 204},
	{"delete_recording", "DELETE", "/recording/one", "", 404},
	{"delete_recording", "DELETE", "/recording/..", "", 400},
	{"get_hls_content", "GET", "/hls/r/index.m3u8", "", 404},
	{"get_hls_content", "GET", "/hls/r/..", "", 400},
	{"healthcheck", "GET", "/health", "", 200},
	{"livez", "GET", "/livez", "", 200},
	{"readyz", "GET", "/readyz", "", 503},
	{"get_backup", "GET", "/backup", "", 409},
	{"retry_webhooks", "POST", "/webhooks/retry", ``, 200},
	{"retry_webhooks", "POST", "/webhooks/retry", `{"receiver":"https://backend.test:8443"}`, 200},
	{"retry_webhooks", "POST", "/webhooks/retry", `{"receiver":"https://backend.test/path"}`, 400},
	{"retry_webhooks", "POST", "/webhooks/retry", `{"receiver":""}`, 400},
	{"retry_webhooks", "POST", "/webhooks/retry", `{"receiver":1}`, 400},
	{"give_up_webhooks", "POST", "/webhooks/give_up", `{"receiver":"https://backend.test","roomId":"r"}`, 200},
	{"give_up_webhooks", "POST", "/webhooks/give_up", `{"receiver":"https://backend.test","roomId":""}`, 400},
	{"give_up_webhooks", "POST", "/webhooks/give_up", `{"receiver":"https://backend.test","roomId":null}`, 400},
	{"give_up_webhooks", "POST", "/webhooks/give_up", `{"roomId":"r"}`, 400},
	{"get_log_level", "GET", "/log/level", "", 200},
	{"set_log_level", "PUT", "/log/level", `{"level":"debug"}`, 204},
	{"set_log_level", "PUT", "/log/level", `{"level":"loud"}`, 400},
	{"get_cluster", "GET", "/cluster", "", 200},
	{"get_ports", "GET", "/cluster/ports", "", 200},
	{"get_cluster_view", "GET", "/cluster/view", "", 200},
	{"get_cluster_rooms", "GET", "/cluster/rooms?search=9&limit=2", "", 200},
	{"get_cluster_rooms", "GET", "/cluster/rooms?limit=0", "", 400},
	{"get_cluster_history", "GET", "/cluster/history?after=2026-01-31T12:00:00Z", "", 200},
	{"get_cluster_history", "GET", "/cluster/history?after=yesterday", "", 400},
	{"get_cluster_peers", "GET", "/cluster/peers?offset=1", "", 200},
	{"get_cluster_peers", "GET", "/cluster/peers?limit=x", "", 400},
	{"get_events", "GET", "/events?room=r", "", 200},
	{"get_events", "GET", "/events?after=msg_1", "", 400},
	{"get_events", "GET", "/events?cursor=", "", 400},
	{"get_call_report", "GET", "/room/r/report", "", 200},
	{"get_call_reports", "GET", "/report?search=r", "", 200},
	{"get_call_reports", "GET", "/report?limit=0", "", 400},
	{"get_live_quality", "GET", "/report/live?roomIds=r,other", "", 200},
	{"get_live_quality", "GET", "/report/live?roomIds=", "", 400},
	{"forgetNode", "DELETE", "/cluster/nodes/lost@h", "", 204},
	{"forgetNode", "DELETE", "/cluster/nodes/linked@h", "", 409},
	{"forgetNode", "DELETE", "/cluster/nodes/unheard-of@h", "", 404},
	{"cordon_node", "POST", "/cluster/nodes/a@h/cordon", "", 200},
	{"cordon_node", "POST", "/cluster/nodes/last@h/cordon", "", 409},
	{"cordon_node", "POST", "/cluster/nodes/typo@h/cordon", "", 404},
	{"get_cordon", "GET", "/cluster/nodes/a@h/cordon", "", 200},
	{"uncordon_node", "DELETE", "/cluster/nodes/a@h/cordon", "", 200},
	{"get_node_rooms", "GET", "/cluster/room", "", 200},
	{"add_node_peer", "POST", "/cluster/nodes/other/room/r/peer", `{"type":"webrtc"}`, 201},
	{"add_node_peer", "POST", "/cluster/nodes/other/room/r/peer", `{"type":"webrtc"}`, 503},
	{"add_node_peer", "POST", "/cluster/nodes/other/room/x/peer", `{"type":"webrtc"}`, 404},
	{"add_node_peer", "POST", "/cluster/nodes/away/room/r/peer", `{"type":"webrtc"}`, 404},
	{"update_node_peer", "PATCH", "/cluster/nodes/other/room/r/peer/{peer}", `{"permissions":{"subscribe":false}}`, 204},
	{"mute_node_track", "PATCH", "/cluster/nodes/other/room/r/peer/{peer}/track/x", `{"muted":true}`, 404},
	{"message_node_peer", "POST", "/cluster/nodes/other/room/r/peer/{peer}/message", `{"message":1}`, 409},
	{"message_node_room", "POST", "/cluster/nodes/other/room/r/message", `{"message":1}`, 204},
	{"delete_node_peer", "DELETE", "/cluster/nodes/other/room/r/peer/{peer}", "", 204},
	{"delete_node_peer", "DELETE", "/cluster/nodes/other/room/r/peer/{peer}", "", 404},
	{"add_node_component", "POST", "/cluster/nodes/other/room/r/component", `{"type":"file","options":{"filePath":"x"}}`, 400},
	{"add_node_component", "POST", "/cluster/nodes/other/room/x/component", `{"type":"file","options":{"filePath":"x"}}`, 404},
	{"delete_node_component", "DELETE", "/cluster/nodes/other/room/r/component/x", "", 404},
	{"create_node_invitation", "POST", "/cluster/nodes/other/room/r/invitation", "", 201},
	{"create_node_invitation", "POST", "/cluster/nodes/original/room/r/invitation", "", 400},
	{"delete_node_room", "DELETE", "/cluster/nodes/other/room/x", "", 404},
	{"drain", "POST", "/drain", `{"timeout":5}`, 202},
	{"drain", "POST", "/drain", `{"timeout":"x"}`, 400},
	{"drain", "POST", "/drain", `{"stay":true}`, 409},
	{"drain", "POST", "/drain", `{"remove":true,"copyTo":"a@h"}`, 202},
	{"drain", "POST", "/drain", `{"remove":true}`, 409},
	{"drain", "POST", "/drain", `{"copy":true}`, 400},
	{"drain", "POST", "/drain", `{"remove":true,"copyTo":1}`, 400},
	{"drain", "POST", "/drain", `{"remove":1}`, 400},
	{"get_removal", "GET", "/drain", "", 200},
	{"await_end", "GET", "/drain/end", "", 200},
	{"undrain", "DELETE", "/drain", "", 204},
	{"revoke_invitations", "POST", "/room/r/revoke_invitations", `{"chat":true}`, 201},
	{"join_call", "POST", "/call/join", `{"invitation":"{invitation}"}`, 410},
	{"delete_room", "DELETE", "/room/r", "", 204},
	{"delete_room", "DELETE", "/room/r", "", 404},
	{"create_project", "POST", "/project", `{"name":"a","maxRooms":2,"webhookUrl":"http://127.0.0.1:1/x"}`, 201},
	{"create_project", "POST", "/project", `{"name":" A"}`, 409},
	{"create_project", "POST", "/project", `{"name":"a b"}`, 400},
	{"create_project", "POST", "/project", `{"name":"b","maxRooms":0}`, 400},
	{"list_projects", "GET", "/project", "", 200},
	{"get_project", "GET", "/project/a", "", 200},
	{"get_project", "GET", "/project/b", "", 404},
	{"update_project", "PATCH", "/project/a", `{"maxRooms":null,"newWebhookSecret":true}`, 200},
	{"update_project", "PATCH", "/project/a", `{"webhookUrl":"example.com/hook"}`, 400},
	{"update_project", "PATCH", "/project/a", `{"livekitWebhookKey":"fjk_aaaaaaaaaaaa"}`, 400},
	{"create_project_key", "POST", "/project/a/key", `{"readOnly":true,"label":"support"}`, 201},
	{"revoke_project_key", "DELETE", "/project/a/key/fjk_aaaaaaaaaaaa", "", 404},
	{"get_usage", "GET", "/usage?project=a&from=2027-01&to=2027-02-28", "", 200},
	{"get_usage", "GET", "/usage?from=2027-02-30", "", 400},
	{"get_usage", "GET", "/usage?from=2027-02&to=2027-01", "", 400},
	{"get_usage", "GET", "/usage?project=", "", 404},
	{"get_usage_csv", "GET", "/usage.csv", "", 200},
	{"delete_project", "DELETE", "/project/a", "", 204},
	{"delete_project", "DELETE", "/project/a", "", 404},
	{"create_server_key", "POST", "/key", "", 201},
	{"create_server_key", "POST", "/key", `{"readOnly":false}`, 400},
	{"list_server_keys", "GET", "/key", "", 200},
	{"revoke_server_key", "DELETE", "/key/x", "", 404},
	{"create_trunk", "POST", "/telephony/trunk", `{"direction":"inbound","numbers":["1"],"username":"a","password":"b"}`, 201},
	{"create_trunk", "POST", "/telephony/trunk", `{"direction":"inbound"}`, 400},
	{"list_trunks", "GET", "/telephony/trunk", "", 200},
	{"replace_trunk", "PUT", "/telephony/trunk/a", `{"direction":"inbound","numbers":["1"],"allowedAddresses":["0.0.0.0/0"]}`, 404},
	{"delete_trunk", "DELETE", "/telephony/trunk/a", "", 404},
	{"create_dial_in_rule", "POST", "/telephony/rule", `{"roomId":"r","pin":"1"}`, 201},
	{"list_dial_in_rules", "GET", "/telephony/rule", "", 200},
	{"delete_dial_in_rule", "DELETE", "/telephony/rule/a", "", 404},
	{"create_trunk_call", "POST", "/telephony/call", `{"trunkId":"a","phoneNumber":"1","roomId":"r"}`, 404},
	{"list_trunk_calls", "GET", "/telephony/call", "", 200},
	{"get_trunk_call", "GET", "/telephony/call/a", "", 404},
	{"end_trunk_call", "DELETE", "/telephony/call/a", "", 404},
	{"send_trunk_call_dtmf", "POST", "/telephony/call/a/dtmf", `{"digits":"1"}`, 404},
	{"transfer_trunk_call", "POST", "/telephony/call/a/transfer", `{"to":"tel:1"}`, 404},
}

// lonely is a cluster of one node.
type lonely struct{}

func (lonely) Cluster(context.Context, bool) httpapi.ClusterReport { return httpapi.ClusterReport{} }
func (lonely) Ports(context.Context) httpapi.PortReport {
	return httpapi.PortReport{Ports: []httpapi.Port{{Name: "api", For: httpapi.ForClients, Protocol: "tcp", Port: 8080}}}
}
func (lonely) Drain(time.Duration) error        { return nil }
func (lonely) CanMoveCalls() bool               { return false }
func (lonely) MoveCalls()                       {}
func (lonely) Undrain() error                   { return nil }
func (lonely) DrainAndStay(time.Duration) error { return httpapi.ErrNotUndone }

func (lonely) HoldUntilEnd(conn net.Conn) { _ = conn.Close() }

func (lonely) Remove(_ context.Context, _ time.Duration, o overview.RemovalOptions) error {
	if !o.Copy {
		return errors.New("data would be lost")
	}
	return nil
}

func (lonely) Removal(context.Context) (overview.Removal, error) {
	return overview.Removal{State: overview.RemovalNone, Unshared: []overview.Unshared{{Kind: overview.UnsharedKey}}, Copies: []string{}}, nil
}

func (lonely) Forget(node string) error {
	return map[string]error{"linked@h": httpapi.ErrLinkedNode, "unheard-of@h": httpapi.ErrUnknownNode}[node]
}

func (lonely) Cordon(_ context.Context, node string) (httpapi.CordonStatus, error) {
	if node != "a@h" {
		return httpapi.CordonStatus{}, &httpapi.CordonError{UnknownNode: node == "typo@h", Text: "refused"}
	}
	return httpapi.CordonStatus{Node: node, IgnoredBy: []string{node}, Unconfirmed: []string{}, Warnings: []string{}}, nil
}

func (l lonely) Uncordon(ctx context.Context, node string) (httpapi.CordonStatus, error) {
	return l.Cordon(ctx, node)
}

func (l lonely) CordonStatus(ctx context.Context, node string) (httpapi.CordonStatus, error) {
	return l.Cordon(ctx, node)
}

// nodes are those of a cluster, all with the same rooms: "other", and "original", which has
// no calls. What "failing" has is not known.
type nodes struct{ s *surface }

func (n nodes) Rooms(ctx context.Context) []httpapi.NodeRooms {
	rooms, err := n.s.rooms.List(ctx)
	return []httpapi.NodeRooms{
		{Node: "own", Address: "test:1234", Rooms: rooms, Err: err}, {Node: "other", Address: "other.test", Rooms: rooms, Err: err},
		{Node: "failing", Err: errors.New("no answer")},
	}
}

func (n nodes) Node(name string) (httpapi.Node, bool) {
	return otherNode{n.s.rooms, n.s, name}, name == "other" || name == "original"
}

type otherNode struct {
	*roomactor.Local
	s    *surface
	name string
}

func (o otherNode) Address(context.Context) string                { return o.name + ".test" }
func (o otherNode) Calls() bool                                   { return o.name == "other" }
func (o otherNode) Sign(_ context.Context, c token.Claims) string { return "signed by " + o.name }

func (o otherNode) Invite(context.Context, token.Invitation) (string, error) {
	return "signed-by-" + o.name, nil
}

type level struct{}

func (level) Level() string { return "info" }

func (level) SetLevel(l string) error {
	if l != "debug" {
		return errors.New("unknown")
	}
	return nil
}

func TestOpenAPIDescribesTheServer(t *testing.T) {
	d := readDescription(t)
	s := startSurface(t, nil)
	resources := t.TempDir()
	if err := os.MkdirAll(filepath.Join(resources, "recordings", "one"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(resources, "recordings", "one", "index.m3u8"), []byte("#EXTM3U"), 0o600); err != nil {
		t.Fatal(err)
	}
	api := newTestAPI(func(o *httpapi.Options) {
		o.Rooms, o.Tokens, o.Host, o.Resources = s.rooms, s.tokens, "test:1234", resources
		o.Cluster, o.LogLevel, o.Ready = lonely{}, level{}, func() error { return errors.New("starting") }
		o.Archive, o.Sockets = testArchive(t, resources), s.sockets
		o.RetryWebhooks, o.GiveUpWebhooks = pictured{}.retryWebhooks, pictured{}.giveUpWebhooks
		o.ComponentsUsed, o.Nodes = []string{"file"}, nodes{s}
		o.Overview, o.RoomPages, o.Measurements = pictured{}, pictured{}, pictured{}
		o.CallReports, o.Events, o.Telephony = testCallReports(), testEvents(t), testTelephony(t)
		o.Projects, o.Usage = testProjects(t), testUsage(t)
		o.CallBrand = brand.Brand{Title: "A", Accent: "#00aa77", Logo: brand.Logo{Name: "a.png"}}
	})
	invitation := s.tokens.SignInvitation("r", time.Now().Add(time.Hour))
	driven := map[string]bool{}
	peer := ""
	for _, c := range described {
		driven[c.operation] = true
		path, op := d.find(c.operation)
		if op.OperationID == "" || d.Paths[path][strings.ToLower(c.method)].OperationID != c.operation {
			t.Errorf("%s is not described", c.operation)
			continue
		}
		answer := drive(t, api, c.method, strings.ReplaceAll(c.path, "{peer}", peer), strings.ReplaceAll(c.body, "{invitation}", invitation))
		if answer.StatusCode != c.status {
			t.Errorf("%s %s: status %d, want %d", c.method, c.path, answer.StatusCode, c.status)
		}
		if id := d.checkAnswer(t, op, answer); id != "" {
			peer = id
		}
	}
	for path, operations := range d.Paths {
		for method, op := range operations {
			if !driven[op.OperationID] {
				t.Errorf("%s %s is not driven", method, path)
			}
			for _, p := range op.Parameters {
				if p.In == "path" && !strings.Contains(path, "{"+p.Name+"}") {
					t.Errorf("%s has no %s", path, p.Name)
				}
			}
		}
	}
}

func (d description) find(id string) (string, operation) {
	for path, operations := range d.Paths {
		for _, op := range operations {
			if op.OperationID == id {
				return path, op
			}
		}
	}
	return "", operation{}
}

func drive(t *testing.T, api http.Handler, method, path, body string) *http.Response {
	t.Helper()
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Authorization", "Bearer token")
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	w := httptest.NewRecorder()
	api.ServeHTTP(w, r)
	return w.Result()
}

// checkAnswer compares an answer with its description; it returns the id of an
// added peer.
func (d description) checkAnswer(t *testing.T, op operation, answer *http.Response) (peer string) {
	t.Helper()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	want, ok := op.Responses[strconv.Itoa(answer.StatusCode)]
	if !ok {
		t.Errorf("%s: status %d is not described: %s", op.OperationID, answer.StatusCode, body)
		return ""
	}
	content, ok := want.Content["application/json"]
	if !ok {
		return ""
	}
	var v any
	if err := json.Unmarshal(body, &v); err != nil {
		t.Errorf("%s: %v: %s", op.OperationID, err, body)
		return ""
	}
	if err := d.check(content.Schema, v, op.OperationID); err != nil {
		t.Errorf("%v: %s", err, body)
	}
	var added struct {
		Data struct{ Peer struct{ ID string } }
	}
	_ = json.Unmarshal(body, &added) // of other shapes: no peer
	return added.Data.Peer.ID
}

// TestEveryRouteIsDescribed: nothing is served that the description leaves out,
// pages aside.
func TestEveryRouteIsDescribed(t *testing.T) {
	d := readDescription(t)
	routes := httpapi.RoutesForTest(everyRoute(t, startSurface(t, nil)))
	count := 0
	for _, route := range routes {
		method, path, _ := strings.Cut(route, " ")
		if page := strings.Split(path, "/")[1]; slices.Contains([]string{"", "docs", "dashboard", "openapi.json", "client.js"}, page) || isCallFile(route) {
			continue
		}
		count++
		if _, ok := d.Paths[path][strings.ToLower(method)]; !ok {
			t.Errorf("%s is not described", route)
		}
	}
	described := 0
	for path, operations := range d.Paths {
		if !strings.HasPrefix(path, "/whip/") && !strings.HasPrefix(path, "/whep/") { // served before the router
			described += len(operations)
		}
	}
	if described != count {
		t.Errorf("%d operations described, %d served", described, count)
	}
}

// isCallFile is true for the call page and its downloads, but not for its logo.
func isCallFile(route string) bool {
	return strings.HasPrefix(route, "GET /call") && !strings.HasPrefix(route, "GET /call/logo/")
}
