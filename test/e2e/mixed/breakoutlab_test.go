package mixed

// The lab for MoveParticipant with LiveKit's clients, which are judged by the data packets that they receive.

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

type breakoutLab struct {
	*grantsLab
	pupils      []*pupil
	secret      string      // of the nodes' key, if it is not grantsSecret
	microphones atomic.Bool // each session that begins now publishes one
}

// pupil follows a move as the SDKs do, except that its old connection goes on talking.
type pupil struct {
	identity string
	room     string // in which it must be; "": none

	mu     sync.Mutex
	client *sdkClient
	token  string // the latest
	joined *lkpb.JoinResponse
	delay  time.Duration // before it follows a move; negative: it never does
	dials  time.Duration // before each websocket

	// A move that arrives before resumed finds the SDK busy, which then joins with the token that it had before.
	resumed      time.Time
	earlierToken string
}

func inBreakoutLabs(t *testing.T, test func(*breakoutLab)) {
	t.Helper()
	inGrantsLabs(t, func(_ *testing.T, l *grantsLab) { test(&breakoutLab{grantsLab: l}) })
}

func (l *breakoutLab) node(i int) *spanlab.Node { return l.Nodes[i%len(l.Nodes)] }

// attend joins through a node, and through the next one after each move. The claims begin with a comma.
func (l *breakoutLab) attend(node int, identity, room, claims string) *pupil {
	l.t.Helper()
	p := &pupil{identity: identity, room: room, token: testkit.SignJWT(cmp.Or(l.secret, grantsSecret), `{"alg":"HS256"}`, fmt.Sprintf(
		`{"iss":"key","sub":%q,"nbf":%d,"exp":4e9,"roomConfig":{"departureTimeout":600},"video":{"roomJoin":true,"canUpdateOwnMetadata":true,"room":%q}%s}`,
		identity, time.Now().Unix(), room, claims))}
	l.pupils = append(l.pupils, p)
	l.connect(p, node)
	testkit.Within(l.t, spanlab.Limit, identity+" connects", func() bool { return p.current().connected() })
	time.Sleep(time.Second) // its token is older than what follows
	return p
}

func (l *breakoutLab) connect(p *pupil, node int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var resume resumeModel
	p.client = startSDKClient(l.t, sdkOptions{
		host: l.Clients, addresses: []string{l.node(node).Address}, token: p.token, talks: true, publishes: l.microphones.Load(),
		onResponse: func(r *lkpb.SignalResponse) {
			if delay, follows := p.take(r); follows {
				time.AfterFunc(delay, func() { l.connect(p, node+1) })
			}
		},
		onStep: func(step string) {
			resume.follow(p, step)
			if step == "dial" {
				time.Sleep(fieldOf(p, &p.dials))
			}
		},
	})
}

// resumeModel has the times of an SDK, which counts as resuming until it is connected, and for 2 s from its offer.
type resumeModel struct {
	dials   int
	offered time.Time
}

func (m *resumeModel) follow(p *pupil, step string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if step == "dial" {
		m.dials++
	}

	switch {
	case m.dials < 2:
	case step == "dial":
		p.resumed, p.earlierToken = time.Now().Add(sdkTimeout), p.token
	case step == "response":
		m.offered = time.Now()
	case step == "connected":
		p.resumed = time.Now().Add(max(100*time.Millisecond, time.Until(m.offered.Add(2*time.Second))))
	}
}

func (p *pupil) take(r *lkpb.SignalResponse) (delay time.Duration, follows bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r.GetRefreshToken() != "" {
		p.token = r.GetRefreshToken()
	}
	if r.GetJoin() != nil {
		p.joined = r.GetJoin()
	}

	isMove := r.GetLeave().GetAction() == lkpb.LeaveRequest_RECONNECT && r.GetLeave().GetReason() == lkpb.DisconnectReason_MIGRATION
	if isMove && time.Now().Before(p.resumed) {
		p.token, p.resumed = p.earlierToken, time.Time{}
		return 3 * time.Second, true
	}
	return p.delay, p.delay >= 0 && isMove
}

func fieldOf[T any](p *pupil, field *T) T {
	p.mu.Lock()
	defer p.mu.Unlock()
	return *field
}

func (p *pupil) set(field *time.Duration, to time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	*field = to
}

func (p *pupil) current() *sdkClient { return fieldOf(p, &p.client) }

