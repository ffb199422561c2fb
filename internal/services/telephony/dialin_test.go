package telephony_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func (l lab) meetingWithPIN() {
	l.Helper()
	l.create("rule", `{"roomId":"meeting","createRoom":true,"pin":"4711","numbers":["200"]}`)
	l.create("trunk", `{"direction":"inbound","numbers":["200"],"allowedAddresses":["0.0.0.0/0"]}`)
}

func TestPINWithoutItsHash(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		l.meetingWithPIN()
		c := l.dial("7", "200", 200)
		for _, key := range "471" { // each pause is a wrong PIN, but not one of the caller's three attempts
			c.Press(string(key))
			time.Sleep(9 * time.Second)
		}
		c.Press("1")
		time.Sleep(3900 * time.Millisecond)
		l.inRooms(0)
		l.inRooms(1)
	})
}

func TestSecondPINAfterAPause(t *testing.T) {
	for keys, joined := range map[string]int{"4711": 1, "4711#": 1, "94711": 0, "94711#": 0, "#": 0} {
		simulate(t, 1, nil, func(l lab) {
			l.meetingWithPIN()
			c := l.dial("7", "200", 200)
			c.Press("4712")
			time.Sleep(6 * time.Second)
			c.Press(keys)
			time.Sleep(6 * time.Second)
			l.inRooms(joined)
		})
	}
}

func TestPINThatBeginsAnotherNeedsItsHash(t *testing.T) {
	for keys, want := range map[string]string{"4711 22": "long", "4711 #": "short", "47 11 22": "long", "9 4711 *471122": "long", "11": "end"} {
		simulate(t, 1, nil, func(l lab) {
			l.create("trunk", `{"direction":"inbound","numbers":["200"],"allowedAddresses":["0.0.0.0/0"]}`)
			for room, pin := range map[string]string{"short": "4711", "long": "471122", "end": "11"} {
				l.create("rule", `{"roomId":%q,"createRoom":true,"pin":%q}`, room, pin)
			}
			c := l.dial("7", "200", 200)
			for group := range strings.FieldsSeq(keys) {
				l.inRooms(0)
				c.Press(group)
				time.Sleep(6 * time.Second)
			}
			got := l.inRooms(1)[0].Room
			if string(got) != want {
				t.Errorf("%q leads to %s, want %s", keys, got, want)
			}
		})
	}
}

func TestPausesCountAsWrongPINs(t *testing.T) {
	simulate(t, 1, map[string]string{"FJ_SIP_RTP_PORT_RANGE": "21000-21199"}, func(l lab) {
		l.meetingWithPIN()
		for range 30 {
			l.dial("7", "200", 200).Press("1")
		}
		honest := l.dial("8", "200", 200)
		time.Sleep(4100 * time.Millisecond)
		honest.Press("4711#")
		time.Sleep(1500 * time.Millisecond)
		l.inRooms(0)
		l.inRooms(1)
	})
}

func TestOnlyCallersWhoWaitAreLimited(t *testing.T) {
	simulate(t, 1, map[string]string{"FJ_SIP_RTP_PORT_RANGE": "21000-21007"}, func(l lab) {
		l.office()
		l.meetingWithPIN()
		first := l.dial("1", "200", 200)
		l.dial("2", "200", 200)
		l.dial("3", "200", 503)
		l.hangUp(l.dial("4", "100", 200))
		l.do(http.MethodPatch, "/room/office/meeting", `{"waitingRoom":true}`, http.StatusNoContent)
		l.dial("5", "100", 503)
		first.Press("4711#")
		l.inRooms(1)
		l.dial("5", "100", 200)
		n := l.Nodes[0]
		if got := fmt.Sprint(n.Metric("fjord_sip_lines_busy"), n.Metric(`fjord_sip_calls_total{direction="inbound",result="refused"}`), n.Metric("fjord_sip_calls_total")); got != "3 1 3" {
			t.Errorf("busy lines, refused calls and ended calls: %s", got)
		}
		l.logs("no PIN within 1m0s")
	})
}

func TestDrainingNodeTakesCallsOnlyIfItIsAlone(t *testing.T) {
	for nodes, want := range map[int]int{1: 200, 2: 503} {
		simulate(t, nodes, nil, func(l lab) {
			l.office()
			l.create("trunk", `{"direction":"inbound","numbers":["200"],"allowedAddresses":["0.0.0.0/0"]}`)
			l.create("rule", `{"roomPrefix":"line","numbers":["200"]}`)
			trunk := l.create("trunk", `{"direction":"outbound","numbers":["1"],"address":%q}`, l.server(l.Clients, "udp").Address())
			first := l.dial("1", "100", 200)
			l.do(http.MethodPost, "/drain", `{"stay":true}`, http.StatusAccepted)
			l.dial("2", "100", want)
			l.dial("3", "200", 503)
			if outside, within := l.caller(0, "1", "100").Request("OPTIONS", "").Status(), first.Request("OPTIONS", "").Status(); outside != want || within != 200 {
				t.Errorf("with %d nodes, OPTIONS gets %d, and %d in a call", nodes, outside, within)
			}
			const dialing = `{"trunkId":%q,"phoneNumber":"2","roomId":%q,"createRoom":true}`
			l.do(http.MethodPost, "/telephony/call", fmt.Sprintf(dialing, trunk, "office"), map[int]int{200: 201, 503: 503}[want])
			l.do(http.MethodPost, "/telephony/call", fmt.Sprintf(dialing, trunk, "new"), 503)
		})
	}
}

