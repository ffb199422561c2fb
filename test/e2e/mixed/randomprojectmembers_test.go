package mixed

// The changes of the members in TestRandomProjects. Each ends with all nodes running.

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

type period struct{ from, to time.Time }

func (l *customersLab) changeMembers(c *customer) {
	if l.random.IntN(2) > 0 {
		return
	}

	l.endCalls()
	time.Sleep(settleTime)
	n := l.anyNode()
	if l.mode == standalone {
		l.stop(n)
		l.bringBack(n)
	} else {
		pickFrom(l.random, l.addMember, l.outage, l.outage, l.replaceMachine, l.takeTurns)(c, n)
	}

	if l.mode == "spanning" {
		l.WaitTrunks(time.Minute)
	}
	for _, c := range l.customers {
		l.checkUsage(c)
		l.findRoom(c)
	}
}

// stop returns when the other nodes know that the node has ended. It sometimes takes a backup first.
func (l *customersLab) stop(n *spanlab.Node) {
	if l.random.IntN(2) == 0 {
		disk, err := n.SaveDisk()
		l.must(err)
		l.backups[n] = disk
	}

	if l.random.IntN(2) == 0 {
		l.note("%s stops", n.Name)
		n.Terminate()
		time.Sleep(settleTime)
		return
	}

	l.note("%s is killed", n.Name)
	lastMinute := time.Now().Add(-time.Minute - time.Second)
	for _, c := range l.customers {
		for _, p := range c.recent {
			c.mayLack += max(0, min(p.to.Sub(lastMinute), p.to.Sub(p.from)))
		}
	}
	n.Kill(l.t)
	time.Sleep(12 * time.Second)
}

// bringBack starts a node, to which the backends send requests at once.
func (l *customersLab) bringBack(n *spanlab.Node) {
	l.note("%s starts", n.Name)
	n.Start()
	testkit.Within(l.t, time.Minute, n.Name+" is ready", func() bool {
		isReady := n.Ready()
		for _, c := range l.customers {
			l.checkKeys(n, c, isReady)
		}
		return isReady
	})
	l.awaitReady(l.running()...)
}

// checkKeys allows a 503 only before a node is ready.
func (l *customersLab) checkKeys(n *spanlab.Node, c *customer, isReady bool) {
	expect := func(k clinicKey, want int) {
		status, text, err := n.As(k.Secret).Do(http.MethodGet, "/validate", "")
		mayRetry := status == http.StatusServiceUnavailable && !isReady
		if status != want && !mayRetry {
			l.t.Fatalf("%s of %s at %s: %d %s %v, want %d", k.ID, c.Name, n.Name, status, text, err, want)
		}
	}

	expect(c.keys[len(c.keys)-1], http.StatusOK)
	if len(c.revoked) > 0 {
		expect(c.revoked[len(c.revoked)-1], http.StatusUnauthorized)
	}
}

// findRoom creates the room again only if the manual lets it end: it does not span, and its node has lost its disk.
func (l *customersLab) findRoom(c *customer) {
	l.t.Helper()
	var status int
	testkit.Within(l.t, time.Minute, "the room of "+c.Name+" needs no retry", func() bool {
		status, _, _ = l.anyNode().As(c.keys[0].Secret).Do(http.MethodGet, "/room/talk", "")
		return status != http.StatusServiceUnavailable
	})

	switch {
	case status == http.StatusNotFound && c.mayLackRoom:
		l.createRoom(c)
	case status != http.StatusOK:
		l.t.Fatalf("the room of %s gets %d", c.Name, status)
	}
	c.mayLackRoom = false
}

// createRoom retries as the manual says. Its first attempt may have taken effect.
func (l *customersLab) createRoom(c *customer) {
	l.t.Helper()
	isRetry := false
	testkit.Within(l.t, time.Minute, "the room of "+c.Name+" exists", func() bool {
		status, text, err := l.anyNode().As(c.keys[0].Secret).Do(http.MethodPost, "/room", `{"roomId":"talk","persistent":true}`)
		exists := status == http.StatusCreated || (isRetry && strings.Contains(text, "already exists"))
		if !exists && status != http.StatusServiceUnavailable {
			l.t.Fatalf("the creation of the room of %s: %d %s %v", c.Name, status, text, err)
		}
		isRetry = true
		return exists
	})
}

// loseRoomsOf precedes the stop of a node that will not return with its disk.
func (l *customersLab) loseRoomsOf(n *spanlab.Node) {
	if l.mode != "spanning" {
		var all []struct {
			Node  string
			Rooms json.RawMessage
		}
		n.Request(http.MethodGet, "/cluster/room", "", &all)
		for _, host := range all {
			for _, c := range l.customers {
				c.mayLackRoom = c.mayLackRoom || (host.Node == n.Name && strings.Contains(string(host.Rooms), c.ID))
			}
		}
	}
}

