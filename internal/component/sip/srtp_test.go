package sip

import (
	"bytes"
	"context"
	"encoding/base64"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

const (
	firstKey  = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAB"
	secondKey = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAC"
)

func secureSDP(port int, key string, lines ...string) string {
	lines = append(lines, "a=crypto:1 AES_256_CM_HMAC_SHA1_80 inline:"+key, "a=crypto:7 "+suite+" inline:"+key)
	return strings.Replace(phoneSDP(port, "0", lines...), "RTP/AVP", "RTP/SAVP", 1)
}

func TestOffersByEncryption(t *testing.T) {
	optional := strings.Replace(secureSDP(4000, firstKey), "SAVP", "AVP", 1)
	for offer, want := range map[string]string{ // without encryption, with allow, and with require
		phoneSDP(4000, "0"): "plain plain refused", secureSDP(4000, firstKey): "refused SRTP SRTP", optional: "plain SRTP SRTP",
		secureSDP(4000, firstKey+"|2^31|1:1"): "refused SRTP SRTP", secureSDP(4000, firstKey+"|256:1"): "refused refused refused",
		secureSDP(4000, firstKey+" UNENCRYPTED_SRTP"): "refused refused refused", secureSDP(4000, firstKey[1:]): "refused refused refused",
	} {
		var got []string
		for _, e := range []Encryption{Plain, AllowEncryption, RequireEncryption} {
			switch d, err := parseDescription([]byte(offer), e); {
			case err != nil && !strings.Contains(err.Error(), "AAAA"):
				got = append(got, "refused")
			case d.tag == "7" && newOpener(d.key) != nil:
				got = append(got, "SRTP")
			default:
				got = append(got, "plain")
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s gives %v, want %s", offer, got, want)
		}
	}
}

// callSecurely is lab.call with an offer of SRTP.
func (l *lab) callSecurely(e Encryption) (*labCall, telephone.Message) {
	p := l.acquire()
	defer p.release()
	ctx, hangUp := context.WithCancel(l.Context())
	c := &labCall{lab: l, line: newLine(21000), hangUp: hangUp, states: make(chan component.CallStatus, 3)}
	signaling := p.newCall(ctx, "+15550100", "", c.line, func(s component.CallStatus) { c.states <- s })
	signaling.sdp.encryption = e
	signaling.sdp.offerSRTP(true)
	if err := signaling.begin("+15550100"); err != nil {
		l.Fatal(err)
	}
	return c, l.has(l.Expect("INVITE"), "RTP/SAVP", "a=crypto:1 "+suite)
}

// The phone keeps one context for each key, and its replay protection refuses an index that it has had.
func TestKeysOutlastHoldsAndNewOffers(t *testing.T) {
	simulate(t, func(l *lab) {
		c, invite := l.callSecurely(AllowEncryption)
		l.Reply(invite, "200 OK", secureSDP(4000, firstKey))
		phones, frame := map[masterKey]*opener{}, int64(0)
		hears := func(m telephone.Message, packets, keys int) {
			l.Helper()
			synctest.Wait()
			d, err := parseDescription([]byte(m.Body), RequireEncryption)
			if phones[d.key] == nil {
				phones[d.key] = newOpener(d.key)
			}
			if err != nil || len(phones) != keys {
				l.Fatalf("%d keys, want %d: %v", len(phones), keys, err)
			}
			for range packets {
				frame += frameSize
				datagrams, _, err := c.line.encode(make([]byte, 2*frameSize), frame)
				if err == nil {
					_, err = phones[d.key].open(datagrams[0])
				}
				if err != nil {
					l.Fatal(err)
				}
			}
		}
		c.line.sender.sequence = 65530
		hears(invite, 10, 1)
		hears(l.Request(invite, "INVITE", secureSDP(4000, firstKey, "a=sendonly")), 0, 1)
		hears(l.has(l.Request(invite, "INVITE", secureSDP(4000, secondKey)), "a=crypto:7 "), 10, 1)
		hears(l.Request(invite, "UPDATE", secureSDP(5000, firstKey)), 10, 2)
		l.has(l.Request(invite, "INVITE", phoneSDP(5000, "0")), "RTP/AVP", "!crypto")
		hears(l.Request(invite, "INVITE", secureSDP(5000, firstKey)), 10, 3)
		c.line.sender.sequence--
		if _, _, err := c.line.encode(make([]byte, 2*frameSize), frame); err == nil {
			t.Error("an index is used twice")
		}
	})
}

func TestFarEndWithoutSRTP(t *testing.T) {
	for _, status := range []string{"488 Not Acceptable Here", "400 Bad Request", "403 Forbidden", "480 Temporarily Unavailable", "500 Server Error", "503 Service Unavailable", "603 Decline"} {
		simulate(t, func(l *lab) {
			c, invite := l.callSecurely(AllowEncryption)
			l.Reply(invite, status, "")
			l.Reply(l.has(l.Expect("INVITE"), "RTP/AVP", "!crypto"), "200 OK", phoneSDP(4000, "0"))
			c.reported("answered")
		})
	}
	if mayRefuseSRTP(486, false) || mayRefuseSRTP(480, true) || mayRefuseSRTP(603, true) {
		t.Error("a person who is busy or has declined is called again")
	}
	for status, want := range map[string]string{"488 Not Acceptable Here": "ended rejected 488", "200 OK": "ended failed"} {
		simulate(t, func(l *lab) {
			c, invite := l.callSecurely(RequireEncryption)
			l.Reply(invite, status, phoneSDP(4000, "0"))
			c.reported(want)
			if c.remote().receives {
				t.Error("the line sends plain audio")
			}
		})
	}
}

func FuzzSRTP(f *testing.F) {
	f.Add("1 "+suite+" inline:"+firstKey+"|2^20|1:4", []byte{0x80, 201, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0})
	f.Add("1 "+suite+" inline:"+firstKey, append([]byte{0x80, 0, 0, 1, 0, 0, 0, 1, 0, 0, 0, 1}, make([]byte, 170)...))
	f.Fuzz(func(t *testing.T, line string, data []byte) {
		tag, key := chooseKey([]string{line})
		if tag == "" {
			return
		}
		o := newOpener(key)
		if _, err := o.open(data); err == nil || len(o.sources) > 0 {
			t.Error("a packet without authentication is accepted")
		}
		s := sealer{inline: base64.StdEncoding.EncodeToString([]byte(key.secret)), context: newContext([]byte(key.secret))}
		sealed, _ := s.rtp(rtp.Packet{Version: 2, Payload: data})
		if plain, err := o.open(sealed); key.mki == "" && (err != nil || !bytes.HasSuffix(plain, data)) {
			t.Errorf("a packet is lost: %v", err)
		}
	})
}

func TestAnswerWithPortZeroRefusesSRTP(t *testing.T) {
	for second, want := range map[int]string{4000: "answered", 0: "ended failed"} {
		simulate(t, func(l *lab) {
			c, invite := l.callSecurely(AllowEncryption)
			l.Reply(invite, "200 OK", secureSDP(0, firstKey))
			l.Expect("ACK")
			l.Reply(l.Expect("BYE"), "200 OK", "")
			again := l.has(l.Expect("INVITE"), "RTP/AVP", "!crypto", "!"+invite.Header("From"))
			c.reported("")
			l.Reply(again, "200 OK", phoneSDP(second, "0"))
			c.reported(want)
		})
	}
}

func TestOtherServersGetSRTPBeforeAPlainOffer(t *testing.T) {
	simulate(t, func(l *lab) {
		backup := l.provider("192.0.2.11:5060")
		l.srv["_sip._udp.pbx.example"] = []*net.SRV{{Target: "pbx.example", Port: 5060, Priority: 1}, {Target: "other.example", Port: 5060, Priority: 2}}
		c, invite := l.callSecurely(AllowEncryption)
		l.Reply(invite, "503 Service Unavailable", "")
		backup.Reply(l.has(backup.Expect("INVITE"), "RTP/SAVP"), "503 Service Unavailable", "")
		l.Reply(l.has(l.Expect("INVITE"), "RTP/AVP"), "503 Service Unavailable", "")
		backup.Reply(l.has(backup.Expect("INVITE"), "RTP/AVP"), "503 Service Unavailable", "")
		c.reported("ended rejected 503")
	})
}
