package telephony_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

func TestOnlyANumberPassesTheLock(t *testing.T) {
	for _, hide := range []bool{false, true} {
		simulate(t, 1, nil, func(l lab) {
			l.do(http.MethodPost, "/room", `{"roomId":"office"}`, http.StatusCreated)
			l.create("trunk", `{"direction":"inbound","numbers":["100"],"allowedAddresses":[%q]}`, l.Clients.Addr())
			l.create("rule", `{"roomId":"office","hidePhoneNumber":%t}`, hide)
			returning := map[string]int{"anonymous": 486, "Restricted": 486, "sip:carrier.example": 486, "+15550111": 200, "tel:+15550122": 200}
			for from := range returning {
				l.hangUp(l.dial(from, "100", 200))
			}
			l.do(http.MethodPatch, "/room/office/meeting", `{"locked":true}`, http.StatusNoContent)
			for from, want := range returning {
				l.dial(from, "100", want)
			}
			l.dial("tel:+15550133", "100", 486)
		})
	}
}

func TestCallerOfAnOpenTrunkNeverReturns(t *testing.T) {
	const secret = "0123456789abcdef0123456789abcdef"
	trunks := map[string]func(lab){
		"REST": func(l lab) {
			refusal := l.do(http.MethodPost, "/telephony/trunk", `{"direction":"inbound","numbers":["100"]}`, http.StatusBadRequest)
			l.has(refusal, "allowedAddresses")
			l.create("trunk", `{"direction":"inbound","numbers":["100"],"allowedAddresses":["0.0.0.0/0"]}`)
		},
		"LiveKit": func(l lab) {
			admin := l.Nodes[0].As(testkit.SignJWT(secret, `{"alg":"HS256"}`, `{"iss":"key","exp":4e9,"sip":{"admin":true}}`))
			status, text, err := admin.Do(http.MethodPost, "/twirp/livekit.SIP/CreateSIPInboundTrunk", `{"trunk":{"numbers":["100"]}}`)
			if status != http.StatusOK {
				l.Fatal(status, text, err)
			}
		},
	}

	for name, addTrunk := range trunks {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, map[string]string{"FJ_LIVEKIT_KEYS": "key: " + secret}, func(l lab) {
				l.do(http.MethodPost, "/room", `{"roomId":"office"}`, http.StatusCreated)
				addTrunk(l)
				l.create("rule", `{"roomId":"office"}`)

				first := l.hangUp(l.dial("+15550111", "100", 200))
				second := l.hangUp(l.dial("+15550111", "100", 200))
				if first.Identity != "sip_+15550111" || second.Peer == first.Peer {
					l.Errorf("%+v, and then %+v", first, second)
				}

				l.do(http.MethodPatch, "/room/office/meeting", `{"locked":true}`, http.StatusNoContent)
				l.dial("+15550111", "100", 486)
			})
		})
	}
}

func TestCallersWithoutANumberShareNoDecision(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		l.office()
		muted := l.dial("anonymous", "100", 200)
		first := l.inRooms(1)[0]
		l.do(http.MethodPatch, "/room/office/peer/"+first.Peer, `{"permissions":{"publishAudio":false}}`, http.StatusNoContent)
		l.hangUp(muted)
		if second := l.hangUp(l.dial("anonymous", "100", 200)); second.Peer == first.Peer || second.Identity == first.Identity {
			t.Errorf("%+v continues %+v", second, first)
		}
		l.do(http.MethodPatch, "/room/office/meeting", `{"waitingRoom":true}`, http.StatusNoContent)
		l.dial("anonymous", "100", 200)
		l.dial("anonymous", "100", 200)
		l.inRooms(0)
		meeting := l.do(http.MethodGet, "/room/office/meeting", "", http.StatusOK)
		if _, waiting, _ := strings.Cut(meeting, `"waiting":`); strings.Count(waiting, "Phone anonymous") != 2 {
			t.Errorf("want two waiting callers in %s", meeting)
		}
	})
}

// Each round has new ids.
func TestForwardedCallFollowsItsRequestURI(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		for round := range 8 {
			a, b := fmt.Sprint(round, "01"), fmt.Sprint(round, "02")
			if round%2 == 0 {
				l.create("rule", `{"roomId":"a","createRoom":true,"trunkIds":[%q]}`, l.create("trunk", `{"direction":"inbound","numbers":[%q],"allowedAddresses":["0.0.0.0/0"]}`, a))
				l.create("rule", `{"roomId":"b","createRoom":true,"trunkIds":[%q]}`, l.create("trunk", `{"direction":"inbound","numbers":[%q],"allowedAddresses":["0.0.0.0/0"]}`, b))
			} else {
				l.create("trunk", `{"direction":"inbound","numbers":[%q,%q],"allowedAddresses":["0.0.0.0/0"]}`, a, b)
				l.create("rule", `{"roomId":"a","createRoom":true,"numbers":[%q]}`, a)
				l.create("rule", `{"roomId":"b","createRoom":true,"numbers":[%q]}`, b)
			}
			for target, want := range map[string]string{b: "b", "999": "a"} {
				c := l.caller(0, "+15550111", a)
				c.Target = "sip:" + target + "@10.77.0.1"
				c.Request("INVITE", offer)
				if call := l.hangUp(c); string(call.Room) != want {
					t.Errorf("round %d: the call to %s is in the room %s", round, target, call.Room)
				}
			}
		}
	})
}

func TestOneNumberCallsTwoNodesAtOnce(t *testing.T) {
	simulate(t, 2, nil, func(l lab) {
		l.office()
		l.Nodes[0].Host.Simulated.SetLink(l.Nodes[1].Host.Simulated, netem.Shape{Delay: 125})
		l.Nodes[1].Host.Simulated.SetLink(l.Nodes[0].Host.Simulated, netem.Shape{Delay: 125})
		callers := []*telephone.Caller{l.caller(0, "7", "100"), l.caller(1, "7", "100")}
		for _, c := range callers {
			c.Send("INVITE", offer)
		}
		for _, c := range callers {
			c.Final("INVITE")
		}
		time.Sleep(5 * time.Second)
		calls := l.inRooms(2)
		identities := slices.Sorted(slices.Values([]string{calls[0].Identity, calls[1].Identity}))
		if shown := l.do(http.MethodGet, "/room/office", "", http.StatusOK); fmt.Sprint(identities) != "[sip_7 sip_7_2]" || strings.Count(shown, `"connected"`) != 2 {
			t.Errorf("%v in %s", identities, shown)
		}
	})
}
