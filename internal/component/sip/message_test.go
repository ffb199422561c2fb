package sip

import (
	"bufio"
	"bytes"
	"strings"
	"testing"
	"testing/iotest"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/emiago/sipgo/sip"
	"github.com/icholy/digest"
)

const sampleHead = "INVITE sip:a@b SIP/2.0\r\nv: SIP/2.0/TCP h;rport;branch=z9hG4bK1\r\nf: <sip:c@d>;tag=1\r\nt: <sip:a@b>\r\ni: x\r\nCSeq: 1 INVITE\r\n"

func TestStreamFraming(t *testing.T) {
	first := sampleHead + "L : 6\r\n\r\nv=\r\n\r\n"
	r := bufio.NewReader(iotest.OneByteReader(strings.NewReader(first + sampleHead + "\r\n" + sampleHead + "Content-Length: 99999999\r\n\r\n")))
	for _, want := range []string{first, sampleHead + "\r\n", ""} {
		if got, err := readMessage(r); string(got) != want || (err != nil) != (want == "") {
			t.Errorf("%q, %v", got, err)
		}
	}
}

func TestMultipartSDP(t *testing.T) {
	m := parseMessage([]byte(sampleHead + "c: multipart/mixed;boundary=b\r\n\r\n--b\r\nContent-Type: application/isup\r\n\r\nx\r\n" +
		"--b\r\nContent-Type: application/sdp\r\n\r\nm=audio 4000 RTP/AVP 96\nc=IN IP4 192.0.2.1\na=rtpmap:96 PCMU/8000/1\na=rtcp:9 IN IP4 192.0.2.2\r\n--b--\r\n"))
	if d, err := parseDescription(sdpOf(m), Plain); err != nil || d.payloadType != 96 || !d.mulaw || d.rtcp.String() != "192.0.2.2:9" {
		t.Errorf("%+v, %v", d, err)
	}
}

// FuzzMessage: every request that is accepted can be answered.
func FuzzMessage(f *testing.F) {
	f.Add([]byte(sampleHead + "x: 90;refresher=uac\r\nl: 3\r\n\r\nv=0"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if framed, _ := readMessage(bufio.NewReader(bytes.NewReader(data))); len(framed) > 2*maxStreamPart {
			t.Errorf("a message of %d bytes", len(framed))
		}
		if m, ok := parseMessage(data).(*sip.Request); ok {
			sdpOf(m)
			intervalTooSmall(m)
			if response := encodeResponse(m, statusOutsideCall(m), nil); !bytes.HasSuffix(response, []byte("Content-Length: 0\r\n\r\n")) {
				t.Errorf("%q", response)
			}
		}
	})
}

// FuzzRegistrarResponse: no response causes a wait outside the limits, or a flood of renewals.
func FuzzRegistrarResponse(f *testing.F) {
	const head = "v: SIP/2.0/UDP h;rport=4000;received=192.0.2.1;branch=z9hG4bK1\r\nf: <sip:a@b>;tag=1\r\nt: <sip:a@b>\r\ni: x\r\nCSeq: 1 REGISTER\r\n"
	f.Add([]byte("SIP/2.0 200 OK\r\n" + head + "Expires: 60\r\nContact: <sip:a@10.0.0.1>;expires=30, <sip:a@c>;expires=99999999999999999999\r\n\r\n"))
	f.Add([]byte("SIP/2.0 401 Unauthorized\r\n" + head + "WWW-Authenticate: Digest realm=\"r\", nonce=\"n\", qop=\"auth-int, auth\", stale=true\r\n\r\n"))
	f.Add([]byte("SIP/2.0 423 Interval Too Brief\r\n" + head + "Min-Expires: 3600\r\n\r\n"))
	f.Add([]byte("SIP/2.0 503 Unavailable\r\n" + head + "Retry-After: 300 (maintenance);duration=60\r\n\r\n"))

	f.Fuzz(func(t *testing.T, data []byte) {
		response, ok := parseMessage(data).(*sip.Response)
		if !ok {
			return
		}

		r := registration{contact: "<sip:a@10.0.0.1>", expiry: registerExpiry}
		if granted := r.granted(response); granted < 2*time.Second {
			t.Errorf("an expiry of %v", granted)
		}
		if wait := retryAfter(response); wait < 0 || wait > maxRetryAfter {
			t.Errorf("a wait of %v", wait)
		}
		if least, _ := secondsIn(response, "Min-Expires"); least < 0 {
			t.Errorf("a least expiry of %v", least)
		}
		_, _ = observedAddress(response.Via())
		statusLine(response)

		request := transaction{challenges: map[string]*digest.Challenge{}}
		request.learnChallenges(response)
		if len(request.challenges) > maxChallenges {
			t.Errorf("%d challenges", len(request.challenges))
		}
		for _, challenge := range request.challenges {
			_, _ = digest.Digest(challenge, digest.Options{Method: "REGISTER", URI: "sip:b", Username: "a", Password: "p", Count: 1})
		}
	})
}

