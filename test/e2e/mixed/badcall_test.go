package mixed

// Support finds a lesson by its name, and reads when a call was bad, how, and on what.

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/events/callreport"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

const lessonName = "acme:Maths 5b/c"

func startSchool(t *testing.T, nodes int, routing string) *spanlab.Cluster {
	return startSigningWith(t, nodes, routing, func(n *spanlab.Node) { n.Env["FJ_LIVEKIT_KEYS"] = "key: " + sampleSecret })
}

func pupilToken(identity string) string {
	return testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`, fmt.Sprintf(
		`{"iss":"key","sub":%q,"exp":4e9,"attributes":{"customer":"acme"},"video":{"roomJoin":true,"canUpdateOwnMetadata":true,"room":%q}}`, identity, lessonName))
}

// searchLesson follows a search to the participants of the lesson's last call.
func searchLesson(t *testing.T, n *spanlab.Node, search string) map[string]callreport.Participant {
	t.Helper()
	var list callreport.RoomList
	n.Request(http.MethodGet, "/report?search="+url.QueryEscape(search), "", &list)
	if len(list.Rooms) != 1 || list.Rooms[0].RoomName != lessonName {
		t.Fatalf("a search for %q finds %+v", search, list)
	}
	return participantsOf(t, n, string(list.Rooms[0].RoomID))
}

func participantsOf(t *testing.T, n *spanlab.Node, id string) map[string]callreport.Participant {
	t.Helper()
	calls, found := reportAt(n, url.PathEscape(id)).Calls, map[string]callreport.Participant{}
	if len(calls) == 0 {
		t.Fatalf("%s has no call", id)
	}
	for _, p := range calls[0].Participants {
		found[p.Identity] = p
	}
	return found
}

func namesOutage(t *testing.T, q room.Quality, direction string, at time.Time, lasts time.Duration) {
	t.Helper()
	o := q.LongestOutage
	if o == nil || string(o.Direction) != direction || o.At.Sub(at).Abs() > 2*time.Second ||
		(time.Duration(o.DurationMs)*time.Millisecond-lasts).Abs() > 2*time.Second {
		t.Errorf("the outage is %+v, want %s for %v at %v", o, direction, lasts, at)
	}
}

// dropUDP cuts what arrives at some hosts, and returns the beginning.
func dropUDP(lasts time.Duration, rules map[*testkit.Host]*testkit.Host) time.Time {
	began := time.Now()
	for to, from := range rules {
		to.Drop(testkit.Packets{From: from, UDP: true})
	}
	time.Sleep(lasts)
	for to := range rules {
		to.Mend()
	}
	return began
}

func TestSearchLeadsToTheOutageOfALesson(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startSchool(t, 1, "off")
		n, home := c.Nodes[0], c.AddClients(1)
		ana := startSDKClient(t, sdkOptions{host: home, addresses: []string{n.Address}, token: pupilToken("Ana-17")})
		ben := startSDKClient(t, sdkOptions{host: c.Clients, addresses: []string{n.Address}, token: pupilToken("ben")})

		time.Sleep(20 * time.Minute)
		shows(t, n, "/cluster/peers", `"roomName":"acme:Maths`)
		began := dropUDP(10*time.Second, map[*testkit.Host]*testkit.Host{n.Host: home, home: n.Host})
		time.Sleep(25*time.Minute - 10*time.Second)
		n.Request(http.MethodDelete, "/room/"+string(room.IDOfName("", lessonName)), "", nil)
		ana.leave()
		ben.leave()

		for _, search := range []string{lessonName, "maths", "ana-17"} {
			found := searchLesson(t, n, search)
			namesOutage(t, found["Ana-17"].Quality, "both", began, 10*time.Second)
			if q := found["ben"].Quality; q.LongestOutage != nil || q.ConnectMs == nil {
				t.Errorf("the silent pupil has %+v", q)
			}
		}
	})
}

func shows(t *testing.T, n *spanlab.Node, path string, texts ...string) {
	t.Helper()
	testkit.Within(t, 5*spanlab.Limit, fmt.Sprint(path, " has ", texts), func() bool {
		_, body, _ := n.Do(http.MethodGet, path, "")
		return containsAll(body, texts...)
	})
}

