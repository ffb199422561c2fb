package sip

import (
	"crypto/md5"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

func TestCallerIdentity(t *testing.T) {
	for _, c := range []struct {
		username, callerID string
		want               []string
	}{
		{"alice", "", []string{"From: <sip:alice@pbx.example>;tag=", "!Identity", "Contact: <sip:alice@192.0.2.1:5060>"}},
		{"alice", "+4930123", []string{`From: "+4930123" <sip:alice@pbx.example>;tag=`, "P-Asserted-Identity: <sip:+4930123@pbx.example>"}},
		{"", "+4930123", []string{`From: "+4930123" <sip:+4930123@pbx.example>;tag=`, "Contact: <sip:192.0.2.1:5060>"}},
	} {
		simulate(t, func(l *lab) {
			l.account.username = c.username
			l.callAs(c.callerID)
			invite := l.has(l.Expect("INVITE sip:+15550100@pbx.example SIP/2.0"), c.want...)
			l.has(invite, "Via: SIP/2.0/UDP 192.0.2.1:5060;rport;", "Allow: INVITE, ACK, CANCEL, BYE, UPDATE", "Supported: timer", "telephone-event/8000")
			l.count("REGISTER", 0)
		})
	}
}

func TestRefusals(t *testing.T) {
	for status, want := range map[string]string{
		"486 Busy Here": "busy 486", "603 Decline": "declined 603", "480 Unavailable": "no_answer 480", "404 Not Found": "not_found 404",
		"403 Forbidden": "rejected 403", "503 Unavailable": "rejected 503", "302 Moved to tel": "rejected 302", "422 Without a minimum": "rejected 422",
	} {
		simulate(t, func(l *lab) {
			c, invite := l.call(), l.Expect("INVITE")
			l.Reply(invite, status, "", "Contact: <tel:+15550101>")
			l.has(l.Expect("ACK"), "Via: "+invite.Header("Via"), ";tag=callee", "CSeq: 1 ACK")
			c.reported("ended " + want)
			l.Reply(invite, status, "")
			l.count("ACK", 2)
		})
	}
}

func TestNoResponse(t *testing.T) {
	simulate(t, func(l *lab) {
		c, invite := l.call(), l.Expect("INVITE")
		time.Sleep(transactionTimeout)
		c.reported("ended unreachable")
		l.count("INVITE", 7)
		l.Reply(invite, "200 OK", phoneSDP(4000, "0"))
		l.Expect("ACK")
		l.Expect("BYE")
	})
}

// authorized checks a digest with qop=auth by the formula of RFC 2617.
func (l *lab) authorized(m telephone.Message, header, realm, nonce string) telephone.Message {
	l.Helper()
	field := func(name string) string {
		found := regexp.MustCompile(`\b` + name + `="?([^",]+)`).FindStringSubmatch(m.Header(header))
		if found == nil {
			l.Fatalf("no %s in %s of:\n%s", name, header, m.Text)
		}
		return found[1]
	}
	hash := func(parts ...string) string { return fmt.Sprintf("%x", md5.Sum([]byte(strings.Join(parts, ":")))) }
	line := strings.Fields(m.First)
	if want := hash(hash("alice", realm, "secret"), nonce, field("nc"), field("cnonce"), "auth", hash(line[0], line[1])); field("response") != want {
		l.Errorf("wrong digest in:\n%s", m.Text)
	}
	return m
}

func challenge(header, realm, nonce string) string {
	return fmt.Sprintf(`%s: Digest realm=%q, nonce=%q, qop="auth-int, auth"`, header, realm, nonce)
}

func TestChallenges(t *testing.T) {
	simulate(t, func(l *lab) {
		c := l.call()
		l.Reply(l.Expect("INVITE"), "407 Proxy", "", `Proxy-Authenticate: Digest realm="edge", nonce="0", algorithm=AKAv1-MD5`, challenge("Proxy-Authenticate", "edge", "1"))
		l.Reply(l.authorized(l.Expect("INVITE"), "Proxy-Authorization", "edge", "1"), "401 Server", "", challenge("WWW-Authenticate", "core", "2"))
		l.Reply(l.Expect("INVITE"), "401 Stale", "", challenge("WWW-Authenticate", "core", "3")+", stale=true")
		invite := l.authorized(l.authorized(l.Expect("INVITE"), "Proxy-Authorization", "edge", "1"), "Authorization", "core", "3")
		l.Reply(invite, "200 OK", phoneSDP(4000, "0"))
		c.reported("answered")
		l.has(l.Received("ACK")[3], "CSeq: 4 ACK", "Proxy-Authorization")
		c.hangUp()
		l.Reply(l.Expect("BYE"), "407 Proxy", "", challenge("Proxy-Authenticate", "edge", "4"))
		l.authorized(l.has(l.Expect("BYE"), "CSeq: 6 BYE"), "Proxy-Authorization", "edge", "4")
	})
	simulate(t, func(l *lab) { // a wrong password is tried once
		c := l.call()
		l.Reply(l.Expect("INVITE"), "407 Proxy", "", challenge("Proxy-Authenticate", "edge", "1"))
		l.Reply(l.Expect("INVITE"), "407 Proxy", "", challenge("Proxy-Authenticate", "edge", "2"))
		c.reported("ended rejected 407")
	})
}

func TestLongRinging(t *testing.T) {
	simulate(t, func(l *lab) {
		c, invite := l.call(), l.Expect("INVITE")
		l.Reply(invite, "100 Trying", "")
		c.reported("")
		for range 100 {
			l.Reply(invite, "180 Ringing", "")
			time.Sleep(2 * time.Second)
		}
		l.Reply(invite, "200 OK", phoneSDP(4000, "0"))
		c.reported("ringing, answered")
		l.Reply(invite, "200 OK", phoneSDP(4000, "0"))
		l.count("INVITE", 1)
		l.count("ACK", 2)
	})
	simulate(t, func(l *lab) {
		c, invite := l.call(), l.Expect("INVITE")
		l.Reply(invite, "180 Ringing", "")
		l.elapsed(invite, l.Expect("CANCEL"), ringTimeout)
		c.reported("ringing, ended no_answer")
	})
}

func TestCancel(t *testing.T) {
	for _, final := range []string{"487 Request Terminated", "200 OK", "407 Proxy", "302 Moved"} {
		simulate(t, func(l *lab) {
			c, invite := l.call(), l.Expect("INVITE")
			c.hangUp()
			c.reported("ended local_hangup")
			l.count("CANCEL", 0)
			l.Reply(invite, "180 Ringing", "")
			cancel := l.has(l.Expect("CANCEL"), "Via: "+invite.Header("Via"), "CSeq: 1 CANCEL", "To: "+invite.Header("To")+"\r\n")
			time.Sleep(time.Second)
			l.count("CANCEL", 2)
			l.Reply(invite, final, phoneSDP(4000, "0"), challenge("Proxy-Authenticate", "edge", "1"))
			l.Reply(cancel, "200 OK", "")
			l.Expect("ACK")
			if final == "200 OK" {
				l.Reply(l.has(l.Expect("BYE"), ";tag=callee"), "200 OK", "")
			}
			time.Sleep(time.Hour)
			c.reported("")
			l.count("INVITE", 1)
			l.count("CANCEL", 2)
			if n := len(l.agent.exchanges) + len(l.agent.providers); n != 0 {
				t.Errorf("after %s the agent keeps %d entries", final, n)
			}
		})
	}
}

func TestByeIsRetransmitted(t *testing.T) {
	simulate(t, func(l *lab) {
		c, _ := l.answered()
		c.hangUp()
		c.reported("ended local_hangup")
		time.Sleep(time.Minute)
		l.count("BYE", 11)
	})
}

func TestForkedAnswers(t *testing.T) {
	simulate(t, func(l *lab) {
		c, invite := l.answered()
		second := "To: " + invite.Header("To") + ";tag=second"
		l.Reply(invite, "200 OK", phoneSDP(5000, "0"), second)
		l.has(l.Expect("ACK"), "tag=second")
		l.Reply(l.has(l.Expect("BYE"), "tag=second"), "200 OK", "")
		l.has(l.Request(invite, "BYE", "", strings.Replace(second, "To", "From", 1)), "SIP/2.0 481")
		if c.reported(""); c.remote().rtp.Port() != 4000 {
			t.Errorf("audio goes to %s", c.remote().rtp)
		}
	})
}

func TestEarlyMedia(t *testing.T) {
	for answer, port := range map[string]uint16{phoneSDP(6000, "0"): 6000, "": 5000} {
		simulate(t, func(l *lab) {
			c, invite := l.call(), l.Expect("INVITE")
			l.Reply(invite, "183 Session Progress", phoneSDP(4000, "8"))
			if c.reported("ringing"); c.remote().rtp.Port() != 4000 || c.line.answered {
				t.Errorf("early media: %+v", c.remote())
			}
			l.has(l.Request(invite, "UPDATE", phoneSDP(5000, "8")), "SIP/2.0 200", "m=audio")
			time.Sleep(2 * mediaTimeout)
			l.Reply(invite, "200 OK", answer)
			if c.reported("answered"); c.remote().rtp.Port() != port {
				t.Errorf("audio goes to %s, want port %d", c.remote().rtp, port)
			}
		})
	}
}

func TestUnusableAnswer(t *testing.T) {
	for _, answer := range []string{phoneSDP(4000, "18"), phoneSDP(0, "0"), ""} {
		simulate(t, func(l *lab) {
			c := l.call()
			l.Reply(l.Expect("INVITE"), "200 OK", answer)
			l.Expect("ACK")
			l.Expect("BYE")
			c.reported("ended failed")
		})
	}
}

func TestRedirect(t *testing.T) {
	simulate(t, func(l *lab) {
		other, c := l.provider(otherAddress), l.call()
		l.Reply(l.Expect("INVITE"), "302 Moved", "", "Contact: <sip:2@other.example:5070>;q=0.5, <sip:1@pbx.example>;q=0.9")
		l.Reply(l.Expect("INVITE sip:1@pbx.example"), "503 Unavailable", "")
		other.Reply(l.has(other.Expect("INVITE sip:2@other.example:5070"), "To: <sip:+15550100@pbx.example>\r\n"), "200 OK", phoneSDP(4000, "0"))
		other.Expect("ACK")
		c.reported("answered")
	})
	simulate(t, func(l *lab) { // a loop
		c := l.call()
		for range maxInvites {
			l.Reply(l.Expect("INVITE"), "302 Moved", "")
		}
		c.reported("ended rejected 302")
	})
}

func TestSRV(t *testing.T) {
	records := []*net.SRV{{Target: "gone.example", Port: 1}, {Target: "other.example", Port: 9}, {Target: "other.example", Port: 5070}}
	for _, register := range []bool{false, true} {
		simulate(t, func(l *lab) {
			l.srv["_sip._udp.pbx.example"], l.account.register = records, register
			other, began := l.provider(otherAddress), time.Now()
			c, invite := l.call(), other.Expect("INVITE sip:+15550100@pbx.example SIP")
			if waited := invite.At.Sub(began); waited != failoverTimeout {
				t.Errorf("the dead server cost %s", waited)
			}
			other.Reply(invite, "200 OK", phoneSDP(4000, "0"), "Contact: <sip:callee@pbx.example>")
			other.Expect("ACK")
			time.Sleep(transactionTimeout)
			c.reported("answered")
			l.count("", 0) // the name's A record
		})
	}
	simulate(t, func(l *lab) { // a port turns SRV off
		l.srv["_sip._udp.pbx.example"], l.account.port = records, 5060
		l.call()
		l.Expect("INVITE")
	})
	simulate(t, func(l *lab) {
		l.account.host = "gone.example"
		l.call().reported("ended unreachable")
	})
}

func TestRecordRoute(t *testing.T) {
	for _, c := range []struct {
		headers []string
		want    []string
	}{
		{[]string{"Contact: <sip:b@" + otherAddress + ">"}, []string{" sip:b@" + otherAddress + " SIP", "!Route"}},
		{
			[]string{"Contact: <sip:b@10.0.0.1>", "Record-Route: <sip:10.0.0.2;lr>, <sip:10.0.0.3;lr=on;did=a.b==>", "Record-Route: <sip:other.example:5070;lr>"},
			[]string{" sip:b@10.0.0.1 SIP", "Route: <sip:other.example:5070;lr>\r\nRoute: <sip:10.0.0.3;lr=on;did=a.b==>\r\nRoute: <sip:10.0.0.2;lr>\r\n"},
		},
		{[]string{"Contact: <sip:b@10.0.0.1>", "Record-Route: <sip:" + otherAddress + ">"}, []string{" sip:" + otherAddress + " SIP", "Route: <sip:b@10.0.0.1>"}},
	} {
		simulate(t, func(l *lab) {
			other, call := l.provider(otherAddress), l.call()
			l.Reply(l.Expect("INVITE"), "200 OK", phoneSDP(4000, "0"), c.headers...)
			l.has(other.Expect("ACK"), c.want...)
			call.hangUp()
			l.has(other.Expect("BYE"), c.want...)
		})
	}
	simulate(t, func(l *lab) { // a Contact behind a NAT is reached through the provider
		l.answered("Contact: <sip:b@10.0.0.1>")
	})
}

func TestTCP(t *testing.T) {
	simulate(t, func(l *lab) {
		l.useTCP()
		l.account.register = true
		c, invite := l.answered("Allow: UPDATE")
		l.has(invite, "INVITE sip:+15550100@pbx.example;transport=tcp", "Via: SIP/2.0/TCP 192.0.2.1:40001;rport", "Contact: <sip:alice@192.0.2.1:40001;transport=tcp>")
		l.Expect("REGISTER")
		l.dropConnections()
		update := l.has(l.Expect("UPDATE"), "Contact: <sip:alice@192.0.2.1:40002;transport=tcp>")
		l.Reply(update, "200 OK", "", "Via: "+strings.Replace(update.Header("Via"), ";rport", ";rport=7;received=192.0.2.2", 1))
		l.has(l.Expect("REGISTER"), "Contact: <sip:alice@192.0.2.2:7;transport=tcp>\r\n", "Contact: <sip:alice@192.0.2.1:40001;transport=tcp>;expires=0")
		time.Sleep(time.Hour)
		c.reported("")
		l.dropConnections()
		c.hangUp()
		l.has(l.Expect("BYE"), "192.0.2.1:40003")
		l.count("INVITE", 1)
	})
	simulate(t, func(l *lab) { // the connection is lost while it rings
		l.useTCP()
		c, invite := l.call(), l.Expect("INVITE")
		l.Reply(invite, "180 Ringing", "")
		l.dropConnections()
		l.has(l.Expect("CANCEL"), "Via: "+invite.Header("Via"))
		c.reported("ringing, ended unreachable")
	})
	simulate(t, func(l *lab) {
		l.account.transport = overTCP
		l.call().reported("ended unreachable")
	})
}

func TestSilentServerDelaysOnlyOneCall(t *testing.T) {
	simulate(t, func(l *lab) {
		l.srv["_sip._udp.pbx.example"] = []*net.SRV{{Target: "other.example", Port: 9}, {Target: "pbx.example", Port: 5060}}
		for _, want := range []time.Duration{failoverTimeout, 0, failoverTimeout} {
			began := time.Now()
			l.call()
			invite := l.Expect("INVITE")
			l.Reply(invite, "486 Busy Here", "")
			if invite.At.Sub(began) != want {
				t.Errorf("the call waited %s, want %s", invite.At.Sub(began), want)
			}
			time.Sleep(unresponsiveFor / 2)
		}
	})
}