func TestHeadersBecomeAttributes(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		const mapping = `{"direction":"inbound","numbers":["100","200"],"allowedAddresses":["0.0.0.0/0"],"includeHeaders":"all","headersToAttributes":{%s}}`
		l.has(l.do(http.MethodPost, "/telephony/trunk", fmt.Sprintf(mapping, `"X-Forged":"sip.phoneNumber"`), http.StatusBadRequest), "X-Forged' has no effect")
		l.create("trunk", mapping, `"X-Customer":"customer"`)
		l.create("rule", `{"roomId":"open","createRoom":true,"numbers":["100"]}`)
		l.create("rule", `{"roomId":"hidden","createRoom":true,"numbers":["200"],"hidePhoneNumber":true}`)
		for _, number := range []string{"100", "200"} {
			l.dial("+15550111", number, 200, "x-customer: c42", "X-Twilio-CallSid: CA1", "X-Caller: (555) 0111 1-555-0111", "X-Forged: 911",
				"X-Long: "+strings.Repeat("z", 1025), "Authorization: hunter2")
		}
		l.inRooms(2)
		room := func(id string) string {
			return strings.ReplaceAll(l.do(http.MethodGet, "/room/"+id, "", http.StatusOK), `\`, "")
		}
		l.has(room("open"), `"customer":"c42"`, `"sip.twilio.callSid":"CA1"`, "sip.callIDFull", "sip.h.x-caller", "sip.h.from", `"sip.phoneNumber":"+15550111"`, "!zzz", "!hunter2")
		l.has(room("hidden"), `"customer":"c42"`, "!sip.h.x-caller", "!sip.h.from", "!5550111", "!sip.phoneNumber")
		l.logs("too large to become attributes")

		provider := l.server(l.Clients, "udp")
		trunk := l.create("trunk", `{"direction":"outbound","numbers":["1"],"address":%q,"includeHeaders":"x"}`, provider.Address())
		l.create("call", `{"trunkId":%q,"phoneNumber":"2","roomId":"out","createRoom":true}`, trunk)
		invite := provider.Expect("INVITE")
		testkit.Within(l, time.Second, "the track precedes the answer", func() bool { return strings.Contains(room("out"), `"audio"`) })
		provider.Reply(invite, "200 OK", offer, "X-Queue: sales")
		l.inRooms(3)
		time.Sleep(time.Second)
		l.has(room("out"), `"sip.h.x-queue":"sales"`, `"sip.callIDFull":"`+invite.Header("Call-ID"), "!sip.h.via")
	})
}

func TestUnusableOfferIsLogged(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		response := l.caller(0, "7", "100").Request("INVITE", strings.Replace(offer, "AVP 0", "AVP 18", 1))
		l.logs("PCMA.*488.*" + response.Header("Call-ID") + ".*refused an incoming call")
	})
}

func TestTransferSucceedsAfterItsTimeout(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		l.office()
		c := l.dial("7", "100", 200)
		call := "/telephony/call/" + l.inRooms(1)[0].ID
		l.do(http.MethodPost, call+"/transfer", `{"to":"sip:8@carrier.example","ringingSeconds":5}`, http.StatusOK)
		c.Await(func(m telephone.Message) bool { return strings.HasPrefix(m.First, "REFER") })
		time.Sleep(6 * time.Second)
		l.has(l.do(http.MethodGet, call, "", http.StatusOK), `"state":"failed"`)
		c.Request("NOTIFY", "SIP/2.0 200 OK", "Event: refer")
		c.AwaitBye()
		l.inRooms(0)
		l.has(l.do(http.MethodGet, call, "", http.StatusOK), `"transferred"`, `"succeeded"`)
	})
}

func TestSIPAddressIsTheMediaAddressByDefault(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		l.office()
		l.has(l.caller(0, "7", "100").Request("INVITE", offer).Text, "c=IN IP4 10.77.0.1", "Contact: <sip:10.77.0.1:5060>")
	})
}

// The worker takes no job, as one does that is still starting.
func TestPhoneRingsWhileAJobIsPending(t *testing.T) {
	secret := strings.Repeat("s", 32)
	simulate(t, 1, map[string]string{"FJ_LIVEKIT_KEYS": "key: " + secret}, func(l lab) {
		l.create("trunk", `{"direction":"inbound","numbers":["100"],"allowedAddresses":["0.0.0.0/0"]}`)
		l.create("rule", `{"roomPrefix":"line"}`)
		rings := func() time.Duration {
			began := time.Now()
			l.dial("7", "100", 200)
			return time.Since(began).Round(time.Second)
		}
		if took := rings(); took != 0 {
			t.Errorf("without a worker, the phone rings for %s", took)
		}
		n, token := l.Nodes[0], testkit.SignJWT(secret, `{"alg":"HS256"}`, `{"iss":"key","exp":4e9,"video":{"agent":true}}`)
		worker, _, err := websocket.Dial(l.Context(), "ws://"+n.Address+"/agent", &websocket.DialOptions{HTTPClient: n.Client(), HTTPHeader: http.Header{"Authorization": {"Bearer " + token}}})
		if err != nil {
			l.Fatal(err)
		}
		defer worker.CloseNow()
		request, _ := proto.Marshal(&lkpb.WorkerMessage{Message: &lkpb.WorkerMessage_Register{Register: &lkpb.RegisterWorkerRequest{}}})
		err = worker.Write(l.Context(), websocket.MessageBinary, request)
		go func() { // which responds to pings
			for err := err; err == nil; {
				_, _, err = worker.Read(l.Context())
			}
		}()
		time.Sleep(2 * time.Second)
		if took := rings(); took != 15*time.Second {
			t.Errorf("with a pending job, the phone rings for %s", took)
		}
	})
}
