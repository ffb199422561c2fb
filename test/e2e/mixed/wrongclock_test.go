package mixed

import (
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// clockLab starts the same disks several times. Each start is a simulation with its own time of day.
type clockLab struct {
	t     *testing.T
	mode  string
	disks []string
	now   time.Time // the true time
}

func eachClockLab(t *testing.T, test func(*clockLab)) {
	for mode, nodes := range map[string]int{"off": 1, "spanning": 2} {
		t.Run(mode, func(t *testing.T) {
			l := &clockLab{t: t, mode: mode, now: time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)}
			for range nodes {
				l.disks = append(l.disks, t.TempDir())
			}
			test(l)
		})
	}
}

// run starts the nodes with a clock that is ahead by offset, and stops them after the test.
func (l *clockLab) run(name string, offset time.Duration, test func(admissionLab)) {
	passed := l.t.Run(name, func(t *testing.T) {
		simlab.SimulateFrom(t, l.now.Add(offset), func(t *testing.T) {
			started := 0
			c := startSigningWith(t, len(l.disks), l.mode, func(n *spanlab.Node) {
				n.Env["FJ_RESOURCES_BASE_PATH"], n.Env["FJ_DIST_NODES"] = l.disks[started], "n1@10.77.0.1 n2@10.77.0.2"
				started++
			})
			test(admissionLab{c, t, "weekly", c.Nodes[0], c.Nodes[len(c.Nodes)-1]})
			stopAll(t, c)
			l.now = time.Now().Add(time.Second - offset)
		})
	})
	if !passed {
		l.t.FailNow()
	}
}

func stopAll(t *testing.T, c *spanlab.Cluster) {
	t.Helper()
	for _, n := range c.Nodes {
		n.Signal(t, syscall.SIGTERM)
	}
	for _, n := range c.Nodes {
		n.WaitExit(t, spanlab.Limit)
	}
}

func (l admissionLab) events(text string) int {
	_, body, _ := l.owner.Do(http.MethodGet, "/events", "")
	return strings.Count(body, text)
}

func validForADay(issued time.Time) claims {
	return claims{"iat": issued.Unix(), "exp": issued.Unix() + 86400}
}

func TestUserWhoIsRemovedAfterAClockWasAheadCanReturn(t *testing.T) {
	eachClockLab(t, func(lab *clockLab) {
		lab.run("ahead", 2*time.Hour, func(l admissionLab) {
			l.owner.MustPostRoom(l.t, `{"roomId":"weekly","persistent":true}`)
			time.Sleep(time.Minute)
		})
		var fresh string
		lab.run("corrected", 0, func(l admissionLab) {
			old := l.sign("ana", validForADay(time.Now()))
			l.enters(l.entry, old, "")
			l.owner.Request(http.MethodDelete, l.firstPeer(), "", nil)
			l.refuses(old, "", "peer not found")
			fresh = l.sign("ana", validForADay(time.Now()))
			l.enters(l.entry, fresh, "")
		})
		lab.run("restarted", 0, func(l admissionLab) { l.enters(l.entry, fresh, "") })
	})
}

func TestDecisionsOfAClockThatWasBehindHold(t *testing.T) {
	eachClockLab(t, func(lab *clockLab) {
		var removed, restricted, ofDeletedRoom string // their users have never joined with them
		peers := map[string]string{}
		lab.run("right", 0, func(l admissionLab) {
			l.owner.MustPostRoom(l.t, `{"roomId":"weekly","persistent":true}`)
			l.owner.MustPostRoom(l.t, `{"roomId":"other","persistent":true}`)
			for _, name := range []string{"ana", "ben"} {
				var added struct{ Peer struct{ ID string } }
				l.owner.Request(http.MethodPost, "/room/weekly/peer", `{"type":"webrtc","options":{},"identity":"`+name+`"}`, &added)
				peers[name] = "/room/weekly/peer/" + added.Peer.ID
			}
			time.Sleep(2 * time.Second)
			removed = l.sign("ana", validForADay(time.Now()))
			more := validForADay(time.Now())
			more["permissions"] = claims{"publishAudio": true}
			restricted = l.sign("ben", more)
			more = validForADay(time.Now())
			more["create"] = true
			ofDeletedRoom = signed("other", "cem", more).Token
			time.Sleep(2 * time.Second)
		})
		lab.run("behind", -time.Hour, func(l admissionLab) {
			l.owner.Request(http.MethodDelete, peers["ana"], "", nil)
			l.owner.Request(http.MethodPatch, peers["ben"], `{"permissions":{"publishAudio":false}}`, nil)
			l.owner.Request(http.MethodDelete, "/room/other", "", nil)
			time.Sleep(2 * time.Second)
		})
		for _, name := range []string{"corrected", "restarted"} {
			lab.run(name, 0, func(l admissionLab) {
				time.Sleep(time.Second)
				l.refuses(removed, "", "peer not found")
				l.refuses(ofDeletedRoom, "", "room not found")
				l.enters(l.entry, restricted, "")
				l.shows(`"publishAudio":false`, 1)
			})
		}
		lab.run("new token", 0, func(l admissionLab) { l.enters(l.entry, l.sign("ana", claims{}), "") })
	})
}

func TestStartWithAClockThatIsAheadDeletesNothing(t *testing.T) {
	eachClockLab(t, func(lab *clockLab) {
		var link string
		lab.run("right", 0, func(l admissionLab) {
			l.owner.MustPostRoom(l.t, `{"roomId":"weekly","peerlessPurgeTimeout":86400}`)
			link = l.invite()
		})
		for _, name := range []string{"ahead", "ahead again"} {
			lab.run(name, 400*24*time.Hour, func(admissionLab) { time.Sleep(45 * time.Second) })
		}
		lab.run("corrected", 0, func(l admissionLab) {
			wantStatus(l.t, l.entry, http.StatusCreated, http.MethodPost, "/call/join", link)
			if created, deleted := l.events("room_created"), l.events("room_deleted"); created != 1 || deleted != 0 {
				l.t.Errorf("%d events of the creation, and %d of a deletion", created, deleted)
			}
		})
	})
}

func TestRoomThatExpiresDuringALongStopEndsWithAnEvent(t *testing.T) {
	eachClockLab(t, func(lab *clockLab) {
		lab.run("before", 0, func(l admissionLab) {
			l.owner.MustPostRoom(l.t, `{"roomId":"weekly"}`)
			l.invite()
		})
		lab.now = lab.now.AddDate(0, 0, 400)
		lab.run("after", 0, func(l admissionLab) {
			time.Sleep(10 * time.Minute)
			testkit.Within(l.t, time.Minute, "the room and its earlier events are gone", func() bool {
				return l.events("room_deleted") == 1 && l.events("room_created") == 0 && l.entry.Status(http.MethodGet, "/room/weekly", "") == http.StatusNotFound
			})
		})
	})
}
