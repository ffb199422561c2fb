package httpapi

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/services/telephony"
)

// advise adds a Warning header (RFC 7234 §5.5) that says what helps against a refusal, whose body
// stays Fishjam's. Unlike errorWriter.warn it logs nothing, because correct backends and
// unauthenticated clients cause such refusals too.
func advise(w http.ResponseWriter, text string) {
	if text == "" {
		return
	}
	h := w.Header()
	h.Add("Warning", "299 - "+strconv.QuoteToASCII(text))
	exposeHeader(h, "Warning")
}

// adviseIfAsked is advise for the refusals that are documented without a warning: a missing room
// or file, and a wrong WHIP token. fjord api and the dashboard ask with this preference (RFC 7240).
func adviseIfAsked(w http.ResponseWriter, r *http.Request, text string) {
	if listsToken(r.Header, "Prefer", "advice") {
		advise(w, text)
	}
}

// errorAdvice is for the errors whose texts name no remedy.
var errorAdvice = errorTexts{
	{room.ErrExists, "use the existing room, or send another 'roomId' or none"},
	{room.ErrInvalidID, "with FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED, use the id in the response to POST /room"},
	{room.ErrDraining, "the node drains, stops or is full: see fjord check, and then run fjord drain --undo or raise FJ_MAX_ROOMS"},
	{room.ErrProjectLimit, "end a call of the project, or ask the operator to raise the limit with fjord project set"},
	{room.ErrPeerLimit, "disconnected peers count for the room's 'maxPeers' too: delete one, or create a room with a larger 'maxPeers' or with 'peerDisconnectedTimeout'"},
	{room.ErrPeerNotFound, "use a peer's 'id' from GET /room/{room_id}, not its identity or its token"},
	{room.ErrPeerNotConnected, "a client must first connect with the peer's token"},
	{room.ErrTrackNotFound, "use a track's 'id' from GET /room/{room_id}"},
	{room.ErrHiddenViewer, `send "hidden":false, which makes the peer a participant`},
	{room.ErrNotManual, `add the peer with "options":{"subscribeMode":"manual"}`},
	{room.ErrComponentNotFound, "use a component's 'id' from GET /room/{room_id}; the log names the cause if a component has crashed"},
	{room.ErrSubscribeMode, `add the component with "options":{"subscribeMode":"manual"}`},
	{room.ErrFilePath, "'options.filePath' must be a relative path below the folder file_component_sources in FJ_RESOURCES_BASE_PATH"},
	{room.ErrFramerateForAudio, "leave out 'options.framerate'"},
	{room.ErrNoCredentials, `to record to the node's disk, set "options":{"format":"mp4"} or "options":{"meetingFile":true}; the format msr needs 'credentials' within 'options', or FJ_S3_BUCKET`},
	{room.ErrTwoCredentials, "leave out 'options.credentials', or unset the node's FJ_S3_ variables"},
	{room.ErrTwoPrefixes, "leave out 'options.pathPrefix', or unset FJ_S3_PATH_PREFIX"},
	{room.ErrNoFFmpeg, `install ffmpeg or set FJ_FFMPEG to its path, and restart the node; a recording with "options":{"meetingFile":true,"audioOnly":true} needs no ffmpeg`},
	{room.ErrNoDiskSpace, "free some space in FJ_RESOURCES_BASE_PATH, or lower FJ_MIN_FREE_DISK"},
	{room.ErrTranscoderLimit, "raise FJ_MAX_TRANSCODERS, or send media that needs no transcoding"},
	{room.ErrInCall, "add another sip component for each call"},
	{room.ErrCallLimit, "widen FJ_SIP_RTP_PORT_RANGE, or end a call"},
	{telephony.ErrNoTrunk, `use a trunk's 'id' from GET /telephony/trunk; to call a phone, it must have "direction":"outbound"`},
}

func adviseOn(w http.ResponseWriter, err error) {
	_, text := errorAdvice.find(err)
	advise(w, text)
}

