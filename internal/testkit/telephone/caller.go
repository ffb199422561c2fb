package telephone

import (
	"bufio"
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"
)

// Caller makes one call to a server.
type Caller struct {
	// Target replaces the Request-URI, as in a forwarded call.
	Target string
	// SentBy is its address in Via, and Contact that in Contact. Both are the socket's by default.
	SentBy, Contact string

	t            testing.TB
	conn         net.Conn
	stream       *bufio.Reader // nil for UDP
	transport    string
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

// NewCallerOn is NewCaller for a connected socket of any transport, which may be simulated. from is a URI.
func NewCallerOn(t testing.TB, conn net.Conn, from, to string) *Caller {
	t.Cleanup(func() { _ = conn.Close() })
	c := &Caller{t: t, transport: conn.LocalAddr().Network(), SentBy: conn.LocalAddr().String(), conn: conn, id: rand.Text(), from: "<" + from + ">;tag=caller", to: fmt.Sprintf("<sip:%s@%s>", to, conn.RemoteAddr())}
	if _, secure := conn.(*tls.Conn); secure {
		c.transport = "tls"
	}
	if c.transport != "udp" {
		c.stream = bufio.NewReader(conn)
	}
	return c
}

// Send sends a request. ACK and CANCEL belong to the previous one.
func (c *Caller) Send(method, body string, headers ...string) {
	if method != "ACK" && method != "CANCEL" {
		c.sequence++
	}
	target, _, _ := strings.Cut(c.to[1:], ">")
	_, _ = fmt.Fprintf(c.conn, "%s %s SIP/2.0\r\nVia: SIP/2.0/%[11]s %[3]s;rport;branch=z9hG4bK%s%d\r\nFrom: %s\r\nTo: %s\r\nCall-ID: %[4]s\r\nCSeq: %[5]d %[1]s\r\n"+
		"Contact: <sip:%[12]s>\r\n%[8]sContent-Length: %[9]d\r\n\r\n%[10]s",
		method, cmp.Or(c.Target, target), c.SentBy, c.id, c.sequence, c.from, c.to, strings.Join(append(headers, ""), "\r\n"), len(body), body,
		strings.ToUpper(c.transport), cmp.Or(c.Contact, c.SentBy+";transport="+c.transport))
}

// Await returns the next message that matches.
func (c *Caller) Await(matches func(Message) bool) Message {
	c.t.Helper()
	_ = c.conn.SetReadDeadline(time.Now().Add(30 * time.Second))
	for {
		text, err := c.read()
		if err != nil {
			c.t.Fatalf("the caller's message has not arrived: %v", err)
		}
		if m := parse(text, func(text string) { _, _ = c.conn.Write([]byte(text)) }); matches(m) {
			return m
		}
	}
}

func (c *Caller) read() (string, error) {
	if c.stream != nil {
		return readMessage(c.stream)
	}
	buffer := make([]byte, 4096)
	n, err := c.conn.Read(buffer)
	return string(buffer[:n]), err
}

// Close closes its socket, without a BYE.
func (c *Caller) Close() { _ = c.conn.Close() }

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
