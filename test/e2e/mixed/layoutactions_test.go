package mixed

// The actions of TestLayoutsAgree. A new operation on rooms gets a row in layoutActions.

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// layoutAction is about the room of the current step.
type layoutAction struct {
	name   string
	weight int
	needs  func(*layoutScript) bool // nil: nothing
	do     func(*layoutScript) (succeeded bool)
}

func layoutActions() []layoutAction {
	type script = *layoutScript
	const post, patch = http.MethodPost, http.MethodPatch
	exists := func(s script) bool { return s.room.exists }
	peers := func(s script) bool { return len(s.room.peers) > 0 }
	peerWith := func(test func(shownPeer) bool) func(script) bool {
		return func(s script) bool { return slices.ContainsFunc(s.room.peers, test) }
	}
	callers := func(s script) bool { return len(s.callers()) > 0 }
	accounts := func(s script) bool { return len(s.room.accounts) > 0 && len(s.room.peers) > 0 }
	waiting := func(s script) bool { return len(s.room.waiting) > 0 }
	return []layoutAction{
		{"create", 60, func(s script) bool { return !s.room.exists }, script.create},
		{"create again", 1, func(s script) bool { return s.room.exists && !s.serverIDs }, func(s script) bool { s.create(); return true }},
		{"delete", 1, nil, func(s script) bool { return s.rest(http.MethodDelete, "", nil).ok() }},
		{"list rooms", 1, nil, script.listRooms},
		{"add a peer", 10, exists, func(s script) bool { return s.addPeer("webrtc", claims{}) }},
		{"add a hidden peer", 1, exists, func(s script) bool { return s.addPeer("webrtc", claims{"hidden": true}) }},
		{"add a manual peer", 1, exists, func(s script) bool {
			return s.addPeer("webrtc", claims{"options": claims{"subscribeMode": "manual"}})
		}},
		{"add an agent", 1, exists, func(s script) bool { return s.addPeer("agent", claims{"options": claims{}}) }},
		{"invite", 2, exists, script.invite},
		{"join as a guest", 5, func(s script) bool { return len(s.room.invitations) > 0 }, script.joinAsGuest},
		{"join with a fresh token", 4, nil, script.joinWithFreshToken},
		{"join with an old token", 3, func(s script) bool { return len(s.room.tokens) > 0 }, func(s script) bool {
			return s.enter(oneOf(s.dice, s.room.tokens...))
		}},
		{"make a stream key", 1, peers, func(s script) bool { return s.rest(post, s.peer(nil)+"/stream_key", nil).ok() }},
		{"refresh a token", 1, peers, func(s script) bool { return s.rest(post, s.peer(nil)+"/refresh_token", nil).ok() }},
		{"connect", 5, accounts, func(s script) bool { return s.enter(s.account()) }},
		{"connect with metadata", 5, accounts, func(s script) bool {
			v := s.account()
			v.metadata = claims{"client": s.step, "hand": 1}
			return s.enter(v)
		}},
		{"publish", 2, accounts, func(s script) bool {
			v := s.account()
			v.track = fmt.Sprint("microphone", s.step)
			return s.enter(v)
		}},
		{"replace a connection", 2, callers, func(s script) bool { return s.enter(s.caller().layoutVisit) }},
		{"update metadata", 3, callers, func(s script) bool {
			s.caller().say("updateEndpointMetadata", claims{"metadata": claims{"updated": s.step, "hand": 1}})
			return true
		}},
		{"send a message as a peer", 2, callers, func(s script) bool {
			s.caller().say("sendMessage", claims{"ref": s.step, "message": s.step})
			return true
		}},
		{"leave", 3, callers, func(s script) bool { s.caller().leave(); return true }},
		{"lose a connection", 2, callers, func(s script) bool { return s.caller().conn.CloseNow() == nil }},
		{"mute a track", 3, peerWith(shownPeer.publishes), func(s script) bool {
			p := s.choosePeer(shownPeer.publishes)
			return s.rest(patch, "/peer/"+p.ID+"/track/"+p.Tracks[0].ID, claims{"muted": s.dice.IntN(3) > 0}).ok()
		}},
		{"subscribe", 2, peerWith(shownPeer.manual), func(s script) bool {
			verb := oneOf(s.dice, "/subscribe_peer", "/subscribe_peer", "/unsubscribe_peer")
			return s.rest(post, s.peer(shownPeer.manual)+verb+"?peer_id="+s.choosePeer(nil).ID, nil).ok()
		}},
		{"change a peer", 5, peers, func(s script) bool { return s.rest(patch, s.peer(nil), s.someOf(s.peerFields())).ok() }},
		{"remove a peer", 2, peers, func(s script) bool { return s.rest(http.MethodDelete, s.peer(nil), nil).ok() }},
		{"send a message to all", 1, exists, func(s script) bool { return s.rest(post, "/message", claims{"message": s.step}).ok() }},
		{"send a message to one", 2, peers, func(s script) bool {
			return s.rest(post, s.peer(oneOf(s.dice, nil, shownPeer.connected, shownPeer.connected))+"/message", claims{"message": s.step}).ok()
		}},
		{"lock", 1, exists, func(s script) bool { return s.rest(patch, "/meeting", claims{"locked": true}).ok() }},
		{"unlock", 12, func(s script) bool { return s.room.locked }, func(s script) bool { return s.rest(patch, "/meeting", claims{"locked": false}).ok() }},
		{"start the waiting room", 2, exists, func(s script) bool { return s.rest(patch, "/meeting", claims{"waitingRoom": true}).ok() }},
		{"end the waiting room", 4, func(s script) bool { return s.room.waitingRoom }, func(s script) bool {
			return s.rest(patch, "/meeting", claims{"waitingRoom": false}).ok()
		}},
		{"join muted", 1, exists, func(s script) bool {
			return s.rest(patch, "/meeting", oneOf(s.dice, claims{"joinMuted": true}, claims{"joinMuted": false, "joinMutedAbove": 2})).ok()
		}},
		{"admit", 4, waiting, func(s script) bool {
			return s.rest(post, "/waiting/"+oneOf(s.dice, s.room.waiting...)+"/admit", nil).ok()
		}},
		{"deny", 3, waiting, func(s script) bool {
			return s.rest(post, "/waiting/"+oneOf(s.dice, s.room.waiting...)+"/deny", nil).ok()
		}},
		{"admit all", 3, waiting, func(s script) bool { return s.rest(post, "/admit_all", nil).ok() }},
		{"mute all", 1, peers, func(s script) bool {
			except := oneOf(s.dice, s.choosePeer(nil).ID, s.identity()) // an absent one is refused
			return s.rest(post, "/mute_all", claims{"except": []string{except}}).ok() || s.rest(post, "/mute_all", nil).ok()
		}},
		{"unmute all", 1, peers, func(s script) bool { return s.rest(post, "/unmute_all", nil).ok() }},
		{"lower a hand", 2, callers, func(s script) bool { return s.rest(post, s.peer(shownPeer.connected)+"/lower_hand", nil).ok() }},
		{"promote", 2, peerWith(shownPeer.hidden), func(s script) bool { return s.rest(post, s.peer(shownPeer.hidden)+"/promote", nil).ok() }},
		{"send invalid input", 4, peers, script.sendInvalidInput},
		{"grow the attributes", 1, peers, func(s script) bool {
			peer, text := s.peer(nil), strings.Repeat("x", 2500)
			s.rest(patch, peer, claims{"attributes": claims{"first": text}})
			return !s.rest(patch, peer, claims{"attributes": claims{"second": text}}).ok()
		}},
		{"wait", 2, exists, func(s script) bool { s.idle = oneOf(s.dice, 1, 3, 8); return true }},
	}
}

