package telephony_test

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

const encryptedOffer = "v=0\r\nc=IN IP4 10.77.0.9\r\nm=audio 4000 RTP/SAVP 0\r\na=recvonly\r\n" +
	"a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAB\r\n"

// withEncryptedCall has a caller in a room, whose trunk requires encryption, and the answer to its INVITE.
func withEncryptedCall(t *testing.T, test func(lab, *telephone.Caller, telephone.Message)) {
	t.Helper()
	cert, key := selfSigned(t)
	simulate(t, 1, map[string]string{"FJ_SIP_TLS_PORT": "5061", "FJ_SIP_TLS_CERT_PATH": cert, "FJ_SIP_TLS_KEY_PATH": key}, func(l lab) {
		l.create("trunk", `{"direction":"inbound","numbers":["300"],"allowedAddresses":["0.0.0.0/0"],"mediaEncryption":"require"}`)
		l.create("rule", `{"roomId":"board","createRoom":true}`)
		conn := tls.Client(l.connect("tcp", "10.77.0.1:5061"), &tls.Config{InsecureSkipVerify: true}) // the certificate is from the real clock's time
		caller := telephone.NewCallerOn(l, conn, "sip:7@carrier.example", "300")
		answer := caller.Request("INVITE", encryptedOffer)
		l.inRooms(1)
		test(l, caller, answer)
	})
}

// withoutTLS sends a request in the dialog of an answer. It returns the response, or "" if there is none.
func (l lab) withoutTLS(transport, method string, answer telephone.Message) string {
	l.Helper()
	conn := l.connect(transport, firstNode)
	_, err := fmt.Fprintf(conn, "%s sip:%s SIP/2.0\r\nVia: SIP/2.0/%s %s;rport;branch=z9hG4bK%[3]s\r\nFrom: %[5]s\r\nTo: %s\r\nCall-ID: %s\r\nCSeq: 9 %[1]s\r\nContent-Length: 0\r\n\r\n",
		method, firstNode, strings.ToUpper(transport), conn.LocalAddr(), answer.Header("From"), answer.Header("To"), answer.Header("Call-ID"))
	if err != nil {
		l.Fatal(err)
	}
	_ = conn.SetReadDeadline(time.Now().Add(time.Second))
	response := make([]byte, 4096)
	n, _ := conn.Read(response)
	return string(response[:n])
}

func TestEncryptedCallRefusesRequestsWithoutTLS(t *testing.T) {
	withEncryptedCall(t, func(l lab, caller *telephone.Caller, answer telephone.Message) {
		for _, transport := range []string{"udp", "tcp"} {
			l.has(l.withoutTLS(transport, "INVITE", answer), "SIP/2.0 403", "!inline:")
			l.has(l.withoutTLS(transport, "ACK", answer), "!SIP/2.0")
			l.has(l.withoutTLS(transport, "BYE", answer), "SIP/2.0 403")
		}
		l.has(caller.Request("INVITE", "").Text, "SIP/2.0 200", "inline:")
	})
}

func TestPlainAnswerEndsAnEncryptedCall(t *testing.T) {
	withEncryptedCall(t, func(l lab, caller *telephone.Caller, _ telephone.Message) {
		caller.Send("INVITE", "")
		caller.Await(func(m telephone.Message) bool { return m.Status() == 200 })
		caller.Send("ACK", offer)
		caller.AwaitBye()
		l.logs("no SRTP, which the trunk requires")
	})
}

func TestOutgoingCallFollowsTheEncryptionOfItsTrunk(t *testing.T) {
	cert, key := selfSigned(t)
	simulate(t, 1, nil, func(l lab) {
		provider, fingerprint := l.secureServer(cert, key)
		dial := func(encryption string) (path string, invite telephone.Message) {
			trunk := l.create("trunk", `{"direction":"outbound","numbers":["1"],"address":%q,"certificateFingerprint":%q,"mediaEncryption":%q}`, provider.Address(), fingerprint, encryption)
			path = "/telephony/call/" + l.create("call", `{"trunkId":%q,"phoneNumber":"2","roomId":%q,"createRoom":true}`, trunk, encryption)
			invite = provider.Expect("INVITE")
			l.has(invite.Body, "RTP/SAVP", "a=crypto:")
			return path, invite
		}
		path, invite := dial("require")
		provider.Reply(invite, "200 OK", offer)
		provider.Reply(provider.Expect("BYE"), "200 OK", "")
		l.has(l.do(http.MethodGet, path, "", http.StatusOK), "no SRTP, which the trunk requires")

		_, invite = dial("allow")
		provider.Reply(invite, "488 Not Acceptable Here", "")
		l.has(provider.Expect("INVITE").Body, "RTP/AVP")
	})
}

func TestNodeWithoutDialInRegistersNoInboundTrunk(t *testing.T) {
	simulate(t, 1, map[string]string{"FJ_SIP_DIAL_IN": "false"}, func(l lab) {
		pbx := l.server(l.Clients, "udp")
		l.create("trunk", extension, "inbound", pbx.Address(), "udp")
		l.logs("cannot register an inbound trunk without FJ_SIP_DIAL_IN")
		time.Sleep(time.Second)
		if got := pbx.Received("REGISTER"); len(got) > 0 {
			t.Errorf("the registrar got %s", got[0].Text)
		}
	})
}