// FuzzPhoneSDP: an accepted offer has an address, and its answer has the same codec.
func FuzzPhoneSDP(f *testing.F) {
	f.Add([]byte(phoneSDP(4000, "0 97", "a=rtpmap:97 telephone-event/8000")))
	f.Add([]byte(secureSDP(4000, firstKey+"|2^31|1:4 WSH=64")))
	f.Add([]byte("v=0\r\no=- 1 1 IN IP4 a\r\ns=-\r\nt=0 0\r\nm=video 0 RTP/AVP 8\r\nm=audio 9/2 RTP/AVP 101 0\r\nc=IN IP4 192.0.2.1/127\r\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		offer, err := parseDescription(text, AllowEncryption)
		if err != nil {
			return
		}
		n := newNegotiation("192.0.2.1", 4000)
		answer, err := parseDescription(n.answer(offer), AllowEncryption)
		if err != nil || !offer.rtp.IsValid() || offer.rtp.Port() == 0 || answer.payloadType != offer.payloadType || answer.mulaw != offer.mulaw || answer.tag != offer.tag {
			t.Errorf("%+v is answered with %+v: %v", offer, answer, err)
		}
	})
}

func FuzzHeaders(f *testing.F) {
	f.Add([]byte(sampleHead + "X-A: b\x00\xff\r\nX-A: c\r\nProxy-Authorization: d\r\n\r\nSignal=11"))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, ok := parseMessage(data).(*sip.Request)
		if !ok {
			return
		}
		for name, value := range readHeaders(m.Headers()) {
			if strings.Contains(name, "authorization") && reserved.MatchString(name) || !utf8.ValidString(value) || strings.ContainsFunc(value, unicode.IsControl) {
				t.Errorf("%q: %q", name, value)
			}
		}
		isWithheld(m.From().Address)
		new(keys).receiveInfo(m)
	})
}

func TestKeysInInfo(t *testing.T) {
	for text, want := range map[string]string{
		"application/dtmf-relay\r\n\r\nSignal=5\r\nDuration=100": "5", "application/dtmf-relay\r\n\r\nSignal= 11\r\n": "#", "application/dtmf-relay\r\n\r\nsignal=a": "A",
		"application/dtmf\r\n\r\n10\r\n": "*", "application/dtmf\r\n\r\n#": "#", "application/dtmf-relay\r\n\r\nSignal=16": "", "text/plain\r\n\r\n5": "",
	} {
		k, got := keys{pressed: make(chan byte, 1)}, ""
		k.receiveInfo(parseMessage([]byte(sampleHead + "Content-Type: " + text)))
		if len(k.pressed) > 0 {
			got = string(<-k.pressed)
		}
		if got != want {
			t.Errorf("%q gives %q", text, got)
		}
	}
}
