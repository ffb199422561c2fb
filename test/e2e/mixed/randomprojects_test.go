package mixed

// Meetings of several projects in rooms of one name.

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// customer is the model of a project.
type customer struct {
	clinic
	keys, revoked       []clinicKey
	calls               []*customerCall
	recording           string
	recordedFrom        time.Time
	connected, recorded time.Duration
	// recent are the calls and recordings that have ended, and mayLack their time that crashes may have lost.
	recent  []period
	mayLack time.Duration

	mayLackRoom bool
}

type customerCall struct {
	*meetingClient
	key   clinicKey
	began time.Time
}

type customersLab struct {
	*clinicLab
	customers []*customer
	visitors  int
	backups   map[*spanlab.Node]spanlab.Disk
	// lag is by how much a client and a distant node may differ about the length of a connection.
	lag time.Duration
}

// Each client gets the probes of its own project and no other, a revoked key opens nothing, and the usage is the test's own count.
// That holds while the members of a cluster change, see randomprojectmembers_test.go.
func TestRandomProjects(t *testing.T) {
	const steps = 60
	for number := range simlab.Seeds(t, 4, 200) {
		mode := []string{standalone, "spanning", "transparent", "spanning"}[number%4]
		t.Run(fmt.Sprint(number), func(t *testing.T) {
			withClinics(t, map[bool]int{true: 1, false: 2}[mode == standalone], mode, func(t *testing.T, clinics *clinicLab) {
				l := &customersLab{clinicLab: clinics, backups: map[*spanlab.Node]spanlab.Disk{}}
				l.random = rand.New(rand.NewPCG(number, 147))
				if l.random.IntN(2) == 0 {
					l.SetLinks(spanlab.SlowLink())
					l.lag = 200 * time.Millisecond
				}
				t.Cleanup(func() {
					if t.Failed() {
						t.Logf("FJORD_SEED=%d, %s:\n%s", number, mode, strings.Join(l.history, "\n"))
					}
				})

				l.customers = []*customer{l.addCustomer("a"), l.addCustomer("b"), l.addCustomer("c")}
				for range steps {
					c := pickFrom(l.random, l.customers...)
					pickFrom(l.random, l.join, l.join, l.join, l.join, l.leave, l.record, l.replaceKey, l.useRevokedKey, l.changeMembers, l.replace)(c)
					time.Sleep(2 * settleTime)
					l.probe()
				}

				l.endCalls()
				time.Sleep(time.Minute)
				for _, c := range l.customers {
					l.checkUsage(c)
				}
			})
		})
	}
}

func (l *customersLab) addCustomer(name string) *customer {
	c := &customer{clinic: l.addClinic(name, "")}
	c.keys = []clinicKey{c.Key, l.addKey(c.path(), "")}
	l.createRoom(c)
	return c
}

func (l *customersLab) attempt(k clinicKey) attempt {
	l.visitors++
	who := fmt.Sprint("visitor", l.visitors)
	if l.random.IntN(2) == 0 {
		return l.enter(l.anyNode(), k, "talk", who)
	}
	return l.dialLiveKit(l.anyNode(), k.sign(fmt.Sprintf(`"sub":%q,"video":{"roomJoin":true,"room":"talk"}`, who)))
}

func (l *customersLab) join(c *customer) {
	k := pickFrom(l.random, c.keys...)
	a := l.attempt(k)
	if l.note("%s: a client of %s enters: %s", c.Name, k.ID, a.detail); a.client == nil {
		l.t.Fatal("it is refused")
	}
	c.calls = append(c.calls, &customerCall{a.client, k, time.Now()})
}

// end counts the time of some calls, and returns them.
func (c *customer) end(ends func(*customerCall) bool) (ended []*customerCall) {
	c.calls = slices.DeleteFunc(c.calls, func(call *customerCall) bool {
		if ends(call) {
			c.connected, ended = c.connected+time.Since(call.began), append(ended, call)
			c.recent = append(c.recent, period{call.began, time.Now()})
		}
		return ends(call)
	})
	return ended
}

func (l *customersLab) leave(c *customer) {
	if len(c.calls) > 0 {
		call := pickFrom(l.random, c.calls...)
		l.note("%s: a client leaves", c.Name)
		c.end(func(other *customerCall) bool { return other == call })
		call.hangUp()
	}
}

func (l *customersLab) record(c *customer) {
	l.note("%s: its recording begins or ends", c.Name)
	if c.recording != "" {
		l.send(l.anyNode(), c.keys[0], "DELETE /room/talk/component/"+c.recording, http.StatusNoContent)
		c.recording, c.recorded = "", c.recorded+time.Since(c.recordedFrom)
		c.recent = append(c.recent, period{c.recordedFrom, time.Now()})
		return
	}

	text := l.send(l.anyNode(), c.keys[0], `POST /room/talk/component {"type":"recording","options":{"meetingFile":true,"audioOnly":true,"stopWhenEmpty":false,"filePath":"talk.ogg"}}`, http.StatusCreated)
	c.recording, c.recordedFrom = decodeResponse[struct{ Data struct{ ID string } }](l.t, text).Data.ID, time.Now()
}