func oneOf[T any](dice *rand.Rand, choices ...T) T { return choices[dice.IntN(len(choices))] }

type namedField struct {
	name  string
	value any
}

// someOf makes an object with about half of the fields.
func (s *layoutScript) someOf(fields []namedField) claims {
	object := claims{}
	for _, f := range fields {
		if s.dice.IntN(2) == 0 {
			object[f.name] = f.value
		}
	}
	return object
}

func (s *layoutScript) identity() string { return oneOf(s.dice, "ana", "ben", "cleo", "dan", "eve") }

func (s *layoutScript) peerFields() []namedField {
	permission := oneOf(s.dice, "publishAudio", "publishVideo", "subscribe", "sendMessages")
	return []namedField{
		{"attributes", claims{oneOf(s.dice, "role", "name"): s.step}},
		{"permissions", claims{permission: s.dice.IntN(2) == 0}},
		{"identity", s.identity()},
	}
}

// roomOptions has timeouts that expire between steps, and never both at once: see stepTime.
func (s *layoutScript) roomOptions() claims {
	options := s.someOf([]namedField{
		{"maxPeers", oneOf(s.dice, 2, 4, 8)},
		{"videoCodec", oneOf(s.dice, "h264", "vp8")},
		{"peerDisconnectedTimeout", oneOf(s.dice, 6, 22, 62, 62)},
		{"peerlessPurgeTimeout", oneOf(s.dice, 27, 63, 99)},
	})
	options["persistent"] = s.dice.IntN(3) > 0
	return options
}

