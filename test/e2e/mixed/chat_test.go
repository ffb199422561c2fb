package mixed

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// chatLab is a room with a guest who goes away.
type chatLab struct {
	admissionLab
	random   *rand.Rand
	guest    *spanlab.ResumingPeer
	sent     int
	accepted []string
}

func newChatLab(t *testing.T, number uint64, nodes int, routing string) *chatLab {
	c := startSigningWith(t, nodes, routing, func(n *spanlab.Node) { n.Env["FJ_RESOURCES_BASE_PATH"] = t.TempDir() })
	l := &chatLab{admissionLab: newAdmissionLab(t, c, `{}`), random: rand.New(rand.NewPCG(number, 0))}

	l.owner.Request(http.MethodPost, "/room/"+l.room+"/message", `{"message":"before the guest"}`, nil)
	time.Sleep(time.Second)
	l.guest = l.enter()
	l.say("")
	l.hasAllOnce()
	return l
}

// running picks a node.
func (l *chatLab) running() *spanlab.Node {
	nodes := slices.DeleteFunc(slices.Clone(l.Nodes), func(n *spanlab.Node) bool { return n.Exited() })
	return nodes[l.random.IntN(len(nodes))]
}

func (l *chatLab) enter() *spanlab.ResumingPeer {
	var account spanlab.Account
	l.running().Request(http.MethodPost, "/call/join", l.invite(), &account)
	return l.ConnectResuming(l.Addresses(l.running()), account, nil)
}

func (l *chatLab) say(padding string) {
	l.t.Helper()
	var text string
	testkit.Within(l.t, spanlab.Limit, "a message is accepted", func() bool {
		l.sent++
		text = fmt.Sprintf(`"%d%s"`, l.sent, padding)
		return l.running().Status(http.MethodPost, "/room/"+l.room+"/message", `{"message":`+text+`}`)/100 == 2
	})
	l.accepted = append(l.accepted, text)
}

// goAway ends the guest's websocket. The guest returns through a node, at the earliest after a time.
func (l *chatLab) goAway(atLeast time.Duration) (comeBack func(*spanlab.Node)) {
	away, until := l.guest.PauseAt(sfupeer.Dial), time.Now().Add(atLeast)
	l.guest.Reset()
	reaches(l.t, away)

	return func(through *spanlab.Node) {
		time.Sleep(time.Until(until))
		l.guest.Prefer(through.Address)
		away.Release()
		testkit.Within(l.t, spanlab.Limit, "the guest is back", func() bool { return l.guest.History().Address != "" })
	}
}

// lacking waits for the last message, and fails if the guest has one twice, or one from before it entered.
func (l *chatLab) lacking() []string {
	l.t.Helper()
	testkit.Within(l.t, spanlab.Limit, "the last message arrives", func() bool {
		return slices.Contains(l.guest.History().Messages, l.accepted[len(l.accepted)-1])
	})
	time.Sleep(3 * time.Second) // for those of other nodes, and for repetitions

	got := l.guest.History().Messages
	if len(slices.Compact(slices.Sorted(slices.Values(got)))) != len(got) || slices.Contains(got, `"before the guest"`) {
		l.t.Errorf("the guest has %.20q", got)
	}
	return slices.DeleteFunc(slices.Clone(l.accepted), func(m string) bool { return slices.Contains(got, m) })
}

func (l *chatLab) hasAllOnce() {
	l.t.Helper()
	if lacking := l.lacking(); len(lacking) > 0 {
		l.t.Errorf("the guest lacks %.20q, with %d gaps", lacking, l.guest.History().Gaps)
	}
}

func (l *chatLab) hasAllOrAGap() {
	l.t.Helper()
	if lacking := l.lacking(); len(lacking) > 0 && l.guest.History().Gaps == 0 {
		l.t.Errorf("the guest lacks %.20q, and is not told", lacking)
	}
}

// absence is short enough for a resume in one of three cases, and otherwise up to two minutes.
func (l *chatLab) absence() time.Duration {
	return time.Duration([]int{l.random.IntN(10), 10 + l.random.IntN(105), 115}[l.random.IntN(3)]) * time.Second
}

func (l *chatLab) drain() {
	n := l.running()
	n.BeginMoves()
	time.Sleep(5 * time.Second)
	n.Stop(l.t)
}

func (l *chatLab) restartInTurn() {
	for _, i := range l.random.Perm(len(l.Nodes)) {
		l.Nodes[i].Stop(l.t)
		l.Nodes[i].Start()
		l.WaitTrunks(spanlab.Limit)
		time.Sleep(2 * time.Second)
	}
}

