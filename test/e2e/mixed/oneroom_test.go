package mixed

// Several meetings in one room, and several lives of its id.

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const (
	mainRoom = "talk"
	sideRoom = "side"

	meetingSteps = 50
	// A seed has these budgets, which are divided by the number of nodes.
	idleBudget    = 330 * time.Second
	restartBudget = 4
	// settleTime is for a change to reach all nodes and clients. Two of them separate LiveKit's tokens, which count seconds.
	settleTime = 550 * time.Millisecond
	// resumeSlack is the longest that a server keeps the session of a client that has vanished.
	resumeSlack = 35 * time.Second
)

// meetingsLab applies each step to the servers and to its model.
type meetingsLab struct {
	*serviceLab
	meetingModel
	random  *rand.Rand
	extra   *rand.Rand // chooses the steps of actExtra; nil: there are none
	began   time.Time
	history []string
	tasks   sync.WaitGroup

	studio   *attendee        // sends media when nobody else does
	expelled []*meetingClient // whose ends are the server's job, so they keep listening
	probes   []int            // the meeting of each probe
	paths    []downloadPath
	// recordsFor is for how many more steps a recording may run. Its mixer is the costliest part of a seed.
	recordsFor  int
	idled       time.Duration
	restarts    int
	silentUntil time.Time // a player may get no audio
	hasIdled    bool      // the node has run for most of an hour
}

func newMeetingsLab(services *serviceLab, seed uint64) *meetingsLab {
	return &meetingsLab{serviceLab: services, random: rand.New(rand.NewPCG(seed, 143)), began: time.Now(), probes: []int{0}}
}

var meetingsEnv = map[string]string{
	"FJ_SIP_DIAL_IN": "true", "FJ_LIVEKIT_AUTO_CREATE": "false", "FJ_LIVEKIT_WEBHOOK_URL": "", "FJ_MIN_FREE_DISK": "1", "FJ_DRAIN_TIMEOUT": "2s",
}

// No client gets media, chat or a file of a meeting that it was not let into, none with a pass is refused,
// the backend sees everyone who may return, and a host's mute lasts exactly as long as its meeting.
func TestRandomMeetingsInOneRoom(t *testing.T) {
	layouts := []struct {
		mode  string
		nodes int
	}{
		{standalone, 1}, {"spanning", 2}, {standalone, 1}, {"spanning", 3}, {standalone, 1},
		{"spanning", 2}, {standalone, 1}, {"transparent", 2}, {standalone, 1}, {"spanning", 2},
	}

	pinned := []uint64{
		32,      // A host whose link is revoked presses "Leave", and keeps its session.
		37,      // Two nodes stop together, and the one with a websocket exits before that with the room.
		290,     // A peer that a stop has cut stays away, and a second start renews its pass.
		70154,   // a restart has given back the pass of a meeting that had ended
		70824,   // a player has chosen its own lost tracks
		70986,   // the end of a meeting has given a revoked host its downloads back
		91029,   // a deleted room has kept its peers while its recording ended, and they got the next room's chat
		92264,   // the end of a later meeting has taken a host's downloads away
		101650,  // so has the end of its own, after a restart
		101117,  // an admitted visitor with a lapsed pass stays listed after its removal
		111792,  // and so does one who was moved out
		121405,  // a player has the tracks of the encoder that it replaced, and outlasts the meeting
		131440,  // a phone that was moved out of a deleted room passes the lock of the next one
		141289,  // a revoked host's pass lapses while the nodes are down, and the end gives it the downloads back
		151465,  // a guest leaves just before a stop, and its peer outlasts the downtime
		6600242, // the end of a meeting has revoked the token of a guest who was waiting
	}
	withoutExtras := slices.Clone(pinned) // further steps would change what they show
	pinned = append(pinned,
		7100374, // someone who had left before an end counted for the next meeting
		7100504, // the removal of a peer that a stop had cut ended its meeting
		7200312, // a peer that a stop had once cut got its voided pass back as a tombstone
	)
	for number := range simlab.Seeds(t, 10, 1000, pinned...) {
		layout := layouts[number%uint64(len(layouts))]
		t.Run(fmt.Sprint(number), func(t *testing.T) {
			withServices(t, layout.nodes, layout.mode, meetingsEnv, func(t *testing.T, services *serviceLab) {
				l := newMeetingsLab(services, number)
				if !slices.Contains(withoutExtras, number) {
					l.extra = rand.New(rand.NewPCG(number, 156))
				}
				t.Cleanup(func() {
					l.tasks.Wait()
					if t.Failed() {
						t.Logf("FJORD_SEED=%d, %d %s:\n%s", number, layout.nodes, layout.mode, strings.Join(l.history, "\n"))
					}
				})

				l.prepare()
				for range meetingSteps {
					if !l.actExtra() {
						l.act()
					}
					time.Sleep(settleTime)
					l.check()
				}
			})
		})
	}
}

// An encoder stays for the next meeting. A player that has just taken its place must not count as one.
func TestPlayerThatReplacesAnEncoderEndsWithTheMeeting(t *testing.T) {
	for name, c := range map[string]struct {
		mode          string
		nodes, player int
	}{"one node": {standalone, 1, 0}, "same node": {"spanning", 2, 0}, "another node": {"spanning", 2, 1}} {
		t.Run(name, func(t *testing.T) {
			withServices(t, c.nodes, c.mode, meetingsEnv, func(t *testing.T, services *serviceLab) {
				l := newMeetingsLab(services, 1)
				t.Cleanup(l.tasks.Wait)
				l.prepare()
				l.startStudio()

				p := &attendee{name: "player", kind: keyedPlayer, letInto: map[int]bool{}}
				l.people = append(l.people, p)
				l.addPeer(p)
				l.judge(p, "by WHIP", getsIn, l.offer(l.Nodes[0], p.key, byWHIP))
				time.Sleep(settleTime)
				l.check()

				l.loseConnection(p)
				l.judge(p, "by WHEP", getsIn, l.offer(l.Nodes[c.player], p.key, byWHEP))
				time.Sleep(settleTime)
				l.check()

				l.endMeeting()
				l.check()
			})
		})
	}
}