func (p *pupil) say(t *testing.T, request string) {
	t.Helper()
	c := p.current()
	c.mu.Lock()
	defer c.mu.Unlock()
	grantsClient{rtcSocket: rtcSocket{t, c.ws}}.say("%s", request)
}

// service calls a method of RoomService about an identity. The fields begin with a comma.
func (l *breakoutLab) service(node int, method, identity, room, to, fields string) (int, string) {
	l.t.Helper()
	token := testkit.SignJWT(cmp.Or(l.secret, grantsSecret), `{"alg":"HS256"}`,
		fmt.Sprintf(`{"iss":"key","exp":4e9,"video":{"roomCreate":true,"roomAdmin":true,"room":%q,"destinationRoom":%q}}`, room, to))
	return l.fetch(l.node(node), "/twirp/livekit.RoomService/"+method, token, fmt.Sprintf(`{"room":%q,"identity":%q%s}`, room, identity, fields))
}

func (l *breakoutLab) tryMove(node int, p *pupil, from, to string) (int, string) {
	l.t.Helper()
	return l.service(node, "MoveParticipant", p.identity, from, to, fmt.Sprintf(`,"destinationRoom":%q`, to))
}

// move returns what the destination lists at the time of the response.
func (l *breakoutLab) move(node int, p *pupil, to string) *lkpb.ParticipantInfo {
	l.t.Helper()
	if status, text := l.tryMove(node, p, p.room, to); status != http.StatusOK {
		l.t.Fatalf("the move of %s from %s to %s gets %d %s", p.identity, p.room, to, status, text)
	}
	if status, text := l.service(node, "GetParticipant", p.identity, p.room, "", ""); status != http.StatusNotFound {
		l.t.Errorf("the old room has %d %s", status, text)
	}

	p.room = to
	info := &lkpb.ParticipantInfo{}
	if status, text := l.service(node, "GetParticipant", p.identity, to, "", ""); status != http.StatusOK || protojson.Unmarshal([]byte(text), info) != nil {
		l.t.Fatalf("the destination has %d %s", status, text)
	}
	return info
}

func (l *breakoutLab) fails(p *pupil, to string, want int, cause string) {
	l.t.Helper()
	if status, text := l.tryMove(0, p, p.room, to); status != want || !strings.Contains(text, cause) {
		l.t.Fatalf("the move to %s gets %d %s, want %d %s", to, status, text, want, cause)
	}
}

// refused also checks that the client has noticed nothing, for a request to each node.
func (l *breakoutLab) refused(p *pupil, to string, want int, cause string) {
	l.t.Helper()
	before := p.current()
	for i := range l.Nodes {
		if status, text := l.tryMove(i, p, p.room, to); status != want || !strings.Contains(text, cause) {
			l.t.Fatalf("the move to %s through node %d gets %d %s, want %d %s", to, i, status, text, want, cause)
		}
	}
	l.expectGroups()
	if p.current() != before {
		l.t.Errorf("after %q, %s has joined again", cause, p.identity)
	}
}

func (l *breakoutLab) host(method, path, body string) {
	l.t.Helper()
	if r := l.ask(l.backend, method, "/room"+path, body); !r.ok() {
		l.t.Fatalf("%s %s: %+v", method, path, r)
	}
	time.Sleep(200 * time.Millisecond) // for the other replicas
}

// expectGroups checks that each pupil hears exactly the others of its room.
func (l *breakoutLab) expectGroups() {
	l.t.Helper()
	time.Sleep(time.Second)
	since := time.Now()
	time.Sleep(4 * sdkDataPeriod)

	for _, listener := range l.pupils {
		if _, _, problem := listener.current().state(); listener.room != "" && problem != nil {
			l.t.Fatalf("the call of %s has ended: %v", listener.identity, problem)
		}
		for _, speaker := range l.pupils {
			want := slices.ContainsFunc(l.pupils, func(p *pupil) bool {
				return p != listener && p.identity == speaker.identity && p.room == listener.room && p.room != ""
			})
			if listener.current().hears(since, speaker.identity) != want {
				l.t.Fatalf("%s in %q hears %s in %q: %t", listener.identity, listener.room, speaker.identity, speaker.room, !want)
			}
		}
	}
}

// expectJoin checks the status that a token would get on each node.
func (l *breakoutLab) expectJoin(token string, want int) {
	l.t.Helper()
	for _, n := range l.Nodes {
		if status, text := l.fetch(n, "/rtc/validate", token, ""); status != want {
			l.t.Errorf("the token gets %d %s on %s, want %d", status, text, n.Name, want)
		}
	}
}
