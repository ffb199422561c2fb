//go:build bench && linux

package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/pion/interceptor"
	"github.com/pion/interceptor/pkg/nack"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/agentlab"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/sounds"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

const (
	phonePacket = 20 * time.Millisecond
	// beepPeriod is longer than any delay that is measured.
	beepPeriod = 30 * phonePacket
)

// TestBenchPhoneMix compares what a phone hears, and what a meeting of phones costs, with release 0.5.0.
func TestBenchPhoneMix(t *testing.T) {
	released, ok := testkit.ReleaseBinary(t, "f99d79c3")
	if !ok {
		t.Skip("this clone lacks release 0.5.0")
	}
	binaries := [2]string{"", released}
	var rows [2][]string
	t.Run("audio", func(t *testing.T) {
		var results [2]func() []string
		for i, binary := range binaries {
			results[i] = startPhoneAudio(t, binary, 22000+100*i)
		}
		time.Sleep(45 * time.Second)
		for i, result := range results {
			rows[i] = result()
		}
	})
	if len(rows[1]) == 0 {
		return
	}
	for i, binary := range binaries { // a failed run leaves zeros in the table
		var cores, megabytes [2]float64
		for n, size := range []int{2, 20} {
			t.Run("cost", func(t *testing.T) { cores[n], megabytes[n] = phoneCost(t, binary, size) })
		}
		rows[i] = append(rows[i],
			fmt.Sprintf("%.3f cores, %.0f MB", cores[0], megabytes[0]), fmt.Sprintf("%.3f cores, %.0f MB", cores[1], megabytes[1]), fmt.Sprintf("%.2f", cores[1]/cores[0]))
	}
	table := "\n| | this tree | 0.5.0 |\n|---|---|---|\n"
	for i, name := range []string{
		"phone to phone: median, p90", "agent to phone: median, p90", "concealed, at 100 ms RTT and 3 % loss",
		"20 phones in pairs", "20 phones in one room", "CPU of the room against the pairs",
	} {
		table += fmt.Sprintf("| %s | %s | %s |\n", name, rows[0][i], rows[1][i])
	}
	t.Log(table)
}

// startDialIn starts a server whose rooms r0, r1 and so on have the phone numbers 0, 1 and so on.
func startDialIn(t *testing.T, binary string, firstPort, rooms int, env map[string]string) *phoneBench {
	t.Helper()
	env["FJ_SIP_DIAL_IN"], env["FJ_SIP_RTP_PORT_RANGE"] = "true", fmt.Sprintf("%d-%d", firstPort, firstPort+99)
	b := startPhoneBench(t, binary, env)
	b.post("/telephony/trunk", `{"direction":"inbound","allowedAddresses":["127.0.0.1"]}`)
	for room := range rooms {
		b.post("/room", `{"roomId":"r%d"}`, room)
		b.post("/telephony/rule", `{"numbers":["%d"],"roomId":"r%[1]d"}`, room)
	}
	return b
}

// dial connects a phone that sends through a network, or directly if that is nil.
func (b *phoneBench) dial(room int, network func(rtp.Packet) []rtp.Packet) *telephone.Phone {
	b.t.Helper()
	phone := telephone.NewPhone(b.t)
	b.phones = append(b.phones, phone)
	response := telephone.NewCaller(b.t, b.address, fmt.Sprint(len(b.phones)), fmt.Sprint(room)).Request("INVITE", phone.SDP())
	if response.Status() != http.StatusOK {
		b.t.Fatalf("call %d: status %d", len(b.phones), response.Status())
	}
	phone.TalkThrough(response.Audio(), network)
	return phone
}

// phoneCost measures twenty phones that all talk, in rooms of a size.
func phoneCost(t *testing.T, binary string, size int) (cores, megabytes float64) {
	const phones, window = 20, 15 * time.Second
	b := startDialIn(t, binary, 22000, phones/size, map[string]string{})
	for i := range phones {
		b.dial(i/size, nil).Play(400 + 100*i)
	}
	testkit.Within(t, time.Minute, "all phones hear their rooms", func() bool {
		return !slices.ContainsFunc(b.phones, func(p *telephone.Phone) bool { return sound.Level(p.Heard()) > 40 })
	})
	time.Sleep(2 * time.Second)
	before, began := cpuOf(t, b.Pid), time.Now()
	time.Sleep(window)
	return (cpuOf(t, b.Pid) - before).Seconds() / time.Since(began).Seconds(), float64(rss(t, b.Pid)) / (1 << 20)
}

// beeps measures from the first sample of each beep until a phone without a jitter buffer would play it.
type beeps struct {
	mu     sync.Mutex
	spoken time.Time // zero: the latest beep was heard
	quiet  int       // packets in a row
	delays []time.Duration
}

func (b *beeps) speak(at time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.spoken = at
}

func (b *beeps) hear(p rtp.Packet) {
	b.mu.Lock()
	defer b.mu.Unlock()
	onset := slices.IndexFunc(sound.FromG711(p.Payload, true), func(v int16) bool { return v > 3000 })
	if onset < 0 {
		b.quiet++
		return
	}
	if b.quiet > 5 && !b.spoken.IsZero() {
		b.delays, b.spoken = append(b.delays, time.Since(b.spoken)+time.Duration(onset)*time.Second/telephone.Rate), time.Time{}
	}
	b.quiet = 0
}

