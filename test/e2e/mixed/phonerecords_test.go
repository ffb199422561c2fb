package mixed

// What trunks and rules refuse: records, and calls.

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

func withDialIn(t *testing.T, test func(*testing.T, *serviceLab)) {
	t.Helper()
	withServices(t, 1, standalone, map[string]string{"FJ_SIP_DIAL_IN": "true"}, test)
}

// addPhoneRecord returns the id of a trunk or a rule.
func (l *serviceLab) addPhoneRecord(kind, body string) string {
	l.t.Helper()
	text := l.expect(l.Nodes[0].Fjord, apiRequest{http.MethodPost, "/telephony/" + kind, body}, http.StatusCreated, "!salt")
	return decodeResponse[struct{ Data struct{ ID string } }](l.t, text).Data.ID
}

// newCaller has a socket to the first node.
func (l *serviceLab) newCaller(from, to string) *telephone.Caller {
	l.t.Helper()
	conn, err := l.Clients.Dial(l.t.Context(), "udp", l.Nodes[0].Host.Addr()+":5060")
	if err != nil {
		l.t.Fatal(err)
	}
	return telephone.NewCallerOn(l.t, conn, "sip:"+from+"@"+l.Clients.Addr(), to)
}

// heldOffer is on hold, so that callers need not send audio.
func (l *serviceLab) heldOffer() string {
	return "v=0\r\nc=IN IP4 " + l.Clients.Addr() + "\r\nm=audio 4000 RTP/AVP 0\r\na=recvonly\r\n"
}

func (l *serviceLab) invite(what string, caller *telephone.Caller, want int, headers ...string) *telephone.Caller {
	l.t.Helper()
	if status := caller.Request("INVITE", l.heldOffer(), headers...).Status(); status != want {
		l.t.Errorf("%s: the call gets %d, want %d", what, status, want)
	}
	return caller
}

// challenged calls without a password. It avoids Caller.Request, after which the next INVITE would belong to a dialog.
func (l *serviceLab) challenged() (*telephone.Caller, telephone.Message) {
	l.t.Helper()
	caller := l.newCaller("7", "100")
	caller.Send("INVITE", l.heldOffer())
	response := caller.Await(func(m telephone.Message) bool { return m.Status() >= 200 })
	if response.Status() != 407 {
		l.t.Fatalf("a call without a password gets %d", response.Status())
	}
	return caller, response
}

// digestHeader answers a challenge as RFC 2069 does.
func digestHeader(challenge telephone.Message, username, password string) string {
	field := func(name string) string {
		return regexp.MustCompile(name + `="([^"]*)"|$`).FindStringSubmatch(challenge.Header("Proxy-Authenticate"))[1]
	}
	hash := func(parts ...string) string { return fmt.Sprintf("%x", md5.Sum([]byte(strings.Join(parts, ":")))) }
	return fmt.Sprintf(`Proxy-Authorization: Digest username=%q, realm=%q, nonce=%q, uri="sip:100", response=%q`,
		username, field("realm"), field("nonce"), hash(hash(username, field("realm"), password), field("nonce"), hash("INVITE", "sip:100")))
}

