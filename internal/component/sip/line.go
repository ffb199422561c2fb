package sip

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/roommix"
	"github.com/fjord-media/fjord/internal/component/media/sound"
	"github.com/fjord-media/fjord/sfu"
)

// The default range is Fishjam's. RTP has an even port, and RTCP the next.
const (
	firstPort = 21000
	lastPort  = 21101
)

const (
	phoneRate = roommix.PhoneRate
	frameSize = phoneRate / 50 // samples in 20 ms
)

// line carries the audio of a call. The call's signaling configures it.
type line struct {
	port         int
	rtp, rtcp    machine.UDPConn
	negotiated   chan struct{} // closed with the first SDP of the far end
	negotiateOne sync.Once
	free         func() // ends its count in Agent.Busy

	decoders *roommix.Decoders

	keys keys
	emit atomic.Pointer[func(pcm []int16, timestamp uint32)] // nil: the call has no room yet

	mu         sync.Mutex
	remote     remote
	opener     *opener
	answered   bool
	phone      source
	heard      time.Time // the latest RTP, RTCP or change of SDP
	rtcpSource netip.AddrPort
	sender     sender
	statistics statistics
}

func newLine(port int) *line {
	return &line{port: port, negotiated: make(chan struct{}), sender: newSender()}
}

func (a *Agent) ports() (first, last int) {
	if a.LastPort == 0 {
		return firstPort, lastPort
	}
	return a.FirstPort + a.FirstPort%2, a.LastPort
}

// Lines is how many calls the agent's ports allow.
func (a *Agent) Lines() int {
	first, last := a.ports()
	return (last - first + 1) / 2
}

// Busy is how many of the lines are in use.
func (a *Agent) Busy() int { return int(a.busy.Load()) }

// openLine begins at a random port, so that a call rarely gets the late packets of the one before it.
func (a *Agent) openLine() (*line, error) {
	firstPort, lastPort := a.ports()
	count := a.Lines()
	for i, first := 0, rand.N(count); i < count; i++ {
		l := newLine(firstPort + (first+i)%count*2)
		l.decoders = &a.decoders
		var err error
		if l.rtp, err = a.listenUDP(a.source(), l.port); err != nil {
			continue
		}
		if l.rtcp, err = a.listenUDP(a.source(), l.port+1); err == nil {
			a.busy.Add(1)
			l.free = sync.OnceFunc(func() { a.busy.Add(-1) })
			return l, nil
		}
		_ = l.rtp.Close()
	}
	return nil, reason.Errorf(component.ErrCallLimit, "no pair of UDP ports from %d to %d is free", firstPort, lastPort)
}

// Close frees the ports.
func (l *line) Close() error {
	defer l.free()
	return errors.Join(l.rtp.Close(), l.rtcp.Close())
}

func (l *line) setRemote(r remote) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.key != l.remote.key {
		l.opener = newOpener(r.key)
	}
	if r != l.remote {
		l.remote, l.heard, l.rtcpSource = r, time.Now(), netip.AddrPort{}
		l.phone.expect(r.rtp)
	}
	l.negotiateOne.Do(func() { close(l.negotiated) })
}

// answer lets the room's audio through. Before that the far end gets silence, which opens NATs.
func (l *line) answer() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.answered, l.heard = true, time.Now()
}

// silence is for how long the phone has sent nothing.
func (l *line) silence() (d time.Duration, held bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.heard), !l.remote.sends || !l.remote.receives
}

func (l *line) sendDTMF(digits string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.remote.receives {
		return component.ErrNoCallAudio
	}
	return l.sender.keypad.queue(digits)
}

// connect publishes the phone's track, and sends it the room's audio until ctx is done.
func (l *line) connect(ctx context.Context, s *component.Seat, source string) error {
	emit, err := publish(s, source)
	if err != nil {
		return err
	}
	l.emit.Store(&emit)
	s.Go("to the phone", func(context.Context) error { return l.mix(ctx, s) })
	return nil
}

// mix sends the room's audio to the phone until ctx is done.
func (l *line) mix(ctx context.Context, s *component.Seat) error {
	return roommix.Mix(ctx, s, roommix.Phone(l.decoders), l.send)
}

