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

// TestBenchPhoneMix compares what a phone hears, and what a meeting of phones costs, with the last release.
func TestBenchPhoneMix(t *testing.T) {
	t.Run("audio", func(t *testing.T) { besideRelease(t, phoneAudio) })
	for _, size := range []int{2, 20} {
		t.Run(fmt.Sprint("20 phones in rooms of ", size), func(t *testing.T) {
			besideRelease(t, func(t *testing.T, binary string) []figure { return phoneCost(t, binary, size) })
		})
	}
}

// startDialIn starts a server whose rooms r0, r1 and so on have the phone numbers 0, 1 and so on.
func startDialIn(t *testing.T, binary string, rooms int, env map[string]string) *phoneBench {
	t.Helper()
	env["FJ_SIP_DIAL_IN"], env["FJ_SIP_RTP_PORT_RANGE"] = "true", "22000-22099"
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
	// A packet waits for the next mix, so a call's delay depends on its phase. Twenty phones have all phases.
	phase := time.Duration(len(b.phones))*time.Millisecond - time.Duration(time.Now().UnixNano())
	time.Sleep(phase%phonePacket + phonePacket)
	phone.TalkThrough(response.Audio(), network)
	return phone
}

// phoneCost measures twenty phones that all talk, in rooms of a size.
func phoneCost(t *testing.T, binary string, size int) []figure {
	const phones, window = 20, 10 * time.Second
	b := startDialIn(t, binary, phones/size, map[string]string{})
	for i := range phones {
		b.dial(i/size, nil).Play(400 + 100*i)
	}
	testkit.Within(t, time.Minute, "all phones hear their rooms", func() bool {
		return !slices.ContainsFunc(b.phones, func(p *telephone.Phone) bool { return sound.Level(p.Heard()) > 40 })
	})
	time.Sleep(2 * time.Second)
	return []figure{{"CPU, % of a core", cpuPercent(t, b.Pid, window), similarCPU}, {"memory, MB", float64(rss(t, b.Pid) >> 20), ""}}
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

// beepDelays has the median and the p90 of several calls.
func beepDelays(t *testing.T, name string, calls []beeps) []figure {
	var delays []time.Duration
	for i := range calls {
		b := &calls[i]
		b.mu.Lock()
		heard := slices.Clone(b.delays)
		b.mu.Unlock()
		if len(heard) < 20 {
			t.Fatalf("%s: the phone heard only %d beeps", name, len(heard))
		}
		delays = append(delays, heard...)
	}
	return []figure{delayFigure(name+": median", delays, 0.5, noMoreDelay), delayFigure(name+": p90", delays, 0.9, "")}
}

// phoneAudio starts phones, an agent and distant publishers, each in a room with a phone that listens.
func phoneAudio(t *testing.T, binary string) []figure {
	const pairs, publishers = 10, 4 // for all phases, and for enough losses
	port := sfupeer.FreePort(t)
	path := sfupeer.NewPathTo(t, netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(port)))
	b := startDialIn(t, binary, 1+pairs+publishers, map[string]string{
		"FJ_WEBRTC_TURN_IP": sfupeer.Advertised, "FJ_WEBRTC_TURN_LISTEN_IP": "127.0.0.1", "FJ_WEBRTC_TURN_PORT_RANGE": fmt.Sprintf("%d-%[1]d", port),
	})
	tasks := run.NewGroup(t.Context(), "speakers", nil)
	t.Cleanup(func() { _ = tasks.StopAndWait(context.Background()) })
	shape := sfupeer.Impairment{Delay: 50 * time.Millisecond, Loss: 0.03}
	path.Impair(shape, shape)
	var listeners []*telephone.Phone
	for room := 1 + pairs; room <= pairs+publishers; room++ {
		listeners = append(listeners, b.dial(room, nil))
		publishScale(t, b.Fjord, fmt.Sprint("r", room), tasks)
	}

	fromPhones, fromAgent := make([]beeps, pairs), make([]beeps, 1)
	for i := range fromPhones {
		b.dial(1+i, nil).Watch(fromPhones[i].hear)
		b.dial(1+i, func(p rtp.Packet) []rtp.Packet {
			switch n := p.SequenceNumber % uint16(beepPeriod/phonePacket); {
			case n == 0:
				fromPhones[i].speak(time.Now().Add(-phonePacket))
			case n >= 5:
				p.Payload = sound.ToG711(make([]int16, len(p.Payload)), true)
			}
			return []rtp.Packet{p}
		}).Play(1000)
	}

	b.dial(0, nil).Watch(fromAgent[0].hear)
	_, token := agentlab.Add(t, b.Fjord, "r0", `{}`)
	bot := agentlab.Connect(t, b.Fjord, token)
	bot.Send(agentlab.AddTrack("voice", agentlab.Rate))
	tasks.Go("agent", func(ctx context.Context) error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(beepPeriod + 3*time.Millisecond): // for all phases
			}
			fromAgent[0].speak(time.Now())
			bot.Send(agentlab.Data("voice", agentlab.Tone(1000, agentlab.Rate, 5*phonePacket)))
		}
	})
	time.Sleep(26 * beepPeriod)
	concealed := figure{name: "concealed at 100 ms of RTT and 3 % of loss, %"}
	for _, phone := range listeners {
		concealed.value += 100 * sounds.Missing(sounds.Notes(phone.Heard(), telephone.Rate)) / publishers
	}
	return slices.Concat(beepDelays(t, "phone to phone", fromPhones), beepDelays(t, "agent to phone", fromAgent), []figure{concealed})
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
