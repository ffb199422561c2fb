// Package telephone is a SIP provider and a phone that tests script message by message. It shares
// no SIP code with the server. To have a room call a phone:
//
//	provider, phone := telephone.NewProvider(t), telephone.NewPhone(t)
//	// Add a sip component with provider.Options(), and POST its call route.
//	provider.Answer(phone)
//	// phone.Heard() and phone.Tone(hertz) have the room's audio.
package telephone

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// Provider is a registrar and a callee. It accepts every REGISTER unless Registrar says otherwise,
// and keeps all messages for Expect. It also works in a synctest bubble, on a simulated socket.
type Provider struct {
	// Timeout limits each wait for a message.
	Timeout time.Duration

	t         testing.TB
	group     *run.Group
	address   string
	transport string

	mu        sync.Mutex
	received  []Message
	taken     map[string]bool // by text, so that Expect skips retransmissions
	arrived   chan struct{}   // closed when a message arrives
	registrar func(Message)
	sequence  int
}

// NewProvider listens on a UDP port of the loopback interface.
func NewProvider(t testing.TB) *Provider {
	t.Helper()
	conn, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ServePackets(t, conn)
}

func newProvider(t testing.TB, address net.Addr, transport string) *Provider {
	p := &Provider{
		Timeout: 2 * time.Minute, t: t, group: newGroup(t), address: address.String(), transport: transport,
		taken: map[string]bool{}, arrived: make(chan struct{}),
	}
	p.registrar = func(m Message) { p.Reply(m, "200 OK", "") }
	return p
}

func newGroup(t testing.TB) *run.Group {
	group := run.NewGroup(context.Background(), "telephone", nil)
	t.Cleanup(func() { _ = group.StopAndWait(context.Background()) })
	return group
}

// ServePackets serves a datagram socket, and closes it when the test ends.
func ServePackets(t testing.TB, conn net.PacketConn) *Provider {
	p := newProvider(t, conn.LocalAddr(), "UDP")
	context.AfterFunc(p.group.Context(), func() { _ = conn.Close() })
	p.group.Go("read", func(context.Context) error {
		buffer := make([]byte, 65535)
		for {
			n, from, err := conn.ReadFrom(buffer)
			if err != nil {
				return nil
			}
			p.receive(parse(string(buffer[:n]), func(text string) { _, _ = conn.WriteTo([]byte(text), from) }))
		}
	})
	return p
}

// ServeStreams serves a listener whose transport is "TCP" or "TLS", and closes it when the test ends.
func ServeStreams(t testing.TB, listener net.Listener, transport string) *Provider {
	p := newProvider(t, listener.Addr(), transport)
	context.AfterFunc(p.group.Context(), func() { _ = listener.Close() })
	p.group.Go("accept", func(ctx context.Context) error {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return nil
			}
			context.AfterFunc(ctx, func() { _ = conn.Close() })
			p.group.Go("read", func(context.Context) error {
				for r := bufio.NewReader(conn); ; {
					text, err := readMessage(r)
					if err != nil {
						return nil
					}
					p.receive(parse(text, func(text string) { _, _ = conn.Write([]byte(text)) }))
				}
			})
		}
	})
	return p
}

func (p *Provider) receive(m Message) {
	p.mu.Lock()
	p.received = append(p.received, m)
	close(p.arrived)
	p.arrived = make(chan struct{})
	registrar := p.registrar
	p.mu.Unlock()
	if registrar != nil && strings.HasPrefix(m.First, "REGISTER ") {
		registrar(m)
	}
}

// Address is the provider's host and port.
func (p *Provider) Address() string { return p.address }

// Options are those of a SIP component with the account "alice" at this provider.
func (p *Provider) Options() map[string]any {
	return map[string]any{"registrarCredentials": map[string]any{"address": p.address, "username": "alice", "password": "secret"}}
}

// Registrar sets the handler of REGISTER requests. With nil the test responds to them itself.
func (p *Provider) Registrar(handle func(Message)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.registrar = handle
}

// Received returns all messages whose first line has a prefix, retransmissions included.
func (p *Provider) Received(prefix string) []Message {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.received), func(m Message) bool { return !strings.HasPrefix(m.First, prefix) })
}

// Expect waits for the oldest message with a prefix that it has not returned yet.
func (p *Provider) Expect(prefix string) Message {
	p.t.Helper()
	return p.await(prefix, func(m Message) bool { return strings.HasPrefix(m.First, prefix) })
}