func (l *customersLab) expectEnded(calls []*customerCall) {
	time.Sleep(settleTime)
	for _, call := range calls {
		if _, ended := call.ended(); !ended {
			l.t.Fatalf("a %s client of %s is still connected", call.way, call.key.ID)
		}
	}
}

func (l *customersLab) replaceKey(c *customer) {
	old := c.keys[0]
	l.note("%s: %s is replaced", c.Name, old.ID)
	c.keys, c.revoked = append(c.keys[1:], l.addKey(c.path(), "")), append(c.revoked, old)

	ended := c.end(func(call *customerCall) bool { return call.key == old })
	l.send(l.running()[0], clinicKey{}, "DELETE "+c.path()+"/key/"+old.ID, http.StatusNoContent)
	l.expectEnded(ended)
}

func (l *customersLab) useRevokedKey(c *customer) {
	if len(c.revoked) > 0 {
		k := pickFrom(l.random, c.revoked...)
		l.note("%s: %s is used again", c.Name, k.ID)
		l.send(l.anyNode(), k, "GET /room", http.StatusUnauthorized)
		l.expectRefusal(l.attempt(k), "invalid token")
	}
}

func (l *customersLab) endCalls() {
	for _, c := range l.customers {
		for _, call := range c.end(func(*customerCall) bool { return true }) {
			call.hangUp()
		}
		if c.recording != "" {
			l.record(c)
		}
	}
}

// replace deletes a project, and gives its name to the next customer.
func (l *customersLab) replace(c *customer) {
	if l.random.IntN(3) > 0 {
		return
	}

	l.note("%s is deleted, and created again", c.Name)
	if c.recording != "" {
		l.record(c)
	}
	ended := c.end(func(*customerCall) bool { return true })
	l.send(l.anyNode(), clinicKey{}, "DELETE /project/"+c.Name, http.StatusNoContent)
	l.expectEnded(ended)

	next := l.addCustomer(c.Name)
	next.revoked = slices.Concat(c.revoked, c.keys)
	l.customers[slices.Index(l.customers, c)] = next
	l.checkUsage(next)
}

// probe has each project send a message, and change the metadata for LiveKit's clients.
func (l *customersLab) probe() {
	first := len(l.probes)
	for _, c := range l.customers {
		// The server ends a LiveKit client that has negotiated no media for 20 s.
		for _, call := range c.end(func(call *customerCall) bool { return call.way == byLiveKit && time.Since(call.began) > 10*time.Second }) {
			call.hangUp()
		}

		tag, k := fmt.Sprintf("probe-%d-", len(l.probes)), c.keys[0]
		l.probes = append(l.probes, 0)
		l.send(l.anyNode(), k, `POST /room/talk/message {"message":"`+tag+`"}`, http.StatusNoContent)
		admin := clinicKey{Secret: k.sign(`"video":{"roomAdmin":true,"room":"talk"}`)}
		l.send(l.anyNode(), admin, `POST /twirp/livekit.RoomService/UpdateRoomMetadata {"room":"talk","metadata":"`+tag+`"}`, http.StatusOK, `"talk"`, "!"+c.ID)
	}

	time.Sleep(settleTime)
	for i, c := range l.customers {
		for _, call := range c.calls {
			got := call.takeProbes()
			isForeign := func(number int) bool { return (number-1)%len(l.customers) != i }
			if !slices.Contains(got, first+i) || slices.ContainsFunc(got, isForeign) {
				l.t.Fatalf("a %s client of %s has got the probes %v, want %d", call.way, c.Name, got, first+i)
			}
		}
	}
}

func (l *customersLab) checkUsage(c *customer) {
	for _, n := range l.Nodes {
		got := l.usageOf(n, c.clinic)
		if len(got.MissingNodes) > 0 {
			l.t.Errorf("%s misses %q", n.Name, got.MissingNodes)
		}
		l.expectUsage(n, c, got)
	}
}

func (l *customersLab) expectUsage(n *spanlab.Node, c *customer, got usedMinutes) {
	l.t.Helper()
	const rounding = 0.005
	margin := (time.Duration(len(c.recent)) * l.lag).Minutes() + rounding
	isNear := func(got float64, want time.Duration) bool {
		return got-want.Minutes() <= want.Minutes()/100+margin && (want-c.mayLack).Minutes()-got <= want.Minutes()/100+margin
	}
	if !isNear(got.ParticipantMinutes, c.connected) || !isNear(got.RecordedMinutes, c.recorded) {
		l.t.Errorf("%s has the usage %+v at %s, want %.3f and %.3f, less %s at most", c.Name, got, n.Name, c.connected.Minutes(), c.recorded.Minutes(), c.mayLack)
	}
}
