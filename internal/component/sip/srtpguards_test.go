package sip

import (
	"encoding/base64"
	"errors"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/base/machine"
)

var phoneAddress = netip.MustParseAddrPort("192.0.2.20:4000")

func keyOf(s *sealer) masterKey {
	secret, _ := base64.StdEncoding.DecodeString(s.inline)
	return masterKey{secret: string(secret)}
}

// encryptedLine returns a line, and the sealer of its phone.
func encryptedLine() (*line, *sealer) {
	l, phone := newLine(21000), newSealer()
	l.setRemote(remote{rtp: phoneAddress, rtcp: phoneAddress, eventType: typeEvent, sends: true, receives: true, key: keyOf(phone), sealer: newSealer()})
	return l, phone
}

// keyPress is an RTP event of a digit, which is also its sequence number. A nil sealer leaves it plain.
func keyPress(t *testing.T, s *sealer, ssrc uint32, digit uint16) []byte {
	t.Helper()
	header := rtp.Header{Version: 2, PayloadType: typeEvent, SSRC: ssrc, SequenceNumber: digit, Timestamp: uint32(digit) * frameSize}
	data, err := s.rtp(rtp.Packet{Header: header, Payload: []byte{byte(digit), 0, 0, 160}})
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// scriptedSocket delivers datagrams from the phone, and then closes. A nil datagram is a timeout.
type scriptedSocket struct {
	machine.UDPConn
	datagrams [][]byte
}

func (*scriptedSocket) SetReadDeadline(time.Time) error { return nil }

func (s *scriptedSocket) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	if len(s.datagrams) == 0 {
		return 0, netip.AddrPort{}, net.ErrClosed
	}
	data := s.datagrams[0]
	s.datagrams = s.datagrams[1:]
	if data == nil {
		return 0, netip.AddrPort{}, os.ErrDeadlineExceeded
	}
	return copy(b, data), phoneAddress, nil
}

func TestEncryptedLineTakesOnlyAuthenticatedRTP(t *testing.T) {
	l, phone := encryptedLine()
	l.keys.pressed = make(chan byte, 8)
	altered := keyPress(t, phone, 1, 3)
	altered[12]++
	l.rtp = &scriptedSocket{datagrams: [][]byte{
		nil, // ends the discarding of stale packets
		keyPress(t, nil, 1, 1), keyPress(t, newSealer(), 1, 2), altered, keyPress(t, phone, 1, 4),
	}}
	l.receive(&receiver{emit: func([]int16, uint32) {}})
	var pressed []byte
	for len(l.keys.pressed) > 0 {
		pressed = append(pressed, <-l.keys.pressed)
	}
	if string(pressed) != "4" {
		t.Errorf("the line took the digits %q, want only the authenticated 4", pressed)
	}
}

func TestReplayProtectionOutlastsAHold(t *testing.T) {
	l, phone := encryptedLine()
	packet := keyPress(t, phone, 1, 1)
	if l.open(packet) == nil {
		t.Fatal("the phone's packet is refused")
	}
	held := l.remote
	held.receives = false
	l.setRemote(held)
	if l.open(packet) != nil {
		t.Error("a replayed packet is accepted")
	}
}

func TestNewKeyReplacesThePreviousOne(t *testing.T) {
	l, previous := encryptedLine()
	next, rekeyed := newSealer(), l.remote
	rekeyed.key = keyOf(next)
	l.setRemote(rekeyed)
	if l.open(keyPress(t, previous, 1, 1)) != nil || l.open(keyPress(t, next, 1, 2)) == nil {
		t.Error("the line still uses the previous key")
	}
}

func TestEncryptedLineProtectsRTCP(t *testing.T) {
	l, phone := encryptedLine()
	plain, err := (&rtcp.ReceiverReport{SSRC: 1, Reports: []rtcp.ReceptionReport{{SSRC: 2}}}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	sealed, err := phone.rtcp(plain)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		what     string
		data     []byte
		accepted bool
	}{{"a plain report", plain, false}, {"the phone's report", sealed, true}, {"a replayed report", sealed, false}} {
		l.heard = time.Time{}
		l.onReport(c.data, phoneAddress, true)
		if got := !l.heard.IsZero(); got != c.accepted {
			t.Errorf("%s keeps the call alive: %t", c.what, got)
		}
	}
	own, _, err := l.nextReport(false)
	if err == nil {
		_, err = newOpener(keyOf(l.remote.sealer)).open(own)
	}
	if err != nil {
		t.Errorf("the phone cannot authenticate the line's report: %v", err)
	}
}

func TestOpenerIsBounded(t *testing.T) {
	phone := newSealer()
	o := newOpener(keyOf(phone))
	if _, err := o.open([]byte{0x80, 0, 0, 1}); err == nil {
		t.Error("a packet without a whole header is accepted")
	}
	for i := range uint16(maxSources) {
		if _, err := o.open(keyPress(t, phone, uint32(i), i)); err != nil {
			t.Fatalf("SSRC %d: %v", i, err)
		}
	}
	if _, err := o.open(keyPress(t, phone, maxSources, maxSources)); !errors.Is(err, errSources) {
		t.Errorf("a further SSRC gives %v", err)
	}
	if _, err := o.open(keyPress(t, phone, 0, maxSources+1)); err != nil {
		t.Errorf("a known SSRC gives %v", err)
	}
}

func TestRequiredEncryptionIgnoresPlainEarlyMedia(t *testing.T) {
	simulate(t, func(l *lab) {
		c, invite := l.callSecurely(RequireEncryption)
		l.Reply(invite, "183 Session Progress", phoneSDP(4000, "0"))
		if c.remote().receives {
			t.Error("the line sends plain audio")
		}
		l.Reply(invite, "200 OK", "") // would otherwise take the SDP of the early media
		c.reported("ringing, ended failed")
	})
}