func (p *Provider) await(what string, matches func(Message) bool) Message {
	p.t.Helper()
	timeout := time.After(p.Timeout)
	for {
		p.mu.Lock()
		received, arrived := p.received, p.arrived
		i := slices.IndexFunc(received, func(m Message) bool { return !p.taken[m.Text] && matches(m) })
		if i >= 0 {
			p.taken[received[i].Text] = true
		}
		p.mu.Unlock()
		if i >= 0 {
			return received[i]
		}
		select {
		case <-arrived:
		case <-timeout:
			var lines []string
			for _, m := range received {
				lines = append(lines, m.First)
			}
			p.t.Fatalf("the provider got no %s within %s, only:\n%s", what, p.Timeout, strings.Join(slices.Compact(lines), "\n"))
		}
	}
}

// send leaves out a default header if headers has one of that name.
func (p *Provider) send(to Message, first string, defaults, headers []string, body string) {
	defaults = append(defaults, fmt.Sprintf("Contact: <sip:callee@%s;transport=%s>", p.address, strings.ToLower(p.transport)))
	if body != "" {
		defaults = append(defaults, "Content-Type: application/sdp")
	}
	defaults = slices.DeleteFunc(defaults, func(line string) bool {
		name, _, _ := strings.Cut(line, ":")
		return slices.ContainsFunc(headers, func(h string) bool { return strings.HasPrefix(h, name+":") })
	})
	lines := slices.Concat([]string{first}, defaults, headers, []string{fmt.Sprint("Content-Length: ", len(body)), "", body})
	to.back(strings.Join(lines, "\r\n"))
}

// Reply responds to a request with a status such as "200 OK". The headers replace those that it
// would write.
func (p *Provider) Reply(request Message, status, sdp string, headers ...string) {
	to := request.Header("To")
	if !strings.Contains(to, ";tag=") {
		to += ";tag=callee"
	}
	defaults := []string{"To: " + to}
	for _, name := range []string{"Via", "From", "Call-ID", "CSeq"} {
		defaults = append(defaults, name+": "+request.Header(name))
	}
	p.send(request, "SIP/2.0 "+status, defaults, headers, sdp)
}

// Invite calls a number by the path of a REGISTER, and names neither the account nor its Contact.
func (p *Provider) Invite(register Message, from, to, sdp string) {
	p.send(register, "INVITE sip:"+to+"@"+p.address+" SIP/2.0", []string{
		fmt.Sprintf("Via: SIP/2.0/%s %s;branch=z9hG4bK%s", p.transport, p.address, rand.Text()), "Max-Forwards: 70",
		"From: <sip:" + from + "@" + p.address + ">;tag=caller", "To: <sip:" + to + "@" + p.address + ">", "Call-ID: " + rand.Text(), "CSeq: 1 INVITE",
	}, nil, sdp)
}

// Send sends a request in the dialog of an INVITE, and returns its CSeq. An ACK gets the number of
// the previous request.
func (p *Provider) Send(invite Message, method, sdp string, headers ...string) (cseq string) {
	p.mu.Lock()
	if method != "ACK" {
		p.sequence++
	}
	cseq = fmt.Sprint(p.sequence, " ", method)
	p.mu.Unlock()
	from := invite.Header("To")
	if !strings.Contains(from, ";tag=") {
		from += ";tag=callee"
	}
	target, _, _ := strings.Cut(strings.TrimPrefix(invite.Header("Contact"), "<"), ">")
	p.send(invite, method+" "+target+" SIP/2.0", []string{
		fmt.Sprintf("Via: SIP/2.0/%s %s;branch=z9hG4bK%s", p.transport, p.address, rand.Text()), "Max-Forwards: 70",
		"From: " + from, "To: " + invite.Header("From"), "Call-ID: " + invite.Header("Call-ID"), "CSeq: " + cseq,
	}, headers, sdp)
	return cmp.Or(Message{Text: strings.Join(headers, "\r\n")}.Header("CSeq"), cseq)
}

// Response waits for the final response to the request with a CSeq.
func (p *Provider) Response(cseq string) Message {
	p.t.Helper()
	return p.await("response to "+cseq, func(m Message) bool { return m.Status() >= 200 && m.Header("CSeq") == cseq })
}

// Request sends a request in the dialog of an INVITE, and returns the final response. It
// acknowledges the response to a re-INVITE.
func (p *Provider) Request(invite Message, method, sdp string, headers ...string) Message {
	p.t.Helper()
	response := p.Response(p.Send(invite, method, sdp, headers...))
	switch {
	case method != "INVITE":
	case response.Status() < 300:
		p.Send(invite, "ACK", "")
	default:
		p.Send(invite, "ACK", "", "Via: "+response.Header("Via"))
	}
	return response
}

// Answer waits for an INVITE, answers it with a phone, and returns it once that is acknowledged.
// The phone sends silence until Play sets a tone.
func (p *Provider) Answer(phone *Phone, headers ...string) Message {
	p.t.Helper()
	invite := p.Expect("INVITE")
	p.Reply(invite, "200 OK", phone.SDP(), headers...)
	p.Expect("ACK")
	phone.Talk(invite.Audio())
	return invite
}