func (s *layoutScript) create() bool {
	options := s.roomOptions()
	if !s.serverIDs {
		options["roomId"] = s.room.id
	}
	var created struct{ Room struct{ ID string } }
	r := s.request(s.nodeFor(s.room.id), http.MethodPost, "/room", options)
	if r.into(&created) && s.serverIDs {
		*s.room = scriptRoom{id: created.Room.ID}
	}
	return r.ok()
}

// listRooms asks each node where a node lists only its own rooms.
func (s *layoutScript) listRooms() bool {
	nodes, ids := []*spanlab.Node{s.anyNode()}, []string{}
	if s.routing == "off" {
		nodes = s.Nodes
	}
	for _, n := range nodes {
		var rooms []struct{ ID string }
		n.Request(http.MethodGet, "/room", "", &rooms)
		for i, r := range rooms {
			if ids = append(ids, s.transcript.normalize(r.ID)); i > 0 && r.ID < rooms[i-1].ID {
				s.t.Errorf("%s lists its rooms out of order: %v", n.Name, rooms)
			}
		}
	}
	slices.Sort(ids) // the server chooses some ids
	s.transcript.add("rooms", strings.Join(ids, " "))
	return len(ids) > 0
}

func (s *layoutScript) addPeer(kind string, given claims) bool {
	body := s.someOf(append(s.peerFields(), namedField{"options", claims{"metadata": claims{"backend": s.step}}}))
	maps.Copy(body, given)
	body["type"], body["exempt"] = kind, s.dice.IntN(6) == 0
	v := layoutVisit{agent: kind == "agent"}
	v.identity, _ = body["identity"].(string)
	if !s.rest(http.MethodPost, "/peer", body).into(&v.Account) {
		return false
	}
	if v.agent {
		v.track = fmt.Sprint("voice", s.step)
	}
	s.room.accounts = append(s.room.accounts, v)
	return true
}

func (s *layoutScript) invite() bool {
	var made struct{ URL string }
	options := oneOf(s.dice, claims{}, claims{"host": true}, claims{"chat": true}, claims{"viewer": true}, claims{"validSeconds": 42})
	if !s.rest(http.MethodPost, "/invitation", options).into(&made) {
		return false
	}
	_, invitation, _ := strings.Cut(made.URL, "#")
	s.room.invitations = append(s.room.invitations, invitation)
	return true
}

func (s *layoutScript) joinAsGuest() bool {
	var v layoutVisit
	body := claims{"invitation": oneOf(s.dice, s.room.invitations...), "name": "Guest"}
	if !s.request(s.nodeFor(s.room.id), http.MethodPost, "/call/join", body).into(&v.Account) {
		return false
	}
	s.room.accounts = append(s.room.accounts, v)
	if s.dice.IntN(5) > 0 { // the other guests never connect
		s.enter(v)
	}
	return true
}

func (s *layoutScript) joinWithFreshToken() bool {
	more := s.someOf(append(s.peerFields()[:2], namedField{"replace", true}, oneOf(s.dice, namedField{"hidden", true}, namedField{"exempt", true})))
	if options := s.roomOptions(); !s.serverIDs && s.dice.IntN(2) == 0 {
		if options["peerlessPurgeTimeout"] == nil { // the default would expire at the start of a step
			options["peerlessPurgeTimeout"] = 99
		}
		more["create"] = options
	}
	identity := s.identity()
	s.transcript.add("token", identity+" "+jsonText(more))
	s.room.tokens = append(s.room.tokens, layoutVisit{Account: signed(s.room.id, identity, more), identity: identity})
	return s.enter(s.room.tokens[len(s.room.tokens)-1])
}

