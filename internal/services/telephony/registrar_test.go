package telephony_test

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

const extension = `{"direction":%q,"register":true,"address":%q,"transport":%q,"username":"620","password":"secret"}`

// history lists the changes at a registrar: + or -, and the last digit of the node's address.
func history(pbx *telephone.Provider) string {
	var changes []string
	for _, m := range pbx.Received("REGISTER") {
		sign := "+"
		if m.Header("Expires") == "0" {
			sign = "-"
		}
		changes = append(changes, sign+regexp.MustCompile(`620@10\.77\.0\.(\d)`).FindStringSubmatch(m.Header("Contact"))[1])
	}
	return strings.Join(slices.Compact(changes), " ")
}

func TestOneNodeRegistersAtATime(t *testing.T) {
	simulate(t, 3, nil, func(l lab) {
		pbx := l.server(l.Clients, "udp")
		becomes := func(limit time.Duration, want string) {
			t.Helper()
			testkit.Within(l, limit, "the registrar has seen "+want, func() bool { return history(pbx) == want })
			time.Sleep(10 * time.Second)
			if history(pbx) != want {
				l.Fatalf("the registrar has seen %s, want %s", history(pbx), want)
			}
		}
		time.Sleep(5 * time.Second)
		trunks := []string{l.create("trunk", extension, "inbound", pbx.Address(), "udp"), l.create("trunk", extension, "outbound", pbx.Address(), "udp")}
		becomes(time.Second, "+1")
		l.do(http.MethodPost, "/drain", `{"stay":true}`, http.StatusAccepted)
		becomes(5*time.Second, "+1 -1 +2")
		l.Unplug(l.Nodes[1])
		l.Nodes[1].Kill(l)
		becomes(20*time.Second, "+1 -1 +2 +3")
		if got := l.Nodes[2].Metric("fjord_sip_registrations"); got != 1 {
			t.Errorf("the node counts %v registrations", got)
		}
		for _, id := range trunks {
			l.do(http.MethodDelete, "/telephony/trunk/"+id, "", http.StatusNoContent)
		}
		becomes(5*time.Second, "+1 -1 +2 +3 -3")
	})
}

func TestExtensionOfAPBX(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		pbx := l.server(l.Clients, "udp")
		pbx.Registrar(nil)
		l.create("rule", `{"roomId":"office","createRoom":true}`)
		l.create("trunk", extension, "inbound", pbx.Address(), "udp")
		pbx.Reply(pbx.Expect("REGISTER"), "403 Forbidden", "")
		l.logs("SIP registration failed")
		pbx.Reply(pbx.Expect("REGISTER"), "401 Unauthorized", "", `WWW-Authenticate: Digest realm="pbx", nonce="n"`)
		proof := pbx.Expect("REGISTER")
		l.has(proof.Text, `username="620"`)
		pbx.Reply(proof, "200 OK", "")

		conn, err := l.AddClients(1).Dial(l.Context(), "udp", firstNode)
		if err != nil {
			t.Fatal(err)
		}
		if status := telephone.NewCallerOn(l, conn, "sip:7@pbx.example", "620").Request("INVITE", offer).Status(); status != 404 {
			t.Errorf("another host than the registrar gets %d", status)
		}
		caller := l.dial("7", "620", 200)
		l.do(http.MethodPost, "/telephony/call/"+l.inRooms(1)[0].ID+"/transfer", `{"to":"700"}`, http.StatusOK)
		isRefer := func(m telephone.Message) bool { return strings.HasPrefix(m.First, "REFER") }
		pbx.Reply(caller.Await(isRefer), "401 Unauthorized", "", `WWW-Authenticate: Digest realm="pbx", nonce="n"`)
		l.has(caller.Await(isRefer).Text, `username="620"`)
		l.hangUp(caller)

		// The caller could guess the password from a response to its own challenge.
		caller = l.dial("8", "620", 200)
		l.do(http.MethodDelete, "/telephony/call/"+l.inRooms(1)[0].ID, "", http.StatusNoContent)
		isBye := func(m telephone.Message) bool { return strings.HasPrefix(m.First, "BYE") }
		pbx.Reply(caller.Await(isBye), "401 Unauthorized", "", `WWW-Authenticate: Digest realm="caller", nonce="n"`)
		time.Sleep(time.Second)
		caller.Send("OPTIONS", "")
		caller.Await(func(m telephone.Message) bool {
			l.has(m.Text, "!Authorization")
			return strings.HasPrefix(m.First, "SIP/2.0")
		})
		l.inRooms(0)

		trunk := l.create("trunk", extension, "outbound", pbx.Address(), "udp")
		call := l.create("call", `{"trunkId":%q,"phoneNumber":"700","callerId":"+15550100","roomId":"office"}`, trunk)
		invite := pbx.Expect("INVITE")
		l.has(invite.Text, `From: "+15550100" <sip:620@`, "P-Asserted-Identity: <sip:+15550100@")
		pbx.Reply(invite, "200 OK", offer)
		l.inRooms(1)
		l.do(http.MethodPost, "/telephony/call/"+call+"/transfer", `{"to":"+1 555 0122"}`, http.StatusOK)
		for _, want := range []string{"<tel:+15550122>", "<sip:+15550122@" + pbx.Address() + ">"} {
			refer := pbx.Expect("REFER")
			l.has(refer.Header("Refer-To"), want)
			pbx.Reply(refer, "400 Bad Request", "")
		}
		time.Sleep(time.Second)
		l.has(l.do(http.MethodGet, "/telephony/call/"+call, "", http.StatusOK), `"state":"failed","sipStatus":400`)
	})
}