// publish adds a phone's track to a room, and returns the function that takes its audio.
func publish(s *component.Seat, source string) (emit func(pcm []int16, timestamp uint32), _ error) {
	feed, err := s.Publish(sfu.TrackConfig{Kind: sfu.Audio, Codec: "opus", Source: source, ClockRate: 48000})
	if err != nil {
		return nil, err
	}
	encoder, err := sound.NewLiveEncoder(phoneRate)
	if err != nil {
		return nil, err
	}
	voice, samples := component.Voice{Feed: feed}, make([]float32, frameSize)
	return func(pcm []int16, timestamp uint32) {
		timestamp *= sound.Rate / phoneRate
		voice.NoteLevel(sound.Level(pcm), timestamp)
		for i, sample := range pcm {
			samples[i] = float32(sample) / (1 << 15)
		}
		var packet []byte
		var err error
		sound.PhoneQueue.Do(func() { packet, err = encoder.Encode(samples) })
		if err == nil {
			err = feed.Write(packet, timestamp, false)
		}
		if err != nil {
			s.Log().Debug("phone audio cannot be encoded", "reason", err)
		}
	}, nil
}

// listen reads the phone's packets and sends reports, until ctx is done and the line closed.
func (l *line) listen(ctx context.Context, start func(string, func(context.Context) error) bool) {
	start("from the phone", func(context.Context) error {
		l.receive(&receiver{emit: func(pcm []int16, timestamp uint32) {
			if emit := l.emit.Load(); emit != nil {
				(*emit)(pcm, timestamp)
			}
		}})
		return nil
	})
	start("receive RTCP", func(context.Context) error { l.receiveReports(); return nil })
	start("send RTCP", func(context.Context) error { l.sendReports(ctx); return nil })
}

func (l *line) receive(r *receiver) {
	buffer := make([]byte, 1500)
	_ = l.rtp.SetReadDeadline(time.Now().Add(5 * time.Millisecond))
	for err := error(nil); err == nil; { // what arrived before the SDP is stale
		_, _, err = l.rtp.ReadFromUDPAddrPort(buffer)
	}
	var previous remote
	for {
		_ = l.rtp.SetReadDeadline(r.deadline())
		n, from, err := l.rtp.ReadFromUDPAddrPort(buffer)
		now := time.Now()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			r.release(now)
			continue
		} else if err != nil {
			return // closed
		}
		var p rtp.Packet
		if isRTCP(buffer[:n]) {
			l.onReport(buffer[:n], from, false)
		} else if p.Unmarshal(l.open(buffer[:n])) != nil || p.Version != 2 {
			continue
		} else if current, ok := l.accept(&p, from, now); ok {
			if current != previous { // after a hold, timestamps may continue as if no time had passed
				r.restart()
				previous = current
			}
			l.keys.receive(&p, current)
			r.push(p.Header, current.decode(&p), now)
		}
	}
}

// open returns nil for a packet that fails the authentication of SRTP.
func (l *line) open(data []byte) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	plain, _ := l.opener.open(data) // the media timeout detects a wrong key
	return plain
}

func (l *line) accept(p *rtp.Packet, from netip.AddrPort, now time.Time) (remote, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.phone.accepts(from, p.SequenceNumber, now) {
		return remote{}, false
	}
	l.heard = now
	l.statistics.received(p, now)
	return l.remote, true
}

// decode returns nil for DTMF and comfort noise. The phone may use any codec of the offer.
func (r remote) decode(p *rtp.Packet) []int16 {
	switch p.PayloadType {
	case r.payloadType:
		return sound.FromG711(p.Payload, r.mulaw)
	case typeAlaw, typeMulaw:
		return sound.FromG711(p.Payload, p.PayloadType == typeMulaw)
	}
	return nil
}

// send takes a piece of the room's mix.
func (l *line) send(pcm []byte, frame int64) error {
	datagrams, destinations, err := l.encode(pcm, frame)
	for _, data := range datagrams {
		for _, to := range destinations {
			_, _ = l.rtp.WriteToUDPAddrPort(data, to) // the media timeout detects a lasting failure
		}
	}
	return err
}

// encode numbers and encrypts packets under one lock, so that SRTP gets them in order.
func (l *line) encode(pcm []byte, frame int64) (datagrams [][]byte, destinations []netip.AddrPort, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	packets := l.sender.write(pcm, frame, l.remote, l.answered)
	l.statistics.sent(packets, l.sender.timestamp, time.Now())
	for _, p := range packets {
		data, err := l.remote.sealer.rtp(p)
		if err != nil {
			return nil, nil, err
		}
		datagrams = append(datagrams, data)
	}
	return datagrams, l.phone.destinations(), nil
}
