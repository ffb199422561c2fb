package mixed

// The lab for MoveParticipant, whose phones each play a tone of their own.

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

// phoneLab has a trunk in each direction, and receives the webhooks about participants.
type phoneLab struct {
	*serviceLab
	provider *telephone.Provider
	outbound string // the id of a trunk
	phones   []*tonePhone

	hooksMu sync.Mutex
	hooks   map[string][]string // by identity
}

type tonePhone struct {
	*telephone.Phone
	identity string
	room     string // in which it must be; "": it has hung up
	pitch    float64
	caller   *telephone.Caller // of an incoming call
	invite   telephone.Message // of an outgoing call
}

func withPhones(t *testing.T, nodes int, mode string, env map[string]string, test func(*phoneLab)) {
	t.Helper()
	simlab.Simulate(t, func(t *testing.T) {
		l := &phoneLab{serviceLab: newServiceLab(t, nodes, mode, env), hooks: map[string][]string{}}
		listener, err := l.Clients.Listen("tcp", l.Clients.Addr()+":0")
		if err != nil {
			t.Fatal(err)
		}
		backend := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(l.takeWebhook)}}
		backend.Start()
		t.Cleanup(backend.Close)

		for _, n := range l.Nodes {
			n.Env["FJ_SIP_DIAL_IN"], n.Env["FJ_REGION"], n.Env["FJ_LIVEKIT_WEBHOOK_URL"] = "true", n.Name, backend.URL
		}
		l.launch(l.Nodes...)

		socket, err := l.Clients.Simulated.NewProcess().ListenUDP(netip.MustParseAddrPort(l.Clients.Addr() + ":5070"))
		if err != nil {
			t.Fatal(err)
		}
		l.provider = telephone.ServePackets(t, socket)
		l.addPhoneRecord("trunk", fmt.Sprintf(`{"direction":"inbound","allowedAddresses":[%q]}`, l.Clients.Addr()))
		l.outbound = l.addPhoneRecord("trunk", fmt.Sprintf(`{"direction":"outbound","numbers":["1"],"address":%q}`, l.provider.Address()))
		test(l)
	})
}

func (l *phoneLab) takeWebhook(_ http.ResponseWriter, r *http.Request) {
	var e struct {
		Event       string
		Room        struct{ Name string }
		Participant struct{ Identity, DisconnectReason string }
	}
	if err := json.NewDecoder(r.Body).Decode(&e); err != nil {
		l.t.Error(err)
	}

	l.hooksMu.Lock()
	defer l.hooksMu.Unlock()
	text := strings.TrimSpace(e.Room.Name + " " + e.Event + " " + e.Participant.DisconnectReason)
	l.hooks[e.Participant.Identity] = append(l.hooks[e.Participant.Identity], text)
}

// expectHooks compares those about a phone in one room so far.
func (l *phoneLab) expectHooks(p *tonePhone, room string, want ...string) {
	l.t.Helper()
	time.Sleep(2 * time.Second)
	l.hooksMu.Lock()
	defer l.hooksMu.Unlock()

	var got []string
	for _, text := range l.hooks[p.identity] {
		if event, found := strings.CutPrefix(text, room+" "); found {
			got = append(got, event)
		}
	}
	if !slices.Equal(got, want) {
		l.t.Errorf("the webhooks about %s in %s are %q, want %q", p.identity, room, got, want)
	}
}

func (l *phoneLab) node(i int) *spanlab.Node { return l.Nodes[i%len(l.Nodes)] }

// addRoom places a room on a node. Phones reach it by dialing its name.
func (l *phoneLab) addRoom(name string, node int, fields string) {
	l.t.Helper()
	n := l.node(node)
	if r := n.MustPostRoom(l.t, fmt.Sprintf(`{"roomId":%q,"region":%q%s}`, name, n.Name, fields)); r.ID != name {
		l.t.Fatalf("the room %s has the id %s", name, r.ID)
	}
	l.addPhoneRecord("rule", fmt.Sprintf(`{"roomId":%q,"numbers":[%[1]q]}`, name))
}

func (l *phoneLab) newPhone(identity, room string) *tonePhone {
	p := &tonePhone{identity: identity, room: room, pitch: float64(400 + 250*len(l.phones))}
	p.Phone = telephone.NewPhoneOn(l.t, l.Clients.Addresses[0], l.Clients.Simulated.NewProcess().ListenUDP)
	p.Play(int(p.pitch))
	l.phones = append(l.phones, p)
	return p
}