func TestTrunkChecksItsPassword(t *testing.T) {
	withDialIn(t, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		l.addPhoneRecord("trunk", `{"direction":"inbound","numbers":["100"],"username":"carrier","password":"`+hiddenSecret+`"}`)
		l.addPhoneRecord("trunk", `{"direction":"inbound","allowedAddresses":["`+l.Clients.Addr()+`"]}`) // takes only other numbers
		l.addPhoneRecord("rule", `{"roomPrefix":"line"}`)
		n.Kill(t)
		l.expectSealed(n, "sip_trunk", hiddenSecret)
		l.launch(n)
		l.expect(n.Fjord, apiRequest{http.MethodGet, "/telephony/trunk", ""}, http.StatusOK, "carrier")

		try := func(what, username, password string, want int) {
			t.Helper()
			caller, challenge := l.challenged()
			l.invite(what, caller, want, digestHeader(challenge, username, password))
		}
		late, challenge := l.challenged()
		l.invite("the challenge of another call", l.newCaller("7", "100"), 407, digestHeader(challenge, "carrier", hiddenSecret))
		time.Sleep(61 * time.Second)
		l.invite("an old challenge", late, 407, digestHeader(challenge, "carrier", hiddenSecret))
		try("the right password", "carrier", hiddenSecret, 200)
		try("a wrong password", "carrier", "wrong", 403)
		try("an empty password", "carrier", "", 403)
		try("a wrong username", "other", hiddenSecret, 403)
		for range 27 {
			try("a further wrong password", "carrier", "wrong", 403)
		}
		l.invite("30 wrong passwords", l.newCaller("7", "100"), 403)
		time.Sleep(2 * time.Second)
		try("the right password after a pause", "carrier", hiddenSecret, 200)
	})
}

func TestCallsMustMatchATrunkAndARule(t *testing.T) {
	withDialIn(t, func(t *testing.T, l *serviceLab) {
		trunk := func(fields string) string { return l.addPhoneRecord("trunk", `{"direction":"inbound",`+fields+`}`) }
		open := trunk(`"numbers":["100","500","600"],"allowedAddresses":["` + l.Clients.Addr() + `"]`)
		trunk(`"numbers":["200"],"allowedAddresses":["` + l.Nodes[0].Host.Addr() + `"]`)
		trunk(`"numbers":["300"],"allowedCallers":["7"],"allowedAddresses":["0.0.0.0/0"]`)
		trunk(`"numbers":["700"],"allowedAddresses":["0.0.0.0/0"]`)
		l.addPhoneRecord("trunk", `{"direction":"outbound","numbers":["400"],"address":"`+l.Clients.Addr()+`"}`)
		rule := l.addPhoneRecord("rule", `{"roomPrefix":"line","numbers":["100","101","200","300","400"]}`)
		l.addPhoneRecord("rule", `{"roomPrefix":"line","numbers":["500"],"callers":["7"]}`)
		l.addPhoneRecord("rule", `{"roomPrefix":"line","numbers":["700"],"trunkIds":["`+open+`"]}`)
		for _, c := range []struct {
			what, from, to string
			want           int
		}{
			{"an allowed address", "8", "100", 200},
			{"a number of no trunk", "8", "101", 404},
			{"another address than the trunk's", "8", "200", 404},
			{"the trunk's caller", "7", "300", 200},
			{"another caller than the trunk's", "8", "300", 404},
			{"an outbound trunk", "8", "400", 404},
			{"the rule's caller", "7", "500", 200},
			{"another caller than the rule's", "8", "500", 404},
			{"a number of no rule", "8", "600", 404},
			{"another trunk than the rule's", "8", "700", 404},
		} {
			l.invite(c.what, l.newCaller(c.from, c.to), c.want)
		}
		l.Nodes[0].Request(http.MethodDelete, "/telephony/trunk/"+open, "", nil)
		l.invite("a deleted trunk", l.newCaller("8", "100"), 404)
		l.Nodes[0].Request(http.MethodDelete, "/telephony/rule/"+rule, "", nil)
		l.invite("a deleted rule", l.newCaller("7", "300"), 404)
	})
}

func TestRuleChecksItsPIN(t *testing.T) {
	withDialIn(t, func(t *testing.T, l *serviceLab) {
		n, office := l.Nodes[0], apiRequest{http.MethodGet, "/room/office", ""}
		l.addPhoneRecord("trunk", `{"direction":"inbound","numbers":["100"],"allowedAddresses":["0.0.0.0/0"]}`)
		l.addPhoneRecord("rule", `{"roomId":"office","createRoom":true,"pin":"42"}`)
		wrong := l.invite("a wrong PIN", l.newCaller("7", "100"), 200)
		wrong.Press("4#421##")
		time.Sleep(time.Second)
		l.expect(n.Fjord, office, http.StatusNotFound)
		wrong.AwaitBye()
		n.WaitLog(t, time.Second, "3 wrong PINs")
		right := l.invite("the right PIN", l.newCaller("7", "100"), 200)
		right.Press("1#2#42#")
		testkit.Within(t, time.Second, "the caller has a room", func() bool { return n.Status(office.method, office.path, "") == http.StatusOK })
	})
}

