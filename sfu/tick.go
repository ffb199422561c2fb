package sfu

import (
	"time"

	"github.com/fjord-media/fjord/internal/run"
	"github.com/fjord-media/fjord/sfu/rtp"
)

// A client checks its path every few seconds. When nothing has come for so
// long, only a new offer can bring it back.
const (
	silenceLimit = int64(8 * time.Second)
	silenceAgain = int64(15 * time.Second)
	lostLimit    = int64(10 * time.Second) // of a client that cannot be asked to come back
	// wakeLimit is how long clients may take to be heard when this process goes on
	// after a pause: some will have given up their path.
	wakeLimit = 3 * time.Second
)

// RTP implements transport.Handler.
func (s *session) RTP(batch []*rtp.Packet) {
	s.up.take(batch)
	s.noteSwitch()
}

// RTCP implements transport.Handler.
func (s *session) RTCP(packet []byte, arrival int64) {
	s.control(packet, arrival)
	s.noteSwitch()
}

// Tick implements transport.Handler.
func (s *session) Tick(now int64) {
	s.up.tick(now)
	s.down.tick(now)
	t := s.up.transport.Load()
	if t != nil {
		s.peer.silence.Store(t.Silence())
	}
	if s.peer.options.OneOffer != nil {
		if t != nil && t.Silence() > lostLimit && !run.JustWoke(wakeLimit) {
			s.lose()
		}
		return
	}
	if t == nil || t.Silence() < silenceLimit || now-s.last.Load() < silenceAgain || run.JustWoke(wakeLimit) {
		return
	}
	s.last.Store(now)
	s.post(func() {
		if s.ready {
			s.log.Debug("client is silent, restarting ICE")
			s.trigger()
		}
	})
}
