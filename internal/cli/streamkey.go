package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	urfave "github.com/urfave/cli/v3"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/room"
)

// streamKeyArgs are the flags of fjord stream-key.
type streamKeyArgs struct {
	json     bool
	identity string
}

// encoderSettings is the output of fjord stream-key --json.
type encoderSettings struct {
	RoomID    room.ID `json:"roomId"`
	PeerID    string  `json:"peerId"`
	StreamKey string  `json:"streamKey"`
	WHIPURL   string  `json:"whipUrl"`
	RTMPURL   string  `json:"rtmpUrl,omitempty"`
}

// encoderPeer is a new peer, or the one that already had the identity.
type encoderPeer struct {
	ID          string
	Hidden      bool
	Permissions *room.EffectivePermissions // nil: the defaults
}

func (p encoderPeer) mayPublish() bool {
	return !p.Hidden && (p.Permissions == nil || p.Permissions.PublishAudio && p.Permissions.PublishVideo)
}

func streamKeyCommand() command {
	var a streamKeyArgs
	return command{
		name: "stream-key", args: "[flags] ROOM", summary: "print a URL and a key with which an encoder such as OBS publishes; creates a missing room",
		uses: localAPIVariables(),
		run: func(c call) int {
			return runWithRoom(c, "stream-key", openRoom, func(server restClient, r openedRoom) error { return a.run(c, server, r) })
		},
		flags: []urfave.Flag{
			nameFlag("identity", "name", "the encoder's name in the call; with the same name, the command prints the same key again (default: a new peer named Encoder)", &a.identity, "Studio"),
			switchFlag("json", "print roomId, peerId, streamKey, whipUrl and rtmpUrl as JSON", &a.json),
		},
		examples: []string{"fjord stream-key stage", "fjord stream-key --identity=Studio stage", "fjord stream-key --json stage | jq -r .streamKey"},
	}
}

func (a streamKeyArgs) run(c call, server restClient, r openedRoom) error {
	s, err := a.makeKey(server, r)
	if err != nil {
		return err
	}
	if r.Config.VideoCodec == "vp8" {
		server.warn("this room has the videoCodec vp8, but OBS and most other encoders send H.264; for them, use another room")
	}
	defer noteIfLocal(c, s.WHIPURL)
	s.WHIPURL, s.RTMPURL = withoutWildcard(s.WHIPURL), withoutWildcard(s.RTMPURL)
	if a.json {
		return json.NewEncoder(c.stdout).Encode(s)
	}
	text := "WHIP server: " + s.WHIPURL + "\n"
	text += "RTMP server: " + cmp.Or(s.RTMPURL, "off; to turn it on, set FJ_RTMP_PORT on the server") + "\n"
	_, err = fmt.Fprintf(c.stdout, "%sStream key:  %s\n\nIn OBS, choose the service WHIP, and enter the key as the bearer token.\n"+
		"To revoke the key: fjord api DELETE %s/peer/%s\n", text, s.StreamKey, r.path(), s.PeerID)
	return err
}

func (a streamKeyArgs) makeKey(server restClient, r openedRoom) (s encoderSettings, err error) {
	if r.node != "" {
		return s, fmt.Errorf("the room %s is on the node %s, and this server does not route requests; run this command there", r.ID, r.node)
	}
	var ports httpapi.PortReport
	err = server.ask(http.MethodGet, "/cluster/ports", nil, &ports)
	if err != nil {
		return s, err
	}
	fields := map[string]any{"type": "webrtc", "exempt": true} // an encoder cannot wait for a host, or unmute itself
	if a.identity != "" {
		fields["identity"] = a.identity
	} else {
		fields["attributes"] = map[string]string{"name": "Encoder"} // an identity would give all encoders one peer
	}
	var added struct {
		Peer   encoderPeer
		Socket string `json:"peer_websocket_url"`
	}
	err = server.ask(http.MethodPost, r.path()+"/peer", fields, &added)
	if err != nil {
		return s, err
	}
	peerPath := r.path() + "/peer/" + added.Peer.ID
	if !added.Peer.mayPublish() {
		server.warn(fmt.Sprintf("a peer with the identity %q exists already, and may not publish both audio and video; "+
			"choose another --identity, or change its permissions with PATCH %s", a.identity, peerPath))
	}
	err = server.ask(http.MethodPost, peerPath+"/stream_key", nil, &s)
	if err != nil && a.identity == "" { // a peer with an identity may have existed before
		return s, errors.Join(err, server.ask(http.MethodDelete, peerPath, nil, nil))
	}
	s.RoomID, s.PeerID = r.ID, added.Peer.ID
	s.WHIPURL = publicURL(server, strings.TrimSuffix(added.Socket, "/socket/peer/websocket")) + "/whip/" + url.PathEscape(string(r.ID))
	s.RTMPURL = rtmpURL(server, ports)
	return s, err
}

// rtmpURL is "" if RTMP is off. The server's report also covers a port that this command's settings lack.
func rtmpURL(server restClient, report httpapi.PortReport) string {
	for _, p := range report.Ports {
		switch {
		case p.Name != "rtmp":
		case server.cfg.RTMPURL != "":
			return server.cfg.RTMPURL
		case p.Reached != "":
			return "rtmp://" + p.Reached + "/live"
		default:
			return "rtmp://" + net.JoinHostPort("localhost", strconv.Itoa(p.Port)) + "/live"
		}
	}
	return ""
}
