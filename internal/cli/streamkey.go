package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	urfave "github.com/urfave/cli/v3"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/room"
)

// streamKeyArgs are the flags of fjord stream-key.
type streamKeyArgs struct {
	json     bool
	play     bool
	identity string
}

// encoderSettings is the output of fjord stream-key --json.
type encoderSettings struct {
	RoomID    room.ID `json:"roomId"`
	PeerID    string  `json:"peerId"`
	StreamKey string  `json:"streamKey"`
	WHIPURL   string  `json:"whipUrl,omitempty"`
	WHEPURL   string  `json:"whepUrl,omitempty"` // with --play, in place of the others
	RTMPURL   string  `json:"rtmpUrl,omitempty"`
}

// keyedPeer is a peer that has a key, or may get one.
type keyedPeer struct {
	ID          string
	Identity    string
	Hidden      bool
	Status      string
	Permissions *room.EffectivePermissions // nil: the defaults
}

// suits reports whether the key of an existing peer does what is asked for, and not the opposite too.
func (p keyedPeer) suits(play bool) bool {
	may := p.Permissions
	switch {
	case p.Hidden || may == nil:
		return false
	case play:
		return may.Subscribe && !may.PublishAudio && !may.PublishVideo && !may.PublishScreen
	}
	return !may.Subscribe && may.PublishAudio && may.PublishVideo
}

func streamKeyCommand() command {
	var a streamKeyArgs
	return command{
		name: "stream-key", args: "[flags] ROOM", summary: "print a URL and a key with which an encoder such as OBS publishes, or a player watches; creates a missing room",
		uses: localAPIVariables(),
		run: func(c call) int {
			return runWithRoom(c, "stream-key", openRoom, func(server restClient, r openedRoom) error { return a.run(c, server, r) })
		},
		flags: []urfave.Flag{
			nameFlag("identity", "name", "the encoder's name in the call; with the same name, the command prints the same key again (default: a new peer named Encoder, or Player)", &a.identity, "Studio"),
			switchFlag("play", "make a key that only watches the room over WHEP, instead of one that only publishes", &a.play),
			switchFlag("json", "print roomId, peerId, streamKey, and whipUrl and rtmpUrl or whepUrl, as JSON", &a.json),
		},
		examples: []string{"fjord stream-key stage", "fjord stream-key --identity=Studio stage", "fjord stream-key --play stage", "fjord stream-key --json stage | jq -r .streamKey"},
	}
}

func (a streamKeyArgs) run(c call, server restClient, r openedRoom) error {
	s, err := a.makeKey(server, r)
	if err != nil {
		return err
	}

	if r.Config.VideoCodec == "vp8" && !a.play {
		server.warn("this room has the videoCodec vp8, but OBS and most other encoders send H.264; for them, use another room")
	}
	defer noteIfLocal(c, cmp.Or(s.WHIPURL, s.WHEPURL))

	s.WHIPURL, s.WHEPURL, s.RTMPURL = withoutWildcard(s.WHIPURL), withoutWildcard(s.WHEPURL), withoutWildcard(s.RTMPURL)
	if a.json {
		return json.NewEncoder(c.stdout).Encode(s)
	}

	servers := "WHIP server: " + s.WHIPURL + "\n"
	servers += "RTMP server: " + cmp.Or(s.RTMPURL, "off; to turn it on, set FJ_RTMP_PORT on the server") + "\n"
	use := "In OBS, choose the service WHIP, and enter the key as the bearer token."
	if a.play {
		servers, use = "WHEP server: "+s.WHEPURL+"\n", "In the player, enter the key as the bearer token. It meets the room's lock and waiting room."
	}

	_, err = fmt.Fprintf(c.stdout, "%sStream key:  %s\n\n%s\nTo revoke the key: fjord api DELETE %s/peer/%s\n", servers, s.StreamKey, use, r.path(), s.PeerID)
	return err
}

// permissions give a key one purpose, because an encoder's is exempt from the lock, and RTMP sends it in clear text.
func (a streamKeyArgs) permissions() map[string]bool {
	return map[string]bool{"subscribe": a.play, "publishAudio": !a.play, "publishVideo": !a.play, "publishScreen": !a.play}
}

