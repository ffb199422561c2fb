//go:build e2e

package browser

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

const (
	handsetPitch  = 1000
	handsetConfig = "sip_listen %s:%d\naudio_player aubridge,nowhere\naudio_source aufile,tone.wav\ncons_listen %s\nmodule_path /usr/lib/baresip/modules\n" +
		"module cons.so\nmodule g711.so\nmodule aubridge.so\nmodule aufile.so\nmodule sndfile.so\nmodule_app account.so\nmodule_app menu.so\n"
)

// startPhoneLab has nodes of which the first takes the calls.
func startPhoneLab(t *testing.T, nodes int) *lkLab {
	t.Helper()
	l := startLiveKit(t, lkSetup{nodes: nodes, env: map[string]string{"FJ_COMPONENTS_USED": "sip", "FJ_SIP_DIAL_IN": "true"}})
	sipService(t, l.node(1), "CreateSIPInboundTrunk", `{"trunk":{"numbers":["+15550100"],"auth_username":"carrier","auth_password":"secret"}}`)
	return l
}

// sipService returns the id of a trunk.
func sipService(t *testing.T, at *spanlab.Node, method, body string) string {
	t.Helper()
	var response struct {
		ID string `json:"sip_trunk_id"`
	}
	status, text, err := at.As(lkToken("", "", map[string]any{"sip": map[string]any{"admin": true}})).Do(http.MethodPost, "/twirp/livekit.SIP/"+method, body)
	if err != nil || status != http.StatusOK || json.Unmarshal([]byte(text), &response) != nil {
		t.Fatalf("%s: %d %s, %v", method, status, text, err)
	}
	return response.ID
}

// handset is a baresip that plays a tone, and stores what it decodes.
type handset struct {
	*testkit.Process
	folder  string
	console net.Conn
}

// dialIn returns when the first node has answered.
func (l *lkLab) dialIn(t *testing.T) *handset {
	t.Helper()
	server := l.node(0).Host.Addr()
	h := l.startHandset(t, 5080, handsetPitch, "<sip:+15550111@"+server+">;auth_user=carrier;auth_pass=secret")
	fmt.Fprintln(h.console, "/dial sip:+15550100@"+server)
	h.WaitLog(t, workerLimit, "Call established")
	return h
}