func TestInvalidTrunksAndRulesAreRefused(t *testing.T) {
	withDialIn(t, func(t *testing.T, l *serviceLab) {
		const in = `"direction":"inbound","allowedAddresses":["0.0.0.0/0"],`
		out, large := `"direction":"outbound","address":"`+l.Clients.Addr()+`",`, strings.Repeat("x", 64<<10)
		l.addPhoneRecord("trunk", `{`+in+`"numbers":["100"]}`)
		l.addPhoneRecord("rule", `{"roomId":"a","pin":"42"}`)
		outbound := l.addPhoneRecord("trunk", `{`+out+`"numbers":["1"]}`)
		for _, c := range []struct{ kind, fields, want string }{
			{"trunk", `"numbers":["2"]`, "the direction must be"},
			{"trunk", `"direction":"inbound"`, "needs allowedAddresses, a password or register"},
			{"trunk", `"direction":"inbound","numbers":["2"],"allowedCallers":["7"]`, "needs allowedAddresses, a password or register"},
			{"trunk", in + `"numbers":["3"],"username":"a"`, "both a username and a password"},
			{"trunk", in + `"numbers":["4"],"authPassword":"b"`, "authPassword"},
			{"trunk", in + `"numbers":1`, "cannot be of the type"},
			{"trunk", in + `"numbers":["5"],"address":"` + l.Clients.Addr() + `"`, "instead of an address"},
			{"trunk", `"direction":"inbound","numbers":["6"],"allowedAddresses":["a"]`, "CIDR"},
			{"trunk", in + `"numbers":["1@a"]`, "not a phone number"},
			{"trunk", in + `"numbers":["7"],"metadata":"` + large + `"`, "a record may have"},
			{"trunk", in + `"numbers":["+100"]`, "takes the same calls"},
			{"trunk", out + `"name":"a"`, "needs a number"},
			{"trunk", out + `"numbers":["1"],"allowedCallers":["2"]`, "only an inbound trunk"},
			{"trunk", out + `"numbers":["1"],"transport":"sctp"`, "transport"},
			{"trunk", `"direction":"outbound","numbers":["1"]`, "needs the provider"},
			{"rule", `"roomId":"a","roomPrefix":"b","pin":"1"`, "either a room or a prefix"},
			{"rule", `"roomId":"a","pin":"x"`, "only digits"},
			{"rule", `"roomId":"a","pin":"12345678901234567"`, "at most 16"},
			{"rule", `"roomId":"a","pinCode":"7"`, "pinCode"},
			{"rule", `"roomId":"` + large[:300] + `","pin":"2"`, "a name of"},
			{"rule", `"roomId":"a","pin":"3","callers":["1@a"]`, "not a phone number"},
			{"rule", `"roomId":"a","pin":"4","name":"` + large + `"`, "a record may have"},
			{"rule", `"roomId":"a","pin":"5","trunkIds":["ST_unknown"]`, "not the id of an inbound trunk"},
			{"rule", `"roomId":"a","pin":"6","trunkIds":["` + outbound + `"]`, "not the id of an inbound trunk"},
			{"rule", `"roomId":"b","pin":"42"`, "the same trunk, numbers and PIN"},
		} {
			l.expect(l.Nodes[0].Fjord, apiRequest{http.MethodPost, "/telephony/" + c.kind, "{" + c.fields + "}"}, http.StatusBadRequest, c.want)
		}
		for _, path := range []string{"/telephony/trunk", "/telephony/rule"} {
			l.expect(l.Nodes[0].As("wrong"), apiRequest{http.MethodGet, path, ""}, http.StatusUnauthorized)
		}
	})
}
