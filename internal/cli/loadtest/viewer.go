package loadtest

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
)

// viewer connects a client's receiver to its sockets, to Pion and to the clock.
type viewer struct {
	test     *test
	topLayer int
	began    time.Time
	gap      chan struct{} // a NACK is due
	// own are the sources that it publishes, and wanted those that it should receive. They belong to test.mu.
	own, wanted []*mediaclient.Source

	mu       sync.Mutex // test.mu comes first
	receiver receiver
	pc       *webrtc.PeerConnection // the one that receives
	packet   packet                 // reused, so that parsing does not allocate
	seen     bool                   // video has arrived
	recent   [128]arrival
}

// arrival is the time of a packet of the sample.
type arrival struct {
	ssrc   uint32
	number uint16
	at     time.Time
}

func (t *test) newViewer(serial int) *viewer {
	return &viewer{
		test: t, topLayer: t.load.topLayer(), began: time.Now(), gap: make(chan struct{}, 1),
		receiver: newReceiver(t.load.lossOf(serial), uint64(serial)),
	}
}

// connect follows the negotiations of a connection. A client may have another one for publishing.
func (v *viewer) connect(pc *webrtc.PeerConnection) {
	var inOrder sync.Mutex // Pion starts a goroutine for each call
	pc.OnSignalingStateChange(func(state webrtc.SignalingState) {
		if state != webrtc.SignalingStateStable {
			return
		}
		inOrder.Lock()
		defer inOrder.Unlock()
		if remote := pc.CurrentRemoteDescription(); remote != nil && remote.Type == webrtc.SDPTypeAnswer {
			v.apply(pc, readAnswer(remote.SDP, false))
		} else if local := pc.CurrentLocalDescription(); local != nil {
			v.apply(pc, readAnswer(local.SDP, true))
		}
	})
}

func (v *viewer) apply(pc *webrtc.PeerConnection, n negotiated) {
	v.test.mu.Lock()
	v.test.feedback.add(n.Feedback)
	v.test.mu.Unlock()
	if !n.receives {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.pc != pc { // also after a client has joined again
		v.receiver.restart()
		v.test.tasks.Go("feedback", func(ctx context.Context) error {
			v.sendFeedback(ctx, pc)
			return nil
		})
	}
	v.pc, v.receiver.negotiated = pc, n
}

// sendFeedback runs until the test or the connection ends.
func (v *viewer) sendFeedback(ctx context.Context, pc *webrtc.PeerConnection) {
	// Clients in phase would let the server read their feedback in batches, which real ones do not.
	next := time.Since(v.began) + rand.N(voiceTransportInterval)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for pc.ConnectionState() != webrtc.PeerConnectionStateClosed {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-v.gap:
		}
		var due []rtcp.Packet
		v.mu.Lock()
		now, interval := time.Since(v.began), v.receiver.interval()
		if now < next {
			due = v.receiver.requests(now)
		} else {
			due, next = v.receiver.periodic(now), next+(now-next).Truncate(interval)+interval
		}
		v.receiver.rtcp += int64(len(due))
		v.mu.Unlock()
		timer.Reset(next - now)
		for i := range due {
			_ = pc.WriteRTCP(due[i : i+1]) // it fails during an ICE restart
		}
	}
}

// arrived takes a datagram from a socket, and reports whether Pion gets it.
func (v *viewer) arrived(datagram []byte, at time.Time) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	p := &v.packet
	if !p.parse(datagram) {
		return true
	}
	decrypt, sample := v.receiver.arrived(p, at.Sub(v.began))
	if sample {
		v.recent[int(p.SequenceNumber)%len(v.recent)] = arrival{ssrc: p.SSRC, number: p.SequenceNumber, at: at}
	}
	if v.receiver.nackDue {
		select {
		case v.gap <- struct{}{}:
		default:
		}
	}
	return decrypt
}

// take reads a track until it ends.
func (v *viewer) take(_ string, t *webrtc.TrackRemote) {
	v.test.tasks.Go("sender reports", func(context.Context) error {
		v.readReports(t)
		return nil
	})
	codec, b := mediaclient.CodecOf(t), make([]byte, 1500)
	var p rtp.Packet
	for {
		n, attributes, err := t.Read(b)
		if err != nil {
			return
		}
		if p.Unmarshal(b[:n]) == nil {
			v.decrypted(codec, &p, attributes.Get(webrtc.AttributeRtxSsrc) != nil)
		}
	}
}

func (v *viewer) decrypted(codec string, p *rtp.Packet, retransmitted bool) {
	made, ok := mediaclient.MadeAt(codec, p.Payload)
	v.mu.Lock()
	defer v.mu.Unlock()
	s := v.receiver.find(p.SSRC)
	if !ok || s == nil {
		return
	}
	if retransmitted {
		p.Padding = false // it is known to be media
		v.receiver.fill(s, &packet{Header: p.Header, size: p.MarshalSize()})
		return
	}
	s.decrypted, s.lower = true, s.video && mediaclient.LayerOf(codec, p.Payload) < v.topLayer
	if a := v.recent[int(p.SequenceNumber)%len(v.recent)]; a.ssrc == p.SSRC && a.number == p.SequenceNumber {
		v.test.delays.add(a.at.Sub(made))
		if !s.video {
			v.test.audioDelays.add(a.at.Sub(made))
		}
	}
	if s.video && !v.seen {
		v.seen = true
		v.test.first.add(time.Since(v.began))
	}
}

// readReports notes a track's sender reports until it ends, so that the server can measure the RTT.
func (v *viewer) readReports(t *webrtc.TrackRemote) {
	v.mu.Lock()
	pc := v.pc
	v.mu.Unlock()
	if pc == nil {
		return
	}
	for _, r := range pc.GetReceivers() {
		for r.Track() == t {
			list, _, err := r.ReadRTCP()
			if err != nil {
				return
			}
			v.mu.Lock()
			s := v.receiver.find(uint32(t.SSRC()))
			for _, p := range list {
				if report, ok := p.(*rtcp.SenderReport); ok && s != nil && report.SSRC == s.SSRC {
					s.SenderReport(report.NTPTime, int64(time.Since(v.began)))
				}
			}
			v.mu.Unlock()
		}
	}
}

// flowing is the number of tracks that arrive at their top layer.
func (v *viewer) flowing() (n int64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, s := range v.receiver.streams {
		if s.decrypted && !s.lower {
			n++
		}
	}
	return n
}