func (l *customersLab) addMember(c *customer, n *spanlab.Node) {
	const most = 3
	if len(l.Nodes) == most {
		l.outage(c, n)
		return
	}
	l.bringBack(l.grow())
}

// revokeWithout replaces a key while a node is down, and returns the request that the backend repeats.
func (l *customersLab) revokeWithout(absent *spanlab.Node, c *customer) (request string) {
	at, old := pickFrom(l.random, l.running()...), c.keys[0]
	l.note("%s: %s is replaced at %s", c.Name, old.ID, at.Name)
	added := decodeResponse[struct{ Data clinicKey }](l.t, l.send(at, clinicKey{}, "POST "+c.path()+"/key", http.StatusCreated)).Data
	c.keys, c.revoked = append(c.keys[1:], added), append(c.revoked, old)

	request = "DELETE " + c.path() + "/key/" + old.ID
	l.send(at, clinicKey{}, request, http.StatusServiceUnavailable, "is revoked", absent.Name)
	for _, n := range l.running() {
		l.checkKeys(n, c, true)
		l.send(n, clinicKey{}, request, http.StatusServiceUnavailable, absent.Name)
	}
	return request
}

// checkBill needs a file from each running node, because no node has run unheard.
func (l *customersLab) checkBill(absent *spanlab.Node, c *customer) {
	for _, n := range l.running() {
		if missing := l.usageOf(n, c.clinic).MissingNodes; !slices.Equal(missing, []string{absent.Name}) {
			l.t.Errorf("%s misses %q", n.Name, missing)
		}
		l.expectUsage(n, c, minutesInCSV(l.send(n, c.keys[0], "GET /usage.csv", http.StatusOK)))
	}
}

func minutesInCSV(file string) (sum usedMinutes) {
	for line := range strings.Lines(file) {
		var date, project string
		var day usedMinutes
		_, _ = fmt.Sscan(strings.ReplaceAll(line, ",", " "), &date, &project, &day.ParticipantMinutes, &day.RecordedMinutes) // the header adds nothing
		sum.ParticipantMinutes += day.ParticipantMinutes
		sum.RecordedMinutes += day.RecordedMinutes
	}
	return sum
}

// outage brings a node back with its own disk, an empty one, or an old one.
func (l *customersLab) outage(c *customer, n *spanlab.Node) {
	old, hasOld := l.backups[n]
	disk := pickFrom(l.random, "its own", "an empty", map[bool]string{true: "an old", false: "an empty"}[hasOld])
	if disk != "its own" {
		l.loseRoomsOf(n)
	}
	l.stop(n)
	time.Sleep(pickFrom(l.random, 0, 0, 90*time.Second))
	request := l.revokeWithout(n, c)
	l.checkBill(n, c)

	l.note("%s has %s disk", n.Name, disk)
	switch disk {
	case "an empty":
		n.EmptyDisk()
	case "an old":
		n.RestoreDisk(old)
	}
	l.bringBack(n)
	l.send(l.anyNode(), clinicKey{}, request, http.StatusNoContent)
}

func (l *customersLab) replaceMachine(c *customer, lost *spanlab.Node) {
	l.loseRoomsOf(lost)
	l.stop(lost)
	request := l.revokeWithout(lost, c)

	fresh := l.Replace(lost)
	fresh.Env["FJ_SIP_IP"] = fresh.Host.Addr()
	l.bringBack(fresh)
	l.send(fresh, clinicKey{}, request, http.StatusServiceUnavailable, lost.Name)
	l.checkBill(lost, c)

	l.must(l.anyNode().Forget(lost))
	time.Sleep(settleTime)
	l.send(l.anyNode(), clinicKey{}, request, http.StatusNoContent)
}

// takeTurns has a node run alone after all others have served a call without it.
func (l *customersLab) takeTurns(c *customer, n *spanlab.Node) {
	const length = 150 * time.Second
	others := l.Others(n)
	l.stop(n)
	request := l.revokeWithout(n, c)

	l.visitors++
	name := fmt.Sprint("aside", l.visitors)
	client, began := l.mustEnter(others[0], c.keys[0], name, "ana"), time.Now()
	time.Sleep(length)
	client.hangUp()
	c.connected, c.recent = c.connected+length, append(c.recent, period{began, time.Now()})
	time.Sleep(settleTime)
	l.send(others[0], c.keys[0], "DELETE /room/"+name, http.StatusNoContent)

	for _, other := range others {
		l.stop(other)
	}
	l.launch(n)
	l.send(n, clinicKey{}, "GET /usage?project="+c.ID, http.StatusOK, others[0].Name)
	l.send(n, clinicKey{}, "GET /usage.csv?project="+c.ID, http.StatusServiceUnavailable, others[0].Name)

	for _, other := range others {
		l.bringBack(other)
	}
	l.checkKeys(n, c, true)
	l.send(l.anyNode(), clinicKey{}, request, http.StatusNoContent)
}