// account mostly returns one whose peer exists and is not connected.
func (s *layoutScript) account() layoutVisit {
	accounts := slices.DeleteFunc(slices.Clone(s.room.accounts), func(v layoutVisit) bool {
		return !slices.ContainsFunc(s.room.peers, func(p shownPeer) bool { return p.ID == v.Peer.ID && !p.connected() })
	})
	if len(accounts) == 0 || s.dice.IntN(6) == 0 {
		accounts = s.room.accounts
	}
	return oneOf(s.dice, accounts...)
}

func (s *layoutScript) enter(v layoutVisit) bool {
	if v.clientID == "" && s.dice.IntN(2) == 0 {
		v.clientID = fmt.Sprint("device", s.step)
	}
	// Waiting sockets try their tokens once a second, so either of two could take the peer after its admission.
	for _, earlier := range s.room.clients {
		if earlier.waitsAs(v) {
			earlier.leave()
		}
	}
	if s.room.waitingRoom {
		time.Sleep(retryOffset + time.Duration(s.step)*time.Millisecond) // waiting clients retry in the order of their arrival
	}
	c := s.connect(v)
	s.room.clients = append(s.room.clients, c)
	s.transcript.add(c.name, fmt.Sprintf("connects as %q with the client id %q", v.Peer.ID, v.clientID))
	time.Sleep(1500 * time.Millisecond) // a spanning node waits 1 s for the record of a guest that it does not know
	return c.inCall()
}

func (s *layoutScript) callers() []*layoutClient {
	return slices.DeleteFunc(slices.Clone(s.room.clients), func(c *layoutClient) bool { return c.agent || !c.inCall() })
}

func (s *layoutScript) caller() *layoutClient {
	c := oneOf(s.dice, s.callers()...)
	s.transcript.add(c.name, "acts")
	return c
}

// choosePeer returns a peer that passes the test, or else any.
func (s *layoutScript) choosePeer(test func(shownPeer) bool) shownPeer {
	peers := slices.DeleteFunc(slices.Clone(s.room.peers), func(p shownPeer) bool { return test != nil && !test(p) })
	if len(peers) == 0 {
		return shownPeer{ID: "absent"}
	}
	return oneOf(s.dice, peers...)
}

func (s *layoutScript) peer(test func(shownPeer) bool) string {
	return "/peer/" + s.choosePeer(test).ID
}

func (s *layoutScript) sendInvalidInput() bool {
	const post, patch = http.MethodPost, http.MethodPatch
	type request struct {
		method, path string
		body         claims
	}
	peer, large := s.peer(nil), strings.Repeat("x", 70_000)
	requests := []request{
		{post, "/component", claims{"type": "file", "options": claims{"filePath": large[:300]}}},
		{post, "/component", claims{"type": "file", "options": claims{"filePath": "absent.ogg"}}},
		{post, "/component", claims{"type": "rtsp", "options": claims{}}},
		{post, "/peer", claims{"type": "telegraph"}},
		{post, "/peer", claims{"type": "webrtc", "identity": large[:300]}},
		{post, "/peer", claims{"type": "webrtc", "hidden": true, "permissions": claims{"publishAudio": true}}},
		{post, "/message", claims{"message": large}},
		{post, "/invitation", claims{"validSeconds": 0}},
		{post, "/waiting/absent/admit", nil},
		{post, "/peer/absent/promote", nil},
		{post, peer + "/subscribe_tracks", claims{"track_ids": []string{"absent"}}},
		{post, peer + "/subscribe_peer?peer_id=absent", nil},
		{patch, peer, claims{"hidden": true}},
		{patch, peer, claims{"attributes": claims{"text": large[:5000]}}},
		{patch, peer + "/track/absent", claims{"muted": true}},
		{patch, "/peer/absent", claims{"identity": "ana"}},
		{patch, "/meeting", claims{"joinMutedAbove": -1}},
		{http.MethodDelete, "/peer/absent", nil},
		{http.MethodDelete, "/component/absent", nil},
	}
	refused := false
	for _, i := range s.dice.Perm(len(requests))[:5] {
		refused = !s.rest(requests[i].method, requests[i].path, requests[i].body).ok() || refused
	}
	return refused
}

func jsonText(value any) string {
	text, _ := json.Marshal(value)
	return string(text)
}
