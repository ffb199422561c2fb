//go:build e2e

package components

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/mapper"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
	pb "github.com/fjord-media/fjord/proto"
)

type phoneCall struct{ room, id string }

func (c phoneCall) path(route string) string { return "/sip/" + c.room + "/" + c.id + "/" + route }

type callStatus struct {
	State, PhoneNumber, Reason, Detail string
	SIPStatus                          int
}

// roomWithTone creates a room in which a file plays 1000 Hz.
func (n *node) roomWithTone(config string) string {
	n.t.Helper()
	n.source("tone.ogg", "-f", "lavfi", "-i", "sine=frequency=1000:duration=10", "-c:a", "libopus")
	room := n.MustPostRoom(n.t, config).ID
	n.add(room, "file", map[string]any{"filePath": "tone.ogg", "loop": true})
	return room
}

// doInCluster is do for a room that another node may hold. While a node stalls, requests get 503
// and may still take effect, so after a retry it also accepts the status of a repetition.
func (n *node) doInCluster(method, path, body string, want int, repeated ...int) (text string) {
	n.t.Helper()
	accepted := []int{want}
	testkit.Within(n.t, limit, "a response to "+method+" "+path, func() bool {
		status, response, err := n.Do(method, path, body)
		if text = response; status == http.StatusServiceUnavailable {
			accepted = append(accepted, repeated...)
			return false
		}
		if err != nil || !slices.Contains(accepted, status) {
			n.t.Fatalf("%s %s %s: %d %s %v, want %d", method, path, body, status, text, err, want)
		}
		return true
	})
	return text
}

func (n *node) dial(room string, options map[string]any) phoneCall {
	n.t.Helper()
	body, _ := json.Marshal(map[string]any{"type": "sip", "options": options})
	var added struct{ Data component }
	if err := json.Unmarshal([]byte(n.doInCluster(http.MethodPost, "/room/"+room+"/component", string(body), http.StatusCreated)), &added); err != nil {
		n.t.Fatal(err)
	}
	call := phoneCall{room, added.Data.ID}
	n.callIs(call, "idle")
	n.doInCluster(http.MethodPost, call.path("call"), `{"phoneNumber":"123"}`, http.StatusCreated, http.StatusBadRequest)
	return call
}

func (n *node) callIs(call phoneCall, state string) callStatus {
	n.t.Helper()
	var got struct{ Data callStatus }
	testkit.Within(n.t, limit, "the call is "+state, func() bool {
		_, text, _ := n.Do(http.MethodGet, call.path("call"), "")
		return json.Unmarshal([]byte(text), &got) == nil && got.Data.State == state
	})
	return got.Data
}

// roomShows waits until a room has a text, or lacks it.
func (n *node) roomShows(room, text string, shown bool) {
	n.t.Helper()
	testkit.Within(n.t, limit, fmt.Sprintf("the room shows %s: %v", text, shown), func() bool {
		status, body, _ := n.Do(http.MethodGet, "/room/"+room, "")
		return status == http.StatusOK && strings.Contains(body, text) == shown
	})
}

// callEnds reads the reason after the component is gone.
func (n *node) callEnds(call phoneCall, reason string) callStatus {
	n.t.Helper()
	n.roomShows(call.room, call.id, false)
	status := n.callIs(call, "ended")
	if status.Reason != reason || status.PhoneNumber != "123" {
		n.t.Errorf("%+v, want %s", status, reason)
	}
	return status
}

func (n *node) hears(e *ear, call phoneCall, hertz float64) {
	n.t.Helper()
	testkit.Within(n.t, limit, fmt.Sprint("the room hears the phone at ", hertz, " Hz"), func() bool {
		c, _ := n.component(call.room, call.id)
		return len(c.Tracks) == 1 && e.share(c.Tracks[0].ID, hertz) > 0.7
	})
}

// share is tone for audio whose phase may jump, as it does where a gap is placed by arrival time.
func (e *ear) share(track string, hertz float64) float64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	var pcm []int16
	for samples := range slices.Chunk(e.pcm[track], 2*sound.Rate/telephone.Rate) {
		pcm = append(pcm, int16(samples[0]*30000))
	}
	if len(pcm) < telephone.Rate {
		return 0
	}
	return telephone.Share(pcm, hertz)
}

func (e *ear) forget() {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.pcm)
}

