package loadtest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/sdp/v3"
)

const (
	rembAnswer = "v=0\r\nm=video 9 UDP/TLS/RTP/SAVPF 96 97\r\na=sendonly\r\na=rtpmap:96 VP8/90000\r\na=rtpmap:97 rtx/90000\r\n" +
		"a=rtcp-fb:96 nack\r\na=rtcp-fb:96 goog-remb\r\n"
	transportAnswer = rembAnswer + "a=extmap:3 " + sdp.TransportCCURI + "\r\n"
	microphoneLine  = "m=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=recvonly\r\n"
)

func receiverOf(answer string, loss float64) *receiver {
	r := newReceiver(loss, 1)
	r.negotiated = readAnswer(answer, false)
	return &r
}

// videoPacket is the nth frame of a stream whose sequence numbers soon wrap.
func videoPacket(n int) *packet {
	p := &packet{Version: 2, SSRC: 7, PayloadType: 96, SequenceNumber: uint16(65500 + n), Marker: true, size: 1000, payload: 980}
	_ = p.SetExtension(3, []byte{byte(n >> 8), byte(n)})
	return p
}

func TestFeedbackIsNamedByDirection(t *testing.T) {
	for ofClient, want := range map[bool]string{
		false: "with publishers: reports only; with subscribers: nack, remb, rtx, transport-cc",
		true:  "with publishers: nack, remb, rtx, transport-cc; with subscribers: reports only",
	} {
		if got := readAnswer(transportAnswer+microphoneLine, ofClient).String(); got != want {
			t.Error(got)
		}
	}
}

func TestFeedbackRates(t *testing.T) {
	for name, c := range map[string]struct {
		answer          string
		transport, remb int // in 6 s
	}{
		"transport-cc wins": {answer: transportAnswer, transport: 100},
		"voice":             {answer: transportAnswer + microphoneLine, transport: 60},
		"REMB":              {answer: rembAnswer, remb: 20},
		"neither":           {answer: strings.ReplaceAll(rembAnswer, "goog-remb", "ccm fir")},
	} {
		r, sent, decrypted := receiverOf(c.answer, 0), map[string]int{}, 0
		for n := range 600 {
			now := time.Duration(n) * 10 * time.Millisecond
			if decrypt, _ := r.arrived(videoPacket(n), now); decrypt {
				decrypted++
			}
			if now%r.interval() == 0 {
				for _, p := range r.periodic(now) {
					sent[fmt.Sprintf("%T", p)]++
				}
			}
		}
		reports := sent["*rtcp.ReceiverReport"]
		if sent["*rtcp.TransportLayerCC"] != c.transport || sent["*rtcp.ReceiverEstimatedMaximumBitrate"] != c.remb || reports < 4 || reports > 12 {
			t.Errorf("%s: %v", name, sent)
		}
		if decrypted > sampledFirst+600/sampled || r.packets != 600 || r.lost != 0 {
			t.Errorf("%s: %d decrypted, %+v", name, decrypted, r.counts)
		}
	}
}

func TestEachPacketCountsOnceUnderLoss(t *testing.T) {
	const total = 10_000
	call := func() (nacked []uint16) {
		r := receiverOf(transportAnswer, 0.01)
		for n := range total {
			now := time.Duration(n) * time.Millisecond
			r.arrived(videoPacket(n), now)
			for _, request := range r.requests(now) {
				for _, number := range request.(*rtcp.TransportLayerNack).Nacks[0].PacketList() {
					nacked = append(nacked, number)
					for range 2 {
						if decrypt, _ := r.arrived(&packet{SSRC: 8, PayloadType: 97}, now); decrypt {
							r.fill(r.find(7), videoPacket(int(number-65500)))
						}
					}
				}
			}
		}
		report, _ := r.find(7).Report(0)
		if r.packets != total || r.frames != total || r.lost != 0 || r.repaired < 70 || r.repaired > 130 || int64(report.TotalLost) != r.repaired {
			t.Errorf("%+v, %+v", r.counts, report)
		}
		return nacked
	}
	if first := call(); !slices.Equal(first, call()) {
		t.Error("the same seed loses other packets")
	}
}

func TestUnrepairedLoss(t *testing.T) {
	r := receiverOf(rembAnswer, 0)
	probe, padded := videoPacket(1), videoPacket(2)
	probe.Padding, probe.payload, padded.Padding = true, 255+16, true
	for _, p := range []*packet{videoPacket(0), probe, padded, videoPacket(5), videoPacket(3), videoPacket(3), videoPacket(5)} {
		r.arrived(p, 0)
	}
	var requests []rtcp.Packet
	for now := time.Duration(0); now < 2*repairTimeout; now += time.Millisecond {
		requests = append(requests, r.requests(now)...)
	}
	_, keyframe := requests[len(requests)-1].(*rtcp.PictureLossIndication)
	if r.packets != 4 || r.lost != 1 || len(requests) != int(repairTimeout/nackInterval)+1 || !keyframe {
		t.Errorf("%+v, %v", r.counts, requests)
	}
}

func TestATenthOfTheSubscribersHasLoss(t *testing.T) {
	for subscribers, want := range map[int]int{3: 0, 9: 1, 20: 2, 200: 20} {
		lossy := 0
		for n := range subscribers {
			if (Load{}).OfBrowsers().lossOf(n) > 0 {
				lossy++
			}
		}
		if lossy != want {
			t.Errorf("%d of %d", lossy, subscribers)
		}
	}
}

func TestLowerLayersGiveNoCapacity(t *testing.T) {
	advice := Advice([]Step{{People: 20, LowerLayers: 0.5, Server: &Cost{Cores: 0.1}}})
	if len(advice) != 1 || !strings.Contains(advice[0], "50 % of the video was of a lower layer") {
		t.Error(advice)
	}
}

func FuzzReceiver(f *testing.F) {
	header, _ := videoPacket(9).Marshal()
	f.Add(transportAnswer, header)
	f.Add("\nm=audio\na=rtpmap:999 x\nm=", []byte{})
	f.Fuzz(func(_ *testing.T, answer string, datagram []byte) {
		r := receiverOf(answer, 0)
		r.arrived(videoPacket(0), 0)
		if p := new(packet); p.parse(datagram) {
			r.arrived(p, time.Second)
		}
		r.periodic(time.Second)
	})
}