func (l *phoneLab) dialIn(node int, number, room string) *tonePhone {
	l.t.Helper()
	conn, err := l.Clients.Dial(l.t.Context(), "udp", l.node(node).Host.Addr()+":5060")
	if err != nil {
		l.t.Fatal(err)
	}

	p := l.newPhone("sip_"+number, room)
	p.caller = telephone.NewCallerOn(l.t, conn, "sip:"+number+"@"+l.Clients.Addr(), room)
	if status := p.caller.Call(p.Phone); status != http.StatusOK {
		l.t.Fatalf("the call of %s gets %d", number, status)
	}
	return p
}

// ring returns before the answer.
func (l *phoneLab) ring(node int, identity, room string) *tonePhone {
	l.t.Helper()
	l.node(node).Request(http.MethodPost, "/telephony/call", fmt.Sprintf(`{"trunkId":%q,"phoneNumber":"2","roomId":%q,"identity":%q}`, l.outbound, room, identity), nil)
	return l.newPhone(identity, room)
}

func (l *phoneLab) dialOut(node int, identity, room string) *tonePhone {
	l.t.Helper()
	p := l.ring(node, identity, room)
	p.invite = l.provider.Answer(p.Phone)
	return p
}

func (l *phoneLab) backend(node int, room, destination string) *testkit.Fjord {
	grants := fmt.Sprintf(`{"iss":"key","exp":4e9,"sip":{"call":true,"admin":true},"video":{"roomCreate":true,"roomAdmin":true,"room":%q,"destinationRoom":%q}}`, room, destination)
	return l.node(node).As(testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`, grants))
}

// about calls a method of RoomService for a phone in its room.
func (l *phoneLab) about(node int, p *tonePhone, method, fields string, want int, parts ...string) string {
	l.t.Helper()
	body := fmt.Sprintf(`{"room":%q,"identity":%q%s}`, p.room, p.identity, fields)
	return l.expect(l.backend(node, p.room, ""), liveKitRequest("RoomService/"+method, body), want, parts...)
}

func moveRequest(p *tonePhone, to string) apiRequest {
	return liveKitRequest("RoomService/MoveParticipant", fmt.Sprintf(`{"room":%q,"identity":%q,"destinationRoom":%q}`, p.room, p.identity, to))
}

func (l *phoneLab) move(node int, p *tonePhone, to string, want int, parts ...string) {
	l.t.Helper()
	l.expect(l.backend(node, p.room, to), moveRequest(p, to), want, parts...)
	if want == http.StatusOK {
		p.room = to
	}
}

// wrongAudio listens for 100 ms. It describes the first phone that does not hear exactly the others in its room.
func (l *phoneLab) wrongAudio(muted ...*tonePhone) string {
	from := map[*tonePhone]int{}
	for _, p := range l.phones {
		from[p] = len(p.Heard())
	}
	time.Sleep(100 * time.Millisecond)

	for _, listener := range l.phones {
		pcm := listener.Heard()[from[listener]:]
		for _, speaker := range l.phones {
			want := speaker != listener && speaker.room == listener.room && listener.room != "" && !slices.Contains(muted, speaker)
			if share := loudShare(pcm, speaker.pitch); (want && share < 0.1) || (!want && share > 0.02) {
				return fmt.Sprintf("%s in %q has %.2f of its audio from %s in %q", listener.identity, listener.room, share, speaker.identity, speaker.room)
			}
		}
	}
	return ""
}

// loudShare does not count the noise of a silent room.
func loudShare(pcm []int16, pitch float64) float64 {
	if len(pcm) == 0 || slices.Max(pcm) < 500 {
		return 0
	}
	return telephone.Share(pcm, pitch)
}

// expectAudio returns the time at which the first 100 ms without a fault have begun.
func (l *phoneLab) expectAudio(muted ...*tonePhone) time.Time {
	l.t.Helper()
	for limit := time.Now().Add(3 * time.Second); ; {
		began, wrong := time.Now(), l.wrongAudio(muted...)
		if wrong == "" {
			return began
		} else if began.After(limit) {
			l.t.Fatal(wrong)
		}
	}
}

// expectOneStream checks that a phone's RTP has no new source, no gap in its numbers, and no step back in time.
func (l *phoneLab) expectOneStream(p *tonePhone) {
	l.t.Helper()
	packets := p.Packets()
	for i, packet := range packets[1:] {
		before := packets[i]
		step := int32(packet.Timestamp - before.Timestamp)
		if packet.SSRC != before.SSRC || packet.SequenceNumber != before.SequenceNumber+1 || step <= 0 || step > telephone.Rate/10 {
			l.t.Fatalf("%s gets %v after %v", p.identity, packet.Header, before.Header)
		}
	}
}
