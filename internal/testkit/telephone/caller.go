package telephone

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"
)

// Caller makes one call to a server, over UDP.
type Caller struct {
	// Target replaces the Request-URI, as in a forwarded call.
	Target string

	t            testing.TB
	conn         net.Conn
	id, from, to string
	sequence     int
}

// NewCaller has a socket until the test ends.
func NewCaller(t testing.TB, server, from, to string) *Caller {
	t.Helper()
	conn, err := net.Dial("udp4", server)
	if err != nil {
		t.Fatal(err)
	}
	return NewCallerOn(t, conn, "sip:"+from+"@127.0.0.1", to)
}

// NewCallerOn is NewCaller for a connected datagram socket, which may be simulated. from is a URI.
func NewCallerOn(t testing.TB, conn net.Conn, from, to string) *Caller {
	t.Cleanup(func() { _ = conn.Close() })
	return &Caller{t: t, conn: conn, id: rand.Text(), from: "<" + from + ">;tag=caller", to: fmt.Sprintf("<sip:%s@%s>", to, conn.RemoteAddr())}
}

// Send sends a request. ACK and CANCEL belong to the previous one.
func (c *Caller) Send(method, body string, headers ...string) {
	if method != "ACK" && method != "CANCEL" {
		c.sequence++
	}
	target, _, _ := strings.Cut(c.to[1:], ">")
	_, _ = fmt.Fprintf(c.conn, "%s %s SIP/2.0\r\nVia: SIP/2.0/UDP %s;rport;branch=z9hG4bK%s%d\r\nFrom: %s\r\nTo: %s\r\nCall-ID: %[4]s\r\nCSeq: %[5]d %[1]s\r\n"+
		"Contact: <sip:%[3]s>\r\n%[8]sContent-Length: %[9]d\r\n\r\n%[10]s",
		method, cmp.Or(c.Target, target), c.conn.LocalAddr(), c.id, c.sequence, c.from, c.to, strings.Join(append(headers, ""), "\r\n"), len(body), body)
}

// Await returns the next message that matches.
func (c *Caller) Await(matches func(Message) bool) Message {
	c.t.Helper()
	_ = c.conn.SetReadDeadline(time.Now().Add(30 * time.Second))
	for buffer := make([]byte, 4096); ; {
		n, err := c.conn.Read(buffer)
		if err != nil {
			c.t.Fatalf("the caller's message has not arrived: %v", err)
		}
		if m := parse(string(buffer[:n]), nil); matches(m) {
			return m
		}
	}
}

// Request returns the final response, and acknowledges that to an INVITE.
func (c *Caller) Request(method, body string, headers ...string) Message {
	c.t.Helper()
	c.Send(method, body, headers...)
	return c.Final(method)
}

// Final is the part of Request that follows Send.
func (c *Caller) Final(method string) Message {
	c.t.Helper()
	response := c.Await(func(m Message) bool {
		return m.Status() >= 200 && m.Header("CSeq") == fmt.Sprint(c.sequence, " ", method)
	})
	if method == "INVITE" {
		c.to = response.Header("To")
		c.Send("ACK", "")
	}
	return response
}

// Call returns the final status. After an answer, the phone talks.
func (c *Caller) Call(phone *Phone) int {
	c.t.Helper()
	response := c.Request("INVITE", phone.SDP())
	if response.Status() == 200 {
		phone.Talk(response.Audio())
	}
	return response.Status()
}

// Press sends each key as an INFO request.
func (c *Caller) Press(keys string) {
	c.t.Helper()
	for _, key := range keys {
		c.Request("INFO", fmt.Sprintf("Signal=%c\r\nDuration=100\r\n", key), "Content-Type: application/dtmf-relay")
	}
}

// AwaitBye returns when the server has hung up.
func (c *Caller) AwaitBye() {
	c.t.Helper()
	c.Await(func(m Message) bool { return strings.HasPrefix(m.First, "BYE") })
}