func (b *beeps) summary(t *testing.T) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.delays) < 20 {
		t.Fatalf("the phone heard only %d beeps", len(b.delays))
	}
	slices.Sort(b.delays)
	return fmt.Sprintf("%d, %d ms", b.delays[len(b.delays)/2].Milliseconds(), b.delays[len(b.delays)*9/10].Milliseconds())
}

// startPhoneAudio starts a phone, an agent and distant publishers, each in a room with a phone that listens.
func startPhoneAudio(t *testing.T, binary string, firstPort int) (result func() []string) {
	const publishers = 4 // for enough losses
	port := sfupeer.FreePort(t)
	path := sfupeer.NewPathTo(t, netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(port)))
	b := startDialIn(t, binary, firstPort, 2+publishers, map[string]string{
		"FJ_WEBRTC_TURN_IP": sfupeer.Advertised, "FJ_WEBRTC_TURN_LISTEN_IP": "127.0.0.1", "FJ_WEBRTC_TURN_PORT_RANGE": fmt.Sprintf("%d-%[1]d", port),
	})
	tasks := run.NewGroup(t.Context(), "speakers", nil)
	t.Cleanup(func() { _ = tasks.StopAndWait(context.Background()) })
	shape := sfupeer.Impairment{Delay: 50 * time.Millisecond, Loss: 0.03}
	path.Impair(shape, shape)
	var listeners []*telephone.Phone
	for room := 2; room < 2+publishers; room++ {
		listeners = append(listeners, b.dial(room, nil))
		publishScale(t, b.Fjord, fmt.Sprint("r", room), tasks)
	}

	var fromPhone, fromAgent beeps
	b.dial(0, nil).Watch(fromPhone.hear)
	b.dial(0, func(p rtp.Packet) []rtp.Packet {
		switch n := p.SequenceNumber % uint16(beepPeriod/phonePacket); {
		case n == 0:
			fromPhone.speak(time.Now().Add(-phonePacket))
		case n >= 5:
			p.Payload = sound.ToG711(make([]int16, len(p.Payload)), true)
		}
		return []rtp.Packet{p}
	}).Play(1000)

	b.dial(1, nil).Watch(fromAgent.hear)
	_, token := agentlab.Add(t, b.Fjord, "r1", `{}`)
	bot := agentlab.Connect(t, b.Fjord, token)
	bot.Send(agentlab.AddTrack("voice", agentlab.Rate))
	tasks.Go("agent", func(ctx context.Context) error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(beepPeriod):
			}
			fromAgent.speak(time.Now())
			bot.Send(agentlab.Data("voice", agentlab.Tone(1000, agentlab.Rate, 5*phonePacket)))
		}
	})
	return func() []string {
		var missing float64
		for _, phone := range listeners {
			missing += sounds.Missing(sounds.Notes(phone.Heard(), telephone.Rate)) / publishers
		}
		return []string{fromPhone.summary(t), fromAgent.summary(t), fmt.Sprintf("%.1f %%", 100*missing)}
	}
}

// publishScale publishes a sounds.Scale over WHIP. Like a browser, it retransmits lost audio.
func publishScale(t *testing.T, f *testkit.Fjord, room string, tasks *run.Group) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var added struct{ Data struct{ Token string } }
	_, body, err := f.Do(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc"}`)
	check(err)
	check(json.Unmarshal([]byte(body), &added))
	var (
		codecs       webrtc.MediaEngine
		interceptors interceptor.Registry
		settings     webrtc.SettingEngine
	)
	check(codecs.RegisterCodec(webrtc.RTPCodecParameters{PayloadType: 111, RTPCodecCapability: webrtc.RTPCodecCapability{
		MimeType: webrtc.MimeTypeOpus, ClockRate: sound.Rate, Channels: 2, RTCPFeedback: []webrtc.RTCPFeedback{{Type: "nack"}},
	}}, webrtc.RTPCodecTypeAudio))
	responder, err := nack.NewResponderInterceptor()
	check(err)
	interceptors.Add(responder)
	settings.SetIncludeLoopbackCandidate(true)
	sfupeer.OnLoopback(sfupeer.Options{}).Setting(&settings)
	pc, err := webrtc.NewAPI(webrtc.WithMediaEngine(&codecs), webrtc.WithInterceptorRegistry(&interceptors), webrtc.WithSettingEngine(settings)).NewPeerConnection(webrtc.Configuration{})
	check(err)
	packets := sounds.Scale(2 * sounds.ScaleNotes).Opus(t)[sounds.ScaleNotes:] // without the onset
	microphone := &sfupeer.Source{ID: "mic", Kind: "audio", Codec: "opus", NoLevel: true, Payload: func(frame int) []byte { return packets[frame%len(packets)] }}
	t.Cleanup(func() { microphone.Stop(); _ = pc.Close() })
	check(microphone.Attach(pc, tasks))
	_, err = sfupeer.WHIP{Token: added.Data.Token}.Connect(f.API+"/whip/"+room, pc)
	check(err)
}