// TestCallAudio: both ends decode the other's tone through early media, a hold and a move to
// another address and codec, while the phone's packets are lost, reordered and renumbered.
func TestCallAudio(t *testing.T) {
	t.Parallel()
	n, provider, first, second := startPhones(t), telephone.NewProvider(t), telephone.NewPhone(t), telephone.NewPhone(t)
	room := n.roomWithTone("")
	call, ear, invite := n.dial(room, provider.Options()), n.ear(room), provider.Expect("INVITE")
	provider.Reply(invite, "183 Session Progress", first.SDP())
	first.Play(400)
	first.Talk(invite.Audio())
	n.hears(ear, call, 400)
	n.callIs(call, "ringing")
	if share := telephone.Share(first.Heard(), 1000); share > 0.1 {
		t.Errorf("the phone hears the room before it is answered: %.2f", share)
	}
	provider.Reply(invite, "200 OK", first.SDP())
	testkit.Within(t, limit, "the phone hears the room", func() bool { return first.Tone(1000) > 0.8 })

	provider.Request(invite, "INVITE", first.SDP("sendonly"))
	n.do(http.MethodPost, call.path("dtmf"), `{"digits":"1"}`, http.StatusConflict)

	second.Codec = telephone.PCMA
	provider.Request(invite, "INVITE", second.SDP())
	second.Play(600)
	var held []rtp.Packet
	second.TalkThrough(invite.Audio(), func(p rtp.Packet) (out []rtp.Packet) {
		i := uint32(p.SequenceNumber)
		p.SSRC, p.Timestamp = p.SSRC+i/40, p.Timestamp+i/15*1_000_000
		switch {
		case i%33 == 32: // lost
		case i%5 == 1:
			held = []rtp.Packet{p}
		default:
			out, held = append([]rtp.Packet{p}, held...), nil
		}
		return out
	})
	testkit.Within(t, limit, "the second phone hears the room", func() bool { return second.Tone(1000) > 0.8 })
	n.hears(ear, call, 600)

	testkit.Within(t, limit, "the phone gets a sender report", func() bool {
		return slices.ContainsFunc(second.Reports(), func(p rtcp.Packet) bool {
			r, ok := p.(*rtcp.SenderReport)
			return ok && r.SSRC == second.Packets()[0].SSRC && len(r.Reports) == 1
		})
	})
	n.Stop(t)
	provider.Expect("BYE")
}

// callHooks collects CallStateChanged webhooks, without repetitions.
func callHooks(t *testing.T) (url string, states func(phoneCall) string) {
	var mu sync.Mutex
	got := map[phoneCall][]string{}
	backend := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if m := (&pb.ServerMessage{}); proto.Unmarshal(body, m) == nil && m.GetCallStateChanged() != nil {
			e := m.GetCallStateChanged()
			mu.Lock()
			defer mu.Unlock()
			call := phoneCall{e.GetRoomId(), e.GetComponentId()}
			got[call] = slices.Compact(append(got[call], strings.TrimSpace(e.GetState()+" "+e.GetReason())))
		}
	}))
	t.Cleanup(backend.Close)
	return backend.URL, func(call phoneCall) string {
		mu.Lock()
		defer mu.Unlock()
		return strings.Join(got[call], ", ")
	}
}

