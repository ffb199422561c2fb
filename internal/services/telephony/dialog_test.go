package telephony_test

import (
	"errors"
	"io"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

const firstNode = "10.77.0.1:5060"

func TestRequestsOfAnIncomingCallFollowPermittedRoutes(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		host := l.AddClients(20)
		l.create("rule", `{"roomId":"office","createRoom":true}`)
		l.create("trunk", `{"direction":"inbound","numbers":["100"],"allowedAddresses":[%q,%q]}`, l.Clients.Addr(), host.Addr())
		l.create("trunk", `{"direction":"inbound","numbers":["200"],"allowedAddresses":["0.0.0.0/0"]}`)
		l.create("trunk", `{"direction":"inbound","numbers":["300"],"allowedAddresses":["0.0.0.0/0"]}`)
		for _, transport := range []string{"udp", "tcp"} {
			other := l.server(host, transport)
			address := other.Address() + ";transport=" + transport
			for _, number := range []string{"100", "200", "300"} {
				for _, way := range []string{"route", "contact", "new contact"} {
					c := telephone.NewCallerOn(t, l.connect(transport, firstNode), "sip:7@carrier.example", number)
					if way == "route" {
						c.Request("INVITE", offer, "Record-Route: <sip:"+address+";lr>")
					} else if way == "new contact" {
						c.Request("INVITE", offer)
					}
					if way != "route" {
						c.Contact = address
						c.Request("INVITE", offer)
					}
					l.do(http.MethodDelete, "/telephony/call/"+l.inRooms(1)[0].ID, "", http.StatusNoContent)
					if number == "100" {
						other.Reply(other.Expect("BYE"), "200 OK", "")
					} else {
						c.AwaitBye()
					}
					l.inRooms(0)
				}
			}
			if got := len(other.Received("")); got != 3 {
				t.Errorf("over %s, the other host got %d requests, want those of its own trunk", transport, got)
			}
		}
	})
}

func TestCallerBehindANATIsReachedAtItsSource(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		l.office()
		c := l.caller(0, "7", "100")
		c.SentBy = l.Clients.Addr() + ":5999"
		c.Request("INVITE", offer)
		l.do(http.MethodDelete, "/telephony/call/"+l.inRooms(1)[0].ID, "", http.StatusNoContent)
		c.AwaitBye()
	})
}

func TestIncomingCallOutlivesItsConnection(t *testing.T) {
	for _, route := range [][]string{nil, {"Record-Route: <sip:10.77.0.9:5070;transport=tcp;lr>"}} {
		simulate(t, 1, nil, func(l lab) {
			l.office()
			proxy, c := l.server(l.Clients, "tcp"), telephone.NewCallerOn(t, l.connect("tcp", firstNode), "sip:7@carrier.example", "100")
			c.Contact = "7@192.168.0.7"
			if route == nil {
				c.SentBy = proxy.Address()
			}
			c.Request("INVITE", offer, append(route, "Session-Expires: 90;refresher=uas", "Allow: UPDATE")...)
			call := "/telephony/call/" + l.inRooms(1)[0].ID
			c.Close()
			update := proxy.Expect("UPDATE sip:7@192.168.0.7")
			l.has(update.Text, "Contact: <sip:"+firstNode+";transport=tcp>")
			proxy.Reply(update, "200 OK", "", "Contact: <sip:7@192.168.0.7>")
			l.do(http.MethodPost, call+"/transfer", `{"to":"sip:8@carrier.example"}`, http.StatusOK)
			proxy.Reply(proxy.Expect("REFER"), "603 Decline", "")
			l.do(http.MethodDelete, call, "", http.StatusNoContent)
			proxy.Expect("BYE")
		})
	}
}

func TestKeepAlives(t *testing.T) {
	simulate(t, 1, nil, func(l lab) {
		l.office()
		busy, probing, silent := l.connect("tcp", firstNode), l.connect("tcp", firstNode), l.connect("tcp", firstNode)
		telephone.NewCallerOn(l.T, busy, "sip:7@carrier.example", "100").Request("INVITE", offer)
		telephone.NewCallerOn(l.T, probing, "sip:7@carrier.example", "100").Request("OPTIONS", "")
		_ = busy.SetReadDeadline(time.Now().Add(40 * time.Second))
		if got, err := io.ReadAll(busy); string(got) != "\r\n\r\n" || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the connection of a call got %q, %v", got, err)
		}
		if got, err := io.ReadAll(silent); len(got) > 0 || err != nil {
			t.Errorf("the silent connection got %q, %v", got, err)
		}
		_, _ = probing.Write([]byte("\r\n\r\n"))
		_ = probing.SetReadDeadline(time.Now().Add(time.Second))
		if got, err := io.ReadAll(probing); string(got) != "\r\n" || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the ping got %q, %v", got, err)
		}
	})
}