// Advice for refusals that have no error value.
const (
	apiTokenAdvice    = "send the header 'Authorization: Bearer TOKEN' with the node's FJ_SERVER_API_TOKEN, or with development if that is not set"
	defaultPortAdvice = "with FJ_SERVER_API_TOKEN, the default port is 8080, so also set FJ_PORT to keep this one"
	streamKeyAdvice   = "the bearer token must be a stream key, a peer token or a join token of this room, not the API token; fjord stream-key ROOM makes one"
	noRoomAdvice      = `create the room with POST /room; a restart can end a room unless it has "persistent":true or a valid invitation or stream key`
	elsewhereAdvice   = "the room is on another node: send its requests there, or set FJ_ROOM_ROUTING=transparent on all nodes"
	noFileAdvice      = "'options.filePath' is relative to the folder file_component_sources in FJ_RESOURCES_BASE_PATH, on the room's node"
	nodeNameAdvice    = "use a node's whole name from GET /cluster"
	streamAdvice      = "/hls/{room_id}/index.m3u8 exists a few seconds after the room's hls component has received media; " +
		`/recording/{room_id}/index.m3u8 needs that component to have "options":{"persistent":true}`
	recordingAdvice = `GET /recording lists the HLS streams with "options":{"persistent":true}, and GET /local-recording lists the files of recording components`
)

// howToEnable explains disabledComponent, whose text is Fishjam's.
func howToEnable(kind string) string {
	return "add " + kind + " to FJ_COMPONENTS_USED on the room's node, and restart it"
}

// furtherNeeds follow howToEnable, by the type of component.
var furtherNeeds = map[string]string{
	room.ComponentSIP:  "unless the node has a public media address, also set FJ_SIP_IP to the address at which the provider reaches it",
	room.ComponentRTMP: "the type rtmp also needs ffmpeg",
}

// codecAdvice explains room.ErrComponentCodec, which a room also gets if it enforces no codec.
func codecAdvice(kind string, enforced bool) string {
	const newRoom = `use a new room with "videoCodec":"h264"` +
		"; a room's codec cannot be changed, so to keep the id, delete this room first, which ends its links and keys"
	switch kind {
	case room.ComponentHLS:
		return `set "options":{"transcode":true}, which needs ffmpeg, or ` + newRoom
	case room.ComponentRecording:
		return `set "options":{"format":"mp4"} or "options":{"meetingFile":true}, which take any codec; for the default format msr, ` + newRoom
	}
	if !enforced {
		return `set "options":{"anyCodec":true}, which lets a camera join a room without a videoCodec, or use a new room with "videoCodec":"h264"; a room's codec cannot be changed`
	}
	return "a camera sends H.264, but this room enforces VP8: " + newRoom
}

// routeAdvice explains the 404 of a request that matches none of the routes.
func routeAdvice(routes gin.RoutesInfo, path string, hasLiveKit bool) string {
	segments := strings.Split(path, "/")
	var methods []string
	for _, route := range routes {
		if matchesRoute(route.Path, segments) {
			methods = append(methods, route.Method)
		}
	}
	slices.Sort(methods)
	switch first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/"); {
	case len(methods) > 0:
		return "this path takes only " + strings.Join(slices.Compact(methods), ", ")
	case !hasLiveKit && slices.Contains([]string{"twirp", "rtc", "agent"}, first):
		return "LiveKit's routes need FJ_LIVEKIT_KEYS or a project"
	case first == "whip", first == "whep":
		return fmt.Sprintf("the URL is /%s/{room_id}; fjord stream-key ROOM prints one with its key, with --play for WHEP", first)
	case first == "hls":
		return streamAdvice
	case first == "metrics":
		return "the metrics are on FJ_METRICS_PORT"
	}
	return "there is no such route; /docs and /openapi.json describe them all"
}

func matchesRoute(pattern string, segments []string) bool {
	return strings.Count(pattern, "/")+1 == len(segments) &&
		slices.EqualFunc(strings.Split(pattern, "/"), segments, func(want, got string) bool { return want == got || strings.HasPrefix(want, ":") })
}