// TestCallThroughAnotherNode: a node without the room dials, sends DTMF and reads the call's state,
// and the room's webhook gets each state.
func TestCallThroughAnotherNode(t *testing.T) {
	t.Parallel()
	for _, routing := range []string{"transparent", "spanning"} {
		t.Run(routing, func(t *testing.T) {
			env := map[string]string{
				"FJ_COMPONENTS_USED": "sip", "FJ_SIP_IP": "127.0.0.1", "FJ_WEBHOOK_TOPICS": "sip", "FJ_ROOM_ROUTING": routing,
				"FJ_DIST_ENABLED": "true", "FJ_DIST_EPMD": "external", "ERL_EPMD_PORT": fmt.Sprint(mapper.Start(t).Port()),
				"FJ_DIST_COOKIE": "the cookie of a test of phone calls",
			}
			start := func(name, other string) *node {
				n := &node{t: t, resources: t.TempDir(), env: maps.Clone(env)}
				n.env["FJ_DIST_NODE_NAME"], n.env["FJ_DIST_NODES"], n.env["FJ_SIP_PORT"] = name, other, testkit.FreePortText(t)
				n.restart()
				return n
			}
			url, states := callHooks(t)
			notified := func(call phoneCall, want string) {
				t.Helper()
				testkit.Within(t, limit, "the webhook gets "+want, func() bool { return states(call) == want })
			}
			owner := start("a@localhost", "")
			room := owner.MustPostRoom(t, fmt.Sprintf(`{"webhookUrl":%q}`, url)).ID
			n := start("b@localhost", "a@localhost")
			n.roomShows(room, room, true)
			provider, phone := telephone.NewProvider(t), telephone.NewPhone(t)

			busy, invite := n.dial(room, provider.Options()), provider.Expect("INVITE")
			n.doInCluster(http.MethodPost, busy.path("dtmf"), `{"digits":"1"}`, http.StatusConflict)
			provider.Reply(invite, "180 Ringing", "")
			n.callIs(busy, "ringing")
			provider.Reply(invite, "486 Busy Here", "")
			if status := n.callEnds(busy, "busy"); status.SIPStatus != 486 || status.Detail != "486 Busy Here" {
				t.Errorf("%+v", status)
			}
			notified(busy, "dialing, ringing, ended busy")
			provider.Expect("ACK")

			call := n.dial(room, provider.Options())
			provider.Answer(phone)
			n.callIs(call, "answered")
			n.roomShows(room, `"state":"answered"`, true)
			n.doInCluster(http.MethodPost, call.path("dtmf"), `{"digits":"12x"}`, http.StatusBadRequest)
			n.doInCluster(http.MethodPost, call.path("dtmf"), `{"digits":"1100*d#"}`, http.StatusNoContent)
			testkit.Within(t, limit, "the phone gets the digits", func() bool { return strings.HasPrefix(phone.Digits(), "1100*D#") })
			n.doInCluster(http.MethodGet, phoneCall{room, "none"}.path("call"), "", http.StatusNotFound)
			n.doInCluster(http.MethodDelete, "/room/"+room, "", http.StatusNoContent, http.StatusNotFound)
			provider.Reply(provider.Expect("BYE"), "200 OK", "")
			notified(call, "dialing, answered, ended removed")
			testkit.Within(t, limit, "the account unregisters", func() bool {
				requests := provider.Received("REGISTER")
				return requests[len(requests)-1].Header("Expires") == "0"
			})
		})
	}
}

// TestCallOverTLS: nothing is sent to a server unless its certificate is trusted and has its name,
// or has the given fingerprint.
func TestCallOverTLS(t *testing.T) {
	t.Parallel()
	serve := func(ip string) (provider *telephone.Provider, path, fingerprint string) {
		path, key := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
		testkit.WriteCertificate(t, path, key, 1) // for 127.0.0.1
		pair, err := tls.LoadX509KeyPair(path, key)
		if err != nil {
			t.Fatal(err)
		}
		listener, err := tls.Listen("tcp4", ip+":0", &tls.Config{Certificates: []tls.Certificate{pair}})
		if err != nil {
			t.Fatal(err)
		}
		return telephone.ServeStreams(t, listener, "TLS"), path, fmt.Sprintf("%x", sha256.Sum256(pair.Certificate[0]))
	}
	trusted, authority, otherFingerprint := serve("127.0.0.1")
	misnamed, otherAuthority, _ := serve("127.0.0.2")
	unknown, _, fingerprint := serve("127.0.0.1")
	n := &node{t: t, resources: t.TempDir(), env: map[string]string{
		"FJ_COMPONENTS_USED": "sip file", "FJ_SIP_IP": "127.0.0.1", "FJ_SIP_PORT": testkit.FreePortText(t),
		"SSL_CERT_FILE": authority, "SSL_CERT_DIR": filepath.Dir(otherAuthority),
	}}
	n.restart()
	room := n.roomWithTone("")
	dial := func(p *telephone.Provider, fingerprint any) phoneCall {
		options := p.Options()
		options["transport"], options["register"], options["certificateFingerprint"] = "tls", false, fingerprint
		return n.dial(room, options)
	}
	for call, want := range map[phoneCall]string{
		dial(misnamed, nil): "not 127.0.0.2", dial(unknown, nil): "unknown authority", dial(unknown, otherFingerprint): fingerprint,
	} {
		if status := n.callEnds(call, "unreachable"); !strings.Contains(status.Detail, want) {
			t.Errorf("%+v, want %s", status, want)
		}
	}
	if got := append(misnamed.Received(""), unknown.Received("")...); len(got) > 0 {
		t.Errorf("an unverified server got %s", got[0].First)
	}
	for provider, fingerprint := range map[*telephone.Provider]any{trusted: nil, unknown: fingerprint} {
		call, phone := dial(provider, fingerprint), telephone.NewPhone(t)
		provider.Answer(phone)
		testkit.Within(t, limit, "the phone hears the room", func() bool { return phone.Tone(1000) > 0.8 })
		n.do(http.MethodDelete, call.path("call"), "", http.StatusNoContent)
		provider.Reply(provider.Expect("BYE"), "200 OK", "")
		n.callEnds(call, "local_hangup")
	}
}
