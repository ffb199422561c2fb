package mixed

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

// ledger is a backend that makes random requests, one at a time, and records what was acknowledged.
type ledger struct {
	name, webhook string
	random        *rand.Rand
	serial        int
	rooms         map[string]*ledgerRoom
	owed          []string // events of acknowledged writes, until the webhook has them
	removed       []spanlab.Account
	history       []string
	notFound      []string // requests for an existing room that got 404
	statuses      map[int]int
	response      string // the last one
	pending       []ledgerRetry

	persistent, reusesIDs, invites, retries bool
	ownRoomsOnly                            bool // no node passes requests on
	// region chooses that of a new room; nil: none.
	region func() string
	// serves chooses the node for a request about a room that was created at an address; nil: any node does.
	serves func(asked *spanlab.Node, address string) *spanlab.Node
}

// fate is what the responses prove of a room or peer.
type fate int

const (
	exists fate = iota
	deleted
	uncertain // a request got 503 or no response
)

type ledgerRoom struct {
	fate    fate
	created time.Time
	// confirmed is when the response to its creation arrived, and changed when that to any later write did.
	confirmed, changed time.Time
	address            string // of the first owner
	found              bool   // a retry got "already exists", so the address may be another node's
	// reused is set until the nodes agree again: the other side of a partition may still serve the deleted room.
	reused bool
	// invitation is the body of a request with one of the room's invitations, or empty.
	invitation string
	peers      map[string]*ledgerPeer
}

type ledgerPeer struct {
	spanlab.Account
	fate    fate
	revoked []string
}

func pickKey[V any](random *rand.Rand, m map[string]V, want func(V) bool) (key string, count int) {
	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(k string) bool { return !want(m[k]) })
	if len(keys) == 0 {
		return "", 0
	}
	return keys[random.IntN(len(keys))], len(keys)
}

// request returns whether it was acknowledged, and whether it was certainly refused.
func (l *ledger) request(n *spanlab.Node, method, path, body string, into any) (acknowledged, refused bool) {
	began := time.Now()
	status, text, err := n.Do(method, path, body)
	l.statuses[status]++
	l.response = text
	line := fmt.Sprintf("%s to %s: %s %s %.40s at %s: %d %.200s %v", began.Format("15:04:05.000"), time.Now().Format("05.000"), method, path, body, n.Name, status, text, err)
	l.history = append(l.history[max(0, len(l.history)-5000):], line)
	if status == http.StatusNotFound && strings.Contains(text, "Room ") {
		l.notFound = append(l.notFound, line)
	}
	acknowledged = err == nil && status < 300 && (into == nil || json.Unmarshal([]byte(text), &struct{ Data any }{into}) == nil)
	return acknowledged, err == nil && status >= 400 && status < 500
}

// delete deletes a room or its peer. acknowledged runs after a success.
func (l *ledger) delete(n *spanlab.Node, r *ledgerRoom, path string, f *fate, acknowledged func()) {
	l.try(n, func(n *spanlab.Node) bool {
		ok, refused := l.request(l.nodeFor(n, r), http.MethodDelete, path, "", nil)
		*f, r.changed = uncertain, time.Now()
		if ok || refused { // a backend takes 404 for a deletion, so the other side of a partition must not keep it
			*f = deleted
		}
		if ok {
			acknowledged()
		}
		return ok || refused
	})
}

// create takes a new id, or sometimes that of a deleted room, whose peers must not return.
func (l *ledger) create(n *spanlab.Node) {
	l.serial++
	id, r := fmt.Sprint(l.name, "-", l.serial), &ledgerRoom{fate: uncertain, created: time.Now(), peers: map[string]*ledgerPeer{}}
	if old, count := pickKey(l.random, l.rooms, func(r *ledgerRoom) bool { return r.fate == deleted }); l.reusesIDs && count > 0 && l.random.IntN(2) == 0 {
		id, r.reused = old, true
		for peer := range l.rooms[old].peers {
			r.peers[peer] = &ledgerPeer{fate: deleted}
		}
	}

	isRetry := false
	l.try(n, func(n *spanlab.Node) bool {
		ok, refused := l.postRoom(n, id, r)
		if refused && isRetry {
			return l.findExisting(n, id, r)
		}
		isRetry = true
		return ok || refused
	})
}

func (l *ledger) postRoom(n *spanlab.Node, id string, r *ledgerRoom) (acknowledged, refused bool) {
	body := fmt.Sprintf(`{"roomId":%q,"webhookUrl":%q,"persistent":%t`, id, l.webhook, l.persistent)
	if l.region != nil {
		body += fmt.Sprintf(`,"region":%q`, l.region())
	}
	var answer struct {
		Address string `json:"fishjam_address"`
		Room    struct{ ID string }
	}

	acknowledged, refused = l.request(n, http.MethodPost, "/room", body+"}", &answer)
	if acknowledged {
		delete(l.rooms, id) // an earlier attempt has noted it under an id that the server may have replaced
		id, r.fate, r.address, r.confirmed = answer.Room.ID, exists, answer.Address, time.Now()
		l.owed = append(l.owed, "room_created "+id)
	}
	if !refused {
		l.rooms[id] = r
	}
	return acknowledged, refused
}

func (l *ledger) nodeFor(asked *spanlab.Node, r *ledgerRoom) *spanlab.Node {
	if l.serves == nil {
		return asked
	}
	return l.serves(asked, r.address)
}