// startHandset takes SIP at a port of the clients' machine, and uses the next two as well.
func (l *lkLab) startHandset(t *testing.T, port, pitch int, account string) *handset {
	t.Helper()
	testkit.NeedTools(t, "baresip", "ffmpeg")
	h, console := &handset{folder: t.TempDir()}, fmt.Sprint("127.0.0.1:", port+2)
	for name, text := range map[string]string{
		"config": fmt.Sprintf(handsetConfig, l.Clients.Addr(), port, console), "contacts": "",
		"accounts": account + ";regint=0\n",
	} {
		if err := os.WriteFile(filepath.Join(h.folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	tone := fmt.Sprintf("sine=frequency=%d:sample_rate=8000:duration=600", pitch)
	testkit.EncodeClip(t, "-f", "lavfi", "-i", tone, "-bitexact", filepath.Join(h.folder, "tone.wav"))
	h.Process = testkit.Start(t, testkit.Command{Name: "baresip", Path: "baresip", Dir: h.folder, Host: l.Clients, Args: []string{"-f", h.folder, "-v"}})
	h.WaitLog(t, spanlab.Limit, "baresip is ready")
	var err error
	if h.console, err = l.Clients.Dial(t.Context(), "tcp", console); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.console.Close() })
	return h
}

// hears waits for a pitch in the latest 200 ms. A longer time would have losses, which shift the phase.
func (h *handset) hears(t *testing.T, pitch int) {
	t.Helper()
	testkit.Within(t, spanlab.Limit, fmt.Sprint("the phone decodes ", pitch, " Hz"), paced(func() bool {
		return h.share(pitch, 200*time.Millisecond) > 0.8
	}))
}

// decoded returns all samples so far.
func (h *handset) decoded() []int16 {
	const header = 44 // of a WAV file
	names, _ := filepath.Glob(filepath.Join(h.folder, "dump-*-dec.wav"))
	if len(names) == 0 {
		return nil
	}
	data, _ := os.ReadFile(names[0])
	data = data[min(header, len(data)):]
	pcm := make([]int16, len(data)/2)
	_, _ = binary.Decode(data, binary.LittleEndian, pcm) // the sizes match
	return pcm
}

// share is that of a pitch in the latest audio, or 0 if there is too little.
func (h *handset) share(pitch int, latest time.Duration) float64 {
	pcm, count := h.decoded(), int(latest*telephone.Rate/time.Second)
	if len(pcm) < count {
		return 0
	}
	return telephone.Share(pcm[len(pcm)-count:], float64(pitch))
}

//fjord:soak it takes two nodes, baresip and a browser
func TestSoftphoneDialsInAndTalksAcrossNodes(t *testing.T) {
	overlap(t, heavy)
	l := startPhoneLab(t, 2)
	sipService(t, l.node(1), "CreateSIPDispatchRule", `{"rule":{"dispatch_rule_direct":{"room_name":"meeting","pin":"4711"}}}`)
	ana := l.join(t, lkChromium, "ana", lkJoin{at: l.node(1)})
	voice := ana.microphone()
	loseUDP(l.Clients, 2)
	loseUDP(l.node(0).Host, 2)
	phone := l.dialIn(t)
	fmt.Fprintln(phone.console, "/sndcode 4711#")
	ana.decodes(lkMedia{from: "sip_+15550111", kind: "audio", pitch: handsetPitch})
	phone.hears(t, voice.pitch)
	seats := map[string]bool{}
	for _, node := range l.node(1).Seats("meeting") {
		seats[node] = true
	}
	if len(seats) != 2 {
		t.Errorf("the media nodes are %v", seats)
	}
	fmt.Fprintln(phone.console, "/hangup")
	ana.until("sees the phone leave", func(v lkView) bool { return len(v.Participants) == 0 })
}

// startScript runs a file of the folder livekit as a worker.
func (l *lkLab) startScript(t *testing.T, name string, at *spanlab.Node) *testkit.Process {
	t.Helper()
	folder := lkAgentExample(t)
	script, err := os.ReadFile(filepath.Join(testkit.Root(t), "test/browser/livekit", name))
	if err == nil {
		err = os.WriteFile(filepath.Join(folder, "echo.js"), script, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return l.startWorker(t, folder, func() string { return at.Address })
}

//fjord:soak a worker starts three processes
func TestLiveKitAgentTakesPlacesAndTransfersCalls(t *testing.T) {
	overlap(t, heavy)
	l := startPhoneLab(t, 2)
	var provider *telephone.Provider
	var callee *telephone.Phone
	if err := l.node(0).Host.Inside(func() error { provider, callee = telephone.NewProvider(t), telephone.NewPhone(t); return nil }); err != nil {
		t.Fatal(err)
	}
	trunk := sipService(t, l.node(1), "CreateSIPOutboundTrunk", fmt.Sprintf(`{"trunk":{"address":%q,"numbers":["+15550100"],"headers":{"X-Account":"7"}}}`, provider.Address()))
	sipService(t, l.node(1), "CreateSIPDispatchRule", fmt.Sprintf(
		`{"dispatch_rule":{"rule":{"dispatch_rule_individual":{"room_prefix":"call"}},"room_config":{"agents":[{"agent_name":"telephonist","metadata":%q}]}}}`, trunk))
	worker := l.startScript(t, "telephonist.js", l.node(0))
	reports := func(lines ...string) {
		t.Helper()
		for _, line := range lines {
			worker.WaitLog(t, workerLimit, regexp.QuoteMeta("REPORT "+line))
		}
	}
	phone := l.dialIn(t)
	reports("caller sip_+15550111 SIP ringing +15550100", "status sip_+15550111 active")
	fmt.Fprintln(phone.console, "/sndcode 3114#")
	reports("digits sip_+15550111 3114#")

	provider.Reply(provider.Expect("INVITE"), "486 Busy Here", "")
	provider.Expect("ACK")
	provider.Reply(provider.Expect("INVITE"), "603 Decline", "")
	provider.Expect("ACK")
	provider.Reply(provider.Expect("INVITE"), "180 Ringing", "")
	provider.Reply(provider.Expect("CANCEL"), "200 OK", "")
	invite := provider.Answer(callee)
	if !strings.HasPrefix(invite.Header("From"), "<sip:+15550100@") || invite.Header("X-Account") != "7" {
		t.Error(invite.Text)
	}
	reports("failed busy resource_exhausted 486", "left busy USER_REJECTED", "failed declined permission_denied 603", "left declined USER_REJECTED",
		"status unanswered ringing", "failed unanswered deadline_exceeded 408", "left unanswered USER_UNAVAILABLE", "answered callee", "status callee automation")
	testkit.Within(t, spanlab.Limit, "the callee gets the digits", paced(func() bool { return callee.Digits() == "12#" }))
	for _, result := range [][2]string{{"+15550133", "404 Not Found"}, {"+15550144", "200 OK"}} {
		refer := provider.Expect("REFER")
		if got := refer.Header("Refer-To"); got != "<tel:"+result[0]+">" {
			t.Error(got)
		}
		provider.Reply(refer, "202 Accepted", "")
		for _, status := range []string{"100 Trying", result[1]} {
			provider.Request(invite, "NOTIFY", "SIP/2.0 "+status+"\r\n", "Event: refer", "Content-Type: message/sipfrag")
		}
	}
	provider.Reply(provider.Expect("BYE"), "200 OK", "")
	reports("not transferred tel:+15550133 not_found 404", "transferred tel:+15550144", "status callee hangup", "left callee CLIENT_INITIATED")
}