// prepare chooses few attendees, so that each comes and goes often.
func (l *meetingsLab) prepare() {
	l.life, l.meeting = 1, 1
	l.createRoom(mainRoom)
	l.createRoom(sideRoom)
	l.addPhoneRecord("trunk", fmt.Sprintf(`{"direction":"inbound","allowedAddresses":[%q]}`, l.Clients.Addr()))
	l.addPhoneRecord("rule", fmt.Sprintf(`{"roomId":%q,"numbers":[%[1]q]}`, mainRoom))

	kinds := []attendeeKind{invitedHost, invitedGuest, tokenUser, liveKitUser, liveKitUser, phoneCaller, restMember, restCamera, keyedEncoder, keyedPlayer, keyedPlayer}
	l.random.Shuffle(len(kinds), func(i, j int) { kinds[i], kinds[j] = kinds[j], kinds[i] })
	hasNoHost := l.extra != nil && l.extra.IntN(3) == 0
	for i, kind := range append(kinds[:4], invitedHost, invitedGuest) {
		if kind == invitedHost && hasNoHost {
			kind = tokenUser
		}
		p := &attendee{name: fmt.Sprint(kind, i), kind: kind, letInto: map[int]bool{}}
		p.exempt = (p.isAdded() || kind == tokenUser) && l.random.IntN(5) == 0
		if kind == phoneCaller {
			p.name = fmt.Sprint("sip_10", i)
		}
		l.people = append(l.people, p)
	}

	l.studio = &attendee{name: "studio", kind: keyedEncoder, exempt: true, letInto: map[int]bool{}}
	l.people = append(l.people, l.studio)
	time.Sleep(2 * settleTime)
}

func (l *meetingsLab) createRoom(id string) {
	l.anyNode().MustPostRoom(l.t, fmt.Sprintf(`{"roomId":%q,"persistent":true}`, id))
}

func (l *meetingsLab) note(format string, args ...any) {
	l.history = append(l.history, fmt.Sprintf("%12s  ", time.Since(l.began).Round(100*time.Millisecond))+fmt.Sprintf(format, args...))
}

func (l *meetingsLab) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func pickFrom[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func (l *meetingsLab) anyNode() *spanlab.Node { return pickFrom(l.random, l.Nodes...) }

// someone returns nil if no attendee matches.
func (l *meetingsLab) someone(matches func(*attendee) bool) *attendee {
	for _, i := range l.random.Perm(len(l.people)) {
		if matches(l.people[i]) {
			return l.people[i]
		}
	}
	return nil
}

// request reads the data of a successful response, unless into is nil.
func (l *meetingsLab) request(method, path, body string, into any) (status int, text string) {
	l.t.Helper()
	status, text, err := l.anyNode().Do(method, path, body)
	l.must(err)
	if into != nil && status/100 == 2 {
		l.must(json.Unmarshal([]byte(text), &struct{ Data any }{into}))
	}
	return status, text
}

// backend makes a request about the room that must succeed.
func (l *meetingsLab) backend(method, path, body string, into any) {
	l.t.Helper()
	l.anyNode().Request(method, "/room/"+mainRoom+path, body, into)
}

// roomService calls a method of LiveKit's RoomService.
func (l *meetingsLab) roomService(method, room, destination, body string) (status int, text string) {
	l.t.Helper()
	grants := fmt.Sprintf(`{"iss":"key","exp":4e9,"video":{"roomAdmin":true,"room":%q,"destinationRoom":%q}}`, room, destination)
	backend := l.anyNode().As(testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`, grants))
	status, text, err := backend.Do(http.MethodPost, "/twirp/livekit.RoomService/"+method, body)
	l.must(err)
	return status, text
}

func (l *meetingsLab) bodyOf(response *http.Response) string {
	body, err := io.ReadAll(response.Body)
	l.must(err)
	l.must(response.Body.Close())
	return string(body)
}

// rosterEntry is an entry of GET /room or GET /meeting.
type rosterEntry struct{ ID, Identity, Status, Pass string }

func (e rosterEntry) is(p *attendee) bool { return e.ID == p.id || e.Identity == p.name }

type listedRoom struct {
	Peers      []rosterEntry
	Components []struct{ ID, Type string }
}

type listedMeeting struct {
	Locked, WaitingRoom bool
	Away, Waiting       []rosterEntry
	Exempt              []string
}

func (l *meetingsLab) showRoom() (r listedRoom) {
	l.backend(http.MethodGet, "", "", &r)
	return r
}

func (l *meetingsLab) showMeeting() (m listedMeeting) {
	l.backend(http.MethodGet, "/meeting", "", &m)
	return m
}

// connectedPeer returns the id of an attendee's peer, or "" if that is not connected.
func (l *meetingsLab) connectedPeer(p *attendee) string {
	for _, e := range l.showRoom().Peers {
		if e.is(p) && e.Status == "connected" {
			return e.ID
		}
	}
	return ""
}

// attendeeOf returns nil for a former peer of a guest who has opened its link again.
func (l *meetingsLab) attendeeOf(e rosterEntry) *attendee {
	for _, p := range l.people {
		if e.is(p) {
			return p
		}
	}
	return nil
}
