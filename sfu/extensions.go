package sfu

import (
	"time"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/signal"
)

// heartbeatPeriod is the least time between two heartbeats. With the slowest pace of ticks, one
// leaves every 500 ms.
const heartbeatPeriod = int64(400 * time.Millisecond)

// handleExtension handles the media events that the published SDKs don't have.
func (s *session) handleExtension(e signal.Event) {
	switch e := e.(type) {
	case signal.AnswerApplied:
		s.settle()
	case signal.PathRestored:
		s.requestKeyFrames()
	case signal.NegotiationFailed:
		s.peer.countFailedNegotiation(e.Cause, e.Detail)
	case signal.MuteTrack:
		if u := s.published[e.TrackID]; u != nil {
			u.mutedByPeer = e.Muted
			s.enforce([]*upTrack{u})
		}
	case signal.PauseTrack:
		if l := s.slotOfID(e.TrackID); l != nil {
			if l.paused = e.Paused; l.down != nil {
				l.down.setPaused(e.Paused)
			}
		}
	case signal.ShowTracks:
		s.pool.show(e)
	case signal.PlaybackStats:
		s.playbackStats(e)
	case signal.Selection:
		s.changeSelection(e)
	case signal.SendMessage:
		s.tell(signal.MessageResult{Ref: e.Ref, Error: s.sendMessage(e)})
	}
}

// requestKeyFrames asks for those of all that the client sends and receives.
func (s *session) requestKeyFrames() {
	now := s.up.now()
	for _, d := range *s.down.list.Load() {
		s.down.keyFrame(d.ssrc, now)
	}
	for _, u := range s.published {
		if t := u.live(); t != nil {
			for _, v := range t.variants {
				v.RequestKeyFrame(now)
			}
		}
	}
}

// tellExtension sends a media event if the client has asked for Fjord's extensions.
func (s *session) tellExtension(m signal.Message) {
	if s.extended {
		s.tell(m)
	}
}

// tellOwnSpeech tells the client that the others hear it speak. Any goroutine may call it.
func (s *session) tellOwnSpeech(t *Track, on bool) {
	if s.extended {
		s.post(func() { s.tell(signal.VADNotification{TrackID: t.ID(), Status: status(on)}) })
	}
}

// heartbeat sends an empty receiver report. By these the client tells a dead path from a quiet
// room within about a second; its browser takes five and more.
func (u *uplink) heartbeat(now int64) {
	if u.session.extended && now >= u.heartbeatAt {
		u.heartbeatAt = now + heartbeatPeriod
		u.send(&rtcp.ReceiverReport{SSRC: u.ssrc})
	}
}