func TestChatOfAnAbsenceInACluster(t *testing.T) {
	faults := []struct {
		name     string
		happen   func(*chatLab)
		newNodes bool // which cannot know that they have all messages
	}{
		{name: "none", happen: func(*chatLab) {}},
		{name: "drain", happen: (*chatLab).drain},
		{name: "kill", happen: func(l *chatLab) { l.running().Kill(l.t) }},
		{name: "kill of the owner", happen: func(l *chatLab) { l.owner.Kill(l.t) }},
		{name: "rolling restart", happen: (*chatLab).restartInTurn, newNodes: true},
	}
	for number := range simlab.Seeds(t, len(faults), 200) {
		fault := faults[number%uint64(len(faults))]
		t.Run(fmt.Sprint("seed ", number, " ", fault.name), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := newChatLab(t, number, 3, "spanning")
				if l.random.IntN(2) == 0 { // its node may be new to the room
					l.enter()
				}

				comeBack := l.goAway(l.absence())
				l.say("")
				fault.happen(l)
				l.say("")
				comeBack(l.running())
				l.say("")

				l.hasAllOnce()
				if gaps := l.guest.History().Gaps; gaps > 0 && !fault.newNodes {
					t.Errorf("%d gaps are marked", gaps)
				}
			})
		})
	}
}

func TestChatOfAnAbsenceThroughARestart(t *testing.T) {
	for number := range simlab.Seeds(t, 4, 100) {
		t.Run(fmt.Sprint("seed ", number), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := newChatLab(t, number, 1, "off")
				comeBack := l.goAway(l.absence())
				l.say("")
				time.Sleep(time.Duration(l.random.IntN(2)) * 20 * time.Second)
				l.say("")

				[]func(testing.TB){l.owner.Stop, l.owner.Kill}[number%2](t)
				l.owner.Start()
				l.say("")
				comeBack(l.running())
				l.say("")
				l.hasAllOrAGap()
			})
		})
	}
}

// The guest returns through each node, so also through one that has had no message of the room.
func TestChatThatAnotherNodeHasDropped(t *testing.T) {
	for i := range 3 {
		simlab.Subtest(t, fmt.Sprint("node ", i), func(t *testing.T) {
			l := newChatLab(t, 1, 3, "spanning")
			comeBack := l.goAway(0)
			time.Sleep(time.Minute) // until then, the room refuses what would displace the guest's messages
			for range 200 {
				l.say(strings.Repeat("x", 16000))
			}

			comeBack(l.Nodes[i])
			if len(l.lacking()) == 0 || l.guest.History().Gaps == 0 {
				t.Errorf("%d of %d messages, and %d gaps", len(l.guest.History().Messages), len(l.accepted), l.guest.History().Gaps)
			}
		})
	}
}

func TestRestartMarksOnlyAPossibleGap(t *testing.T) {
	stop := func(l *chatLab) { l.owner.Stop(l.t); l.owner.Start() }
	kill := func(l *chatLab) { l.owner.Kill(l.t); l.owner.Start() }
	say := func(l *chatLab) { l.say("") }

	for name, c := range map[string]struct {
		steps []func(*chatLab)
		gaps  int
	}{
		"no message is under way":     {[]func(*chatLab){stop}, 0},
		"two restarts":                {[]func(*chatLab){stop, stop, say}, 0},
		"a message is under way":      {[]func(*chatLab){say, stop, stop}, 1},
		"a message between two":       {[]func(*chatLab){stop, say, stop}, 1},
		"a crash":                     {[]func(*chatLab){kill}, 1},
		"a restart, and then a crash": {[]func(*chatLab){stop, say, kill}, 1},
		"a crash, and then a restart": {[]func(*chatLab){say, kill, stop}, 1},
	} {
		simlab.Subtest(t, name, func(t *testing.T) {
			l := newChatLab(t, 1, 1, "off")
			comeBack := l.goAway(0)
			for _, step := range c.steps {
				step(l)
			}
			comeBack(l.owner)
			l.say("")

			if lacking, gaps := l.lacking(), l.guest.History().Gaps; gaps != c.gaps || len(lacking) > gaps {
				t.Errorf("the guest lacks %q, and learns of %d gaps", lacking, gaps)
			}
		})
	}
}

// Each of three guests has another node. All write at once, and then one answers.
func TestChatHasOneOrder(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		l := newAdmissionLab(t, startSigningWith(t, 3, "spanning", func(*spanlab.Node) {}), `{}`)
		link := l.linkWith(`{"chat":true}`)
		var guests []*spanlab.ResumingPeer
		for _, n := range l.Nodes {
			var account spanlab.Account
			n.Request(http.MethodPost, "/call/join", link, &account)
			guests = append(guests, l.ConnectResuming([]string{n.Address}, account, nil))
		}
		time.Sleep(time.Second)

		for number, writer := range []int{0, 1, 2, 0, 1, 2, 0} {
			if number == 6 {
				time.Sleep(time.Second)
			}
			if err := guests[writer].Client().Say("sendMessage", false, claims{"ref": number, "message": number}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)

		first := ordersAt(guests[0])
		for _, guest := range guests {
			got := ordersAt(guest)
			if got != first || slices.Min(got[:]) == 0 || got[6] <= slices.Max(got[:6]) || got[3] <= got[0] {
				t.Errorf("a guest has the orders %v, and the first %v", got, first)
			}
		}
	})
}

// ordersAt has the order of each message, by its number, whether the guest has received or sent it.
func ordersAt(guest *spanlab.ResumingPeer) (orders [7]int64) {
	for _, e := range guest.Client().Events() {
		var data struct{ Ref, Message, Order int64 }
		if (e.Type == "message" || e.Type == "messageResult") && json.Unmarshal(e.Data, &data) == nil {
			orders[data.Ref+data.Message] = data.Order
		}
	}
	return orders
}