func (l *ledger) step(n *spanlab.Node) {
	if len(l.pending) >= maxPending || (len(l.pending) > 0 && l.random.IntN(2) == 0) {
		l.retry(n)
		return
	}
	id, rooms := pickKey(l.random, l.rooms, func(r *ledgerRoom) bool { return r.fate == exists })
	dice := l.random.IntN(10)
	if rooms == 0 || dice < 2 && rooms < 10 {
		l.create(n)
		return
	}
	r, path := l.rooms[id], "/room/"+id
	n = l.nodeFor(n, r)
	defer func() { r.changed = time.Now() }()
	peer, peers := pickKey(l.random, r.peers, func(p *ledgerPeer) bool { return p.fate == exists })
	switch p := r.peers[peer]; {
	case dice < 3 && l.invites && r.invitation == "" && !r.reused:
		var made struct{ URL string }
		if ok, _ := l.request(n, http.MethodPost, path+"/invitation", "", &made); ok {
			_, invitation, _ := strings.Cut(made.URL, "#")
			r.invitation = fmt.Sprintf(`{"invitation":%q}`, invitation)
		}
	case dice < 3:
		l.request(n, http.MethodGet, path, "", nil)
	case dice == 3:
		l.delete(n, r, path, &r.fate, func() { l.owed = append(l.owed, "room_deleted "+id) })
	case peers == 0 || dice < 7:
		p = new(ledgerPeer)
		if ok, _ := l.request(n, http.MethodPost, path+"/peer", `{"type":"webrtc"}`, &p.Account); ok {
			r.peers[p.Peer.ID], l.owed = p, append(l.owed, "peer_added "+id+" "+p.Peer.ID)
			if r.reused {
				p.fate = uncertain
			}
		}
	case dice == 7:
		l.delete(n, r, path+"/peer/"+peer, &p.fate, func() {
			l.owed, l.removed = append(l.owed, "peer_deleted "+id+" "+peer), append(l.removed, p.Account)
		})
	default:
		name := []string{"publishAudio", "publishVideo", "subscribe"}[l.random.IntN(3)]
		l.try(n, func(n *spanlab.Node) bool {
			ok, refused := l.request(l.nodeFor(n, r), http.MethodPatch, path+"/peer/"+peer, fmt.Sprintf(`{"permissions":{%q:false}}`, name), nil)
			if r.changed = time.Now(); ok {
				p.revoked = append(p.revoked, name)
			}
			return ok || refused
		})
	}
}

// contradiction compares a node's responses with the ledger, and names a room that differs.
func (l *ledger) contradiction(n *spanlab.Node) (room, what string) {
	for id, r := range l.rooms {
		n := n
		if r.fate == exists {
			n = l.nodeFor(n, r)
		}
		status, text, _ := n.Do(http.MethodGet, "/room/"+id, "")
		if want := map[fate]int{exists: http.StatusOK, deleted: http.StatusNotFound}[r.fate]; want != 0 && status != want {
			return id, fmt.Sprintf("%s responds %d for room %s, want %d", n.Name, status, id, want)
		}
		if r.fate != exists {
			continue
		}
		if r.invitation != "" && n.Status(http.MethodPost, "/call/info", r.invitation) != http.StatusOK {
			return id, fmt.Sprintf("%s refuses the invitation of room %s", n.Name, id)
		}
		type listed struct {
			ID          string
			Permissions map[string]bool
		}
		var got struct{ Data struct{ Peers []listed } }
		_ = json.Unmarshal([]byte(text), &got) // else no peer is found
		for peer, p := range r.peers {
			i := slices.IndexFunc(got.Data.Peers, func(x listed) bool { return x.ID == peer })
			if p.fate != uncertain && (i >= 0) != (p.fate == exists) ||
				i >= 0 && slices.ContainsFunc(p.revoked, func(name string) bool { return got.Data.Peers[i].Permissions[name] }) {
				return id, fmt.Sprintf("%s has %s, but of peer %s was acknowledged: %+v", n.Name, text, peer, *p)
			}
		}
	}
	return "", ""
}

// unreported compares the notifications of a node since a time with the ledger. Unlike a response,
// which comes from the owner, they show that node's own replica.
func (l *ledger) unreported(present map[string]bool, since time.Time) (room, what string) {
	for id, r := range l.rooms {
		if r.created.Before(since) || r.fate == uncertain {
			continue
		}
		if present[id] != (r.fate == exists) {
			return id, fmt.Sprintf("by its notifications, room %s exists: %t", id, present[id])
		}
		for peer, p := range r.peers {
			if r.fate == exists && p.fate != uncertain && present[id+" "+peer] != (p.fate == exists) {
				return id, fmt.Sprintf("by its notifications, peer %s exists: %t", peer, present[id+" "+peer])
			}
		}
	}
	return "", ""
}

// tidy deletes the uncertain rooms, and bounds the deleted ones that are checked again and again.
func (l *ledger) tidy(n *spanlab.Node) {
	gone := func(r *ledgerRoom) bool { return r.fate == deleted }
	for id, r := range l.rooms {
		if r.fate == uncertain {
			n.Status(http.MethodDelete, "/room/"+id, "")
			delete(l.rooms, id)
		}
	}
	for id, count := pickKey(l.random, l.rooms, gone); count > 40; id, count = pickKey(l.random, l.rooms, gone) {
		delete(l.rooms, id)
	}
}

func (l *ledger) historyOf(room string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(l.history), func(line string) bool {
		return !strings.Contains(line, room+" ") && !strings.Contains(line, room+"/") && !strings.Contains(line, room+`"`)
	}), "\n")
}
