package telephony_test

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

const (
	account         = `{"direction":"inbound","register":true,"address":%q,"username":%q,"password":"secret",%s}`
	digestChallenge = `WWW-Authenticate: Digest realm="pbx", nonce="n"`
)

func selfSigned(t *testing.T) (certPath, keyPath string) {
	t.Helper()
	certPath, keyPath = filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	testkit.WriteCertificate(t, certPath, keyPath, 1)
	return certPath, keyPath
}

// secureServer listens on the port 5071 of the clients' host, and returns its certificate's fingerprint with colons.
func (l lab) secureServer(certPath, keyPath string) (_ *telephone.Provider, fingerprint string) {
	l.Helper()
	pair, err := tls.LoadX509KeyPair(certPath, keyPath)
	if err != nil {
		l.Fatal(err)
	}
	listener, err := l.Clients.Listen("tcp", l.Clients.Addr()+":5071")
	if err != nil {
		l.Fatal(err)
	}
	p := telephone.ServeStreams(l.T, tls.NewListener(listener, &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12}), "TLS")
	return p, strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(pair.Certificate[0])), " ", ":")
}

func TestAuthenticationIDAndFingerprint(t *testing.T) {
	cert, key := selfSigned(t)
	simulate(t, 1, nil, func(l lab) {
		pbx, fingerprint := l.secureServer(cert, key)
		pbx.Registrar(nil)
		trunk := func(fields string) string { return fmt.Sprintf(account, pbx.Address(), "620", fields) }
		for _, fields := range []string{`"certificateFingerprint":"AB"`, `"transport":"udp","certificateFingerprint":"` + fingerprint + `"`, `"authUsername":"a\r\nb"`} {
			l.do(http.MethodPost, "/telephony/trunk", trunk(fields), http.StatusBadRequest)
		}
		path := "/telephony/trunk/" + l.create("trunk", "%s", trunk(`"certificateFingerprint":"`+strings.Repeat("0", 64)+`"`))
		l.logs("the certificate has the fingerprint")
		if got := pbx.Received("REGISTER"); len(got) > 0 {
			t.Fatalf("a server with another certificate got %s", got[0].Text)
		}
		for _, id := range []string{"x7", "x8"} {
			l.has(l.do(http.MethodPut, path, trunk(`"authUsername":"`+id+`","certificateFingerprint":"`+fingerprint+`"`), http.StatusOK), id, fingerprint, "!fjord:")
			request := pbx.Expect("REGISTER")
			if request.Header("Expires") == "0" {
				pbx.Reply(request, "200 OK", "")
				request = pbx.Expect("REGISTER")
			}
			pbx.Reply(request, "401 Unauthorized", "", digestChallenge)
			proof := pbx.Expect("REGISTER")
			l.has(proof.Text, `username="`+id+`"`, "To: <sip:620@", "Contact: <sip:620@")
			pbx.Reply(proof, "200 OK", "")
			time.Sleep(time.Second)
		}
	})
}

func TestWrongPasswordIsNotRepeated(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		pbx := l.server(l.Clients, "udp")
		pbx.Registrar(func(m telephone.Message) { pbx.Reply(m, "401 Unauthorized", "", digestChallenge) })
		after := func(d time.Duration, want int) {
			t.Helper()
			time.Sleep(d)
			got := 0
			for _, m := range pbx.Received("REGISTER") {
				got += len(m.Headers("Authorization"))
			}
			if got != want {
				t.Fatalf("the password was sent %d times, want %d", got, want)
			}
		}
		trunk := fmt.Sprintf(extension, "inbound", pbx.Address(), "udp")
		path := "/telephony/trunk/" + l.create("trunk", "%s", trunk)
		after(2*time.Minute, 3)
		l.do(http.MethodPut, path, trunk, http.StatusOK)
		after(time.Minute, 4)
		l.do(http.MethodDelete, path, "", http.StatusNoContent)
		after(15*time.Second, 4)
	})
}

func TestCallGoesToTheAccountOfItsConnection(t *testing.T) {
	for _, transport := range []string{"tcp", "udp"} {
		simulate(t, 1, nil, func(l lab) {
			pbx, registrations := l.server(l.Clients, transport), map[string]telephone.Message{}
			for _, name := range []string{"first", "second"} {
				trunk := l.create("trunk", account, pbx.Address(), name, `"transport":"`+transport+`"`)
				l.create("rule", `{"roomId":%q,"createRoom":true,"trunkIds":[%q]}`, name, trunk)
				registrations[name] = pbx.Expect("REGISTER")
			}
			time.Sleep(time.Second)
			for name, registration := range registrations {
				number := fmt.Sprint("+1555010", len(name))
				pbx.Invite(registration, number, "+15550199", offer)
				if transport == "udp" {
					l.logs("a call matches several registered trunks")
					name = "first"
				}
				testkit.Within(l, 5*time.Second, "the caller is in the room "+name, func() bool {
					_, room, _ := l.Nodes[0].Do(http.MethodGet, "/room/"+name, "")
					return strings.Contains(room, number)
				})
			}
		})
	}
}

func TestFailedHangUpNamesTheCertificate(t *testing.T) {
	cert, key := selfSigned(t)
	simulate(t, 1, map[string]string{"FJ_SIP_TLS_PORT": "5061", "FJ_SIP_TLS_CERT_PATH": cert, "FJ_SIP_TLS_KEY_PATH": key}, func(l lab) {
		l.office()
		proxy, _ := l.secureServer(cert, key)
		conn := tls.Client(l.connect("tcp", "10.77.0.1:5061"), &tls.Config{InsecureSkipVerify: true}) // the certificate is from the real clock's time
		caller := telephone.NewCallerOn(l, conn, "sip:7@carrier.example", "100")
		caller.Request("INVITE", offer, "Record-Route: <sip:"+proxy.Address()+";transport=tls;lr>")
		call := l.inRooms(1)[0]
		caller.Close()
		time.Sleep(time.Second)
		l.do(http.MethodDelete, "/telephony/call/"+call.ID, "", http.StatusNoContent)
		l.logs("certificate.*did not confirm the end of a call")
	})
}