func TestRoomIsFoundByItsName(t *testing.T) {
	for _, routing := range []string{"by id", "spanning"} {
		simlab.Subtest(t, routing, func(t *testing.T) {
			c, named := startSchool(t, 2, routing), fmt.Sprintf(`"roomName":%q`, lessonName)
			for i, n := range c.Nodes { // one of them does not have the room
				identity := fmt.Sprint("pupil", i)
				first := grantsClient{rtcSocket: dialRTC(t, n, pupilToken(identity)+"&sdk=js&version=2.25.0")}
				first.await("refresh_token")
				first.say(`update_metadata {attributes {key: "customer" value: "rival"} attributes {key: "plan" value: "free"}}`)
				second := dialRTC(t, n, first.await("refresh_token").GetRefreshToken()+"&sdk=js&version=2.25.0")
				if own := second.await("join").GetJoin().GetParticipant().GetAttributes(); own["customer"] != "rival" {
					t.Fatalf("the client has %v", own)
				}
			}

			for i, n := range c.Nodes {
				shows(t, n, "/cluster/rooms?search=MATHS", named, `"total":1`)
				shows(t, n, "/room/"+url.PathEscape(lessonName)+"/report", named)
				p := searchLesson(t, n, "pupil")[fmt.Sprint("pupil", i)]
				if text := string(p.Attributes); !strings.Contains(text, `"customer":"acme"`) || strings.Contains(text, "plan") {
					t.Errorf("the report has the attributes %s", text)
				}
				if agent := p.Quality.UserAgent; agent == nil || !strings.HasPrefix(*agent, "livekit-js/2.25.0 Go-http-client") {
					t.Errorf("the report has %+v", p.Quality)
				}
			}

			shows(t, c.Nodes[0], "/events?room="+url.QueryEscape(lessonName),
				fmt.Sprintf(`"data":{"roomId":%q,%s}`, room.IDOfName("", lessonName), named), `"type":"peer_report"`, `"customer":"acme"`)
			for _, line := range []string{"Created room", "peer left"} {
				pattern := `room_name="` + lessonName + `".* ` + line
				if len(c.Nodes[0].Matches(pattern))+len(c.Nodes[1].Matches(pattern)) == 0 {
					t.Errorf("no log line matches %s", pattern)
				}
			}
		})
	}
}

func TestReportNamesTheDirectionOfAnOutage(t *testing.T) {
	for _, direction := range []string{"uplink", "downlink", "both"} {
		t.Run(direction, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				c := startSchool(t, 1, "off")
				n, home := c.Nodes[0], c.AddClients(1)
				n.MustPostRoom(t, `{"roomId":"r"}`)
				c.Rejoin(n, signed("r", "ana", nil), spanlab.Audio("a"))
				network, err := call.Options(home)
				if err != nil {
					t.Fatal(err)
				}
				atHome := func(o *sfupeer.Options) { o.Setting, o.HTTP = network.Setting, network.HTTP }
				c.ConnectResuming(c.Addresses(n), signed("r", "ben", nil), atHome, spanlab.Audio("b")).Sees("a")
				time.Sleep(15 * time.Second)

				rules := map[*testkit.Host]*testkit.Host{n.Host: home, home: n.Host}
				delete(rules, map[string]*testkit.Host{"uplink": home, "downlink": n.Host}[direction])
				began := dropUDP(4*time.Second, rules)
				time.Sleep(15 * time.Second)

				q := participantsOf(t, n, "r")["ben"].Quality
				namesOutage(t, q, direction, began, 4*time.Second)
				if other := participantsOf(t, n, "r")["ana"].Quality; other.LongestOutage != nil {
					t.Errorf("the other pupil has the outage %+v", other.LongestOutage)
				}
				w := q.WorstTenSeconds
				if w == nil || w.Loss < 0.3 || (w.At.Sub(began)+3*time.Second).Abs() > 8*time.Second || (direction != "both" && string(w.Direction) != direction) {
					t.Errorf("the worst ten seconds are %+v, want those around %v", w, began)
				}
			})
		})
	}
}

func TestOutageLastsUntilTheEndOfACall(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startTimedCall(t, "spanning")
		began := dropUDP(9*time.Second, map[*testkit.Host]*testkit.Host{c.media.Host: c.Clients})
		c.media.Request(http.MethodDelete, "/room/"+c.rooms[0], "", nil)

		found := participantsOf(t, c.signaling, c.rooms[0])
		namesOutage(t, found["publisher"].Quality, "both", began, 9*time.Second)
		for _, identity := range []string{"whip", "whep", "publisher"} {
			if q := found[identity].Quality; q.UserAgent == nil || q.LongestOutage == nil {
				t.Errorf("%s has %+v", identity, q)
			}
		}
	})
}

func TestOutageLastsThroughTheLossOfANode(t *testing.T) {
	simlab.Simulate(t, func(t *testing.T) {
		c := startSchool(t, 3, "spanning")
		id, lost, survivor, _ := c.Room(`{}`)
		c.ConnectResuming(c.Addresses(survivor), signed(id, "ana", nil), nil, spanlab.Audio("a"))
		ben := c.ConnectResuming(c.Addresses(lost), signed(id, "ben", nil), nil, spanlab.Audio("b"))
		ben.Sees("a")
		time.Sleep(15 * time.Second)

		seat := survivor.Seats(id)[ben.Peer.ID]
		lost = c.Nodes[slices.IndexFunc(c.Nodes, func(n *spanlab.Node) bool { return n.Name == seat })]
		began := time.Now()
		for _, n := range c.Nodes {
			n.Host.Drop(testkit.Packets{From: c.Clients, UDP: true})
		}
		lost.Kill(t)
		time.Sleep(5 * time.Second)
		for _, n := range c.Others(lost) {
			n.Host.Mend()
		}
		testkit.Within(t, 6*spanlab.Limit, "ben hears ana again", func() bool {
			client := ben.Client()
			return client != nil && client.Received("a").Last.After(began.Add(time.Second))
		})
		lasted := time.Since(began)
		time.Sleep(15 * time.Second)

		p := participantsOf(t, c.Others(lost)[0], id)["ben"]
		if len(p.Connections) < 2 {
			t.Errorf("the connections are %+v", p.Connections)
		}
		namesOutage(t, p.Quality, "both", began, lasted)
	})
}
