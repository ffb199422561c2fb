package telephony_test

import (
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

// warns waits until every node lists the same problem of a registration, or none if want is empty, and returns it.
func (l lab) warns(limit time.Duration, want string) (found string) {
	l.Helper()
	for _, n := range l.Nodes {
		testkit.Within(l, limit, n.Name+" lists the problem '"+want+"'", func() bool {
			time.Sleep(time.Second) // a view costs real time
			var view overview.View
			n.Request(http.MethodGet, "/cluster/view", "", &view)
			found = ""
			for _, p := range view.Problems {
				if p.Kind == overview.KindRegistration {
					found += p.Severity + " on " + p.Node + ": " + p.Text + " " + p.Fix + "\n"
				}
			}
			return found == want || want != "" && strings.Contains(found, want) && strings.Count(found, "\n") == 1
		})
	}
	return found
}

func TestFailingRegistrationIsAProblemOnAllNodes(t *testing.T) {
	simulate(t, 2, nil, func(l lab) {
		pbx := l.server(l.Clients, "udp")
		responds := func(status string, headers ...string) {
			pbx.Registrar(func(m telephone.Message) { pbx.Reply(m, status, "", headers...) })
		}
		responds("401 Unauthorized", `WWW-Authenticate: Digest realm="pbx", nonce="n"`)
		time.Sleep(5 * time.Second)
		trunk := l.create("trunk", extension, "inbound", pbx.Address(), "udp")
		l.has(l.warns(15*time.Second, "401 Unauthorized"), "warning on "+l.Nodes[0].Name, "620@"+pbx.Address(), "username and password", "!secret")
		responds("500 Out\x1b[2Jof order")
		l.has(l.warns(time.Minute, "500 Out"), "registrar's log", "!\x1b")
		responds("200 OK")
		l.warns(time.Minute, "")
		pbx.Registrar(nil)
		l.has(l.warns(2*time.Minute, "no response"), "firewall")
		l.do(http.MethodDelete, "/telephony/trunk/"+trunk, "", http.StatusNoContent)
		l.warns(15*time.Second, "")
	})
}

func TestRegistrationWithoutItsPortIsAProblem(t *testing.T) {
	simulate(t, 1, map[string]string{"FJ_SIP_DIAL_IN": "false"}, func(l lab) {
		other, err := l.Nodes[0].Host.Simulated.NewProcess().ListenUDP(netip.MustParseAddrPort("0.0.0.0:5060"))
		if err != nil {
			t.Fatal(err)
		}
		l.create("trunk", extension, "outbound", l.server(l.Clients, "udp").Address(), "udp")
		l.has(l.warns(20*time.Second, "SIP port 5060"), "already in use")
		_ = other.Close()
		l.warns(15*time.Second, "")
	})
}