// checkIdentity refuses that of a peer with other permissions. The request for the peer would change them,
// and so those of its earlier keys and tokens.
func (a streamKeyArgs) checkIdentity(r openedRoom) error {
	for _, p := range r.Peers {
		if a.identity == "" || p.Identity != a.identity || p.suits(a.play) {
			continue
		}

		body, _ := json.Marshal(map[string]any{"permissions": a.permissions()}) // plain data
		return fmt.Errorf("a peer with the identity %q exists already, and has other permissions than this key needs; "+
			"choose another --identity, or change them first: fjord api PATCH %s/peer/%s '%s'", a.identity, r.path(), p.ID, body)
	}
	return nil
}

// exempts is true for an encoder, which cannot wait for a host or unmute itself. A player listens, so only the
// backend can exempt it, and the request for its peer must not undo that.
func (a streamKeyArgs) exempts(server restClient, r openedRoom) (bool, error) {
	i := slices.IndexFunc(r.Peers, func(p keyedPeer) bool { return a.identity != "" && p.Identity == a.identity })
	if !a.play || i < 0 {
		return !a.play, nil
	}

	type absentee struct{ ID, Pass string }
	var meeting struct {
		Exempt []string
		Away   []absentee
	}
	err := server.ask(http.MethodGet, r.path()+"/meeting", nil, &meeting)
	id := r.Peers[i].ID
	return slices.Contains(meeting.Exempt, id) || slices.Contains(meeting.Away, absentee{id, "exempt"}), err
}

func (a streamKeyArgs) peerFields(exempt bool) map[string]any {
	fields := map[string]any{"type": "webrtc", "exempt": exempt, "permissions": a.permissions()}

	switch {
	case a.identity != "":
		fields["identity"] = a.identity
	case a.play:
		fields["attributes"] = map[string]string{"name": "Player"}
	default:
		fields["attributes"] = map[string]string{"name": "Encoder"} // an identity would give all encoders one peer
	}
	return fields
}

// explainLock has the two commands that give a player its key in a locked room.
func (a streamKeyArgs) explainLock(r openedRoom) error {
	a.identity = cmp.Or(a.identity, "Player")
	body, _ := json.Marshal(a.peerFields(true)) // plain data
	return fmt.Errorf("the room %s is locked; unlock it, or exempt the player from the lock and the waiting room first:\n"+
		"  fjord api POST %s/peer '%s'\n  fjord stream-key --play --identity=%q %[1]s", r.ID, r.path(), body, a.identity)
}

func (a streamKeyArgs) makeKey(server restClient, r openedRoom) (s encoderSettings, err error) {
	if r.node != "" {
		return s, fmt.Errorf("the room %s is on the node %s, and this server does not route requests; run this command there", r.ID, r.node)
	}

	err = a.checkIdentity(r)
	if err != nil {
		return s, err
	}

	exempt, err := a.exempts(server, r)
	if err != nil {
		return s, err
	}

	var ports httpapi.PortReport
	err = server.ask(http.MethodGet, "/cluster/ports", nil, &ports)
	if err != nil {
		return s, err
	}

	var added struct {
		Peer   keyedPeer
		Socket string `json:"peer_websocket_url"`
	}
	err = server.ask(http.MethodPost, r.path()+"/peer", a.peerFields(exempt), &added)
	if refused, ok := errors.AsType[*refusalError](err); ok && refused.status == http.StatusLocked {
		return s, a.explainLock(r)
	}
	if err != nil {
		return s, err
	}

	peerPath := r.path() + "/peer/" + added.Peer.ID
	err = server.ask(http.MethodPost, peerPath+"/stream_key", nil, &s)
	if err != nil && a.identity == "" { // a peer with an identity may have existed before
		return s, errors.Join(err, server.ask(http.MethodDelete, peerPath, nil, nil))
	}

	s.RoomID, s.PeerID = r.ID, added.Peer.ID
	base, id := publicURL(server, strings.TrimSuffix(added.Socket, "/socket/peer/websocket")), url.PathEscape(string(r.ID))
	if a.play {
		s.WHEPURL = base + "/whep/" + id
	} else {
		s.WHIPURL, s.RTMPURL = base+"/whip/"+id, rtmpURL(server, ports)
	}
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
