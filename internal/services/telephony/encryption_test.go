package telephony_test

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

func TestEncryptedTrunks(t *testing.T) {
	const key, address = "c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0c2VjcmV0", "10.77.0.1:5061"
	secure := strings.Replace(offer, "AVP", "SAVP", 1) + "a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:" + key + "\r\n"
	cert, private := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	testkit.WriteCertificate(t, cert, private, 1)
	env := map[string]string{"FJ_SIP_TLS_PORT": "5061", "FJ_SIP_TLS_CERT_PATH": cert, "FJ_SIP_TLS_KEY_PATH": private, "FJ_LOG_LEVEL": "debug"}
	simulate(t, 1, env, func(l lab) {
		l.office()
		l.create("trunk", `{"direction":"inbound","numbers":["200"],"allowedAddresses":["0.0.0.0/0"],"mediaEncryption":"allow"}`)
		l.create("trunk", `{"direction":"inbound","numbers":["300"],"allowedAddresses":["0.0.0.0/0"],"mediaEncryption":"require"}`)
		caller := func(transport, number string) *telephone.Caller {
			if transport == "udp" {
				return l.caller(0, "7", number)
			}
			conn := tls.Client(l.connect("tcp", address), &tls.Config{InsecureSkipVerify: true}) // the certificate is from the real clock's time
			return telephone.NewCallerOn(l, conn, "sip:7@carrier.example", number)
		}
		keys := []string{key}
		for _, c := range []struct{ transport, number, offer, want string }{
			{"udp", "100", secure, "488"}, {"tls", "100", offer, "RTP/AVP"}, {"udp", "200", offer, "RTP/AVP"}, {"udp", "200", secure, "RTP/SAVP"},
			{"udp", "300", offer, "488"}, {"udp", "300", secure, "488"}, {"tls", "300", offer, "488"}, {"tls", "300", secure, "RTP/SAVP"}, {"tls", "300", "", "RTP/SAVP"},
		} {
			response := caller(c.transport, c.number).Request("INVITE", c.offer)
			l.has(response.First+response.Body, c.want)
			keys = append(keys, regexp.MustCompile(`[\w+/]{40}`).FindAllString(response.Body, -1)...)
		}
		c := caller("tls", "300")
		l.has(c.Request("INVITE", secure).Text, "Contact: <sip:"+address+";transport=tls>")
		l.has(c.Request("INVITE", offer).First, "488")
		l.logs("has not come over TLS")
		l.logs("no SRTP, which the trunk requires")
		for _, key := range keys {
			l.has(l.Nodes[0].Log()+l.do(http.MethodGet, "/room/office", "", http.StatusOK), "!"+key)
		}
		l.do(http.MethodPost, "/telephony/trunk", `{"direction":"outbound","numbers":["1"],"address":"a.example","transport":"udp","mediaEncryption":"require"}`, http.StatusBadRequest)

		var silent []net.Conn
		for range 257 {
			silent = append(silent, l.connect("tcp", address))
		}
		for i, conn := range []net.Conn{silent[0], silent[256]} { // the oldest makes room, and the others expire
			_ = conn.SetReadDeadline(time.Now().Add(time.Duration(1+30*i) * time.Second))
			if _, err := io.ReadAll(conn); err != nil {
				t.Errorf("a connection without a handshake stays open: %v", err)
			}
		}
	})
}

func TestPlainTrunkReachesNoRuleOfAnEncryptedNumber(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		l.create("trunk", `{"direction":"inbound","numbers":["300"],"allowedAddresses":["0.0.0.0/0"],"mediaEncryption":"require"}`)
		l.create("trunk", `{"direction":"inbound","numbers":["200"],"allowedAddresses":["0.0.0.0/0"]}`)
		l.create("rule", `{"roomId":"board","createRoom":true,"numbers":["300"]}`)
		c := l.caller(0, "7", "300")
		c.Target = "sip:200@10.77.0.1"
		l.has(c.Request("INVITE", offer).First, "404")
	})
}
